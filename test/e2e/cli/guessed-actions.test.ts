// Types words such as `status` after every command, at a terminal and against a real daemon. Nothing may change.
import { existsSync, mkdirSync, readdirSync, writeSync } from 'node:fs';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { loadAllCommands } from '../../../cli/help/command-table.ts';
import { MT, type MtOptions, type MtResult, mtHere, RunningMt, whyNoTerminal } from '../../cli/run-mt.ts';
import { Folder } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { type Daemon, inWorld } from '../../harness/world.ts';

// Commands run within this process, and start further programs by this path.
process.argv[1] = MT;

const test = suite('guessed actions');
const WORDS = ['status', 'list', 'show', 'help', 'off', 'stop'];
/** A line that takes longer runs until Ctrl-C, as a mount does. */
const LINE_MS_MAX = 60_000;
const QUESTION = 'Continue as typed?';
/** `plan` is both a file and a snapshot. */
const placementsOf = (word: string) => [[word], ['lab', word], [word, 'lab'], ['lab', 'plan', word]];
/** The lines in which the word is a real choice. */
const UNDERSTOOD = /^(proxy|store|store lab) off$/;
const QUERIES = [
  'whoami',
  'list_groups',
  'display_name',
  'proxy',
  'top_folder',
  'watch',
  'invitations',
  'ignore lab',
  'link lab',
  'list_locks lab',
  'list_snapshots lab',
  'list_files lab',
  'show_downloads',
];

/** Runs a line within this process, as at a terminal whose user ends every question with Ctrl-D. */
async function declining(words: string[], options: MtOptions): Promise<MtResult> {
  const stdin = Object.getOwnPropertyDescriptor(process, 'stdin')!;
  const { isTTY } = process.stderr;
  const keyboard = () => Object.assign(Readable.from([]), { isTTY: true });
  Object.defineProperty(process, 'stdin', { get: keyboard, configurable: true });
  process.stderr.isTTY = true;
  try {
    const overdue = sleep(LINE_MS_MAX, null, { ref: false });
    const result = await Promise.race([mtHere(words, options), overdue]);
    if (result !== null) return result;
    // The line still captures this process's output, so an assertion would print nothing.
    writeSync(2, `mt ${words.join(' ')} neither asks nor ends\n`);
    return process.exit(1);
  } finally {
    Object.defineProperty(process, 'stdin', stdin);
    process.stderr.isTTY = isTTY;
  }
}

async function stateOf(daemon: Daemon, cwd: string): Promise<object> {
  const answerTo = async (query: string) =>
    JSON.parse((await mtHere([...query.split(' '), '--json'], { socket: daemon.socket })).stdout);
  const { path, only, skip, pinned } = await answerTo('sync lab');
  return {
    files: readdirSync(cwd),
    folder: { path, only, skip, pinned },
    answers: await Promise.all(QUERIES.map(answerTo)),
  };
}

test(
  'no command changes anything for a guessed action without asking',
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab', '--team');
    const folder = new Folder(ann, 'lab');
    folder.write({ plan: 'text' });
    await folder.sync();
    await ann.ok('wait', 'lab');
    await ann.ok('snapshot', 'lab', 'plan');
    const cwd = ann.path('empty');
    mkdirSync(cwd);
    const before = await stateOf(ann, cwd);

    const asking = new Set<string>();
    for (const [name, { actions }] of await loadAllCommands()) {
      for (const placement of WORDS.filter((word) => !actions.includes(word)).flatMap(placementsOf)) {
        const words = [...name.split(' '), ...placement];
        if (UNDERSTOOD.test(words.join(' '))) continue;
        const { stderr } = await declining(words, { socket: ann.socket, env: world.env, cwd });
        if (stderr.includes(QUESTION)) asking.add(name);
      }
      safety.equal(await stateOf(ann, cwd), before, `mt ${name} has changed something`);
    }

    // These would fail here anyway, for lack of a password or a server.
    for (const name of ['create_user', 'join', 'server backup', 'offsite restore']) assert.ok(asking.has(name), name);
  }, 1),
);

test(
  'a flag without its dashes is not taken as a path unasked, and an action is not advised as a group',
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    const stderrOf = async (line: string) =>
      (await declining(line.split(' '), { socket: ann.socket, env: world.env, cwd: ann.dir })).stderr;
    assert.not.match(await stderrOf('create_group team'), QUESTION);

    for (const line of ['top_folder move', 'keep team versions', 'sync team undo', 'sync team pause']) {
      const word = line.split(' ').at(-1)!;
      assert.match(await stderrOf(line), `the flag --${word}?`);
      safety.not.ok(existsSync(ann.path(word)), line);
    }

    assert.match(await stderrOf('sync status'), /mean:\s+mt sync$/m);
    assert.match(await stderrOf('sync pause'), '--pause');
    assert.match(await stderrOf('sync team'), 'mt sync team <directory>');
  }, 1),
);

testOrSkip(
  test,
  'an argument that looks like an action is used as a name after a yes, or in a script with a warning',
  whyNoTerminal,
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab', '--team');
    const answering = async (answer: string, ...words: string[]) => {
      const running = new RunningMt(words, { socket: ann.socket, env: world.env, cwd: ann.dir, terminal: true });
      await running.shows(QUESTION);
      running.type(`${answer}\r`);
      return await running.done;
    };

    assert.match((await answering('y', 'snapshot', 'list')).stdout, /mt list_snapshots lab.*Took the snapshot list/s);
    assert.is((await answering('n', 'trackerd', 'backup', 'status')).exit, 130);
    assert.is((await answering('n', 'trackerd', 'users', 'add', 'help')).exit, 130);

    const scripted = await ann.mt('sync', 'lab', 'stop', '--json');
    assert.is(scripted.code, 0);
    assert.match(scripted.stderr, /^Warning: .*mt unsync lab/);
    assert.ok(existsSync(ann.path('stop')));

    const moved = await ann.mt('keep', 'lab', './status');
    assert.match(moved.stdout, /^Syncing lab .*two-way.*mt sync lab\n/);
    assert.is(moved.stderr + (await ann.mt('proxy', 'off')).stderr, '');
  }, 1),
);

test.run();
