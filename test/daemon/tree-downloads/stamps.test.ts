// Which files an update of a snapshot's directory reads. e2e/transfers/tree-downloads.test.ts counts the bytes.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { SnapshotEntry } from '../../../codec/tracker/rewind-rpc.ts';
import { hidesMappedWrites } from '../../../daemon/base/system/local-disks.ts';
import { openDaemonDatabase } from '../../../daemon/storage/database/database.ts';
import { DestinationTable } from '../../../daemon/storage/database/destination-table.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { TreeDownloads } from '../../../daemon/tree-downloads/base/tree-downloads.ts';
import { checkSnapshot, type SnapshotPorts, writeSnapshot } from '../../../daemon/tree-downloads/download-snapshot.ts';
import { excluding } from '../../../daemon/tree-downloads/plan/compare-snapshot.ts';
import { Stamps } from '../../../daemon/tree-downloads/plan/stamps.ts';
import { onlyOnLinux, testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('stamps of a snapshot');
const dir = realpathSync(mkdtempSync(join(tmpdir(), 'mt-stamps-')));
const unstamped = hidesMappedWrites(dir) ? 'the temporary directory is on tmpfs' : null;
test.after(() => rmSync(dir, { recursive: true }));

function entryOf(path: string, text: string, kind: SnapshotEntry['kind'] = 'file'): SnapshotEntry {
  const hash = Buffer.from(hashBytes(Buffer.from(text)).hash, 'hex');
  return { path, kind, size: text.length, hash, source: path, mtime_ms: null, executable: false, target: '' };
}

/** Writes a file with a fixed mtime, and waits until a further write would get another ctime. */
async function write(path: string, text: string): Promise<void> {
  writeFileSync(path, text);
  utimesSync(path, 1, 1);
  await until('the clock has advanced', () => Date.now() > statSync(path).ctimeMs + 20, { everyMs: 5 });
}

testOrSkip(test, 'a stamp holds for one content, until an edit that keeps size and mtime', unstamped, async () => {
  mkdirSync(join(dir, 'album'));
  const cases = [
    { path: 'plain', kind: 'file', file: 'plain' },
    { path: 'album', kind: 'bundle', file: 'album/member' },
  ] as const;
  for (const { path, kind, file } of cases) {
    const stats = () => statSync(join(dir, path), { bigint: true });
    await write(join(dir, file), 'one');
    const first = new Stamps(dir, [entryOf(path, 'one', kind)]);
    assert.is(await first.trust(path, stats()), null);
    const trust = (text: string) => new Stamps(dir, [entryOf(path, text, kind)], first.all).trust(path, stats());

    assert.match((await trust('one')) ?? '', `${kind} `);
    assert.is(await trust('two'), null);
    await write(join(dir, file), 'two');
    assert.is(await trust('one'), null);
  }
});

testOrSkip(test, 'a file on tmpfs gets no stamp', onlyOnLinux('/dev/shm'), async () => {
  await write(join(dir, 'plain'), 'two');
  const stamps = new Stamps('/dev/shm', [entryOf('plain', 'two')]);
  await stamps.take('plain', statSync(join(dir, 'plain'), { bigint: true }));
  assert.equal(stamps.all, []);
});

test('a file gets no stamp while a write could leave its coarse ctime as it is', async () => {
  writeFileSync(join(dir, 'plain'), 'two');
  const stats = statSync(join(dir, 'plain'), { bigint: true });
  stats.ctimeNs = BigInt(Math.floor(Date.now() / 1_000)) * 1_000_000_000n;
  const stamps = new Stamps(dir, [entryOf('plain', 'two')]);
  await stamps.take('plain', stats);
  assert.equal(stamps.all, []);
});

testOrSkip(test, '--update trusts a stamp, and --check withdraws that of a corrupt file', unstamped, async () => {
  const directory = join(dir, 'data');
  const file = join(directory, 'file');
  mkdirSync(directory);
  const db = openDaemonDatabase(join(dir, 'peerd.sqlite'));
  const records = new DestinationTable(db);
  const ports = {
    groupId: 'g',
    dataDir: dir,
    folderRoots: [],
    signal: new AbortController().signal,
    trees: new TreeDownloads({ records, daemonId: 'daemon', userId: () => 'ann' }),
    shares: { retractPartials: async () => {} },
    onDestination: () => {},
    onProgress: () => {},
  } as unknown as SnapshotPorts;
  const { entries, exclusion } = excluding([entryOf('file', 'one')], []);
  const request = { name: 'first', directory, update: true, force: false, umask: 0o022, exclusion };
  const key = { path: directory, groupId: 'g', kind: 'snapshot', source: '' } as const;
  await write(file, 'one');
  await writeSnapshot(entries, request, ports);
  assert.is(records.get(key)?.stamps?.length, 1);

  // No program can write without setting the ctime, so the record gets the stamp of the changed file.
  await write(file, 'bad');
  const corrupt = new Stamps(directory, entries);
  await corrupt.take('file', statSync(file, { bigint: true }));
  records.put(key, { ...records.get(key)!, stamps: corrupt.all });
  assert.is((await writeSnapshot(entries, request, ports)).up_to_date, true);
  assert.is((await checkSnapshot(entries, request, ports).catch((error) => error)).code, 'INTEGRITY');
  assert.equal(records.get(key)?.stamps, []);
  db.close();
});

test.run();
