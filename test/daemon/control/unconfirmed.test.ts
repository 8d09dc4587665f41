// A question about a loss or an exposure that nobody can answer means no: for `mt` without a terminal, and for the
// public methods.
import '../../harness/cheap-scrypt.cjs';
import { renameSync, rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toMtError } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { WAITING_LISTED_MAX } from '../../../codec/limits.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { mtHere, RunningMt, whyNoTerminal } from '../../cli/run-mt.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';

speedUpSchedules(20);
const test = suite('questions that nobody can answer');

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let group_id: string;

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup();
  group_id = team.groupId;
});
test.after(() => team.close());

function mt(member: LocalMember, command: string, ...words: string[]) {
  return mtHere([command, group_id, ...words], { socket: member.daemon.socket });
}

/** Checks that the command exits with 9 and names --yes, in every form of output. @returns its message. */
async function refuses(member: LocalMember, command: string, ...words: string[]): Promise<string> {
  const { error } = JSON.parse((await mt(member, command, ...words, '--json')).stdout);
  safety.equal({ code: error?.code, command: error?.command }, { code: 'NEEDS_ATTENTION', command: '--yes' });
  safety.is((await mt(member, command, ...words, '--quiet')).exit, 9);
  const { exit, stderr } = await mt(member, command, ...words);
  safety.is(exit, 9);
  assert.match(stderr, /Nothing was changed.*--yes/);
  return stderr;
}

async function isRefused(call: Promise<unknown>): Promise<void> {
  const error = await call.then(() => null, toMtError);
  safety.equal({ code: error?.code, command: error?.command }, { code: 'NEEDS_ATTENTION', command: '--yes' });
}

async function sync(member: LocalMember): Promise<void> {
  await member.call('sync', { group_id, path: member.path() });
  await member.call('wait_for_folder', { group_id });
}

async function listed(): Promise<string[]> {
  const { files } = await ann.call('list_files', { group_id });
  return files.map(({ file_name }) => pathOfFileName(file_name)).sort();
}

function waitingIn(member: LocalMember): string[] {
  const entries = member.daemon.context.folders.receiver(group_id)!.view.waiting();
  return entries.map(({ path }) => path).sort();
}

function hasFolder(member: LocalMember): boolean {
  return member.daemon.context.folders.receiver(group_id) !== undefined;
}

test('a member with a last copy, and the last member, leave only with --yes', async () => {
  await bob.publish('thesis', 'only here');
  assert.match(await refuses(bob, 'leave_group'), 'thesis (version 1)');
  await isRefused(bob.call('leave_group', { group_id }));
  safety.equal(await listed(), ['thesis']);
  assert.is((await mt(bob, 'leave_group', '--yes')).exit, 0);

  assert.match(await refuses(ann, 'leave_group'), 'ends the group for good');
  await isRefused(ann.call('leave_group', { group_id }));
  safety.is((await ann.call('list_members', { group_id })).members.length, 1);
  assert.is((await mt(ann, 'leave_group', '--yes')).exit, 0);
});

test('leaving without a loss, and removing a member who has a last copy, need no flag', async () => {
  assert.is((await mt(bob, 'leave_group')).exit, 0);

  await team.nextGroup();
  group_id = team.groupId;
  await bob.publish('thesis', 'only here');
  const { exit, stdout } = await mt(ann, 'remove_member', 'bob');
  safety.is(exit, 0);
  assert.match(stdout, 'thesis (version 1)');
});

test('a folder with a last copy ends only with --yes, and needs none once another computer has the file', async () => {
  ann.write('plan', 'plan');
  await sync(ann);
  for (const command of ['unsync', 'unkeep'] as const) {
    assert.match(await refuses(ann, command), 'plan (version 1)');
    await isRefused(ann.call(command, { group_id }));
  }
  safety.ok(hasFolder(ann));

  await sync(bob);
  await until('the copy counts', async () => (await mt(ann, 'unsync')).exit === 0);
  assert.not.ok(hasFolder(ann));
});

test('a first sync needs --yes only if a .gitignore lists a file that it would publish', async () => {
  ann.write('app/.gitignore', 'keys/\n');
  ann.write('app/main', 'main');
  ann.write('app/keys/tls.pem', 'secret');
  assert.match(await refuses(ann, 'sync', ann.path()), 'app/keys/tls.pem');
  await isRefused(ann.call('sync', { group_id, path: ann.path() }));
  safety.not.ok(hasFolder(ann));

  assert.is((await mt(ann, 'sync', ann.path(), '--yes')).exit, 0);
  await ann.call('wait_for_folder', { group_id });
  assert.equal(await listed(), ['app/keys/tls.pem', 'app/main']);

  // The group has the listed file already, and the new one is not listed.
  for (const path of ['app/.gitignore', 'app/keys/tls.pem']) bob.write(path, ann.read(path));
  bob.write('app/notes', 'notes');
  const { exit, stderr } = await mt(bob, 'sync', bob.path());
  assert.is(exit, 0);
  assert.match(stderr, /^Warning: Syncing .* publishes 1 file/);
});

test('a first sync needs --yes if a .gitignore above the directory lists a file', async () => {
  await ann.call('use_gitignore', { group_id, on: true });
  ann.write('.gitignore', '*.pem\n');
  ann.write('docs/tls.pem', 'secret');
  assert.match(await refuses(ann, 'sync', ann.path('docs')), /above the directory lists: tls\.pem/);
  safety.not.ok(hasFolder(ann));
});

test("a directory that has taken the folder's place is checked like a first sync", async () => {
  await sync(ann);
  renameSync(ann.path(), `${ann.path()}.old`);
  ann.write('app/.gitignore', 'tls.pem\n');
  ann.write('app/tls.pem', 'secret');
  assert.match(await refuses(ann, 'sync', ann.path()), 'app/tls.pem');
  safety.equal(await listed(), []);
});

test('a first sync needs --yes if a file may have been purged, also if the group is empty now', async () => {
  await ann.publish('payroll', 'secret');
  await ann.call('remove_file', { group_id, file_name: 'payroll' });
  await refuses(ann, 'purge', 'payroll');
  assert.is((await mt(ann, 'purge', 'payroll', '--yes')).exit, 0);

  bob.write('copy', 'secret');
  assert.match(await refuses(bob, 'sync', bob.path()), 'deleted some files for good');
  safety.not.ok(hasFolder(bob));
  rmSync(bob.path('copy'));
  assert.is((await mt(bob, 'sync', bob.path())).exit, 0);
});

test('removing a rule lists the files, and publishes them only here and only with --yes', async () => {
  await sync(ann);
  await sync(bob);
  await mt(ann, 'ignore', 'key*', 'unused');
  ann.write('key.example', 'example');
  bob.write('key', 'secret');
  await bob.call('wait_for_folder', { group_id });
  assert.is((await mt(ann, 'ignore', '--remove', 'unused')).exit, 0);
  assert.match(await refuses(ann, 'ignore', '--remove', 'key*'), 'key.example');
  assert.match(await refuses(ann, 'ignore', '--remove', '*.tmp'), "Every member's computer");

  const { stdout } = await mt(ann, 'ignore', '--remove', 'key*', '--yes', '--json');
  assert.equal(JSON.parse(stdout).published, ['key.example']);
  await ann.call('wait_for_folder', { group_id });
  const { exit, stderr } = await mt(bob, 'wait');
  safety.equal(await listed(), ['key.example']);
  assert.is(exit, 0);
  assert.match(stderr, /Not published.*: key\./);

  // Without `yes`, the method changes the rules, and the file goes on waiting.
  await bob.call('ignore', { group_id, add: ['!key'], remove: [], local: true });
  safety.equal(waitingIn(bob), ['key']);
});

test('a watch names the files that have lost their rule, and one answer covers more than it lists', async () => {
  const watch = (...words: string[]) => mtHere(['watch', ...words], { socket: bob.daemon.socket });
  await mt(ann, 'ignore', '*.log');
  for (let index = 0; index <= WAITING_LISTED_MAX; index++) bob.write(`${index}.log`, '');
  await watch(bob.path(), group_id);
  await bob.call('wait_for_folder', { group_id });
  await mt(ann, 'ignore', '--remove', '*.log');
  await bob.call('wait_for_folder', { group_id });
  assert.match((await watch()).stdout, /0\.log: It was ignored by \*\.log.*repeat mt watch/);
  safety.is((await watch(bob.path(), group_id)).exit, 9);
  safety.equal(await listed(), []);

  assert.is((await watch(bob.path(), group_id, '--yes')).exit, 0);
  assert.is((await bob.call('wait_for_folder', { group_id })).waiting, undefined);
});

/** Answers yes at a terminal, after `meanwhile` has run while the question was open. @returns the exit code. */
async function agreeLate(words: string[], question: string, meanwhile: () => unknown): Promise<number | null> {
  const running = new RunningMt(words, { socket: bob.daemon.socket, terminal: true, columns: 120 });
  await running.shows(question);
  await meanwhile();
  running.type('y\n');
  return (await running.done).exit;
}

testOrSkip(test, 'a yes to removing a rule publishes no file that has appeared since', whyNoTerminal, async () => {
  await sync(bob);
  await mt(bob, 'ignore', '--local', '*.key');
  bob.write('example.key', 'example');
  const words = ['ignore', group_id, '--local', '--remove', '*.key'];
  safety.is(await agreeLate(words, 'Change the rules?', () => bob.write('late.key', 'secret')), 9);
  safety.is((await bob.call('explain_ignore', { group_id, path: 'late.key' })).ignored, true);

  assert.is(await agreeLate(words, 'Change the rules?', () => {}), 0);
  await until('both are published', async () => (await listed()).length === 2);
});

for (const mode of ['sync', 'watch'] as const)
  testOrSkip(test, `a yes to a long list of mt ${mode} covers no file that waits since`, whyNoTerminal, async () => {
    const changeRules = async (add: string[], remove: string[]): Promise<number> => {
      await ann.call('ignore', { group_id, add, remove, local: false });
      await bob.call('wait_for_folder', { group_id });
      return bob.daemon.context.folders.of(group_id)[0]!.view.waiting().length;
    };
    bob.write('plan', 'plan');
    await bob.call(mode, { group_id, path: bob.path() });
    await changeRules(['*.log', '*.key'], []);
    for (let index = 0; index <= WAITING_LISTED_MAX; index++) bob.write(`${index}.log`, '');
    bob.write('late.key', 'secret');
    const count = await changeRules([], ['*.log']);

    const words = mode === 'sync' ? ['sync', group_id, '--confirm'] : ['watch', bob.path(), group_id];
    safety.is(await agreeLate(words, 'Publish?', () => changeRules([], ['*.key'])), 9);
    safety.is(await changeRules([], []), count + 1);

    assert.is(await agreeLate(words, 'Publish?', () => changeRules(['*.unrelated'], [])), 0);
    assert.is(await changeRules([], []), 0);
  });

test('--confirm publishes only the waiting files that it names, even with --yes', async () => {
  await ann.call('ignore', { group_id, add: ['!.gitignore'], remove: [], local: false });
  await ann.call('use_gitignore', { group_id, on: true });
  ann.write('.gitignore', '*.key\n');
  await sync(ann);
  await sync(bob);
  for (const path of ['a.key', 'b.key', 'site/c.key', 'site/d.key', 'site2/e.key']) bob.write(path, path);
  await bob.call('wait_for_folder', { group_id });
  rmSync(ann.path('.gitignore'));
  await until('the files wait', () => waitingIn(bob).length === 5);

  const { exit, stderr } = await mt(bob, 'sync', '--confirm', '--yes', '--quiet');
  assert.is(exit, 0);
  assert.match(stderr, /5 paths still wait.*--confirm PATH/);
  safety.is((await mt(bob, 'sync', bob.path(), '--confirm', '--yes')).exit, 2, 'a directory before the flag');
  safety.is((await mt(bob, 'sync', '--confirm', '')).exit, 2, 'an unset variable');
  safety.is((await mt(bob, 'sync', '--confirm', 'a.key', 'mistyped')).exit, 6);
  safety.is(waitingIn(bob).length, 5);

  assert.is((await mt(bob, 'sync', '--confirm', bob.path('a.key'), 'site')).exit, 0);
  safety.equal(waitingIn(bob), ['b.key', 'site2/e.key']);
  await until('the named files are published', async () => (await listed()).length === 3);
  safety.equal(await listed(), ['a.key', 'site/c.key', 'site/d.key']);
});

test('--confirm publishes one file of a waiting directory without the others', async () => {
  await sync(bob);
  await ann.call('archive_group', { group_id, on: true, force: true });
  await until('Bob knows of it', () => bob.daemon.context.folders.receiver(group_id)!.view.progress.settings?.archived);
  for (const path of ['letters/2026/open', 'letters/2026/private']) bob.write(path, path);
  await bob.call('wait_for_folder', { group_id }).catch(toMtError);
  await ann.call('archive_group', { group_id, on: false, force: false });
  await until(
    'the files wait',
    () => waitingIn(bob).includes('letters/2026/private') && waitingIn(bob).includes('letters/2026/open'),
  );

  assert.is((await mt(bob, 'sync', '--confirm', 'letters/2026/open')).exit, 0);
  await until('the named file is published', async () => (await listed()).length > 0);
  safety.equal(await listed(), ['letters/2026/open']);
  safety.ok(waitingIn(bob).includes('letters/2026/private'));
});

test('a link that would show uploads needs --yes, and ending links needs none', async () => {
  await team.cluster.administer({ type: 'set_gateway_url', payload: { url: 'https://files.example.org' } });
  ann.write('inbox/readme', 'readme');
  await sync(ann);
  await ann.call('create_link', { group_id, path: 'inbox', mode: 'upload' });

  assert.match(await refuses(ann, 'link', '/', '--newest'), 'inbox has an upload link');
  await isRefused(ann.call('create_link', { group_id, path: '', mode: 'newest' }));
  safety.is((await ann.call('list_links', { group_id })).links.length, 1);
  await ann.call('create_link', { group_id, path: '', mode: 'newest', yes: true });

  safety.is((await mt(ann, 'link', '--allow', 'nobody')).exit, 0);
  safety.equal((await ann.call('list_links', { group_id })).links, []);
});

test('--hidden needs --yes if the link would then show uploads', async () => {
  await ann.call('ignore', { group_id, add: ['!.inbox'], remove: [], local: false });
  ann.write('.inbox/readme', 'readme');
  await sync(ann);
  await ann.call('create_link', { group_id, path: '.inbox', mode: 'upload' });
  const { link_id } = await ann.call('create_link', { group_id, path: '', mode: 'newest' });

  assert.match(await refuses(ann, 'link', '--change', link_id, '--hidden'), '.inbox has an upload link');
  safety.not.ok((await ann.call('list_links', { group_id })).links.some((link) => link.shows_hidden));
  assert.is((await mt(ann, 'link', '--change', link_id, '--hidden', '--yes')).exit, 0);
});

test("following names the department's open invitations, and leaving with a project's last copy needs --yes", async () => {
  const limits = { groups_per_user: 999, files_per_user: 9_999 };
  await team.cluster.administer({ type: 'set_limits', payload: { ...limits, by_invitation: true } });
  const sales = { group_id: 'sales' };
  await ann.call('create_group', sales);
  await ann.call('add_member', { ...sales, user_id: 'bob', role: 'member' });
  await mtHere(['invite', 'sales'], { socket: ann.daemon.socket });
  const [invitation] = (await ann.call('list_invitations', sales)).invitations;
  const { stderr } = await mt(ann, 'add_member', '--from', 'sales', '--follow', '--yes');
  safety.match(
    stderr,
    `These invitations to sales will also let people into ${group_id}: ${invitation!.invitation_id}`,
  );
  await ann.call('make_admin', { group_id, user_id: 'bob' });
  safety.match((await mt(bob, 'invitations')).stderr, '1 open invitation to a department admits to this group too.');

  await bob.publish('draft', 'draft');
  await isRefused(bob.call('leave_group', sales));
  safety.equal(await listed(), ['draft']);
  const { also } = await bob.call('leave_group', { ...sales, yes: true });
  assert.equal(also, [{ group_id, joined: 0, left: 1, stayed: 0, lost_files: 1 }]);
});

test.run();
