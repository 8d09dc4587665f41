// Help and completion: every command stands alone, and the scripts that shells load are sound.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { candidatesFor } from '../../../cli/help/candidates.ts';
import {
  ALIASES,
  COMMAND_NAMES,
  CORE_COMMANDS,
  commandsByTask,
  loadAllCommands,
  loadCommand,
  summaryOf,
} from '../../../cli/help/command-table.ts';
import { visible } from '../../../cli/input/definitions.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { mt, whyNoTerminal } from '../run-mt.ts';

const test = suite('mt help and completion');
const folder = mkdtempSync(join(tmpdir(), 'mt-help-'));
test.after(() => rmSync(folder, { recursive: true, force: true }));

test('mt help explains a cause, also one that has the name of an error code or a command', async () => {
  const help = async (word) => (await mt(['help', word])).stdout;
  assert.match(await help('raisable'), /A configured limit is reached.*mt trackerd limits/s);
  assert.match(await help('locked'), /LOCKED \(exit 5\).*<user> has locked it/s);
  assert.match(await help('snapshot'), /USAGE.*because the snapshot <snapshot> has this version/s);
});

test("a command's help has one paragraph before its examples, and the others after its flags", async () => {
  const { stdout } = await mt(['help', 'download_file']);
  assert.match(stdout, /^DESCRIPTION\n(.+\n)+\nEXAMPLES\n[\s\S]*^FLAGS$[\s\S]*^DETAILS$[\s\S]*^EXIT STATUS$/m);
});

test('mt help searches the manual for a phrase, also if its first word names a cause or has actions', async () => {
  const help = async (phrase) => (await mt(['help', ...phrase.split(' ')])).stdout;
  assert.match(await help('lost laptop'), 'A laptop is lost');
  assert.match(await help('lost password'), 'A password is forgotten or lost');
  assert.match(await help('lost xyzzy'), 'No computer has its current version');
  assert.match(await help('sync only some folders'), /^## Selective sync.*^A related command: mt help sync$/ms);
  assert.match(await help('sync xyzzy'), /^USAGE/);
  assert.match(await help('server certificate'), /certificate.*^A related command: mt help server$/ms);
  for (const word of ['xyzzy', 'sta']) assert.match((await mt(['help', 'server', word])).stderr, 'Choose one of: ');
});

test('mt help finds the topics of the manual, and each command that it lists prints one', async () => {
  const found = await mt(['help', 'stolen']);
  assert.equal({ exit: found.exit, stderr: found.stderr }, { exit: 0, stderr: '' });
  assert.not.match(found.stdout, /help store$/m);
  const [, id] = /^ {2}mt help (.+)$/m.exec(found.stdout)!;
  const { stdout } = await mt(['help', id!]);
  assert.match(stdout, /^## A laptop is lost\n.*^ {2}mt operator reset_password cat$/ms);
  assert.not.match(stdout, /A password is forgotten|\]\(|```/);

  const contents = (await mt(['help', 'manual'])).stdout;
  assert.match(contents, /^ {2}emergencies +a stolen laptop/m);
  assert.match(contents, /^ {2}distributed-store {2,}choosing one/m);
  assert.match((await mt(['help', 'limits'])).stdout, /^USAGE/);
  assert.match((await mt(['help', 'manual', 'limits'])).stdout, /^# Limits/);
  assert.match((await mt(['help', 'upload'])).stdout, 'A related command: mt help upload_file');
  const none = await mt(['help', 'xyzzy']);
  assert.equal({ exit: none.exit, stdout: none.stdout }, { exit: 2, stdout: '' });
  assert.match(none.stderr, 'mt help manual');
});

testOrSkip(
  test,
  "at a narrow terminal, the manual's prose is wrapped and its commands are not",
  whyNoTerminal,
  async () => {
    const options = { terminal: true, columns: 40, env: { NO_COLOR: '1' } };
    const lines = (await mt(['help', 'emergencies/a-laptop-is-lost'], options)).stdout.split('\r\n');
    const long = lines.filter((line) => line.length > options.columns);
    assert.ok(long.length > 0);
    const page = readFileSync(new URL('../../../docs/operate/emergencies.md', import.meta.url), 'utf8');
    const blocks = page.split('```').filter((_, index) => index % 2 === 1);
    assert.equal(
      long.filter((line) => !blocks.some((block) => block.includes(line.trim()))),
      [],
    );
  },
);

test('mt join with the name of a group suggests join_group', async () => {
  const { stderr } = await mt(['join', 'g1']);
  assert.match(stderr, /^To ask to join a group: mt join_group g1$/m);
});

test('every command says what it does, with an example and its errors', async () => {
  for (const [name, command] of await loadAllCommands()) {
    assert.ok(summaryOf(command.description).length > 5, name);
    assert.ok(command.examples!.length > 0, name);
    for (const [argument, { description }] of Object.entries(command.args))
      assert.ok(description || argument === 'words');
    for (const [flag, { description }] of Object.entries(visible(command.flags)))
      assert.ok(description, `${name} --${flag}`);
    for (const example of command.examples!) {
      const line = typeof example === 'string' ? example : example.command;
      assert.match(line, `mt ${name}`);
    }
  }
});

test('every command stands under one task', async () => {
  const tasks = await commandsByTask();
  assert.equal(tasks.flatMap(({ commands }) => commands.map(([name]) => name)).toSorted(), COMMAND_NAMES);
});

test('aliases of the table are those that oclif knows', async () => {
  for (const [alias, name] of Object.entries(ALIASES)) assert.ok((await loadCommand(name)).aliases.includes(alias));
});

test('mt help <command> and --help say the same, on stdout, without a daemon', async () => {
  const [asked, flagged] = await Promise.all([
    mt(['help', 'download_file']),
    mt(['download_file', '--help', 'x', 'y']),
  ]);
  assert.is(asked.stdout, flagged.stdout);
  assert.equal([asked.exit, asked.stderr], [0, '']);
  for (const part of [
    '$ mt download_file <group_id> <file_name> [destination_path] [flags]',
    'EXIT STATUS',
    'INTEGRITY',
    '--force',
  ]) {
    assert.ok(asked.stdout.includes(part), part);
  }
  const mistyped = await mt(['help', 'dowload_file']);
  assert.is(mistyped.exit, 2);
  assert.match(mistyped.stderr, 'Did you mean: mt help download_file');
  assert.match((await mt(['--version'])).stdout, /^mt \d+\.\d+\.\d+\n$/);
});

test('mt help lists the everyday commands, and mt help all every command', async () => {
  const [bare, front, all] = await Promise.all([mt([]), mt(['help']), mt(['help', 'all'])]);
  const listed = (text: string) => [...text.matchAll(/^ {2}([a-z_]+) {2,}\S/gm)].map((match) => match[1]);
  assert.is(bare.stdout, front.stdout);
  assert.equal(listed(front.stdout).slice(0, 4), ['join', 'sync', 'invite', 'web']);
  assert.is(listed(front.stdout).length, 12);
  const core = Object.values(CORE_COMMANDS).flat();
  assert.is(core.length, 15);
  for (const name of core) assert.ok(COMMAND_NAMES.includes(name) && front.stdout.includes(name), name);
  assert.match((await mt(['quit'])).stderr, 'mt daemon stop');
  for (const name of ['link', 'rewind', 'server']) assert.ok(listed(front.stdout).includes(name), name);
  assert.match(front.stdout, 'mt help all');
  const families = [...all.stdout.matchAll(/^ {2}([a-z_, ]+?) {2,}[A-Z]/gm)].map((match) => match[1]!.split(', '));
  assert.equal(families.flat().toSorted(), COMMAND_NAMES);
  assert.match(all.stdout, /^ {2}lock, unlock, list_locks /m);
  assert.match(all.stdout, "Returns a group's files, or one directory, to an earlier moment\n");
  assert.match(all.stdout, /SINGLE FILES.*\n {2}upload_file /);
});

test('a first word that begins like no group is completed as a path, where the group may be left out', async () => {
  const lookup = async (method: string) => (method === 'list_groups' ? { groups: [{ group_id: 'lab' }] } : null);
  assert.equal(await candidatesFor(['lock'], 'l', lookup), { words: ['lab'], paths: false });
  assert.equal(await candidatesFor(['lock'], 'pl', lookup), { words: [], paths: true });
  assert.equal(await candidatesFor(['remove_file'], 'pl', lookup), { words: [], paths: false });
});

test("a flag's value is completed as a path only if the flag takes one", async () => {
  const lookup = async (method: string) => (method === 'list_groups' ? { groups: [{ group_id: 'lab' }] } : null);
  assert.equal(await candidatesFor(['server', 'start', '--store'], '', lookup), { words: [], paths: true });
  assert.equal(await candidatesFor(['server', '--backup'], '/m', lookup), { words: [], paths: true });
  assert.equal(await candidatesFor(['server', 'start', '--domain'], '', lookup), { words: [], paths: false });
  assert.equal(await candidatesFor(['list_files', '--json'], '', lookup), { words: ['lab'], paths: false });
});

const SHELLS = ['bash', 'zsh', 'fish'];

test('every shell gets a script; another is USAGE', async () => {
  for (const shell of SHELLS) {
    const { exit, stdout } = await mt(['completion', shell]);
    assert.is(exit, 0);
    for (const name of COMMAND_NAMES) assert.match(stdout, name);
  }
  assert.is((await mt(['completion', 'tcsh'])).exit, 2);
});

for (const shell of SHELLS) {
  const missing = spawnSync(shell, ['-c', 'exit 0']).status === 0 ? null : `${shell} is not installed`;
  testOrSkip(test, `${shell} parses its completion script`, missing, async () => {
    writeFileSync(join(folder, shell), (await mt(['completion', shell])).stdout);
    const parsed = spawnSync(shell, ['-n', join(folder, shell)], { encoding: 'utf8' });
    assert.equal([parsed.status, parsed.stderr], [0, '']);
  });
}

test.run();
