// What is private in a directory stays so after a reinstall, a suspension, and an attempt to share the directory with
// another group.
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../../codec/errors.ts';
import { fileNameOfPath, pathOfFileName } from '../../../../codec/group-path.ts';
import { canSaveInDrive } from '../../../../codec/system/desktop/fuse.ts';
import { KEY_BACKUP_ID } from '../../../../codec/system/files/key-backups.ts';
import { speedUpSchedules } from '../../../../daemon/base/system/ticks.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { until } from '../../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

speedUpSchedules(20);

const test = suite('privacy of a directory');

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let lab: string;
let sales: string;
const installations: LocalMember[] = [];

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code }: MtError) => code,
  );

const ONE_USE = { uses: 1, life_ms: 60_000 };

const START = {
  sync: (member: LocalMember, group_id: string, path: string) => member.call('sync', { group_id, path }),
  keep: (member: LocalMember, group_id: string, path: string) =>
    member.call('keep', { group_id, path, room: null, copies: null, versions: 0 }),
  watch: (member: LocalMember, group_id: string, path: string) =>
    member.call('watch', { group_id, path, subdirectories: true }),
};

/** Waits until the folder has nothing left to do. Files may wait for confirmation. */
async function settle(member: LocalMember, group_id: string): Promise<void> {
  const code = await codeOf(member.call('wait_for_folder', { group_id, user_id: null, everyone: false }));
  assert.match(code, /ok|NEEDS_ATTENTION/);
}

async function sync(member: LocalMember, group_id: string, path: string): Promise<void> {
  await START.sync(member, group_id, path);
  await settle(member, group_id);
}

async function listed(group_id: string): Promise<string[]> {
  const { files } = await ann.call('list_files', { group_id });
  return files.map(({ file_name }) => pathOfFileName(file_name)).sort();
}

function waiting(member: LocalMember, groupId: string): string[] {
  const entries = member.daemon.context.folders.receiver(groupId)!.view.waiting();
  return entries.map(({ path }) => path).sort();
}

/** Starts another daemon of Bob's, with an empty data directory. */
async function install(): Promise<LocalMember> {
  const dataDir = join(team.dir, `bob-${lab}-${installations.length}`);
  const member = await team.startWhole('bob', dataDir, pino({ level: process.env.MT_TEST_LOG ?? 'silent' }));
  installations.push(member);
  await member.login();
  return member;
}

const ignoreLocally = (member: LocalMember, ...add: string[]) =>
  member.call('ignore', { group_id: lab, add, remove: [], local: true });

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup();
  sales = team.groupId;
  await team.nextGroup();
  lab = team.groupId;
});
test.after.each(async () => {
  for (const { daemon } of installations.splice(0)) await daemon.close();
});
test.after(() => team.close());

test('private files wait after a reinstall, also those that no scan has seen, and no rule is inherited', async () => {
  const first = await install();
  bob.write('site/index', 'index');
  await sync(first, lab, bob.path());
  await ignoreLocally(first, 'site/config', '*.key');
  bob.write('site/config', 'secret');
  await settle(first, lab);
  await installations.pop()!.daemon.close();
  bob.write('new/unseen.key', 'key');
  bob.write('new/public', 'public');

  const { first: preview } = await bob.call('preview_sync', { group_id: lab, path: bob.path() });
  await sync(bob, lab, bob.path());
  safety.equal(await listed(lab), ['new/public', 'site/index']);
  assert.equal(waiting(bob, lab), ['new/unseen.key', 'site/config']);
  assert.is(preview!.files, 2);
  bob.write('later.key', 'no rule covers it');
  await settle(bob, lab);
  assert.equal(await listed(lab), ['later.key', 'new/public', 'site/index']);
});

test('a watch is refused after a reinstall, until its unpublished files are gone or the user accepts', async () => {
  const first = await install();
  bob.write('scan', 'scan');
  await START.watch(first, lab, bob.path());
  await ignoreLocally(first, 'diary');
  bob.write('diary', 'secret');
  await until('the scan is published', async () => (await listed(lab)).length > 0);
  await installations.pop()!.daemon.close();

  safety.is(await codeOf(START.watch(bob, lab, bob.path())), 'NEEDS_ATTENTION');
  rmSync(bob.path('diary'));
  await START.watch(bob, lab, bob.path());
  await bob.call('unwatch', { group_id: lab, path: bob.path() });
  bob.write('later', 'public');
  await (await install()).call('watch', { group_id: lab, path: bob.path(), yes: true });
});

/** Retires Bob's other computers from all groups. */
async function retireOthers(member: LocalMember): Promise<void> {
  const { computers } = await member.call('list_computers', { group_id: null });
  for (const { computer_id } of computers.filter(({ this_computer }) => !this_computer))
    await member.call('forget_computer', { group_id: null, computer_id });
}

test('after a local rule in a watch, a new watch lists what the group lacks, also if the old computer was retired', async () => {
  const first = await install();
  bob.write('out/scan', 'scan');
  bob.write('out/form', 'empty');
  await START.watch(first, lab, bob.path('out'));
  await until('both are published', async () => (await listed(lab)).length === 2);
  await ignoreLocally(first, 'diary', 'form');
  await installations.pop()!.daemon.close();
  bob.write('out/sub/diary', 'secret');
  // It has the name and the size of the group's file.
  bob.write('out/form', 'names');
  await retireOthers(bob);

  const request = { group_id: lab, path: bob.path('out'), subdirectories: true };
  assert.equal((await bob.call('preview_watch', request)).unpublished, ['form', 'sub/diary']);
  safety.is(await codeOf(bob.call('watch', request)), 'NEEDS_ATTENTION');
  safety.is(await codeOf(bob.call('sync', { group_id: lab, path: request.path })), 'NEEDS_ATTENTION');

  bob.write('out/form', 'empty');
  await bob.call('watch', { ...request, subdirectories: false });
  safety.is(await codeOf(bob.call('watch', request)), 'NEEDS_ATTENTION', 'adding its subdirectories asks too');

  ann.write('new', 'new');
  assert.is(await codeOf(START.watch(ann, lab, ann.path())), 'ok', "another user's watch starts");
  bob.write('other/new', 'new');
  assert.is(await codeOf(START.watch(bob, sales, bob.path('other'))), 'ok', "another group's watch starts");
});

test('a watch that has inherited a local rule counts like one in which it was typed', async () => {
  const first = await install();
  await sync(first, lab, bob.path('Team'));
  await ignoreLocally(first, 'diary');
  bob.write('out/diary', 'secret');
  await START.watch(first, lab, bob.path('out'));
  await installations.pop()!.daemon.close();
  safety.is(await codeOf(START.watch(bob, lab, bob.path('out'))), 'NEEDS_ATTENTION');
});

/** Each way makes `out/letter` wait in a watch that has no local rule. */
const WAITS: Record<string, (computer: LocalMember, watch: () => Promise<unknown>) => Promise<unknown>> = {
  'an absence': async (computer, watch) => {
    await watch();
    await retireOthers(bob);
    await codeOf(computer.call('logout', {}));
    bob.write('out/letter', 'private');
    await computer.login();
  },
  "the removal of a group's rule": async (computer, watch) => {
    await ann.call('ignore', { group_id: lab, add: ['letter'], remove: [], local: false });
    bob.write('out/letter', 'private');
    await watch();
    await settle(computer, lab);
    await ann.call('ignore', { group_id: lab, add: [], remove: ['letter'], local: false });
  },
};

for (const [cause, makeWait] of Object.entries(WAITS))
  test(`a file that waits in a watch after ${cause} makes a new watch ask after a reinstall`, async () => {
    const first = await install();
    const request = { group_id: lab, path: bob.path('out'), subdirectories: true };
    bob.write('out/scan', 'scan');
    await makeWait(first, async () => {
      await first.call('watch', request);
      await until('the scan is published', async () => (await listed(lab)).length > 0);
    });
    await until('the letter waits', async () => (await first.call('preview_watch', request)).waiting_count > 0);
    await settle(first, lab);
    await installations.pop()!.daemon.close();
    await retireOthers(bob);

    safety.is(await codeOf(bob.call('watch', request)), 'NEEDS_ATTENTION');
    assert.equal((await bob.call('preview_watch', request)).unpublished, ['letter']);
  });

for (const change of [
  { add: [], remove: ['letter'] },
  { add: ['!letter'], remove: [] },
])
  test(`a new watch asks if a group's rule has ended since the reinstall: ${JSON.stringify(change)}`, async () => {
    const first = await install();
    const request = { group_id: lab, path: bob.path('out'), subdirectories: true };
    await ann.call('ignore', { group_id: lab, add: ['letter'], remove: [], local: false });
    bob.write('out/letter', 'private');
    await first.call('watch', request);
    await settle(first, lab);
    await installations.pop()!.daemon.close();
    await retireOthers(bob);
    bob.write('out/new', 'new');
    await ann.call('ignore', { group_id: lab, add: ['*.bak'], remove: [], local: false });
    assert.equal((await bob.call('preview_watch', request)).unpublished, [], 'a further rule uncovers nothing');

    await ann.call('ignore', { group_id: lab, ...change, local: false });
    safety.is(await codeOf(bob.call('watch', request)), 'NEEDS_ATTENTION');
  });

test('a first sync asks after a watch with a local rule, also if the directory was a folder before that', async () => {
  const first = await install();
  await sync(first, lab, bob.path('out'));
  await first.call('unsync', { group_id: lab });
  await START.watch(first, lab, bob.path('out'));
  await ignoreLocally(first, 'diary');
  bob.write('out/diary', 'secret');
  await installations.pop()!.daemon.close();
  safety.is(await codeOf(START.sync(bob, lab, bob.path('out'))), 'NEEDS_ATTENTION');
});

test('without a local rule, a watch starts over published names, and after a reinstall and a retirement', async () => {
  const first = await install();
  bob.write('out/README.md', 'first');
  await START.watch(first, lab, bob.path('out'));
  await until('it is published', async () => (await listed(lab)).length > 0);
  await installations.pop()!.daemon.close();
  bob.write('project/README.md', 'another');
  assert.is(await codeOf(START.watch(bob, lab, bob.path('project'))), 'ok');
  await retireOthers(bob);
  bob.write('out/new', 'new');
  assert.is(await codeOf(START.watch(bob, lab, bob.path('out'))), 'ok');
});

test('a repeated watch publishes only the waiting files that it is given', async () => {
  const request = { group_id: lab, path: bob.path(), subdirectories: true };
  bob.write('scan', 'scan');
  await bob.call('watch', request);
  await until('the scan is published', async () => (await listed(lab)).length > 0);
  await ann.download('scan');
  await ann.call('remove_member', { group_id: lab, user_id: 'bob' });
  bob.write('letter', 'private');
  bob.write('report', 'public');
  await bob.call('join', { code: (await ann.call('invite', { group_id: lab, ...ONE_USE })).code, user: null });

  await bob.call('watch', { ...request, yes: true });
  const { waiting } = await bob.call('preview_watch', request);
  assert.equal(waiting.map(({ path }) => path).sort(), ['letter', 'report']);
  await bob.call('watch', { ...request, confirm: waiting.filter(({ path }) => path === 'report') });
  await settle(bob, lab);
  await until('the report is published', async () => (await listed(lab)).includes('report'));
  safety.equal(await listed(lab), ['report', 'scan']);
});

/** Each way begins an absence of one of Bob's computers, and returns the function that ends it. */
const ABSENCES: Record<string, (computer: LocalMember) => Promise<() => Promise<unknown>>> = {
  'a retirement and a login': async (computer) => {
    await retireOthers(bob);
    await codeOf(computer.call('logout', {}));
    return () => computer.login();
  },
  'a removal and an invitation': async (computer) => {
    await ann.call('remove_member', { group_id: lab, user_id: 'bob' });
    const { code } = await ann.call('invite', { group_id: lab, ...ONE_USE });
    return () => computer.call('join', { code, user: null });
  },
  'a removal and a request to join': async (computer) => {
    await ann.call('remove_member', { group_id: lab, user_id: 'bob' });
    await computer.call('join_group', { group_id: lab });
    return () => ann.call('accept_request', { group_id: lab, user_id: 'bob' });
  },
};

/** Starts a computer of Bob's that syncs `Clients/list` with Ann. */
async function syncClients(): Promise<LocalMember> {
  const computer = await install();
  await ann.call('allow_edits', { group_id: lab, everyone: true });
  ann.write('Clients/list', 'list');
  await sync(ann, lab, ann.path());
  await sync(computer, lab, bob.path());
  return computer;
}

for (const [way, begin] of Object.entries(ABSENCES))
  test(`after ${way}, a deletion is undone, and a new file waits and is named`, async () => {
    const computer = await syncClients();
    const end = await begin(computer);
    rmSync(bob.path('Clients'), { recursive: true });
    bob.write('letter', 'private');
    await end();

    const { folders } = await computer.call('list_returns', {});
    await settle(computer, lab);
    safety.equal(await listed(lab), ['Clients/list']);
    assert.equal(
      folders.map(({ group_id, waiting }) => ({ group_id, waiting })),
      [{ group_id: lab, waiting: [{ path: 'letter', cause: 'meanwhile' }] }],
    );
    await until('the list is back', () => existsSync(bob.path('Clients/list')));
  });

test('nothing waits in a keeper after an absence, and it fetches a deleted file again', async () => {
  const keeper = await install();
  ann.write('list', 'list');
  await sync(ann, lab, ann.path());
  await START.keep(keeper, lab, bob.path());
  await settle(keeper, lab);
  const end = await ABSENCES['a retirement and a login']!(keeper);
  rmSync(bob.path('list'));
  bob.write('stray', 'stray');
  await end();

  await until('the list is back', () => existsSync(bob.path('list')));
  await settle(keeper, lab);
  assert.equal(keeper.daemon.context.folders.receiver(lab)!.view.hasAbsence, false);
  assert.equal(waiting(keeper, lab), []);
});

test('after a logout and a login, a deletion and a new file are published', async () => {
  const computer = await syncClients();
  await computer.call('logout', {});
  rmSync(bob.path('Clients'), { recursive: true });
  bob.write('report', 'public');
  await computer.login();
  assert.equal(await computer.call('list_returns', {}), { folders: [] });
  await settle(computer, lab);
  assert.equal(await listed(lab), ['report']);
});

test("private files wait in a folder's copy that another group syncs or watches", async () => {
  await sync(bob, lab, bob.path());
  await ignoreLocally(bob, 'diary');
  bob.write('diary', 'secret');
  bob.write('plan', 'plan');
  await settle(bob, lab);
  for (const mode of ['watch', 'sync'] as const) {
    const copy = `${bob.path()}-${mode}`;
    cpSync(bob.path(), copy, { recursive: true });
    await bob.call(mode, { group_id: sales, path: copy, yes: true });
  }
  await settle(bob, sales);
  safety.equal(await listed(sales), ['plan']);
});

test('after a suspension, a deletion is undone and a new file waits', async () => {
  bob.write('Clients/list', 'list');
  await sync(ann, lab, ann.path());
  await sync(bob, lab, bob.path());
  await settle(ann, lab);
  await team.cluster.administer({ type: 'suspend_user', payload: { user_id: 'bob' } });
  await codeOf(bob.call('logout', {}));
  rmSync(bob.path('Clients'), { recursive: true });
  bob.write('letter', 'private');
  await team.cluster.administer({ type: 'resume_user', payload: { user_id: 'bob' } });
  await bob.login();
  await settle(bob, lab);
  safety.equal(await listed(lab), ['Clients/list']);
  assert.equal(waiting(bob, lab), ['letter']);
  assert.is(bob.read('Clients/list'), 'list');

  await bob.call('unsync', { group_id: lab, yes: true });
  await sync(await install(), lab, bob.path());
  safety.equal(await listed(lab), ['Clients/list'], 'it also waits after a reinstall');
});

test('two groups share a directory only as two watches or two keepers', async () => {
  const allowed: string[] = [];
  for (const first of ['sync', 'keep', 'watch'] as const) {
    await team.nextGroup();
    const owner = team.groupId;
    const path = bob.path();
    symlinkSync(path, `${path}-link`);
    await START[first](bob, owner, path);
    for (const second of ['sync', 'keep', 'watch'] as const) {
      await team.nextGroup();
      const code = await codeOf(START[second](bob, team.groupId, `${path}-link`));
      if (code !== 'INVALID_ARGUMENT') allowed.push(`${first} ${second}: ${code}`);
    }
  }
  safety.equal(allowed, ['keep keep: ok', 'watch watch: ok']);
});

test('the preview of a first sync refuses a directory that the sync would refuse', async () => {
  await sync(bob, lab, bob.path());
  assert.is(await codeOf(bob.call('preview_sync', { group_id: sales, path: bob.path() })), 'INVALID_ARGUMENT');
  mkdirSync(`${bob.path()}-second`);
  assert.is(
    await codeOf(bob.call('preview_sync', { group_id: lab, path: `${bob.path()}-second` })),
    'INVALID_ARGUMENT',
  );
});

test('a pair from an earlier release goes on, without evictions and without a new publisher', async () => {
  const path = bob.path();
  await sync(bob, lab, path);
  const { folders, modes } = bob.daemon.context;
  const { record, view } = folders.receiver(lab)!;
  const group = await modes.settingsOf(sales, {});
  const keeper = { groupId: sales, path, inode: record.inode, mode: 'receive', groupMadeAt: group.created_at } as const;
  await folders.serialized(() => folders.add(keeper, group, view.inheritable()));
  await START.sync(bob, lab, path);
  await START.keep(bob, sales, path);
  safety.is(await codeOf(START.sync(bob, sales, path)), 'INVALID_ARGUMENT');
  const withQuota = { group_id: sales, path, room: 1_000_000, copies: null, versions: 0 };
  safety.is(await codeOf(bob.call('keep', withQuota)), 'INVALID_ARGUMENT');
});

test('a file that stop_share has withdrawn is not published again by a reinstall', async () => {
  const first = await install();
  bob.write('mistake', 'secret');
  await sync(first, lab, bob.path());
  await first.call('stop_share', { group_id: lab, file_name: 'mistake' });
  await settle(first, lab);
  await installations.pop()!.daemon.close();
  await sync(bob, lab, bob.path());
  safety.equal(await listed(lab), []);
  safety.is(bob.read('mistake'), 'secret');
});

test('a withdrawn file that was renamed, or whose directory was, is not published by a reinstall', async () => {
  const first = await install();
  for (const path of ['mistake', 'old/mistake', 'old/plan']) bob.write(path, `${path} of ${lab}`);
  await sync(first, lab, bob.path());
  for (const path of ['mistake', 'old/mistake'])
    await first.call('stop_share', { group_id: lab, file_name: fileNameOfPath(path) });
  await settle(first, lab);
  renameSync(bob.path('mistake'), bob.path('renamed'));
  renameSync(bob.path('old'), bob.path('new'));
  await settle(first, lab);
  safety.equal(await listed(lab), ['new/plan']);
  await installations.pop()!.daemon.close();
  await sync(bob, lab, bob.path());
  safety.equal(await listed(lab), ['new/plan']);
});

test("a directory is not shared as one item with a folder's private files, its archive or keys", async () => {
  for (const path of ['site/index', 'site/config', 'docs/plan', 'docs/plan.tmp', 'build/output']) bob.write(path, path);
  await bob.call('sync', { group_id: lab, path: bob.path(), paused: true });
  await ignoreLocally(bob, 'site/config', 'build');
  await bob.call('sync', { group_id: lab, path: null, paused: false });
  await settle(bob, lab);
  const copy = `${bob.path()}-copy`;
  cpSync(bob.path(), join(copy, 'Team'), { recursive: true });
  const backups = `${bob.path()}-backups`;
  const backup = Buffer.alloc(4_096);
  backup.write('SQLite format 3\0');
  backup.writeUInt32BE(KEY_BACKUP_ID, 68);
  mkdirSync(backups);
  writeFileSync(join(backups, 'monday'), backup);

  const upload = (path: string): Promise<string> => codeOf(bob.call('upload_file', { group_id: sales, path }));
  for (const path of [bob.path('site'), bob.path(), copy, join(copy, 'Team/site'), backups])
    safety.is(await upload(path), 'INVALID_ARGUMENT', path);
  for (const path of ['docs', 'build']) assert.is(await upload(bob.path(path)), 'ok', path);
  await bob.call('unsync', { group_id: lab, yes: true });
  safety.is(await upload(bob.path('site')), 'INVALID_ARGUMENT', 'a rule outlasts its folder');
  safety.equal(await listed(sales), ['build', 'docs']);
});

test('a backup that is copied into a running folder brings the record along', async () => {
  const first = await install();
  const backup = `${bob.path()}-backup`;
  await sync(first, lab, backup);
  await ignoreLocally(first, 'diary');
  writeFileSync(join(backup, 'diary'), 'secret');
  await settle(first, lab);
  await installations.pop()!.daemon.close();
  await sync(bob, lab, bob.path());
  cpSync(backup, bob.path(), { recursive: true });
  await settle(bob, lab);
  safety.equal(await listed(lab), []);
  assert.equal(waiting(bob, lab), ['diary']);
});

test("no group publishes a directory inside another's folder, or around its watch", async () => {
  for (const path of ['Clients/list', 'build/output']) bob.write(path, path);
  await sync(bob, lab, bob.path());
  await ignoreLocally(bob, 'build');
  mkdirSync(bob.path('empty'));
  safety.is(await codeOf(START.sync(bob, sales, bob.path('Clients'))), 'INVALID_ARGUMENT');
  safety.is(await codeOf(START.watch(bob, sales, bob.path('empty'))), 'INVALID_ARGUMENT');

  const scans = `${bob.path()}-home/scans`;
  mkdirSync(scans, { recursive: true });
  await START.watch(bob, lab, scans);
  safety.is(await codeOf(START.sync(bob, sales, `${bob.path()}-home`)), 'INVALID_ARGUMENT');

  // The outer folder leaves these out.
  await START.watch(bob, sales, bob.path('build'));
  await START.sync(bob, sales, bob.path('empty'));
});

const WITHOUT_DRIVE = canSaveInDrive() ? null : 'needs Linux, fuse3 and koffi';
testOrSkip(
  test,
  "a hidden folder that ends in an ignored directory is not revealed to the outer folder's group",
  WITHOUT_DRIVE,
  async () => {
    await sync(bob, lab, bob.path());
    await ignoreLocally(bob, 'hidden');
    mkdirSync(bob.path('hidden/sales'), { recursive: true });
    await bob.call('sync_in_drive', { group_id: sales, path: bob.path('hidden/sales') });
    bob.write('hidden/sales/offer', 'offer');
    await settle(bob, sales);
    await bob.call('unsync', { group_id: sales, yes: true });
    await settle(bob, lab);
    safety.equal(await listed(lab), []);
  },
);

test("another daemon's folder is refused for another group until its marker is deleted", async () => {
  ann.write('Clients/list', 'list');
  await sync(ann, lab, ann.path());
  for (const start of Object.values(START)) safety.is(await codeOf(start(bob, sales, ann.path())), 'INVALID_ARGUMENT');
  safety.is(await codeOf(START.sync(bob, sales, ann.path('Clients'))), 'INVALID_ARGUMENT');

  await ann.call('unsync', { group_id: lab, yes: true });
  const { suggestion } = await START.sync(bob, sales, ann.path()).catch((error) => error);
  rmSync(suggestion.split(' delete ')[1]);
  await START.sync(bob, sales, ann.path());
});

test('a damaged record makes every file wait that the group lacks', async () => {
  bob.write('diary', 'secret');
  mkdirSync(bob.path(`.mt-kept/${lab}`), { recursive: true });
  writeFileSync(bob.path(`.mt-kept/${lab}/.private`), '{"folder":');
  await sync(bob, lab, bob.path());
  safety.equal(await listed(lab), []);
  assert.ok(existsSync(bob.path('diary')));
});

test('a command that a logout interrupts fails with NOT_LOGGED_IN', async () => {
  await sync(bob, lab, bob.path());
  await ignoreLocally(bob, 'diary');
  const { engine } = bob.daemon.context.folders.receiver(lab)!;
  const configure = engine.configure.bind(engine);
  engine.configure = (...values) => bob.call('logout', {}).then(() => configure(...values));
  const removal = bob.call('ignore', { group_id: lab, add: [], remove: ['diary'], local: true });
  assert.is(await codeOf(removal), 'NOT_LOGGED_IN');
  await bob.login();
});

test.run();
