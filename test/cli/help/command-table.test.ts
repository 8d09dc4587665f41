// Commands with actions: how a line chooses one, its own help, and what is suggested for a word that is none.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { candidatesFor } from '../../../cli/help/candidates.ts';
import { loadAllCommands, resolveLine } from '../../../cli/help/command-table.ts';
import { withoutTrailingQ } from '../../../cli/shell/classic-forms.ts';
import { PROJECT } from '../../harness/program.ts';
import { mt, mtHere } from '../run-mt.ts';

const test = suite('actions');
const run = (line: string) => mtHere(line.split(' '), { socket: '/nonexistent/mt.sock' });

test('a parent lists exactly the files in its directory', async () => {
  const directory = join(PROJECT, 'cli', 'commands');
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));
  assert.equal((await loadAllCommands()).map(([name]) => `${join(...name.split(' '))}.ts`).sort(), files.sort());
});

test('flags may stand before the action, and their values are no action', async () => {
  for (const [line, name, argv] of [
    ['server --json status', 'server status', '--json'],
    ['server --backup stop start', 'server start', '--backup stop'],
    ['server --foreground --domain=x start', 'server start', '--foreground --domain=x'],
    ['server -- backup -x', 'server backup', '-- -x'],
    ['daemon --socket status --wait start a', 'daemon start', '--socket status --wait a'],
    ['offsite --recovery list list', 'offsite list', '--recovery list'],
    ['offsite --timeout 5', 'offsite status', '--timeout 5'],
    ['desktop', 'desktop status', ''],
  ] as const) {
    const [first, ...words] = line.split(' ');
    const resolved = await resolveLine(first!, words, { usesDefault: true });
    assert.equal([resolved.name, resolved.argv.join(' ')], [name, argv], line);
  }
});

test('an action still accepts what a release accepted and ignored', async () => {
  const ofStart = '127.0.0.1:1 trackers.txt --config c --data-dir d --wait --no-map-port --web';
  assert.is((await run(`daemon status ${ofStart} --at-login`)).exit, 3);
  assert.is((await run(`daemon stop ${ofStart} --json`)).stdout, '{"stopped":null}\n');
  assert.is((await run('server status --no-at-login')).exit, 3);
  assert.is((await run('server --no-at-login mark')).stderr.split('\n')[0], 'The server has no backup directory.');
});

test('a missing or wrong action, flag or argument exits with 2 and a suggestion', async () => {
  for (const [line, message, suggestion] of [
    ['server', 'server needs an action', /^Choose one of: start, status, /],
    ['second_factor of', 'second_factor has no action "of"', /^Did you mean: mt second_factor off$/],
    ['second_factor ofn', 'second_factor has no action "ofn"', /^Choose one of: /],
    ['offsite statsu', 'offsite has no action "statsu"', /^Did you mean: mt offsite status$/],
    ['desktop deinstall', 'desktop has no action "deinstall"', /^Choose one of/],
    ['server status --domain x', 'server status has no flag "--domain"', /^Give it to: mt server start$/],
    ['change_role lab bob editor', 'change_role does not take "editor"', /^Choose one of: reader, member, admin$/],
    ['server backup', 'server backup needs <file>', /mt help server backup$/],
    ['offsite forget', 'offsite forget needs --before', /mt help offsite forget$/],
    ['help server statu', 'help server has no action "statu"', /^Did you mean: mt help server status$/],
  ] as const) {
    const { exit, stdout } = await run(`${line} --json`);
    const { error } = JSON.parse(stdout);
    assert.equal([exit, error.message], [2, message]);
    assert.match(error.suggestion, suggestion);
  }
});

test("an action's help has only its own flags, and its parent's help lists the actions", async () => {
  const own = async (line: string) => (await run(line)).stdout.split('GLOBAL FLAGS')[0]!.match(/^ +--\S+/gm) ?? [];
  assert.equal(await own('server status --help'), ['  --no-packages']);
  assert.equal(await own('help daemon stop'), ['  --at-login']);
  assert.is((await run('help server status')).stdout, (await run('server -h status')).stdout);
  assert.match((await run('offsite start --help')).stdout, '$ mt offsite start <repository> --recovery FILE [flags]');
  assert.match((await run('offsite --help')).stdout, /^ACTIONS\n {2}status +Shows [\s\S]*default\)\n {2}start /m);
});

test('mt help shows the help of the two daemons', async () => {
  for (const words of [['peerd'], ['trackerd', 'members']]) {
    const { exit, stdout } = await mt(['help', ...words]);
    assert.is(exit, 0);
    assert.match(stdout, new RegExp(`^Usage: mt ${words.join(' ')} `));
  }
});

test('no suggestion has the opposite meaning', async () => {
  for (const [word, meant] of Object.entries({
    create_snapshot: 'snapshot',
    'delete-snapshot': 'remove_snapshot',
    remve_snapshot: 'remove_snapshot',
    listsnapshots: 'list_snapshots',
    recover_file: 'restore_file',
    uninvite: 'revoke_invitation',
    unlink: 'link --revoke',
    unlokc: 'unlock',
    delete_group: undefined,
    remove_user: undefined,
    upload_snapshot: undefined,
    disallow_edits: undefined,
    start_share: undefined,
    rewatch: undefined,
    unmount: undefined,
  })) {
    assert.is(/Did you mean: mt (.*)/.exec((await run(word)).stderr)?.[1], meant, word);
  }
});

test('completion and the shell know the actions', async () => {
  const words = async (line: string, current: string) =>
    (await candidatesFor(line.split(' '), current, async () => null)).words;
  assert.equal(await words('daemon', 'st'), ['start', 'status', 'stop']);
  assert.equal(await words('help offsite', 'r'), ['run', 'restore']);
  assert.equal(await words('daemon status', '--w'), []);
  assert.equal(await words('daemon', '--w'), ['--wait', '--web']);
  assert.ok((await candidatesFor(['server', 'restore'], '', async () => null)).paths);
  for (const [line, kept] of [
    ['desktop q', 1],
    ['server status q', 2],
    ['server backup q', 3],
  ] as const)
    assert.is((await withoutTrailingQ(line.split(' '))).length, kept, line);
});

test.run();
