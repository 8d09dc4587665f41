// What the spool acknowledges, and what it deletes. The spool, its database and its drain are real; the test plays the
// trackers.
import type { EventEmitter } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { mock } from 'node:test';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type ErrorCode, MtError } from '../../../../codec/errors.ts';
import { HAS_DIRECTORY_SYNC } from '../../../../codec/system/files/durable.ts';
import { gatewayFiles, openDataDir } from '../../../../daemon/gateway/process/data-dir.ts';
import { Drain } from '../../../../daemon/gateway/spool/drain.ts';
import { type IncomingUpload, type PublishOptions, Spool } from '../../../../daemon/gateway/spool/spool.ts';
import { LINGERING_MS, type NewStagedFile, STAGED_TTL_MS } from '../../../../daemon/gateway/spool/staging.ts';
import { until } from '../../../harness/until.ts';

const test = suite('daemon/gateway spool');
const log = pino({ enabled: false });
const { signal } = new AbortController();
const confirmed = async () => true;

interface Fixture {
  readonly spool: Spool;
  /** The texts of the spool's files. */
  stored(): string[];
  accept(text: string, publish?: IncomingUpload['publish']): Promise<unknown>;
}

function withSpool(body: (fixture: Fixture) => Promise<void>) {
  return async () => {
    const root = mkdtempSync(join(tmpdir(), 'mt-spool-'));
    const dataDir = openDataDir(root);
    const directory = gatewayFiles(root).spool;
    const spool = new Spool({ db: dataDir.db, directory, sizeBytesMax: 2 ** 24, log });
    const stored = () =>
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .flatMap((entry) => (entry.isFile() ? readFileSync(join(entry.parentPath, entry.name), 'utf8') : []))
        .sort();
    const accept: Fixture['accept'] = (text, publish = async () => {}) => {
      const body = async function* () {
        yield Buffer.from(text);
      };
      const incoming = { userId: 'ann', groupId: 'g', path: text, sizeBytes: null, body, publish, signal };
      return spool.accept(incoming).catch(({ code }) => code);
    };
    try {
      await body({ spool, stored, accept });
    } finally {
      mock.reset();
      await spool.close();
      dataDir.close();
      rmSync(root, { recursive: true });
    }
  };
}

/** One pass of the drain, in which `confirms` stands for a member's computer, and `release` for the log. */
async function drainOnce(spool: Spool, confirms: () => Promise<boolean>, release: () => Promise<{ kept: number[] }>) {
  let stranded: string[] = [];
  const passed = Promise.withResolvers<void>();
  let beatCount = 0;
  const nextAnswer = async () => {
    if (beatCount++ === 0) return { spools: [] };
    passed.resolve();
    return await new Promise(() => {});
  };
  const read = async (_method: string, { hashes }: { hashes: Uint8Array[] }) => ({
    index: 1,
    contents: hashes.map(() => ({ retired_at: null, pinned: false, purged: false, copies: 1, paths: ['file'] })),
    holders: [{ peer: { user_id: 'bob', fingerprint: 'f' }, items: [...hashes.keys()] }],
    ticket: new Uint8Array(),
  });
  const drain = new Drain({
    spool,
    log,
    presence: { nextResponse: nextAnswer },
    onStranded: (uploads) => {
      stranded = uploads.map(({ id }) => id);
    },
    client: { read, command: release, clock: { lowerBoundMs: Date.now } },
    peers: { fetcherFor: () => ({ close: () => {} }) },
    requestProof: async (_fetching, _group, _holder, copies) => {
      const isConfirmed = await confirms();
      return copies.map(() => isConfirmed);
    },
  });
  await passed.promise;
  await drain.close();
  return stranded;
}

test(
  'an upload is published only after its bytes and its name are flushed',
  withSpool(async ({ stored, accept }) => {
    const probe = await open(import.meta.filename);
    const handles = Object.getPrototypeOf(probe);
    await probe.close();
    const { sync } = handles;
    let events = [] as string[];
    let failing = '';
    mock.method(handles, 'sync', async function (this: typeof probe) {
      const stats = await this.stat();
      const what = stats.isFile() ? `${stats.size} bytes` : 'directory';
      if (what === failing) throw Object.assign(new Error('The disk has failed'), { code: 'EIO' });
      await sync.call(this);
      events.push(what);
    });
    const publish = async () => void events.push('published');
    const flushed = ['4 bytes', ...(HAS_DIRECTORY_SYNC ? ['directory'] : [])];
    await accept('kept', publish);
    assert.equal(events, [...flushed, 'published']);
    for (const what of flushed) {
      [events, failing] = [[], what];
      assert.equal(
        { code: await accept('lost', publish), isPublished: events.includes('published'), stored: stored() },
        { code: 'EIO', isPublished: false, stored: ['kept'] },
      );
    }
  }),
);

test(
  'simultaneous uploads share their flushes, and the refusal of one affects no other',
  withSpool(async ({ stored, accept }) => {
    const probe = await open(import.meta.filename);
    const handles = Object.getPrototypeOf(probe);
    await probe.close();
    const texts = Array.from({ length: 12 }, (_, at) => `text ${at}`).sort();
    // The first flush of the directory lasts until every file is complete.
    const complete = Promise.withResolvers<void>();
    const counts = { closed: 0, directoryFlushes: 0 };
    mock.method(handles, 'sync', async function (this: typeof probe) {
      if ((await this.stat()).isFile()) {
        const onClose = () => ++counts.closed === texts.length && complete.resolve();
        return void (this as unknown as EventEmitter).once('close', onClose);
      }
      await complete.promise;
      counts.directoryFlushes++;
    });

    const refuse = () => Promise.reject(new MtError('FORBIDDEN', 'No'));
    const outcomes = await Promise.all(texts.map((text, at) => accept(text, at === 0 ? refuse : undefined)));
    assert.equal(outcomes, ['FORBIDDEN', ...texts.slice(1).map(({ length }) => length)]);
    assert.equal(stored(), texts.slice(1));
    // A file may still be closing when the second flush begins.
    assert.ok(counts.directoryFlushes <= texts.length / 2, `${counts.directoryFlushes} flushes`);
  }),
);

test(
  'a refused upload is deleted, and one that may have been published stays',
  withSpool(async ({ stored, accept }) => {
    for (const code of ['FORBIDDEN', 'NO_QUORUM', 'OUTCOME_UNKNOWN', 'CANCELLED', 'CLOSED', 'INTERNAL'] as const) {
      assert.is(await accept(code, () => Promise.reject(new MtError(code, 'No'))), code);
    }
    assert.equal(stored(), ['CANCELLED', 'CLOSED', 'INTERNAL', 'OUTCOME_UNKNOWN']);
  }),
);

test(
  'an upload leaves only after a confirmation that the log has accepted',
  withSpool(async ({ spool, stored, accept }) => {
    await accept('plan');
    const accepted = async () => ({ kept: [] });
    for (const [why, isConfirmed, release] of [
      ['nobody confirms', false, accepted],
      ['the log refuses', true, async () => ({ kept: [0] })],
      ['the outcome is unknown', true, () => Promise.reject(new MtError('OUTCOME_UNKNOWN', 'No answer'))],
    ] as const) {
      await drainOnce(spool, async () => isConfirmed, release);
      assert.equal(stored(), ['plan'], why);
    }
    await drainOnce(spool, confirmed, accepted);
    assert.equal({ stored: stored(), usedBytes: spool.usedBytes }, { stored: [], usedBytes: 0 });
  }),
);

test(
  'an upload stays if the proof has aged while the log was asked',
  withSpool(async ({ spool, stored, accept }) => {
    await accept('plan');
    mock.timers.enable({ apis: ['Date'], now: Date.now() });
    await drainOnce(spool, confirmed, async () => {
      mock.timers.tick(3_600_000);
      return { kept: [] };
    });
    assert.equal(stored(), ['plan']);
  }),
);

test(
  'a content that is uploaded again while its proof is gathered is not given up',
  withSpool(async ({ spool, stored, accept }) => {
    await accept('plan');
    const release = mock.fn(async () => ({ kept: [] }));
    // The same pass may reach the second upload and ask again, depending on its random id. Only the first request is
    // confirmed.
    const confirms = mock.fn(async () => false);
    confirms.mock.mockImplementationOnce(() => accept('plan').then(() => true));
    await drainOnce(spool, confirms, release);
    assert.equal([release.mock.callCount(), stored()], [0, ['plan', 'plan']]);
  }),
);

const PARTIAL = {
  kind: 'link',
  owner: 'l',
  user_id: 'ann',
  group_id: 'g',
  path: 'a',
  key: null,
  details: '{}',
} as const;

function stage({ staging }: Spool, text: string, fields: Partial<NewStagedFile> = {}) {
  const body = () => Readable.from([Buffer.from(text)]);
  return staging.receive({ ...PARTIAL, ...fields }, { sizeBytes: null, body });
}

test(
  'an offset is stored only after its bytes are flushed, and other bytes are overwritten',
  withSpool(async ({ spool: { staging }, stored }) => {
    const { id } = staging.add(PARTIAL, 9);
    const append = (text: string) =>
      staging.hold(id, () => staging.append(id, Readable.from([Buffer.from(text)]))).catch(({ code }) => code);
    await append('abc');
    await using probe = await open(import.meta.filename);
    mock.method(Object.getPrototypeOf(probe), 'sync', () =>
      Promise.reject(Object.assign(new Error(), { code: 'EIO' })),
    );
    assert.equal([await append('xxx'), staging.get(id)!.offset_bytes], ['EIO', 3]);
    mock.reset();
    await append('d');
    assert.equal([stored(), staging.get(id)!.offset_bytes], [['abcd'], 4]);
  }),
);

test(
  'a staged file is sent only after its row is flushed',
  withSpool(async ({ spool, stored }) => {
    const { id } = await stage(spool, 'plan');
    await using probe = await open(import.meta.filename);
    mock.method(Object.getPrototypeOf(probe), 'datasync', () =>
      Promise.reject(Object.assign(new Error(), { code: 'EIO' })),
    );
    const client = { registerClient: async () => 'c' };
    const publish = mock.fn(async () => {});
    const code = await spool.publishStaged(id, { client, publish, signal }).catch((error) => error.code);
    assert.equal(
      { code, publishCalls: publish.mock.callCount(), stored: stored() },
      { code: 'EIO', publishCalls: 0, stored: ['plan'] },
    );
  }),
);

test(
  'a staged file stays when it is refused, and is sent under one request id until the outcome is known',
  withSpool(async ({ spool, stored }) => {
    const { id } = await stage(spool, 'plan');
    let clientCount = 0;
    const client = { registerClient: async () => `c${++clientCount}` };
    const requests: string[] = [];
    const publishWith = (code: ErrorCode | null, which = id) => {
      const publish: PublishOptions['publish'] = async (_manifest, { client_id, seq }) => {
        requests.push(`${client_id}/${seq}`);
        if (code) throw new MtError(code, 'No');
      };
      return spool.publishStaged(which, { client, publish, signal }).catch((error) => error.code);
    };
    for (const code of ['LOCKED', 'OUTCOME_UNKNOWN', 'NO_QUORUM'] as const) {
      assert.is(await publishWith(code), code);
      await drainOnce(spool, confirmed, async () => ({ kept: [] }));
      assert.equal([stored(), spool.usedBytes], [['plan'], 65_536], code);
    }
    await publishWith(null, (await stage(spool, 'other')).id);
    await publishWith(null);
    await publishWith(null);
    assert.equal(requests, ['c1/1', 'c1/2', 'c1/2', 'c2/1', 'c1/2']);
    await drainOnce(spool, confirmed, async () => ({ kept: [] }));
    assert.equal(
      { stored: stored(), usedBytes: spool.usedBytes, state: spool.staging.get(id)!.state },
      { stored: [], usedBytes: 0, state: 'published' },
    );
  }),
);

test(
  'a file that stays under a temporary name is reported as stranded, until the operator discards it',
  withSpool(async ({ spool }) => {
    const left = await stage(spool, 'left', { kind: 'dav' });
    const fresh = await stage(spool, 'fresh', { kind: 'dav' });
    spool.staging.update(left.id, { touched_at: Date.now() - LINGERING_MS });
    const drain = () => drainOnce(spool, confirmed, async () => ({ kept: [] }));
    assert.equal(await drain(), [left.id]);
    rmSync(spool.fileOf(left));
    assert.equal(
      { stranded: await drain(), staged: spool.staging.ownedBy('l').map(({ id }) => id) },
      { stranded: [], staged: [fresh.id] },
    );
  }),
);

test(
  "after a day a partial upload is deleted, and a WebDAV client's file stays under its name",
  withSpool(async ({ spool, stored }) => {
    const partial = await stage(spool, 'partial');
    await stage(spool, 'temporary', { kind: 'dav' });
    spool.expireStaged(partial.touched_at + STAGED_TTL_MS - 1);
    assert.is(spool.staging.ownedBy('l').length, 2);
    spool.expireStaged(Date.now() + STAGED_TTL_MS);
    assert.equal(
      spool.staging.ownedBy('l').map(({ kind }) => kind),
      ['dav'],
    );
    await until(
      'the file is deleted',
      () => readdirSync(dirname(spool.staging.fileOf(partial)), { recursive: true }).length === 2,
    );
    assert.equal(stored(), ['temporary']);
  }),
);

test(
  'a full spool drops the longest idle partial uploads, if that helps',
  withSpool(async ({ spool: { staging } }) => {
    const add = (path: string, mib: number, fields: Partial<NewStagedFile> = {}) =>
      staging.add({ ...PARTIAL, path, ...fields }, mib * 2 ** 20);
    const left = () => ['l', 'm'].flatMap((owner) => staging.ownedBy(owner).map(({ path }) => path)).join(' ');
    const busy = add('busy', 4);
    for (const path of ['old', 'new']) add(path, 4);
    add('other', 4, { owner: 'm' });
    await staging.hold(busy.id, async () => {
      assert.throws(() => add('huge', 9), /no room/);
      assert.is(left(), 'busy old new other');
      add('next', 4);
      assert.is(left(), 'busy new next other');
      add('member', 12, { kind: 'member', owner: 'browser' });
      assert.is(left(), 'busy');
      assert.throws(() => add('visitor', 1), /no room/);
    });
  }),
);

test(
  'groups that nobody syncs share a quarter of the spool, and displace nothing of the others',
  withSpool(async ({ spool }) => {
    let heartbeat = Promise.withResolvers<never>();
    const nextAnswer = () => {
      heartbeat = Promise.withResolvers();
      return heartbeat.promise;
    };
    void spool.synced.follow({ nextResponse: nextAnswer });
    const hear = (...synced_groups: string[]) => {
      heartbeat.resolve({ synced_groups } as never);
      return spool.synced.refresh();
    };
    const reserve = (group_id: string, sizeMib: number) =>
      spool.staging.add({ ...PARTIAL, kind: 'member', owner: group_id, group_id }, sizeMib * 2 ** 20);
    assert.throws(() => reserve('a', 5), /no computer syncs/, 'before the first heartbeat');
    await hear('team');
    const visitors = spool.staging.add({ ...PARTIAL, kind: 'link', group_id: 'team' }, 5 * 2 ** 20);
    reserve('a', 3);
    assert.throws(() => reserve('b', 2), /no computer syncs/);
    assert.ok(spool.staging.get(visitors.id));

    const begun = spool.refreshSyncedGroups('b', 2 * 2 ** 20).then(() => reserve('b', 2));
    await hear('team', 'b');
    await begun;
    await hear();
    assert.not.throws(() => reserve('c', 6), 'no group is synced');
  }),
);

test.run();
