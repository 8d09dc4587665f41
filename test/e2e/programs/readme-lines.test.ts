// Types the `sh` blocks of the README, "The core" and "Datasets and scripts" into bash. Only the addresses differ, and
// `npx` is a script that starts the built program directly. from-checkout.test.ts runs the real npx with the project's
// own tracker_info.txt. The tests of ../manual/ run the transcripts.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { shellBlocks } from '../../containers/guide.ts';
import { type Answers, atTerminal, newAccount } from '../../harness/at-terminal.ts';
import { hostIn } from '../../harness/gateway.ts';
import { BINS, PROJECT } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, onLoopback, withComputers } from '../../harness/server.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

const test = suite("the README's lines");
const PATIENT = { timeoutMs: 120_000 };

function blocksOf(heading: string, page = 'README.md'): string[][] {
  return shellBlocks(page, heading).map((lines) => lines.map((line) => line.replace(/ +#.*/, '')));
}

/** A bash in a computer's home directory. It ends with that computer. */
class Shell {
  stdout = '';
  #stderr = '';
  readonly #bash: ChildProcessWithoutNullStreams;

  constructor(world: World, computer: Computer) {
    const install = (name: string, line: string): void =>
      writeFileSync(computer.path('bin', name), `#!/bin/sh\n${line} "$@"\n`, { mode: 0o755 });
    mkdirSync(computer.path('bin'));
    install('npx', 'exec');
    for (const bin of Object.values(BINS)) install(basename(bin, '.cjs'), `exec '${process.execPath}' '${bin}'`);
    const PATH = `${computer.path('bin')}:${world.env.PATH}`;
    const env = { ...world.env, ...computer.env, PATH, TMPDIR: computer.home };
    this.#bash = spawn('bash', ['--norc'], { cwd: computer.home, env });
    this.#bash.stdout.on('data', (chunk) => {
      this.stdout += chunk;
    });
    this.#bash.stderr.on('data', (chunk) => {
      this.#stderr += chunk;
    });
  }

  /** Runs a line that must succeed. @returns its stdout. */
  async type(line: string): Promise<string> {
    const start = this.stdout.length;
    this.#bash.stdin.write(`{ ${line}\n} < /dev/null\necho "[exit $?]"\n`);
    const [, output, exit] = await until(line, () => /^(.*)\[exit (\d+)\]\n/s.exec(this.stdout.slice(start)), PATIENT);
    assert.is(exit, '0', `${line}\n${output}${this.#stderr}`);
    return output!;
  }
}

test(
  'the documented commands start a server and sync a folder',
  withComputers(async (add, world) => {
    const server = add('server');
    const laptop = add('laptop');
    const { options } = onLoopback(server, world);
    laptop.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    const ann = new Shell(world, server);
    const bob = new Shell(world, laptop);
    const answer = (computer: Computer, line: string, answers: Answers): Promise<void> =>
      atTerminal(world, computer, line.split(' ').slice(1), answers);

    // --domain would reach a certificate authority. --quiet leaves out the offer to start at login.
    const [start, join, group, invite, joinByCode, sync] = blocksOf('## A synced folder')[0]!;
    await ann.type(start!.replace(/--domain \S+/, options.join(' ')));
    await answer(server, `${join} --quiet`, newAccount('ann'));
    await ann.type(group!);
    const code = (await ann.type(invite!)).trim();
    assert.equal(blocksOf('# mini-torrent')[1], [joinByCode, sync]);
    await answer(laptop, `${joinByCode!.replace('<code>', code)} --quiet`, newAccount('bob'));
    await bob.type(`${sync} && echo draft > Team/plan.txt && mt wait lab --everyone`);
    safety.is(readFileSync(server.state('stored-groups/lab/plan.txt'), 'utf8'), 'draft\n');
  }),
);

test(
  "the core's documented commands need only mt to start three trackers and three daemons, fetch from two and survive a killed leader",
  withComputers(async (add, world) => {
    const computer = add('trial');
    const inOwnNet = (text: string): string => text.replaceAll('127.0.0.1', hostIn(world, 1));
    const shell = new Shell(world, computer);
    await shell.type('rm bin/npx bin/mt-peerd bin/mt-trackerd');
    const [starting, sharing, killing] = blocksOf('## Try it on one computer', 'docs/start/core.md');

    for (const line of starting!) await shell.type(inOwnNet(line));
    await until('all six are ready', () => shell.stdout.match(/ ready on /g)?.length === 6, PATIENT);
    for (const line of sharing!) await shell.type(line);
    assert.match(shell.stdout, /^Received 57\.2 MB in .* from (ann|bob) \d+ %, (ann|bob) \d+ %\.$/m);
    const end = killing!.pop()!;
    const [status, kill, afterwards] = killing!;
    assert.not.match(await shell.type(status!), 'unreachable');
    await shell.type(kill!);
    assert.match(await shell.type(afterwards!), 'unreachable');

    await shell.type(end);
    await shell.type('wait');
    await shell.type('cmp $T/data.bin $T/eve.bin');
    assert.not(existsSync(computer.state()), "the trial leaves the user's own data alone");
  }),
);

test(
  'datasets and scripts: a machine joins unattended, and fetches in each way',
  withComputers(async (add, world) => {
    const page = 'docs/use/datasets.md';
    const server = add('server');
    const machine = add('machine');
    const { options } = onLoopback(server, world);
    machine.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    const ann = new Shell(world, server);
    const job = new Shell(world, machine);
    const tested = new Set<string>();
    const scriptOf = (heading: string, index = 0): string => {
      const script = blocksOf(`## ${heading}`, page)[index]!.join('\n');
      tested.add(script);
      return `(set -e\n${script}\n)`;
    };

    await ann.type(`mt server start ${options.join(' ')}`);
    await atTerminal(world, server, ['join', '--quiet'], newAccount('ann'));
    await ann.type('mkdir -p Team/images && echo one > Team/labels.csv && echo cat > Team/images/1.png');
    await ann.type('mt create_group lab --team && mt sync lab Team --yes');
    await ann.type('mt wait lab --everyone && mt snapshot lab run-1');
    const code = (await ann.type(scriptOf('Joining unattended'))).trim();
    await job.type(`CODE=${code} PASSWORD=a-long-secret`);

    // The second round is the next run of a job, after the data has changed.
    for (const labels of ['one', 'two']) {
      await job.type(scriptOf('Joining unattended', 1));
      for (const index of [0, 1]) await job.type(scriptOf('Downloading a snapshot', index));
      safety.is(await job.type('cat data/labels.csv data/images/1.png'), 'one\ncat\n');
      await job.type(scriptOf('Downloading the current files'));
      safety.is(await job.type('cat labels.csv images/1.png'), `${labels}\ncat\n`);
      if (labels === 'one') await ann.type('echo two > Team/labels.csv && mt wait lab --everyone');
    }
    await job.type(scriptOf('Keeping a mirror'));
    safety.is(await job.type('cat mirror/labels.csv mirror/images/1.png'), 'two\ncat\n');

    await job.type(scriptOf('Exit numbers'));
    await ann.type('mt remove_snapshot lab run-1');
    assert.is(await job.type(`${scriptOf('Exit numbers')}; echo $?`), '6\n');
    await job.type(scriptOf('Limiting only the internet line'));
    assert.is(JSON.parse(await job.type('mt limits --json')).scope, 'internet');
    // gateway/snapshot-jobs.test.ts runs these.
    for (const index of [0, 1, 2]) scriptOf('A CI job with one secret', index);
    assert.is(tested.size, readFileSync(`${PROJECT}/${page}`, 'utf8').match(/^```sh$/gm)!.length, 'untested blocks');
  }),
);

test.run();
