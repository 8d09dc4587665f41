// WebDAV's staged files on a real spool, in the cases that real programs reach only slowly: a lost answer, a full
// spool, a day's wait.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAppPassword, parseAppPassword } from '../../../../codec/auth/app-password.ts';
import { type ErrorCode, MtError } from '../../../../codec/errors.ts';
import { APPLE_DOUBLE_MAGIC } from '../../../../codec/os-metadata.ts';
import { AliasedListing } from '../../../../daemon/gateway/dav/aliases.ts';
import { AppAccess } from '../../../../daemon/gateway/dav/app.ts';
import { isSatisfied, parseIf } from '../../../../daemon/gateway/dav/if-header.ts';
import { dropStagedCopies, emptyContent, StagedFiles } from '../../../../daemon/gateway/dav/staged-files.ts';
import { DAV_LIMITS } from '../../../../daemon/gateway/http/limits.ts';
import { gatewayFiles, openDataDir } from '../../../../daemon/gateway/process/data-dir.ts';
import { emptyAfterPurges } from '../../../../daemon/gateway/process/purges.ts';
import { Spool } from '../../../../daemon/gateway/spool/spool.ts';
import { STAGED_TTL_MS } from '../../../../daemon/gateway/spool/staging.ts';
import { SettingsTable } from '../../../../daemon/storage/database/settings-table.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('daemon/gateway WebDAV');
const log = pino({ enabled: false });
const { signal } = new AbortController();
const MIB = 2 ** 20;

/** The test plays the trackers, which fail once with each of `failures`. */
function open({ sizeBytesMax = 128 * MIB, rules = [] as string[] } = {}) {
  const root = mkdtempSync(join(tmpdir(), 'mt-dav-'));
  const dataDir = openDataDir(root);
  const spool = new Spool({ db: dataDir.db, directory: gatewayFiles(root).spool, sizeBytesMax, log });
  const [failures, sent]: [ErrorCode[], unknown[]] = [[], []];
  const command = async (
    _method: string,
    { name, expect }: Record<string, unknown>,
    settings: { request: { seq: number } },
  ) => {
    sent.push([name, expect, settings.request.seq]);
    if (failures.length > 0) throw new MtError(failures.shift()!, 'It has failed');
    return {};
  };
  const client = { command, registerClient: async () => 'c', identity: {} };
  const view = { user_id: 'ann', group_id: 'g', path: '', former_path: null, team: true, rules };
  const context = { spool, client, log, peers: { addresses: {} } };
  const app = new AppAccess({ access: {}, context, view, secret: new Uint8Array(16), signal } as never);
  const files = new StagedFiles(app);
  const put = (path: string, sizeBytes = 4, head = APPLE_DOUBLE_MAGIC) => {
    const body = async function* () {
      yield Buffer.alloc(sizeBytes, Buffer.from(head));
    };
    return files.put({ path, directory: 0, kind: files.kindOf(path)! }, { sizeBytes, mtimeMs: 1, body });
  };
  const close = async () => {
    await spool.close();
    dataDir.close();
    rmSync(root, { recursive: true });
  };
  const names = () => files.all().map(({ path }) => path);
  const settings = new SettingsTable(dataDir.db);
  return { spool, settings, app, files, failures, sent, put, names, [Symbol.asyncDispose]: close };
}

test('a refused MOVE keeps the file, and one with an unknown outcome is sent again as it was', async () => {
  await using dav = open();
  const staged = await dav.put('a.tmp');
  const expect = new Uint8Array(32).fill(7);
  const moveTo = (name: string) =>
    dav.files
      .publish(staged, { directory: 0, path: name }, async () => expect)
      .then(
        (went) => went.name,
        ({ code }) => code,
      );
  dav.failures.push('LOCKED', 'OUTCOME_UNKNOWN');
  assert.equal([await moveTo('a'), await moveTo('b'), dav.names()], ['LOCKED', 'OUTCOME_UNKNOWN', ['a.tmp']]);
  assert.equal([await moveTo('c'), await moveTo('c'), dav.names()], ['b', 'NO_SUCH_FILE', []]);
  assert.equal(dav.sent, [
    ['a', expect, 1],
    ['b', expect, 2],
    ['b', expect, 2],
  ]);
});

test('a full spool drops system files and never temporary ones, and after a day only those remain', async () => {
  await using dav = open({ sizeBytesMax: 3 * MIB });
  for (const name of ['a.part', '._a', '~$a']) await dav.put(name, MIB);
  await dav.put('b.part', MIB);
  assert.is(await dav.put('c.part', 2 * MIB).catch(({ code }) => code), 'DISK_FULL');
  assert.equal([dav.names(), dav.spool.staging.senders()], [['a.part', '~$a', 'b.part'], []]);
  dav.spool.expireStaged(Date.now() + STAGED_TTL_MS);
  assert.equal(dav.names(), ['a.part', 'b.part']);
});

test("a user's file with the name of an AppleDouble file never expires", async () => {
  await using dav = open();
  await dav.put('._photo.jpg');
  await dav.put('._notes.txt', 4, [65]);
  dav.spool.expireStaged(Date.now() + STAGED_TTL_MS);
  assert.equal(dav.names(), ['._notes.txt']);
});

test("a copy of a group's file under a temporary name is reported, outlasts a restart, and goes after a purge", async () => {
  await using dav = open();
  const { spool, settings } = dav;
  const startAfterPurge = (purge_index: number) => {
    const closing = new AbortController();
    let hasResponded = false;
    const nextResponse = async () => {
      if (hasResponded) closing.abort();
      hasResponded = true;
      return { purge_index };
    };
    const dropCopies = () => dropStagedCopies(spool.staging);
    const deps = { cache: { drop: async () => {} }, dropCopies, presence: { nextResponse }, settings, log };
    return emptyAfterPurges(deps as never, closing.signal);
  };
  await startAfterPurge(7);
  await dav.files.put({ path: 'thesis.tex~', directory: 0, kind: 'dav' }, { ...emptyContent(), isCopy: true });
  await dav.put('own.tmp');

  const tomorrow = Date.now() + STAGED_TTL_MS;
  spool.expireStaged(tomorrow);
  await startAfterPurge(7);
  safety.equal(
    spool.staging.lingering(tomorrow).map(({ path }) => path),
    ['thesis.tex~', 'own.tmp'],
  );
  await startAfterPurge(9);
  safety.equal(dav.names(), ['own.tmp']);
});

test('the quota is the largest file that fits', async () => {
  await using dav = open({ sizeBytesMax: 3 * MIB });
  await dav.put('a.part', MIB);
  const { availableBytes } = dav.spool.quotaOf('g');
  assert.is(await dav.put('b.part', availableBytes + 1).catch(({ code }) => code), 'DISK_FULL');
  await dav.put('b.part', availableBytes);
  assert.is(dav.spool.quotaOf('g').availableBytes, 0);
});

test('one password stages a bounded number of files', async () => {
  await using dav = open();
  await dav.put('._a');
  const file = { kind: 'dav', owner: dav.app.owner, user_id: 'ann', group_id: 'g', path: 'x', details: '{}' } as const;
  for (let at = 1; at < DAV_LIMITS.stagedFiles; at++) dav.spool.staging.add({ ...file, key: `${at}` }, 1);
  await dav.put('a.tmp');
  assert.equal([dav.names().includes('._a'), await dav.put('b.tmp').catch(({ code }) => code)], [false, 'DISK_FULL']);
});

test('a temporary name that the group syncs is published', async () => {
  await using dav = open({ rules: ['!*.part', '!Thumbs.db'] });
  assert.equal(
    ['a.part', 'a.tmp', 'Thumbs.db', 'a.swp'].map((name) => dav.files.kindOf(name)),
    [null, 'dav', 'disposable', 'dav'],
  );
});

test("the folder's temporary names are staged, and those through which macOS saves", async () => {
  await using dav = open();
  const kinds = {
    dav: [
      'a~',
      '#a#',
      '.goutputstream-X1',
      'a.crdownload',
      'a.db-wal',
      'a.db-shm',
      '.a.swp',
      'a.sb-1a2b3c4d-AbCdEf',
      'a.sb-1a2b3c4d-AbCdEf/d/a',
    ],
    disposable: ['.#a', '.~lock.a#', 'a.sb-1a2b3c4d-AbCdEf/._a'],
    null: ['a', 'a.sb-notes', 'lab-journal/a', '.Trashes', '.trashed-1-a.jpg'],
  };
  for (const [kind, paths] of Object.entries(kinds))
    for (const path of paths) assert.is(`${dav.files.kindOf(path)}`, kind, path);
});

test('a listing shows a numbered file under the name that was asked for, on whichever pages the two are', () => {
  const aliases = ['a', 'edited', 'deleted'].map((asked) => ({ asked, stored: `${asked} (2)`, hash: 'sent' }));
  const files = Object.entries({ a: 'old', 'a (2)': 'sent', deleted: 'old', edited: 'old', 'edited (2)': 'new' });
  for (const order of [files, files.toReversed()]) {
    const listing = new AliasedListing(aliases);
    const nodes = order.flatMap(([path, hash], at) =>
      listing.page([{ kind: 'file', path, hash } as never], at === order.length - 1),
    );
    assert.equal(nodes.map((node) => `${node.path}=${node.kind === 'file' && node.hash}`).sort(), [
      'a=sent',
      'deleted=old',
      'edited (2)=new',
      'edited=old',
    ]);
  }
});

test('the If header is evaluated against the lock token and ETag, and a malformed one is refused', () => {
  const isMet = (header: string) => parseIf(header).some((list) => isSatisfied(list, { token: 'a:t', etag: '"e"' }));
  for (const header of ['(<a:t>)', '(<a:x>) (["e"])', '</p> (not <a:x> ["e"])']) assert.ok(isMet(header), header);
  for (const header of ['(<a:t> ["x"])', '(Not <a:t>)', '([W/"e"])']) assert.not.ok(isMet(header), header);
  for (const header of [
    '',
    '()',
    '(<a:t>',
    '<a:t>',
    '((<a:t>))',
    '(Not)',
    '(Not Not <a:t>)',
    '["e"]',
    '(<a:t>)'.repeat(33),
  ])
    assert.throws(() => parseIf(header), /malformed/, header);
});

test('a text is parsed as an app password only if it has the exact length', () => {
  const secret = Uint8Array.from({ length: 16 }, (_, at) => at * 16);
  const text = formatAppPassword(secret);
  assert.equal([` M${text.slice(1)} `, text.slice(0, -1), `${text}0`].map(parseAppPassword), [secret, null, null]);
});

test.run();
