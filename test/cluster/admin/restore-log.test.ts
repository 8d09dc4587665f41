// A backup plus its archived log, with a real tracker's entries in one process.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { readExtendedBackup } from '../../../cluster/admin/extend-backup.ts';
import { verifyData } from '../../../cluster/admin/verify.ts';
import { withReadOnlyData } from '../../../cluster/admin/with-read-only-data.ts';
import { SNAPSHOTS_DEFAULT } from '../../../cluster/node/base/settings.ts';
import { makeBackup } from '../../../cluster/persistence/backup.ts';
import {
  chooseEntries,
  endsAround,
  type IntactSegment,
  usableEnds,
} from '../../../cluster/persistence/segment-choice.ts';
import { decodeCommand, stampCommand } from '../../../cluster/state/log/commands.ts';
import { Group } from '../../../cluster/state/model/records.ts';
import { RecordStorage } from '../../../cluster/state/storage/record-storage.ts';
import { type EncodedSegment, encodeSegment, type SegmentEntry } from '../../../codec/archive/segment.ts';
import { parseUntil } from '../../../codec/archive/until.ts';
import type { MtError } from '../../../codec/errors.ts';
import { DAY_MS, HOUR_MS } from '../../../codec/time.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { LocalCluster } from '../in-process.ts';

const test = suite('a restore with a log archive');
const COMMIT = 3;

/** A segment of history `a`, or of `b`, which differs from it after `fork`. An entry's time is its index. */
function modelSegment(history: string, first: number, last: number, fork: number): IntactSegment {
  const chainAt = (index: number): string => `${index > fork ? history : 'a'}${index}`;
  const indexes = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  const entries = indexes.map((index) => ({ chain: chainAt(index), atMs: index }));
  return { name: `${first}-${chainAt(last)}`, first, previousChain: chainAt(first - 1), entries };
}

test('the choice never skips an entry, takes all or names an obstacle, and its advice works', async () => {
  const spans = fc.array(fc.tuple(fc.constantFrom('a', 'a', 'a', 'b'), fc.integer({ min: 1, max: 9 }), fc.nat(4)));
  const property = fc.property(spans, fc.nat(12), fc.nat(2), fc.boolean(), (drawn, fork, tail, hasUnreadPlace) => {
    const segments = drawn.map(([history, first, more]) => modelSegment(history, first, first + more, fork));
    const uncommitted = modelSegment('a', COMMIT + 1, COMMIT + tail, fork);
    const input = { uncommitted, segments, damaged: [], hasUnreadPlace, nowMs: 100 };
    const { entries, obstacle } = chooseEntries({ ...input, until: { kind: 'end' } });

    const chains = entries.map(({ chain }) => chain);
    safety.equal(
      entries.map(({ index, previousChain }) => [index, previousChain]),
      chains.map((_, at) => [COMMIT + 1 + at, chains[at - 1] ?? `a${COMMIT}`]),
    );
    const archived = segments.flatMap((segment) => segment.entries).filter(({ atMs }) => atMs! >= COMMIT);
    const isWhole = archived.every(({ chain }) => chain === `a${COMMIT}` || chains.includes(chain));
    safety.is(obstacle === null, isWhole && !hasUnreadPlace);

    for (const { name, last } of usableEnds({ ...input, until: { kind: 'end' } })) {
      const chosen = chooseEntries({ ...input, until: { kind: 'segment', name } });
      assert.equal([chosen.obstacle, chosen.entries.at(-1)!.index], [null, last]);
    }
    const timed = chooseEntries({ ...input, until: { kind: 'time', atMs: 6 } });
    safety.ok(timed.entries.every(({ atMs }) => atMs! <= 6));
    if (timed.obstacle === null && archived.some(({ atMs }) => atMs! >= 6)) safety.is(timed.entries.at(-1)!.index, 6);
  });
  await fc.assert(property, { numRuns: 2_000 });
});

test('after a clock that was a year wrong, --until TIME stops at the true time, or offers a segment that does', async () => {
  const count = 12;
  const at = fc.integer({ min: COMMIT + 1, max: count });
  const property = fc.property(at, fc.nat(3), fc.constantFrom(-365, 0, 365), at, (firstWrong, more, days, wanted) => {
    const trueMsOf = (index: number): number => 1_000 * DAY_MS + index * HOUR_MS;
    const isWrong = (index: number): boolean => days !== 0 && index >= firstWrong && index <= firstWrong + more;
    const segments = Array.from({ length: count }, (_, before) => {
      const index = before + 1;
      const entries = [{ chain: `a${index}`, atMs: trueMsOf(index) + (isWrong(index) ? days * DAY_MS : 0) }];
      return { name: `${index}`, first: index, previousChain: `a${before}`, entries };
    });
    const uncommitted = { first: COMMIT + 1, previousChain: `a${COMMIT}`, entries: [] };
    const until = { kind: 'time', atMs: trueMsOf(wanted) } as const;
    const input = { uncommitted, segments, damaged: [], hasUnreadPlace: false, until, nowMs: trueMsOf(count) };
    const { entries, obstacle } = chooseEntries(input);

    if (obstacle === null) return safety.is(entries.at(-1)?.index, wanted);
    assert.ok(obstacle.kind === 'disorder' && days !== 0 && firstWrong <= wanted + 1, 'only near the stop');
    const offered = obstacle.kind === 'disorder' ? endsAround(input, obstacle.stops).map(({ last }) => last) : [];
    if (!isWrong(wanted)) assert.ok(offered.includes(wanted), `${wanted} is among ${offered}`);
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('the result is exact, and a missing, cut or contradicting segment stops it unless --until avoids that', async () => {
  const cluster = await LocalCluster.start(1, SNAPSHOTS_DEFAULT);
  try {
    const backup = join(cluster.dir, 'backup');
    const ann = await (await cluster.client(1)).signUp('ann');
    makeBackup(cluster.dataDir(1), backup, Date.now(), () => {});
    for (const group_id of ['a', 'b', 'c']) {
      const beganMs = Date.now();
      await until('the clock has advanced', () => Date.now() > beganMs + 2, { everyMs: 2 });
      await ann.command('create_group', { group_id });
    }
    await cluster.stopOne(1);

    const hashOf = (path: string) =>
      withReadOnlyData(path, (trackerData) => verifyData(trackerData).report.split('\n').at(-1));
    const { id, rows } = await withReadOnlyData(cluster.dataDir(1), ({ identity, log }) => ({
      id: identity!.cluster_id!,
      rows: Array.from(log.rows(1, log.lastIndex() + 1), (row) => ({ ...row, index: row.log_index, attachment: null })),
    }));
    const last = rows.length;
    const segment = (first: number, end: number, change: Partial<SegmentEntry> = {}, clusterId = id): EncodedSegment =>
      encodeSegment(
        clusterId,
        rows[first - 2]!.chain,
        rows.slice(first - 1, end).map((row) => ({ ...row, ...change })),
      );
    const copy = join(cluster.dir, 'copy');
    const restore = (segments: readonly EncodedSegment[], typed = 'end', unread?: string): Promise<string> => {
      const directory = join(cluster.dir, 'log');
      rmSync(directory, { recursive: true, force: true });
      mkdirSync(directory);
      for (const { name, bytes } of segments) writeFileSync(join(directory, name), bytes);
      const request = { directories: [directory], until: parseUntil(typed, Date.now()), unread };
      return readExtendedBackup(backup, request, copy).then(
        ({ found }) => found.counts.split(', ')[1]!,
        ({ message, suggestion }: MtError) => `${message}. ${suggestion}`,
      );
    };

    const a = segment(2, last - 2);
    const b = segment(last - 1, last - 1);
    const c = segment(last, last);
    const cut = { ...c, bytes: c.bytes.subarray(0, -1) };
    const rival = segment(last, last, { term: 9 });
    const foreign = segment(last, last, { term: 9 }, 'f'.repeat(32));
    const timeOf = (index: number): string => new Date(decodeCommand(rows[index - 1]!.data).at).toISOString();

    safety.is(await restore([a, b, c, segment(last - 2, last - 1), foreign]), '3 groups');
    safety.is(await hashOf(copy), await hashOf(cluster.dataDir(1)));
    safety.match(await restore([a, c]), new RegExp(`gap: entry ${last - 1} .* --until ${a.name} \\(.* UTC\\)`));
    safety.match(await restore([a, b, cut]), new RegExp(`gap.* --until ${b.name}`));
    safety.is(await restore([a, segment(last - 1, last), cut]), '3 groups');
    const forked = await restore([a, b, c, rival]);
    for (const part of ['two histories', c.name, rival.name]) safety.match(forked, part);
    safety.is(await restore([a, b, c, rival], rival.name), '3 groups');
    safety.match(await restore([a, b, c], 'end', 'The bucket is silent'), 'The bucket is silent');
    safety.is(await restore([a, b, c], timeOf(last - 1), 'The bucket is silent'), '2 groups');
    safety.is(await restore([a, c], a.name), '1 group');
    safety.match(await restore([a, c], c.name), 'does not continue');
    safety.is(await restore([a, c], 'backup'), '0 groups');
    safety.match(
      await restore([b, c]),
      `older than the log archive: it ends at entry ${last - 3}, and the log archive begins`,
    );
    const aheadData = Buffer.from(rows[last - 2]!.data);
    stampCommand(aheadData, Date.now() + 365 * DAY_MS);
    const ahead = segment(last - 1, last - 1, { data: aheadData });
    const next = encodeSegment(id, ahead.bytes.subarray(-32), rows.slice(-1));
    safety.match(
      await restore([a, ahead, next], timeOf(last)),
      new RegExp(`out of order.* --until ${next.name}.*${a.name}`),
    );
    safety.is(await restore([a, ahead, next], next.name), '3 groups');
    safety.match(await restore([a, b, c], '1h'), 'Use an older backup');

    // A bug in the rules: the last entry cannot be applied.
    const { insert } = RecordStorage.prototype;
    using _ = { [Symbol.dispose]: () => void Object.assign(RecordStorage.prototype, { insert }) };
    RecordStorage.prototype.insert = function (record) {
      if (record instanceof Group && record.id === 'c') throw new Error('a bug');
      insert.call(this, record);
    };
    safety.match(await restore([a, b, c]), new RegExp(`entry ${last} .* cannot be applied.* --until ${b.name}`));
    safety.is(await restore([a, b, c], b.name), '2 groups');
  } finally {
    await cluster.stop();
  }
});

test.run();
