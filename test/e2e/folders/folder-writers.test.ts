// Files that real programs are still writing: only the finished file is published.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs';
import { makeFile, sha1Of } from '../../harness/files.ts';
import { Folder, runSideBySide } from '../../harness/folders.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const NO_HANDLES = process.platform === 'linux' && !process.env.MT_AS_MACOS ? null : 'only Linux shows open files';
const without = (program: string) =>
  NO_HANDLES ?? (spawnSync(program, ['-h']).error ? `${program} is not installed` : null);

/** Runs a program in the folder. It is killed if the case fails first. */
function start({ root }: Folder, program: string, ...words: string[]) {
  const child = spawn(program, words, { cwd: root, stdio: ['pipe', 'ignore', 'inherit'], detached: true });
  const signal = (name: NodeJS.Signals) => child.exitCode === null && process.kill(-child.pid!, name);
  return { stdin: child.stdin, ended: once(child, 'exit'), signal, [Symbol.dispose]: () => void signal('SIGKILL') };
}

/** Returns once the file has had its debounce: a file that was written later has arrived. It must be pending then. */
async function expectPending(a: Folder, b: Folder, name: RegExp): Promise<void> {
  const text = String(Math.random());
  a.write({ [`later/${text}`]: text });
  await b.untilHas(`later/${text}`, text);
  // A slow program may have written again since, which restarts the debounce. The note appears only after that.
  let seen = await a.status();
  const isDecided = async () => {
    seen = await a.status();
    return seen.status !== 'syncing' || name.test(seen.notes.join());
  };
  if (!name.test(seen.notes.join())) await forSafety(until(`the status has the note ${name}`, isDecided));
  const { status, troubles, notes } = seen;
  safety.equal(
    { status, troubles, hasNote: name.test(notes.join()) },
    { status: 'syncing', troubles: [], hasNote: true },
    notes.join(),
  );
}

async function expectVersions(a: Folder, b: Folder, path: string, count: number): Promise<void> {
  const hasArrived = () => b.read(path) !== null && sha1Of(b.path(path)) === sha1Of(a.path(path));
  await until(`${path} has arrived`, hasArrived);
  safety.is((await b.versionsOf(path)).length, count);
}

runSideBySide('files that are being written', [
  {
    name: "a shell's redirection makes one version, so a restore brings back the earlier text",
    skip: NO_HANDLES,
    async run(scene) {
      const [a, b] = await scene.pair({ 'results.csv': 'old\n' });
      using shell = start(a, 'sh', '-c', '(read line; echo new) > results.csv');
      await a.untilHas('results.csv', '');
      await expectPending(a, b, /results\.csv is pending/);
      safety.is(b.read('results.csv'), 'old\n');
      shell.stdin.end('\n');
      await shell.ended;
      await expectVersions(a, b, 'results.csv', 2);
      await b.ok('restore_file', 'results.csv');
      await a.untilHas('results.csv', 'old\n');
    },
  },
  {
    name: "ffmpeg's recording is one version",
    skip: without('ffmpeg'),
    async run(scene) {
      const [a, b] = await scene.pair({ top: 'text' });
      using ffmpeg = start(a, 'ffmpeg', ...'-v error -f s16le -ar 8000 -i - talk.wav'.split(' '));
      for (let stage = 0; stage < 2; stage++) {
        const before = a.read('talk.wav');
        ffmpeg.stdin.write(Buffer.alloc(600_000, 'sound'));
        await until('ffmpeg has written', () => a.read('talk.wav') !== before);
        await expectPending(a, b, /talk\.wav is pending/);
      }
      ffmpeg.stdin.end();
      await ffmpeg.ended;
      await expectVersions(a, b, 'talk.wav', 1);
    },
  },
  {
    name: "only rsync's finished file arrives",
    skip: without('rsync'),
    async run(scene) {
      const [a, b] = await scene.pair({ top: 'text' });
      const source = `${a.root}-scan.tif`;
      makeFile(source, 500_000, 'scan');
      using rsync = start(a, 'rsync', '--bwlimit=256', source, 'scan.tif');
      await until('rsync has begun', () => readdirSync(a.root).some((name) => name.startsWith('.scan.tif.')), {
        everyMs: 10,
      });
      rsync.signal('SIGSTOP');
      await expectPending(a, b, /\.scan\.tif\.\w{6} is pending/);
      rsync.signal('SIGCONT');
      await rsync.ended;
      await expectVersions(a, b, 'scan.tif', 1);
      safety.not.match(JSON.stringify(await b.ok('history')), '.scan.tif.');
    },
  },
  {
    name: 'a folder inside OneDrive gets a warning',
    async run(scene) {
      const [{ member, group, root }] = await scene.join();
      const folder = new Folder(member, group, `${root}/OneDrive/Team`);
      folder.write({});
      const { stderr } = await member.mt('sync', group, folder.root);
      for (const said of [stderr, (await folder.status()).notes.join()]) safety.match(said, 'OneDrive seems to sync');
    },
  },
  {
    name: "mt wait publishes a script's own log",
    skip: NO_HANDLES,
    async run(scene) {
      const [a, b] = await scene.pair({ 'job.log': 'yesterday' });
      const log = openSync(a.path('job.log'), 'w');
      writeSync(log, 'today');
      await expectPending(a, b, /job\.log is pending/);
      await a.ok('wait', '--everyone');
      safety.is(b.read('job.log'), 'today');
      closeSync(log);
    },
  },
]);
