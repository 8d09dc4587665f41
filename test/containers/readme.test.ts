// docs/operate/trackers.md, "Three machines", and README.md, "A synced folder": each line is typed as it is, at the
// machine that it is for; `scp` is done by us, for the machines have no sshd, and `npm pack` keeps its file out of the
// checkout.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PROJECT } from '../harness/program.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { baseImage, whyNoContainers } from './engine.ts';
import { Machines, shellBlocks } from './guide.ts';

const TRACKERS = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
const ANN = '192.0.2.77';
const reason = await whyNoContainers();
const test = suite('containers: readme');

testOrSkip(test, "the manual's commands for three machines work as written", reason, async () => {
  const blocks = shellBlocks('docs/operate/trackers.md', '## Three machines');
  assert.is(blocks.length, 7, 'pack, install, key, copy, trackers, a user, invitations');
  const [pack, install, key, copy, trackers, user, invitations] = blocks as [
    string[],
    string[],
    string[],
    string[],
    string[],
    string[],
    string[],
  ];
  assert.match(pack[0]!, /^npm ci && npm pack( |$)/);
  const folder = mkdtempSync(join(tmpdir(), 'mt-pack-'));
  let machines: Machines | null = null;
  try {
    execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: PROJECT, stdio: 'ignore' });
    assert.is(install.length, 1);
    machines = new Machines(baseImage(), [join(folder, readdirSync(folder)[0]!)], install[0]!);
    for (const address of [...TRACKERS, ANN]) machines.add(address);
    for (const line of [...key, ...copy]) machines.type(TRACKERS[0]!, line);

    assert.is(trackers.length, TRACKERS.length);
    for (const line of trackers) {
      const [, address] = /# on (\d+\.\d+\.\d+\.\d+)/.exec(line) ?? [];
      machines.leaveRunning(address!, line);
    }
    for (const address of TRACKERS) await machines.runs(address, ' ready on ');

    let shown = '';
    for (const line of user) {
      const asks = /^mt (create_user|login) /.test(line);
      if (line.startsWith('mt doctor')) shown += await whenContent(machines, line);
      else shown += asks ? await machines.answer(ANN, line) : machines.type(ANN, line);
    }
    for (const sentence of [
      /Created user ann/,
      /Logged in as ann/,
      /Created team group lab/,
      /3 of 3 trackers answer/,
    ]) {
      assert.match(shown, sentence);
    }
    assert.match(shown, /good +from outside +192\.0\.2\.77:18000 answers the tracker at 192\.0\.2\./);
    assert.not.match(shown, /^broken /m);

    await syncedFolder(machines);
    for (const line of invitations) assert.match(machines.type(TRACKERS[0]!, line), /invit/i);

    // What it was all for.
    machines.kill(TRACKERS[0]!);
    await until(
      'the others go on',
      () => machines!.type(ANN, 'mt create_group after || true').match(/Created|exists/),
      {
        everyMs: 200,
      },
    );
  } catch (error) {
    for (const address of TRACKERS) console.error(machines?.log(address));
    throw error;
  } finally {
    machines?.close();
    rmSync(folder, { recursive: true, force: true });
  }
});

/**
 * The README's first steps, on two computers with nothing but the package: a file saved on one appears on the other.
 */
async function syncedFolder(machines: Machines): Promise<void> {
  const [start, join, group, invite] = shellBlocks('README.md', '## A synced folder')[0]!;
  const [joinByCode, sync] = shellBlocks('README.md', '# mini-torrent')[1]!;
  const first = '192.0.2.11';
  const second = '192.0.2.12';
  machines.add(first);
  machines.add(second);
  // For the local network, as its comment offers: a test must not reach a real certificate authority.
  const local = start!.replace(/#.*/, '').replace(/ --domain \S+/, '');
  assert.is(local.trim(), 'mt server start');
  assert.match(await machines.answer(first, local), /ready on https:\/\/192\.0\.2\.11:[\s\S]*enable-linger/);
  assert.match(await machines.answer(first, join!, 'ann'), /You are in, as ann/);
  machines.type(first, group!);
  const code = /mt1\w+/.exec(machines.type(first, invite!))![0];
  const joined = await machines.answer(second, joinByCode!.replace('<code>', code), 'bob');
  assert.match(joined, /You are a member of lab, as bob/);
  machines.type(second, sync!);
  machines.type(second, 'echo hello > ~/Team/plan.txt && mt wait lab --everyone');
  assert.is(machines.type(first, 'cat ~/.local/state/mini-torrent/stored-groups/lab/plan.txt'), 'hello\n');
}

/** Trackers that have just met may still be dialling each other: a reader would ask again. */
async function whenContent(machines: Machines, line: string): Promise<string> {
  let shown = '';
  const isContent = () => {
    shown = machines.type(ANN, `${line} || true`);
    return !/^(broken|warning) /m.test(shown);
  };
  await until('the doctor finds nothing', isContent, { everyMs: 500 }).catch(() => {});
  return shown;
}

test.run();
