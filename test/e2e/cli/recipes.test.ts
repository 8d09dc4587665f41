// Runs the recipes of docs/use/datasets.md as they are written. Only the group's name and the paths differ.
// readme-lines.test.ts runs that page's `sh` blocks.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { contentOf, Folder, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { runTool, whyNo } from '../../harness/gateway.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const PAGE = readFileSync(new URL('../../../docs/use/datasets.md', import.meta.url), 'utf8');
const BLOCKS = [...PAGE.matchAll(/^```(?!sh\n|console\n)\w+\n(.*?)^```/gms)].map(([, block]) => block!);
assert.is(BLOCKS.length, 2, 'blocks without a test');
const [AFTER_SYNC, CRONTAB] = BLOCKS as [string, string];

/** A member's home directory, with `mt` in the PATH. */
function shellOf({ world, group }: Scene, member: Daemon) {
  const home = mkdtempSync(join(world.dir, 'home-'));
  const install = (name: string, line: string) =>
    writeFileSync(join(home, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  install('mt', `exec '${process.execPath}' '${world.bins.mt}' "$@"`);
  const env = { HOME: home, PATH: `${home}:${process.env.PATH}`, MT_SOCKET: member.socket };
  const wordsOf = (script: string) => ['-c', `cd; ${script.replaceAll(/(?<=mt \w+ )lab/g, group)}`];
  return {
    home,
    install,
    run: (script: string) => runTool('bash', wordsOf(script), { ...env, LANG: undefined }),
    start: (script: string) => spawn('bash', wordsOf(script), { env, detached: true, stdio: 'ignore' }),
  };
}

runSideBySide('the recipes', [
  {
    name: 'a command runs after each sync, and finds the files',
    skip: whyNo('bash'),
    async run(scene) {
      const [a, b] = await scene.pair({ 'plan.txt': 'first', model: 'model' });
      const shell = shellOf(scene, b.member);
      const log = join(shell.home, 'runs');
      shell.install('after-sync', `echo "$(cat '${b.path('latest')}' || cat '${b.path('plan.txt')}')" >> ~/runs`);
      const lastRun = () => existsSync(log) && readFileSync(log, 'utf8').trimEnd().split('\n').at(-1);
      const script = shell.start(AFTER_SYNC);
      try {
        await until('it has run at its start', () => lastRun() === 'first');
        a.write({ 'plan.txt': 'second' });
        await settle(a);
        await until('it has run after the edit', () => lastRun() === 'second');
        symlinkSync('model', a.path('latest'));
        await settle(a);
        await until('it has run after a new symlink', () => lastRun() === 'model');
      } finally {
        process.kill(-script.pid!, 'SIGKILL');
        await once(script, 'close');
      }
    },
  },
  {
    name: 'nightly updates ask nothing, and set nothing aside while a keeper has the old versions',
    async run(scene) {
      const [a, job] = await scene.join();
      const carol = await scene.member('carol');
      await scene.admit(scene.ann, carol);
      const keeper = new Folder(carol, scene.group);
      await keeper.ok('keep', keeper.root);
      a.write({ 'images/stays': 'stays' });
      await a.sync();
      job.write({ notes: '' });

      for (const night of [1, 2, 3]) {
        const large = String(night).repeat(2_000_000);
        a.write({ labels: `labels ${night}`, 'images/large': large, [`images/${night}`]: `image ${night}` });
        if (night > 1) a.remove(`images/${night - 1}`);
        await a.ok('wait', '--everyone', '--timeout', '60');
        await a.ok('snapshot', `run-${night}`);
        await job.ok('download_snapshot', `run-${night}`, job.path('data'), '--update');
        await job.ok('download_file', 'labels', job.root, '--update');
        await job.ok('download_file', 'images/', job.path('images'), '-T', '--update', '--delete');

        assert.equal(readdirSync(job.root).sort(), ['data', 'images', 'labels', 'notes']);
        assert.ok(job.read('labels') === a.read('labels') && job.read('data/images/large') === large);
        assert.equal(Object.keys(contentOf(job.path('images'))).sort(), [String(night), 'large', 'stays']);
      }
    },
  },
  {
    name: 'each hour has one rate limit',
    skip: whyNo('bash'),
    async run(scene) {
      const carol = await scene.member('carol');
      const shell = shellOf(scene, carol);
      const byHour: unknown[][] = Array.from({ length: 24 }, () => []);
      for (const line of CRONTAB.trimEnd().split('\n')) {
        const [, hours, command] = /^\*\/10 (\S+) +\* \* \* \/usr\/bin\/(.*)$/.exec(line)!;
        assert.equal(await shell.run(command!), { code: 0, stdout: '', stderr: '' }, 'cron mails any output');
        const { up, down } = await carol.ok('limits');
        for (const [from, to] of hours!.split(',').map((range) => range.split('-').map(Number)))
          for (let hour = from!; hour <= to!; hour++) byHour[hour]!.push([up, down]);
      }
      const expected = byHour.map((_, hour) => [hour >= 8 && hour < 18 ? [2 ** 20, 5 * 2 ** 20] : [0, 0]]);
      assert.equal(byHour, expected);
    },
  },
]);
