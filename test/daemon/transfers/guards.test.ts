// The guards of uploading, serving and downloading, through the control sockets of whole daemons and a real tracker.
// The suites share one file, because loading the programs costs more than their tests.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError, nullOn } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { KEY_BACKUP_HEAD_SIZE, KEY_BACKUP_ID } from '../../../codec/system/files/key-backups.ts';
import { bootId } from '../../../codec/system/process/boot.ts';
import { TicketBearers } from '../../../daemon/network/peer/auth/ticket-bearers.ts';
import { PeerServer } from '../../../daemon/network/peer/serve/peer-server.ts';
import { Bitfield } from '../../../daemon/pieces/bitfield.ts';
import { NEVER_COMPARED } from '../../../daemon/storage/database/share-table.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { shareOfResumed } from '../../../daemon/transfers/download/finish.ts';
import { announceShares } from '../../../daemon/transfers/shares/announcer.ts';
import { comparisonStartMs } from '../../../daemon/transfers/shares/hidden-edits.ts';
import { MovedShareFinder } from '../../../daemon/transfers/shares/integrity/finder.ts';
import { relocateOne } from '../../../daemon/transfers/shares/integrity/relocate.ts';
import { Repairer } from '../../../daemon/transfers/shares/integrity/repairer.ts';
import { ShareScrub } from '../../../daemon/transfers/shares/integrity/share-scrub.ts';
import { stagingName } from '../../../daemon/tree-downloads/plan/choose-root.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { Leecher } from '../../harness/hostile-leecher.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { requestTurn } from '../../sim/queue/turn.ts';
import { LocalTeam } from '../local-team.ts';

/** SECURITY.md promises 5 s, which e2e/security/thrown-out measures. This only keeps a failure short. */
const CUT_OFF = { timeoutMs: 15_000 };

const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');

const uploading = suite('guards of an upload');
const serving = suite('guards of a seeder');
const downloading = suite('guards of a download');
const stopping = suite('guards of a daemon that stops');
for (const test of [uploading, serving, downloading, stopping]) test.before.each(() => team.nextGroup());
stopping.after(() => team.close());

const group = () => ({ group_id: team.groupId });
const file = (file_name: string) => ({ ...group(), file_name });
const listed = async () => (await bob.call('list_files', group())).files.map(({ file_name }) => file_name);
const downloadOf = async (member: typeof ann) =>
  (await member.call('show_downloads', {})).downloads.find(({ group_id }) => group_id === team.groupId);

/** Overwrites the start of a file and restores its mtime, as `touch -r` does. */
function editInvisibly(path: string, text: string): void {
  const { atime, mtime } = fs.statSync(path);
  fs.writeFileSync(path, text, { flag: 'r+' });
  fs.utimesSync(path, atime, mtime);
}

/** As `editInvisibly`, for an mtime that Node cannot set to the nanosecond. */
function editWithExactTime(path: string, text: string): void {
  const reference = join(team.dir, 'reference');
  execFileSync('touch', ['-r', path, reference]);
  fs.writeFileSync(path, text, { flag: 'r+' });
  execFileSync('touch', ['-r', reference, path]);
}

/** Gives a file an mtime that `editInvisibly` can restore to the nanosecond. */
function withWholeTime(path: string): string {
  fs.utimesSync(path, 1_000_000, 1_000_000);
  return path;
}

uploading('a missing path, a socket, a symlink in a directory and a backup with the key are refused', async () => {
  await failsWith('PATH_NOT_FOUND', ann.upload('missing'));
  await failsWith('INVALID_ARGUMENT', ann.upload('', { path: ann.daemon.socket }));

  ann.write('album/photo', 'photo');
  fs.symlinkSync(ann.write('secret', 'secret'), ann.path('album/link'));
  await failsWith('INVALID_ARGUMENT', ann.upload('album'));

  const backup = Buffer.alloc(KEY_BACKUP_HEAD_SIZE);
  backup.write('SQLite format 3');
  backup.writeUInt32BE(KEY_BACKUP_ID, KEY_BACKUP_HEAD_SIZE - 4);
  await failsWith('INVALID_ARGUMENT', ann.publish('notes', backup));
  safety.equal(await listed(), []);
});

/** Runs an action when Ann's daemon has hashed its next upload. */
function afterHashing(action: () => unknown): void {
  const { hasher } = ann.daemon.context;
  const { hash } = hasher;
  hasher.hash = async (request) => {
    hasher.hash = hash;
    const manifest = await hasher.hash(request);
    await action();
    return manifest;
  };
}

uploading('a file or directory that changes while it is hashed is not published', async () => {
  const changes: [name: string, change: () => unknown][] = [
    ['album/plan', () => ann.write('album/plan', 'longer than before')],
    ['album/plan', () => fs.renameSync(ann.write('other', 'other'), ann.path('album/plan'))],
    ['album', () => ann.write('album/added', 'added')],
  ];
  for (const [name, change] of changes) {
    ann.write('album/plan', 'plan');
    afterHashing(change);
    await failsWith('INVALID_ARGUMENT', ann.upload(name));
  }
  safety.equal(await listed(), []);
});

/** Scrubs Ann's share from its saved position on, and awaits `afterReading` when its last piece has matched. */
async function scrubShare(fileName: string, afterReading: () => unknown = () => {}): Promise<void> {
  const { shares } = ann.daemon.context;
  const record = shares.record({ groupId: team.groupId, fileName });
  const isLast = (piece) => piece === shares.files.pieceCount(record) - 1;
  const matches = async (piece) => {
    if (isLast(piece)) await afterReading();
    return true;
  };
  const scrub = new ShareScrub({ shares, checker: { startPass: () => matches }, repairer: { retry() {} } });
  scrub.requestFullScrub();
  const next = () => scrub.next({ bytesPerS: 0, intervalMs: 0 });
  let due = next();
  while (due.groupId !== team.groupId) due = next();
  await due.scrub({ onProgress: () => {} });
}

const fakedClock = process.env.FAKETIME ? "libfaketime changes the daemon's clock, but not a file's ctime" : null;

/** Each records Ann's file as compared, and awaits `edit` at a moment when that edit is not read. */
const COMPARISONS: Record<string, (name: string, edit: () => Promise<void>) => Promise<unknown>> = {
  'made during an upload': (name, edit) => {
    afterHashing(edit);
    return ann.upload(name);
  },
  'made during a relocation': async (name, edit) => {
    await ann.upload(name);
    afterHashing(edit);
    const share = { file: { groupId: team.groupId, fileName: name }, path: ann.path(name) };
    await relocateOne(ann.daemon.context, { ...share, signal: new AbortController().signal, onProgress: () => {} });
  },
  'made during a search': async (name, edit) => {
    await ann.upload(name);
    const { shares, hasher } = ann.daemon.context;
    const checker = { matches: async () => true };
    const finder = new MovedShareFinder({ shares, hasher, checker, log: pino({ level: 'silent' }) });
    afterHashing(edit);
    assert.ok(await finder.adopt(shares.record({ groupId: team.groupId, fileName: name }), ann.path(name)));
  },
  'made during a scrub': async (name, edit) => {
    await ann.upload(name);
    await scrubShare(name, edit);
  },
  'made during the pause of a scrub': async (name, edit) => {
    await ann.upload(name);
    const { shares } = ann.daemon.context;
    shares.change(shares.record({ groupId: team.groupId, fileName: name }), { scrubNext: 1 });
    await edit();
    await scrubShare(name);
  },
  'made before a removal and a restore': async (name, edit) => {
    await ann.upload(name);
    const record = () => ann.daemon.context.shares.record({ groupId: team.groupId, fileName: name });
    await edit();
    await ann.call('remove_file', file(name));
    await until('the share has ended', () => record() === null);
    await ann.call('restore_file', { ...file(name), version: null });
    await until('it is a share again', () => record() !== null);
  },
};
for (const [when, compare] of Object.entries(COMPARISONS)) {
  const title = `--replace publishes an edit that kept size and mtime, ${when}`;
  testOrSkip(uploading, title, fakedClock, async () => {
    withWholeTime(ann.write('song', randomBytes(200_000)));
    await compare('song', async () => {
      editInvisibly(ann.path('song'), 'new title');
      // The comparison of a large file goes on for long after the edit.
      await sleep(50);
    });
    await ann.upload('song', { replace: true });
    await bob.download('song');
    safety.ok(bob.read('song').startsWith('new title'));
  });
}

testOrSkip(uploading, 'a search that reads one file of a directory hides no edit of another', fakedClock, async () => {
  withWholeTime(ann.write('album/song', 'first title'));
  ann.write('album/cover', 'cover');
  await ann.upload('album');
  editInvisibly(ann.path('album/song'), 'later');
  withWholeTime(ann.path('album/cover'));
  await sleep(50);

  const { shares } = ann.daemon.context;
  const checker = { matches: async () => true };
  const finder = new MovedShareFinder({ shares, checker, log: pino({ level: 'silent' }) });
  assert.ok(await finder.adopt(shares.record({ groupId: team.groupId, fileName: 'album' }), ann.path('album')));
  assert.is((await ann.upload('album', { replace: true })).version, 2);
});

testOrSkip(uploading, '--replace publishes an edit that kept an mtime in the future', fakedClock, async () => {
  fs.utimesSync(ann.write('photo', 'first title'), 4_000_000_000, 4_000_000_000);
  await ann.upload('photo');
  editInvisibly(ann.path('photo'), 'later');
  assert.is((await ann.upload('photo', { replace: true })).version, 2);
});

uploading('--replace refuses a difference that may be damage, and publishes it after a touch', async () => {
  withWholeTime(ann.write('song', 'first title'));
  await ann.upload('song');
  assert.is((await ann.upload('song', { replace: true })).version, 1);
  editInvisibly(ann.path('song'), 'later');
  const { shares } = ann.daemon.context;
  const noSignOfWrite = { scrubbedAtMs: Date.now() + 60_000 };
  const knownDamage = { scrubbedAtMs: 0, corrupt: Bitfield.full(1).toBytes() };
  for (const state of [noSignOfWrite, knownDamage]) {
    shares.change(shares.record({ groupId: team.groupId, fileName: 'song' }), state);
    await failsWith('INTEGRITY', ann.upload('song', { replace: true }));
  }

  fs.utimesSync(ann.path('song'), new Date(), new Date());
  assert.is((await ann.upload('song', { replace: true })).version, 2);
});

testOrSkip(uploading, 'a write right after the start of a comparison has a later ctime', fakedClock, () => {
  for (let number = 0; number < 200; number++) {
    const startMs = comparisonStartMs();
    assert.ok(fs.statSync(ann.write(String(number), ''), { bigint: true }).ctimeMs > startMs);
  }
});

/** Leaves Bob with the only copy of the removed file "plan". */
async function removeBobsOnlyCopy(): Promise<void> {
  await ann.publish('plan', 'plan');
  await bob.download('plan');
  fs.rmSync(ann.path('plan'));
  await ann.call('remove_file', file('plan'));
  await until('the share has ended', () => bobsPlan() === null);
}

const bobsPlan = () => bob.daemon.context.shares.record({ groupId: team.groupId, fileName: 'plan' });
const bobsEarlierCopies = () => bob.daemon.context.shares.versions.of(team.groupId);
const makeBobReader = () => ann.call('change_role', { ...group(), user_id: 'bob', role: 'reader' });

/** Makes the uploads in Bob's outbox fail as if their responses were lost, for as long as `isHeld` says so. */
function holdUploads(isHeld: () => boolean = () => true): Disposable {
  const { client } = bob.daemon.context;
  const { command } = client;
  const spy = mock.method(client, 'command', async (method, params, settings) => {
    if (method === 'share_file' && settings.onSend) {
      settings.onSend();
      if (isHeld()) throw new MtError('OUTCOME_UNKNOWN', 'No response');
      // The trackers end his session before they receive the upload.
      await command.call(client, 'logout', {}, { session: settings.session });
    }
    return await command.call(client, method, params, settings);
  });
  return { [Symbol.dispose]: () => spy.mock.restore() };
}

/** Uploads Bob's file, and logs him out before the upload has a response. */
async function uploadUntilLogout(name: string): Promise<void> {
  const { shares } = bob.daemon.context;
  using _ = holdUploads(() => shares.session !== null);
  await failsWith('OUTCOME_UNKNOWN', bob.upload(name, { timeout_ms: 3_000 }));
  await bob.call('logout', {});
  assert.is(shares.everyRecord().find(({ groupId }) => groupId === team.groupId).published, false);
}

const REFUSALS: Record<string, () => Promise<void>> = {
  'at once': () => failsWith('FORBIDDEN', bob.upload('plan')),
  'at the next login': async () => {
    await uploadUntilLogout('plan');
    await bob.login();
    await until('the upload has ended', () => bobsPlan() === null, { timeoutMs: 10_000 });
  },
};
for (const [when, refuse] of Object.entries(REFUSALS)) {
  uploading(`a removed file's copy stays available for a restore if its upload is refused ${when}`, async () => {
    await removeBobsOnlyCopy();
    await makeBobReader();
    await refuse();
    safety.is(bobsEarlierCopies().length, 1);

    await ann.call('restore_file', { ...file('plan'), version: null });
    await ann.download('plan');
    safety.is(ann.read('plan'), 'plan');
  });
}

uploading("an accepted upload of a removed file's content keeps the earlier copy as a spare", async () => {
  await removeBobsOnlyCopy();
  bob.write('again/plan', 'plan');
  await bob.upload('again/plan');
  assert.is(bobsPlan().path, bob.path('again/plan'));
  assert.equal(bobsEarlierCopies(), []);

  fs.rmSync(bob.path('again/plan'));
  await bob.daemon.context.shares.checkFile(bobsPlan());
  await ann.download('plan');
  safety.is(ann.read('plan'), 'plan');
});

uploading("a removed file's copy no longer counts if it is edited while its upload waits for a login", async () => {
  await removeBobsOnlyCopy();
  await uploadUntilLogout('plan');
  for (const member of [ann, bob]) member.write('plan', 'an edit');
  await bob.login();
  await until('both copies are reported as lost', async () => {
    const registries = [ann, bob].map(({ daemon }) => daemon.context.shares);
    // These daemons run no periodic check.
    for (const { versions } of registries) await versions.check(0);
    return registries.every(({ versions, reports }) => versions.of(team.groupId).length + reports.pendingCount === 0);
  });

  // His heartbeats say that the file is missing, but only while he is online.
  await bob.call('logout', {});
  const { files } = await ann.call('list_files', { ...group(), removed: true });
  await bob.login();
  safety.is(files[0]?.copies ?? 0, 0);
});

uploading('a folder does not take over the earlier copy of a file whose upload waits', async () => {
  await removeBobsOnlyCopy();
  {
    using _ = holdUploads();
    await failsWith('OUTCOME_UNKNOWN', bob.upload('plan', { timeout_ms: 3_000 }));
    await bob.call('sync', { ...group(), path: bob.path() });
    await until('the folder is open', () => bob.daemon.context.shares.folders.isReconciled(team.groupId), CUT_OFF);
    safety.is(bobsPlan()?.published, false);
  }
  const hasArrived = async () => (await listed()).includes('plan') && fs.existsSync(bob.path('plan'));
  await until('the group and the folder have the file', hasArrived, CUT_OFF);
  safety.is(bob.read('plan'), 'plan');
});

uploading('an upload that waits in the outbox is not sent a second time, and stop_share ends it', async () => {
  using _ = holdUploads();
  bob.write('plan', 'plan');
  const upload = failsWith('NO_SUCH_SHARE', bob.upload('plan'));
  await until('the upload waits', () => bobsPlan() !== null);
  const { client, shares } = bob.daemon.context;
  await announceShares({ client, shares, log: pino({ level: 'silent' }) }, shares.session, AbortSignal.timeout(500));
  const sent = await listed();
  await bob.call('stop_share', file('plan'));
  await upload;
  safety.equal(sent, []);
});

uploading('the result has the number of the new version, also after a deleted file', async () => {
  assert.is((await ann.publish('plan', 'first')).version, 1);
  await bob.download('plan');
  await ann.call('remove_file', file('plan'));
  await until(
    'the share has ended',
    () => !ann.daemon.context.shares.record({ groupId: team.groupId, fileName: 'plan' }),
  );
  safety.is((await ann.publish('again/plan', 'second')).version, 2);
});

/** Stops Bob's share, but his daemon does not learn which copies the trackers have kept. */
async function stopWithoutComparison(): Promise<void> {
  const reading = mock.method(bob.daemon.context.client, 'pages', () => {
    throw new MtError('TRACKER_UNREACHABLE', 'No response');
  });
  await bob.call('stop_share', file('plan')).finally(() => reading.mock.restore());
}

const STOPS: Record<string, () => Promise<unknown>> = {
  'the comparison fails and the name is uploaded again': async () => {
    await stopWithoutComparison();
    await bob.publish('third/plan', 'third file');
  },
  'the comparison fails and he logs in again': async () => {
    await stopWithoutComparison();
    await bob.call('logout', {});
    await bob.login();
  },
  'the daemon reports that copy again': async () => {
    await bob.call('stop_share', file('plan'));
    bob.daemon.context.shares.reports.mark(bobsEarlierCopies());
  },
};
for (const [when, stop] of Object.entries(STOPS)) {
  uploading(`stop_share leaves the copy of a deleted file of that name counted, also if ${when}`, async () => {
    await removeBobsOnlyCopy();
    const flush = ({ daemon }) => daemon.context.shares.reports.flush(AbortSignal.timeout(15_000));
    ann.write('plan', 'an edit');
    await until("Ann's copy has ended", async () => {
      await ann.daemon.context.shares.versions.check(0);
      return ann.daemon.context.shares.contentsOf({ groupId: team.groupId, fileName: 'plan' }).length === 0;
    });
    await bob.publish('second/plan', 'second file');
    await Promise.all([ann, bob].map(flush));
    await stop();
    await flush(bob);
    const { versions } = await ann.call('list_versions', file('plan'));
    safety.is(versions.find(({ size }) => size === 'plan'.length)?.copies, 1);
  });
}

uploading("a user who logs in on another user's daemon gets neither its upload nor its shares", async () => {
  await ann.publish('shared', 'shared');
  afterHashing(async () => {
    await ann.call('logout', {});
    await ann.call('login', { user_id: 'bob', password: 'secret' });
  });
  try {
    await failsWith('NOT_LOGGED_IN', ann.publish('plan', 'plan'));
    safety.equal(await ann.call('show_shares', {}), { shares: [] });
  } finally {
    await ann.call('logout', {});
    await ann.login();
  }
});

uploading('other content of the same size takes no listed name, and is not shared', async () => {
  await ann.publish('plan', 'first');
  bob.write('plan', 'other');
  await failsWith('FILE_EXISTS', bob.upload('plan'));
  await failsWith('FORBIDDEN', bob.upload('plan', { replace: true }));
  const { shares } = await bob.call('show_shares', {});
  safety.not(shares.some(({ group_id }) => group_id === team.groupId));

  ann.write('plan', 'again');
  await failsWith('FILE_EXISTS', ann.upload('plan'));
});

uploading('a version that the uploader has not seen is replaced only with force', async () => {
  await ann.call('allow_edits', { ...group(), everyone: true });
  await ann.publish('plan', 'first');
  await bob.download('plan');
  await ann.publish('plan', 'second');
  await failsWith('VERSION_CONFLICT', bob.publish('plan', 'from the first'));
  assert.is((await bob.upload('plan', { replace: true, force: true })).version, 3);
});

/** Adds a member whose program ignores the trackers' events, so that only the seeder can end its transfers. */
async function stubbornMember(fileName = 'plan') {
  const name = `eve-${team.groupId}`;
  const client = await (await team.cluster.client(1)).signUp(name);
  await client.command('join_group', group());
  await ann.call('accept_request', { ...group(), user_id: name });
  const { ticket, file: located } = await client.read('locate_file', file(fileName));
  const hello = { ...file(fileName), manifest_hash: located.manifest_hash, ticket };
  const dial = async (more = {}) => {
    const leecher = new Leecher({ to: ann.daemon.address, identity: client.identity, hello: { ...hello, ...more } });
    await until('the seeder has answered', () => leecher.isIn || leecher.isClosed);
    return leecher;
  };
  return { name, client, dial };
}

type Ending = [title: string, end: (eve: Awaited<ReturnType<typeof stubbornMember>>) => unknown, refusal: RegExp];

const ENDINGS: Ending[] = [
  ['remove_member', ({ name }) => ann.call('remove_member', { ...group(), user_id: name }), /revoked/],
  ["the peer's leave_group", ({ client }) => client.command('leave_group', group()), /revoked/],
  ["the peer's logout", ({ client }) => client.command('logout', {}), /revoked/],
  ['revoke_session', ({ client }) => client.command('revoke_session', { target: client.session }), /revoked/],
  ['stop_share', () => ann.call('stop_share', file('plan')), /no longer shared/],
  ["the seeder's leave_group", () => ann.call('leave_group', { ...group(), yes: true }), /no longer shared/],
  ["the seeder's logout", () => ann.call('logout', {}), /no longer shared/],
  ['an edit of the shared file', () => ann.write('plan', 'not published'), /no longer shared/],
];
for (const [title, end, refusal] of ENDINGS) {
  serving(`${title} ends a connection, and the old ticket opens no other`, async () => {
    await ann.publish('plan', randomBytes(1_000));
    const eve = await stubbornMember();
    const leecher = await eve.dial();
    await until('it is served', () => leecher.contentBytes > 0);
    try {
      await end(eve);
      await until('the connection has ended', () => leecher.isClosed, CUT_OFF);
      safety.match(leecher.refusal?.message ?? '', refusal);
      safety.not((await eve.dial()).isIn);
    } finally {
      await ann.login();
    }
  });
}

serving('a repair writes nothing into a new version that was uploaded while its pieces were fetched', async () => {
  await ann.publish('notes', 'first version');
  await bob.download('notes');
  const { shares, dataPlane } = ann.daemon.context;
  const corrupt = Bitfield.full(1).toBytes();
  shares.change(shares.record({ groupId: team.groupId, fileName: 'notes' }), { corrupt });

  const fetchPieces = async (request) => {
    const fetched = await dataPlane.fetchPieces(request);
    await ann.publish('notes', 'later version');
    return fetched;
  };
  const log = pino({ level: 'silent' });
  const repairer = new Repairer({ shares, dataPlane: { fetchPieces }, directory: join(team.dir, 'repairs'), log });
  repairer.kick();
  await until('the repair is over', () => repairer.underWay === 0);
  await repairer.close();
  safety.is(ann.read('notes'), 'later version');
});

serving('a running scrub finds no damage in a next version that has the same size and mtime', async () => {
  withWholeTime(ann.write('notes', 'first version'));
  await ann.upload('notes');
  const { shares } = ann.daemon.context;
  const notes = { groupId: team.groupId, fileName: 'notes' };
  shares.change(shares.record(notes), { scrubbedAtMs: 0 }); // the edit is later by any clock
  // The first pass compares the old manifest with the new bytes.
  let uploaded = null;
  const firstPass = async () => {
    if (!uploaded) editInvisibly(ann.path('notes'), 'later');
    uploaded ??= await ann.upload('notes', { replace: true });
    return false;
  };
  const passes = [firstPass, async () => true];
  const checker = { startPass: () => passes.shift() };
  const scrub = new ShareScrub({ shares, checker, repairer: { retry() {} }, log: pino({ level: 'silent' }) });
  const result = await scrub.scrubNow(notes, { signal: new AbortController().signal, onProgress: () => {} });
  assert.equal([result.damaged, passes.length], [0, 0]);
});

serving('a search that finds a moved file does not change the path of its next version', async () => {
  await ann.publish('notes', 'first version');
  const { shares, hasher } = ann.daemon.context;
  const share = () => shares.record({ groupId: team.groupId, fileName: 'notes' });
  const moved = share();
  fs.renameSync(ann.path('notes'), ann.path('moved'));

  const checking = mock.method(shares, 'checkFile');
  checking.mock.mockImplementationOnce(() => ann.publish('notes', 'later version').then(() => 'missing'));
  await new MovedShareFinder({ shares, hasher, log: pino({ level: 'silent' }) }).searchIfDue(moved, 'missing', 0);
  checking.mock.restore();
  assert.is(share().path, ann.path('notes'));
});

serving('a shared file that was edited, or swapped for a symlink or a similar file, is not served', async () => {
  const secret = () => withWholeTime(ann.write('secret', 'hush'));
  const changes = [
    () => ann.write('plan', 'edit'),
    () => fs.renameSync(secret(), ann.path('plan')),
    () => {
      fs.symlinkSync(secret(), ann.path('link'));
      fs.renameSync(ann.path('link'), ann.path('plan'));
    },
  ];
  for (const change of changes) {
    await team.nextGroup();
    withWholeTime(ann.write('plan', 'plan'));
    await ann.upload('plan');
    const eve = await stubbornMember();
    change();
    safety.is((await eve.dial()).refusal?.code, 'NO_SUCH_SHARE');
  }
});

serving("a ticket of one group does not open the seeder's share or folder in another", async () => {
  await ann.publish('plan', 'the same bytes');
  await team.nextGroup();
  ann.write('plan', 'the same bytes');
  await ann.call('sync', { ...group(), path: ann.path() });
  await until('the folder has published it', async () => (await listed()).length > 0);
  await team.nextGroup();
  await bob.publish('plan', 'the same bytes');
  safety.is((await (await stubbornMember()).dial()).refusal?.code, 'NO_SUCH_SHARE');
});

serving('a shared directory sends no byte of a file that was edited', async () => {
  ann.write('album/photo', 'photo');
  await ann.upload('album');
  const eve = await stubbornMember('album');
  ann.write('album/photo', 'not published');
  const leecher = await eve.dial();
  await until('the seeder has decided', () => leecher.isClosed || leecher.contentBytes > 0, CUT_OFF);
  safety.is(leecher.contentBytes, 0);
});

downloading('a destination that already has the requested earlier version is shared beside the newest', async () => {
  for (const text of ['first', 'second']) await ann.publish('notes', text);
  await bob.download('notes');
  // Only the group's own folder takes a file over.
  const other = { group_id: `other-${team.groupId}` };
  const destination = bob.write('other/old', 'first');
  await bob.call('create_group', other);
  await bob.call('sync', { ...other, path: bob.path('other') });
  const result = await bob.download('notes', { destination, version: 1, update: true });
  assert.is(result.up_to_date, true);

  const { versions } = await ann.call('list_versions', file('notes'));
  assert.equal(Object.fromEntries(versions.map(({ version, copies }) => [version, copies])), { 1: 1, 2: 2 });
  const { shares } = bob.daemon.context;
  assert.is(shares.record({ groupId: team.groupId, fileName: 'notes' }).path, bob.path('notes'));
});

downloading("an earlier version that a user has put back into a folder stays that user's edit", async () => {
  await bob.call('sync', { ...group(), path: bob.path() });
  for (const text of ['first', 'second']) await ann.publish('notes', text);
  await bob.call('wait_for_folder', group());
  await bob.call('sync', { ...group(), path: null, paused: true });
  const request = { destination: bob.write('notes', 'first'), version: 1, update: true };
  await failsWith('DESTINATION_EXISTS', bob.download('notes', request));
  await bob.call('sync', { ...group(), path: null, paused: false });

  // Bob may not publish an edit of Ann's file.
  await bob.call('wait_for_folder', group()).catch(nullOn('NEEDS_ATTENTION'));
  safety.is(bob.read('notes'), 'first');
});

downloading("an earlier or a removed version is refused at the file's own place in a folder", async () => {
  await bob.call('sync', { ...group(), path: bob.path() });
  for (const text of ['first', 'second']) {
    await ann.publish('notes', text);
    await until('the folder has it', () => fs.existsSync(bob.path('notes')) && bob.read('notes') === text);
  }
  const download = (version, name = 'notes') =>
    bob.download('notes', { destination: bob.path(name), version, force: true, update: true });

  await failsWith('DESTINATION_EXISTS', download(1));
  assert.is(bob.read('notes'), 'second');
  assert.is((await download(2)).state, 'complete');

  await ann.call('remove_file', file('notes'));
  await until('the folder has deleted it', () => !fs.existsSync(bob.path('notes')));
  await failsWith('DESTINATION_EXISTS', download(2));
  await failsWith('NO_SUCH_FILE', bob.download('unknown', { version: 1 }));
  await download(2, 'old notes');
  assert.is(bob.read('old notes'), 'second');
});

downloading('an earlier version may go to its own place in a watch, or where a folder ignores it', async () => {
  // Each version has its own path, so that Ann can still serve the first.
  const publishVersions = async () => {
    for (const text of ['first', 'second']) {
      fs.mkdirSync(ann.path(text));
      await ann.publish(`${text}/notes`, text);
    }
  };
  await publishVersions();
  await bob.call('watch', { ...group(), path: bob.path(), yes: true });
  await bob.download('notes', { version: 1 });
  assert.is(bob.read('notes'), 'first');

  await team.nextGroup();
  await bob.call('sync', { ...group(), path: bob.path() });
  await bob.call('ignore', { ...group(), add: ['notes'], remove: [], local: true });
  await publishVersions();
  await bob.download('notes', { version: 1 });
  await bob.call('wait_for_folder', group());
  assert.is(bob.read('notes'), 'first');
});

downloading(
  'an earlier version that a user has put back into a watch is published, also after a download',
  async () => {
    const versionOf = async () => (await bob.call('list_files', group())).files[0]?.version;
    await ann.call('watch', { ...group(), path: ann.path(), yes: true });
    for (const [index, text] of ['first', 'second'].entries()) {
      ann.write('notes', text);
      await until('it is published', async () => (await versionOf()) === index + 1);
    }

    await ann.download('notes', { destination: ann.write('notes', 'first'), version: 1, update: true });
    await until('the edit is published', async () => (await versionOf()) === 3);
  },
);

downloading('an earlier version does not replace the copy of the newest', async () => {
  await ann.publish('plan', 'first');
  await bob.download('plan');
  await ann.publish('plan', 'second');
  await failsWith('DESTINATION_EXISTS', ann.download('plan', { version: 1 }));
  safety.is(ann.read('plan'), 'second');
});

downloading('a database is not replaced while its log has changes', async () => {
  await ann.publish('plan.db', 'SQLite format 3\0first');
  await bob.download('plan.db');
  bob.write('plan.db-wal', Buffer.from('377f0682'.padEnd(200, '0'), 'hex'));
  await ann.publish('plan.db', 'SQLite format 3\0second');
  await failsWith('DESTINATION_EXISTS', bob.download('plan.db'));
});

downloading('a file, a symlink or a directory at the destination is kept, and force follows no symlink', async () => {
  await ann.publish('plan', 'plan');
  const own = bob.write('own', 'own');
  fs.symlinkSync(own, bob.path('link'));
  fs.symlinkSync(bob.path('absent'), bob.path('dangling'));
  bob.write('plan/inner', 'inner');
  for (const name of ['own', 'link', 'dangling', ''])
    await failsWith('DESTINATION_EXISTS', bob.download('plan', { destination: bob.path(name) }));
  await failsWith('DESTINATION_EXISTS', bob.download('plan', { force: true }));
  safety.equal(fs.readdirSync(bob.path()).sort(), ['dangling', 'link', 'own', 'plan']);

  await bob.download('plan', { destination: bob.path('link'), force: true });
  safety.equal(
    ['link', 'own', 'plan/inner'].map((name) => bob.read(name)),
    ['plan', 'own', 'inner'],
  );
});

downloading("a user's file with the part file's name is kept", async () => {
  await ann.publish('plan', 'plan');
  bob.write('plan.part', 'own');
  await bob.download('plan');
  safety.equal([bob.read('plan'), bob.read('plan.part')], ['plan', 'own']);
});

downloading("another member's hidden file in a directory does not arrive as a hidden file", async () => {
  const name = fileNameOfPath('project/.profile');
  await ann.publish(name, 'script');
  await bob.download(name);
  safety.equal(fs.readdirSync(bob.path()), [name]);
});

downloading('a new file gets the umask of the command, and an update keeps the mode', async () => {
  const mode = () => fs.statSync(bob.path('plan')).mode & 0o777;
  await ann.publish('plan', 'first');
  await bob.download('plan', { umask: 0o027 });
  safety.is(mode(), 0o640);

  fs.chmodSync(bob.path('plan'), 0o400);
  await ann.publish('plan', 'second');
  await bob.download('plan', { umask: 0 });
  safety.equal([bob.read('plan'), mode()], ['second', 0o400]);
});

downloading('an update refuses an edited copy, and a directory with an added file', async () => {
  ann.write('album/photo', 'first');
  await ann.upload('album');
  await ann.publish('plan', 'first');
  for (const name of ['plan', 'album']) await bob.download(name);
  bob.write('plan', 'edited');
  bob.write('album/own', 'own');
  ann.write('album/photo', 'second');
  await ann.upload('album', { replace: true });
  await ann.publish('plan', 'second');

  for (const name of ['plan', 'album'])
    for (const update of [false, true]) await failsWith('DESTINATION_EXISTS', bob.download(name, { update }));
  safety.equal([bob.read('plan'), bob.read('album/own')], ['edited', 'own']);
  assert.match((await bob.download('album', { force: true })).warning, /had been changed\. It is kept as .*album\.old/);
  safety.equal([bob.read('album/photo'), bob.read('album.old/own')], ['second', 'own']);
});

downloading(
  'the warning about an edited directory that is no longer the shared copy claims no hidden edit',
  async () => {
    ann.write('album/photo', 'first');
    await ann.upload('album');
    await bob.download('album');
    await bob.download('album', { destination: bob.path('second'), force: true });
    bob.write('album/own', 'own');

    const forced = { destination: bob.path('album'), no_target_directory: true, force: true };
    assert.match((await bob.download('album', forced)).warning, /had been changed\. It is kept as .*album\.old/);
    safety.is(bob.read('album.old/own'), 'own');
  },
);

downloading('a directory that is edited while its update waits for a seeder stays in place', async () => {
  ann.write('album/photo', 'first');
  await ann.upload('album');
  await bob.download('album');
  ann.write('album/photo', 'second');
  await ann.upload('album', { replace: true });
  await ann.call('logout', {});
  await bob.download('album', { detach: true });
  bob.write('album/photo', 'edited');
  await ann.login();

  await until('the update has stopped', async () => {
    const row = (await bob.call('show_downloads', {})).downloads.find(({ group_id }) => group_id === team.groupId);
    return row?.reason_code === 'DESTINATION_EXISTS' || row?.state === 'complete';
  });
  safety.is(bob.read('album/photo'), 'edited');
  await bob.call('cancel_download', file('album'));
});

/** Gives Bob a shared copy of the file's first version. */
async function shareFirstVersion(name: string, content: string | Buffer): Promise<void> {
  await ann.publish(name, content);
  withWholeTime(bob.write(name, content));
  await bob.upload(name);
}

downloading('an edit that kept size and mtime is not up to date, is kept, and enters no new version', async () => {
  const first = randomBytes(2_000_000);
  await shareFirstVersion('plan', first);
  editInvisibly(bob.path('plan'), 'edit');
  await failsWith('DESTINATION_EXISTS', bob.download('plan', { update: true }));

  await ann.publish('plan', Buffer.concat([first, Buffer.from('more')]));
  const { bytes_fetched } = await bob.download('plan');
  assert.ok(bytes_fetched! < first.length / 2, 'the copy is the basis of a delta');
  safety.ok(bob.read('plan') === ann.read('plan'));
  safety.is(bob.read('plan.old').slice(0, 4), 'edit');
});

/**
 * Downloads a file, and runs `act` as if the user were quicker than one of the daemon's awaited `lstat` calls.
 * @param moment the number of that call, among those about this name.
 * @returns false if the download had put the file in place before that moment.
 */
async function downloadBeside(name: string, moment: number, act: () => void): Promise<boolean> {
  const inode = () => fs.statSync(bob.path(name), { throwIfNoEntry: false })?.ino;
  const before = inode();
  const { lstat } = fs.promises;
  let count = 0;
  const spy = mock.method(fs.promises, 'lstat', (...args: Parameters<typeof lstat>) => {
    if (String(args[0]).includes(name) && inode() === before && ++count === moment) act();
    return lstat(...args);
  });
  syncBuiltinESMExports();
  try {
    const result = await bob.download(name).catch(nullOn('DESTINATION_EXISTS'));
    if (!result) await bob.call('cancel_download', file(name)).catch(nullOn('NO_SUCH_DOWNLOAD'));
    return count >= moment;
  } finally {
    spy.mock.restore();
    syncBuiltinESMExports();
  }
}

const WRITES: Record<string, { isUpdate: boolean; write: (path: string, text: string) => void }> = {
  'a file that appears at the destination': { isUpdate: false, write: fs.writeFileSync },
  'an edit of the old version': { isUpdate: true, write: fs.writeFileSync },
  'an edit that keeps size and mtime': { isUpdate: true, write: editInvisibly },
};
for (const [what, { isUpdate, write }] of Object.entries(WRITES)) {
  downloading(`${what} survives, at whichever moment of the download it is made`, async () => {
    const lost: number[] = [];
    let moment = 1;
    for (; ; moment++) {
      const name = `plan-${moment}.txt`;
      if (isUpdate) await shareFirstVersion(name, `the first version of ${name}`);
      await ann.publish(name, `the second version of ${name}`);
      if (!(await downloadBeside(name, moment, () => write(bob.path(name), 'own work')))) break;
      const kept = fs.readdirSync(bob.path()).filter((other) => other.startsWith(name));
      if (!kept.some((other) => bob.read(other).startsWith('own work'))) lost.push(moment);
    }
    assert.ok(moment > 3, 'the calls were observed');
    safety.equal(lost, [], `of ${moment - 1} moments`);
  });
}

downloading("a subdirectory's update keeps an edited file, also with force", async () => {
  const request = { ...group(), path: 'site', destination: bob.path(), detach: false, peer: null, update: true };
  const download = (force: boolean) => bob.call('download_subdirectory', { ...request, force });
  await ann.publish(fileNameOfPath('site/page'), 'first');
  await download(false);
  bob.write('site/page', 'edited');
  await ann.publish(fileNameOfPath('site/page'), 'second');

  await failsWith('DESTINATION_EXISTS', download(false));
  safety.is(bob.read('site/page'), 'edited');
  const { fetched } = await download(true);
  safety.equal([bob.read('site/page'), fs.readFileSync(join(fetched!.kept_in!, 'page'), 'utf8')], ['second', 'edited']);
});

/** Runs an action when Bob's download has seen the content of its files, and is about to share them. */
function beforeSharing(action: () => void): void {
  const { shares } = bob.daemon.context;
  const spy = mock.method(shares, 'addAll', (downloaded) => {
    spy.mock.restore();
    action();
    return shares.addAll(downloaded);
  });
}

for (const how of ['was fetched', 'was there already']) {
  const title = `an update finds an edit that kept size and mtime, made during the download of a file that ${how}`;
  testOrSkip(downloading, title, fakedClock, async () => {
    const request = { ...group(), path: 'site', destination: bob.path(), detach: false, peer: null, update: true };
    const download = () => bob.call('download_subdirectory', { ...request, force: false });
    await ann.publish(fileNameOfPath('site/page'), 'the first text');
    if (how === 'was there already') bob.write('site/page', 'the first text');
    beforeSharing(() => {
      // The pauses stand for the time that the other files of a large directory take.
      execFileSync('sleep', ['0.05']);
      editWithExactTime(bob.path('site/page'), 'own work');
      execFileSync('sleep', ['0.05']);
    });
    await download();
    await failsWith('DESTINATION_EXISTS', download());
    safety.ok(bob.read('site/page').startsWith('own work'));
  });
}

downloading('a download that finishes late counts as never compared, except after a reboot', async () => {
  const destination = bob.write('plan', 'plan');
  const record = { destination, manifest: hashBytes(Buffer.from('plan')).manifest };
  const resumed = (boot: string) =>
    shareOfResumed({ ...record, inode: fs.statSync(destination, { bigint: true }).ino, bootId: boot });
  safety.is((await resumed(bootId().toString('hex'))).comparedAtMs, NEVER_COMPARED);
  safety.is((await resumed('an earlier boot')).comparedAtMs, undefined);
});

downloading("an earlier version stays online from a spare copy after a subdirectory's update", async () => {
  const request = { ...group(), path: 'site', detach: false, peer: null, update: true, force: false };
  const download = (to: string) => bob.call('download_subdirectory', { ...request, destination: bob.path(to) });
  const name = fileNameOfPath('site/page');
  await ann.publish(name, 'the spare version');
  await download('archive');
  await download('nightly');
  await ann.publish(name, 'second');
  await download('nightly');

  const copies = bob.daemon.context.shares.copiesAt(
    { groupId: team.groupId, fileName: name },
    bob.path('archive/page'),
  );
  safety.is(copies.length, 1);
});

downloading('--delete keeps the last copy of a file that is current elsewhere, or in a snapshot', async () => {
  const request = { ...group(), path: 'site', destination: bob.path(), detach: false, peer: null, force: false };
  const download = () => bob.call('download_subdirectory', { ...request, update: true, delete: true });
  const publish = (path: string, content: string) => ann.publish(fileNameOfPath(path), content);
  const remove = (name: string) => ann.call('remove_file', file(fileNameOfPath(`site/${name}`)));
  await publish('site/pinned', 'pinned');
  await ann.call('snapshot', { ...group(), name: 'first', yes: true });
  for (const name of ['index', 'moved', 'held', 'removed']) await publish(`site/${name}`, name);
  await download();

  // As after two moves, one of them of a file that only Bob has.
  await publish('other/held', 'held');
  await bob.publish('moved', 'moved');
  fs.rmSync(bob.path('moved'));
  for (const name of ['moved', 'held', 'pinned', 'removed']) await remove(name);
  const { shares } = ann.daemon.context;
  await until('Ann has seen the removals', () => shares.versions.of(team.groupId).length === 4);
  for (const name of ['site/pinned', 'site/moved']) fs.rmSync(ann.path(fileNameOfPath(name)));
  await shares.versions.check(0);
  await until('Ann has given up her copies', () => shares.reports.pendingCount === 0);

  const { fetched } = await download();
  safety.equal(fs.readdirSync(bob.path('site')).sort(), ['index', 'moved', 'pinned']);
  assert.equal(fetched!.leftovers, ['moved', 'pinned']);
  assert.match(fetched!.warning!, /moved.*pinned.*no other computer has them/);
});

const fillWithBundle = (force = false) =>
  bob.download('set', { destination: bob.path('out'), no_target_directory: true, update: true, delete: true, force });

downloading("what a bundle's earlier version may have left is named by every run, and is not deleted", async () => {
  ann.write('set/cats/1', 'cat');
  ann.write('set/labels', 'one');
  await ann.upload('set');
  fs.cpSync(ann.path('set'), bob.path('out'), { recursive: true });
  bob.write('out/labels', 'edited');
  fs.renameSync(ann.path('set/cats'), ann.path('set/dogs'));
  await ann.upload('set', { replace: true });

  await failsWith('DESTINATION_EXISTS', fillWithBundle());
  for (const force of [true, false]) {
    const { up_to_date, leftovers } = await fillWithBundle(force);
    safety.equal({ up_to_date, leftovers }, { up_to_date: false, leftovers: ['cats/1'] });
  }
  fs.rmSync(bob.path('out/cats/1'));
  assert.is((await fillWithBundle()).up_to_date, true);
});

downloading(
  "a bundle's only version finishes an interrupted installation, and names no file of the user's",
  async () => {
    for (const name of ['a', 'b']) ann.write(`set/${name}`, name);
    await ann.upload('set');
    bob.write('out/notes', 'mine');
    bob.write('out/a', 'a');
    bob.write(`out/${stagingName({ ...group(), path: 'set' })}/bundle/b`, 'b');

    assert.is((await fillWithBundle()).warning, null);
    safety.equal(fs.readdirSync(bob.path('out')).sort(), ['a', 'b', 'notes']);
  },
);

downloading('pausing a download keeps the only holder of a file whose disk is unplugged', async () => {
  await ann.publish('plan', 'plan');
  fs.rmSync(ann.path('plan'));
  await ann.call('show_shares', {});
  await ann.download('plan', { detach: true });
  await until('it lacks a source', async () => (await downloadOf(ann))?.reason_code === 'NO_SEEDERS');
  await ann.call('pause_download', file('plan'));
  safety.equal(await listed(), ['plan']);
});

downloading("a bundle's download into a directory says that it ends with its call, and can be cancelled", async () => {
  ann.write('set/a', 'a');
  await ann.upload('set');
  bob.write('out/notes', 'mine');
  const events: object[] = [];
  const request = { ...file('set'), destination: bob.path('out'), no_target_directory: true };
  const { queue } = bob.daemon.context.dataPlane.fetches;
  const turns = Array.from({ length: 64 }, (_, index) =>
    requestTurn(queue, { priority: 'bulk', lane: `${index}`, sizeBytes: 0 }),
  );
  const ended = failsWith('CANCELLED', bob.call('download_file', request, { onEvent: (event) => events.push(event) }));
  await until('it waits for a turn', () => fs.existsSync(bob.path(`out/${stagingName({ ...group(), path: 'set' })}`)));

  await bob.call('cancel_download', file('set')).finally(() => {
    for (const turn of turns) turn.end();
  });
  await ended;
  assert.ok('ends_with_call' in events[0]!);
  safety.equal(fs.readdirSync(bob.path('out')), ['notes']);
});

downloading('a directory that a folder is fetching is refused with the command that pauses the folder', async () => {
  fs.mkdirSync(bob.path('synced'));
  await bob.call('sync', { ...group(), path: bob.path('synced') });
  const fetches = [file(fileNameOfPath('clips/a.mp4'))];
  const spy = mock.method(bob.daemon.context.dataPlane, 'runningFetches', () => fetches as never);
  const adviceFor = (name: string) =>
    bob.call('pause_download', file(name)).then(String, (error: MtError) => error.suggestion!);
  try {
    assert.match(await adviceFor('clips'), `mt sync ${team.groupId} --pause`);
    assert.match(await adviceFor('clip'), 'mt show_downloads');
  } finally {
    spy.mock.restore();
  }
});

for (const ending of ['pause_download', 'cancel_download'] as const) {
  downloading(`${ending} of the newest version withdraws no copy of an earlier one`, async () => {
    // After the removal, Bob has the first version without sharing the file.
    await bob.publish('plan', 'first');
    await ann.download('plan');
    await ann.publish('plan', 'second');
    await ann.call('remove_file', file('plan'));
    const { shares } = bob.daemon.context;
    await until('Bob has seen the removal', () => shares.versions.of(team.groupId).length === 1);
    await ann.call('restore_file', { ...file('plan'), version: null });
    fs.rmSync(ann.path('plan'));

    await bob.download('plan', { destination: bob.path('newest'), detach: true });
    await until('it lacks a source', async () => (await downloadOf(bob))?.reason_code === 'NO_SEEDERS');
    await bob.call(ending, file('plan'));
    await until('the trackers know', () => shares.reports.pendingCount === 0);
    const { versions } = await bob.call('list_versions', file('plan'));
    safety.is(versions.find(({ version }) => version === 1)?.copies, 1);
  });
}

for (const way of ['a download', 'an upload']) {
  downloading(`a version that ${way} overwrites is no longer counted, although a later one is beside it`, async () => {
    for (const version of [1, 2, 3]) await bob.publish(`${version}/plan`, `text ${version}`);
    await ann.download('plan', { version: 1 });
    await ann.download('plan', { version: 2, destination: ann.path('beside') });

    if (way === 'a download') await ann.download('plan');
    else {
      ann.write('plan', 'text 4');
      await ann.upload('plan', { replace: true, force: true });
    }
    await until('the trackers know', () => ann.daemon.context.shares.reports.pendingCount === 0);
    const { versions } = await bob.call('list_versions', file('plan'));
    safety.is(versions.find(({ version }) => version === 1)?.copies, 1);
  });
}

downloading('a version that the download of its directory overwrites is no longer counted either', async () => {
  const fileName = fileNameOfPath('set/plan');
  const fetchDirectory = () =>
    ann.call('download_directory', { ...group(), path: 'set', destination: ann.path('set'), update: true });
  const publish = async (version: number) => {
    const path = bob.write(`${version}/plan`, `text ${version}`);
    const request = { path, groupId: team.groupId, fileName, mode: 'replace', timeoutMs: undefined } as const;
    await bob.daemon.context.uploads.upload({ ...request, signal: new AbortController().signal, onProgress: () => {} });
  };
  await publish(1);
  await fetchDirectory();
  for (const version of [2, 3]) await publish(version);
  await ann.download(fileName, { version: 2, destination: ann.path('beside') });

  await fetchDirectory();
  await until('the trackers know', () => ann.daemon.context.shares.reports.pendingCount === 0);
  const { versions } = await bob.call('list_versions', file(fileName));
  safety.equal([ann.read('set/plan'), versions.find(({ version }) => version === 1)?.copies], ['text 3', 1]);
});

downloading('an overwritten version is no longer counted if a later one was here before it', async () => {
  // After the removal, Ann has the second version without sharing the file.
  for (const version of [1, 2]) await bob.publish(`${version}/plan`, `text ${version}`);
  await ann.download('plan', { destination: ann.path('beside') });
  await bob.publish('3/plan', 'text 3');
  await bob.call('remove_file', file('plan'));
  const { shares } = ann.daemon.context;
  await until('Ann has seen the removal', () => shares.versions.of(team.groupId).length === 1);
  await bob.call('restore_file', { ...file('plan'), version: null });

  await ann.download('plan', { version: 1 });
  await ann.download('plan');
  await until('the trackers know', () => shares.reports.pendingCount === 0);
  const { versions } = await bob.call('list_versions', file('plan'));
  safety.is(versions.find(({ version }) => version === 1)?.copies, 1);
});

stopping("an earlier version is refused at the file's own place in a folder that could not be started", async () => {
  const before = await team.member('cat');
  await team.nextGroup();
  await before.call('sync', { ...group(), path: before.path() });
  for (const text of ['first', 'second']) await ann.publish('notes', text);
  await before.call('wait_for_folder', group());

  const cat = await team.restart(before, () => {
    for (const database of fs.globSync(join(team.dir, 'cat-data', 'folders', '*.sqlite')))
      fs.writeFileSync(database, 'damaged');
  });
  assert.ok(await cat.daemon.context.folders.unstarted());
  const request = { destination: cat.write('notes', 'first'), version: 1, update: true };
  await failsWith('DESTINATION_EXISTS', cat.download('notes', request));
});

stopping(
  'a peer whose admission outlasts the daemon is refused, and causes no read of the closed database',
  async () => {
    await ann.publish('plan', 'text');
    const eve = await stubbornMember();
    const trackersAnswer = Promise.withResolvers();
    mock.method(TicketBearers.prototype, 'confirm', () => trackersAnswer.promise);
    const admit = mock.method(PeerServer.prototype, 'admit');
    const dialled = eve.dial();
    await until('the peer has asked', () => admit.mock.callCount() > 0);
    await ann.daemon.close();
    trackersAnswer.resolve();
    await failsWith('CLOSED', admit.mock.calls[0].result);
    safety.not((await dialled).isIn);
  },
);

uploading.run();
serving.run();
downloading.run();
stopping.run();
