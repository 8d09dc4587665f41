// /snapshots/ with the real curl, unzip and rclone.
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import type { ComputerRow } from '../../../codec/control/computer-api.ts';
import { shellBlocks } from '../../containers/guide.ts';
import { ARCHIVE, contentOf, Folder, manyFiles, runSideBySide, settle } from '../../harness/folders.ts';
import { basic, Gateway, LARGE, MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const [CREATION, WITH_CURL, WITH_RCLONE] = shellBlocks('docs/use/datasets.md', '## A CI job with one secret').map(
  (lines) => lines.join('\n'),
) as [string, string, string];
const skip = whyNo('curl', 'unzip');
/** The exit number of `curl -f` for a status of 400 or above. */
const CURL_REFUSED = 22;

/** Makes a password with the manual's flags, and returns what a job can do with it. */
async function jobOf(gateway: Gateway, folder: Folder) {
  const flags = CREATION.split(' ').slice(3);
  const made = await folder.ok<Record<'password' | 'snapshots_url' | 'computer_id', string>>('app_password', ...flags);
  const { password } = made;
  // The world's newest gateway may be another case's.
  const base = gateway.url + new URL(made.snapshots_url).pathname;
  const visitor = gateway.visitor();
  const newDirectory = () => mkdtempSync(join(gateway.world.dir, 'job-'));
  const curl = (path: string, ...options: string[]) => visitor.curl('-fu', `:${password}`, base + path, ...options);

  const run = async (script: string, directory = newDirectory()) => {
    const env = { MT_KEY: password, HOME: directory, CURL_CA_BUNDLE: gateway.pemFile, RCLONE_CA_CERT: gateway.pemFile };
    const local = script.replaceAll('https://files.example.org/snapshots/lab/', base);
    // A container or a cron job has no locale.
    return { directory, ...(await runTool('sh', ['-ec', `cd\n${local}`], { ...env, LANG: undefined })) };
  };
  const refusal = async (path: string, ...options: string[]): Promise<number> => {
    const { code, stdout } = await curl(path, '-w', '%{http_code}', ...options);
    safety.is(code, CURL_REFUSED, `${path} ${options}`);
    return Number(stdout);
  };
  return { ...made, visitor, newDirectory, curl, run, refusal };
}

runSideBySide('snapshots for jobs', [
  {
    name: "the manual's ZIP passes download_snapshot --check after its files were changed, moved and deleted",
    skip,
    async run(scene) {
      const gateway = await Gateway.of(scene.world);
      const [a, b] = await scene.join();
      const bundle = new Folder(a.member, a.group, a.member.path('bundle'));
      bundle.write({ 'in/side.txt': 'bundled' });
      await a.member.ok('upload_file', bundle.root, a.group);
      a.write({ 'v1/model': 'one', 'run.sh': 'true', 'gone.txt': 'gone', empty: null, zero: '', 'Jiří \u202ea': 'x' });
      a.write({ 'Größen/表.csv': 'x' });
      chmodSync(a.path('run.sh'), 0o755);
      const symlinks = { latest: 'v1', dangling: 'nothing', 'v1/up': '../run.sh', 'v1/cycle': '.' };
      for (const [path, target] of Object.entries(symlinks)) symlinkSync(target, a.path(path));
      await settle(await a.sync(), await b.sync());
      const then = a.content();
      await a.ok('snapshot', 'run-1');
      a.write({ 'run.sh': 'false', 'new.txt': 'new' });
      a.remove('gone.txt');
      a.rename('v1', 'v2');
      await settle(a, b);
      await a.ok('change_role', b.member.name, 'reader');

      const job = await jobOf(gateway, b);
      const { directory, code, stderr } = await job.run(WITH_CURL);
      assert.is(code, 0, stderr);
      safety.equal(contentOf(join(directory, 'run-1')), then);
      await a.ok('download_snapshot', 'run-1', join(directory, 'run-1'), '--check');
      safety.is((await job.curl('run-1/latest/model')).stdout, 'one');
      safety.is((await job.curl('run-1/gone.txt', '-r', '1-2')).stdout, 'on');
      assert.match((await job.curl('run-1/bundle/in')).stdout, 'bundled');
      safety.is(await job.refusal('run-1/new.txt'), 404);
      safety.is(await job.refusal('run-1/v1/'), 403, 'a symlink leads out of this archive');
      assert.match((await b.member.mt('computers')).stdout, `reads all of ${a.group} and its snapshots`);
    },
  },
  {
    name: "the manual's rclone fetches only what differs, and deletes nothing when the snapshot is absent",
    skip: whyNo('rclone'),
    async run(scene) {
      const gateway = await Gateway.of(scene.world);
      const [a, b] = await scene.pair({ 'Größen/same': 'same', edited: 'one', gone: 'gone', empty: null });
      await a.ok('snapshot', 'run-1');
      const job = await jobOf(gateway, b);
      const { directory, code, stderr } = await job.run(WITH_RCLONE);
      assert.is(code, 0, stderr);
      const copy = new Folder(b.member, b.group, join(directory, 'data'));
      safety.equal(copy.content(), a.content());

      // Neither the size nor the time shows this edit.
      const { mtime } = statSync(a.path('edited'));
      a.write({ edited: 'two' });
      utimesSync(a.path('edited'), mtime, mtime);
      a.remove('gone');
      await settle(a, b);
      await a.ok('snapshot', 'run-2');
      const second = await job.run(`${WITH_RCLONE.replaceAll('run-1', 'run-2')} -v`, directory);
      assert.equal(second.stderr.match(/\S+(?=: Copied)/g), ['edited']);
      safety.is.not((await job.run(WITH_RCLONE.replaceAll('run-1', 'run-3'), directory)).code, 0);
      safety.equal(copy.content(), { 'Größen/same': 'same', edited: 'two', empty: null });
    },
  },
  {
    name: 'a wrong password, address or method, and a missing file, each fail curl with their own status',
    skip,
    async run(scene) {
      const gateway = await Gateway.of(scene.world);
      const [a, b] = await scene.join({ members: [await scene.member('carol'), scene.bob] });
      a.write({ 'kept/a': 'kept', 'lost/b': 'lost' });
      await settle(await a.sync());
      await a.ok('snapshot', 's');
      for (const flag of ['--write', '--add', '--path=kept'])
        await a.member.fails('USAGE', 'app_password', a.group, '--snapshots', flag);
      const job = await jobOf(gateway, b);
      const ordinary = await b.ok<{ password: string }>('app_password');

      safety.is(await job.refusal('s/', '-u', `:${ordinary.password}`), 403);
      safety.is(await job.refusal('s/', '-u', 'bob:pw-bob'), 401);
      safety.is(await job.refusal('../other/s/'), 403);
      for (const path of ['', '/', '/s/', 'none/', 's/none']) safety.is(await job.refusal(path), 404, path);
      for (const method of ['PUT', 'DELETE', 'MKCOL']) safety.is(await job.refusal('s/kept/a', '-X', method), 405);
      const put = { method: 'PUT', headers: basic('bob', job.password), body: 'x' };
      safety.is(await job.visitor.status(`/dav/${a.group}/x`, put), 403);

      a.write({ 'lost/b': 'overwritten' });
      await settle(a);
      // The snapshot has put its files into the archive.
      const archive = join(ARCHIVE, a.group);
      for (const name of readdirSync(a.path(archive)))
        if (a.read(join(archive, name)) === 'lost') rmSync(a.path(join(archive, name)));
      await until(
        'the version is lost',
        async () => (await job.curl('s/lost/b', '-w', '%{http_code}')).stdout === '410',
      );
      for (const path of ['s/', 's/lost/b']) safety.is(await job.refusal(path), 410, path);
      const lost = await job.visitor.send(`/snapshots/${a.group}/s/`, { headers: basic('', job.password) });
      assert.match(lost.text, 'No computer has "lost/b"');
      await a.member.program.stop();
      safety.is(await job.refusal('s/kept/'), 503);

      const { computers } = await b.member.ok<{ computers: ComputerRow[] }>('computers');
      assert.ok(computers.find(({ computer_id }) => computer_id === job.computer_id)!.last_seen > 0);
      await b.member.ok('computers', '--forget', job.computer_id);
      const ended = await job.visitor.send(`/snapshots/${a.group}/s/`, { headers: basic('', job.password) });
      safety.is(ended.status, 401);
      assert.match(ended.text, 'Make a new one');
      assert.not.match(ended.text, 'operator');
      assert.match(ended.headers['www-authenticate']!, /^Basic/);
    },
  },
  {
    name: 'removing a snapshot fails its running downloads, although its name and content are used again',
    skip,
    async run(scene) {
      const gateway = await new Gateway(scene.world).start();
      const [a] = await scene.join();
      a.file('large.bin', LARGE);
      await settle(await a.sync());
      await a.ok('snapshot', 's');
      a.write({ later: 'later' });
      await settle(a);
      const job = await jobOf(gateway, a);
      const running = ['', 'large.bin'].map((path) =>
        job.curl(`s/${path}`, '--limit-rate', '1M', '-o', join(job.newDirectory(), 'out')),
      );
      await until(
        'both run',
        async () => (await gateway.metric('downloads')) === 2 && (await gateway.metric('sent_bytes_total')) > 8 * MIB,
      );

      await a.ok('remove_snapshot', 's');
      await a.ok('snapshot', 's');
      for (const { code } of await Promise.all(running)) safety.is.not(code, 0);
      await until('their slots are free', async () => (await gateway.metric('downloads')) === 0);
    },
  },
  {
    name: 'twenty jobs at once each get a complete ZIP, or a status that says to retry',
    skip,
    async run(scene) {
      const gateway = await Gateway.of(scene.world);
      const [a] = await scene.join();
      a.write(manyFiles('small', 200));
      a.file('large.bin', 16 * MIB);
      await settle(await a.sync());
      await a.ok('snapshot', 's');
      const job = await jobOf(gateway, a);
      const fetchOnce = async (): Promise<string> => {
        const directory = job.newDirectory();
        const { code, stdout: status } = await job.curl('s/', '-w', '%{http_code}', '-o', join(directory, 's.zip'));
        if (code === CURL_REFUSED) return status;
        safety.is(code, 0);
        safety.is((await job.run('unzip -q s.zip && rm s.zip', directory)).code, 0);
        await a.ok('download_snapshot', 's', join(directory, 's'), '--check');
        return status;
      };
      const statuses = await Promise.all(Array.from({ length: 20 }, fetchOnce));
      for (const status of statuses) safety.match(status, /^(200|429|503)$/);
      assert.ok(statuses.includes('200'));
    },
  },
]);
