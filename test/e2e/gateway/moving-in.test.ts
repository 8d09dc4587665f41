// Runs the commands of docs/use/moving-in.md as they are written, with real rclone. The old service is a directory, or
// rclone's own WebDAV server, which has no checksum in common with the gateway.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, utimesSync } from 'node:fs';
import Database from 'better-sqlite3';
import * as assert from 'uvu/assert';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import { gatewayFiles } from '../../../daemon/gateway/process/data-dir.ts';
import { LINGERING_MS } from '../../../daemon/gateway/spool/staging.ts';
import { contentOf, Folder, runSideBySide, type Scene } from '../../harness/folders.ts';
import { Gateway, runTool, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { DavApp } from '../../harness/webdav.ts';

const PAGE = readFileSync(new URL('../../../docs/use/moving-in.md', import.meta.url), 'utf8');
const COMMANDS = [...PAGE.matchAll(/^ +ann\$ rclone (.*)$/gm)].map(([, words]) => words!);
const [CONFIGURE, COPY, CHECK] = COMMANDS as [string, string, string];
assert.is(COMMANDS.length, 3, 'commands without a test');

const DATE_S = 1_500_000_000;
const FILES = { 'a & b/Übersicht #1.txt': 'one', 'plan.txt': 'plan', 'z/large': 'x'.repeat(400_000), empty: '' };
const TEMPORARY = { 'big.tmp': 'big', 'thesis.tex~': 'thesis' };

let shared: Promise<Gateway> | undefined;

/** Creates a group, the old service's directory with dated files, and rclone's remote `lab`. */
async function setUp(scene: Scene) {
  shared ??= new Gateway(scene.world, [], 'http').start();
  const [gateway, { ann: a }] = await Promise.all([shared, scene.lab(['ann'])]);
  const app = await DavApp.make(gateway, a, '--write', '--name', 'moving');
  const old = new Folder(scene.ann, scene.group, scene.ann.path(`${scene.group}-old/Projects`));
  old.write({ ...FILES, ...TEMPORARY, '.DS_Store': 'finder', unused: null });
  for (const path of Object.keys(FILES)) utimesSync(old.path(path), DATE_S, DATE_S);

  const env = { RCLONE_CONFIG: scene.ann.path(`${scene.group}.conf`), RCLONE_RETRIES: '1' };
  const report = scene.ann.path(`${scene.group}-report.txt`);
  const wordsOf = (command: string) => command.replace('report.txt', report).split(' ');
  const rclone = (command: string) => runTool('rclone', wordsOf(command), env);
  const configure = CONFIGURE.replace('https://files.example.org/dav/lab/', app.url).replace(/mtapp-\S+/, app.password);
  assert.is((await rclone(configure)).code, 0);

  /** Returns the comparison's exit number, and the report's lines that are not matches. */
  const compare = async (command = CHECK) => ({
    exit: (await rclone(command)).code,
    lines:
      readFileSync(report, 'utf8')
        .match(/^[^=\n].*/gm)
        ?.sort() ?? [],
  });
  return { gateway, a, app, old, env, wordsOf, rclone, compare };
}

/** Serves a directory by WebDAV, on the gateway's loopback address. */
async function serve(gateway: Gateway, directory: string) {
  const words = ['serve', 'webdav', '--addr', `${gateway.host}:0`, '--dir-cache-time', '0', directory];
  const server = spawn('rclone', words, { env: { PATH: process.env.PATH, RCLONE_CONFIG: '' } });
  let log = '';
  server.stderr.on('data', (text) => (log += text));
  const url = await until('the old service listens', () => /http:\/\/[\d.:]+/.exec(log)?.[0]);
  return { url, [Symbol.dispose]: () => void server.kill() };
}

runSideBySide('moving in', [
  ...(['a directory', 'a WebDAV server'] as const).map((source) => ({
    name: `from ${source}, an interrupted copy continues with the dates, and the comparison lists what differs`,
    skip: whyNo('rclone'),
    async run(scene: Scene) {
      const { gateway, a, app, old, env, wordsOf, rclone, compare } = await setUp(scene);
      using server = await serve(gateway, `${old.root}/..`);
      const remote = source === 'a directory' ? `alias remote=${old.root}/..` : `webdav url=${server.url}`;
      assert.is((await rclone(`config create old ${remote}`)).code, 0);

      const slowly = ['--bwlimit', '20k', '--transfers', '8'];
      const first = spawn('rclone', [...wordsOf(COPY), ...slowly], { env: { ...env, PATH: process.env.PATH } });
      const hasBegun = async () => (await app.list()).includes('z') && (await app.list()).includes('plan.txt');
      await until('the large file is under way', hasBegun, { everyMs: 100 }).finally(() => first.kill('SIGKILL'));
      await once(first, 'exit');
      const interrupted = await compare();
      safety.equal(
        { exit: interrupted.exit, isListed: interrupted.lines.includes('+ z/large') },
        { exit: 1, isListed: true },
      );

      const { stderr } = await rclone(`${COPY} -v`);
      assert.match(stderr, 'z/large: Copied');
      assert.not.match(stderr, 'plan.txt: Copied');
      safety.equal(await compare(), { exit: 1, lines: ['+ .DS_Store'] });
      assert.is((await rclone(`${COPY} --exclude .DS_Store`)).code, 0);
      safety.equal(await compare(`${CHECK} --exclude .DS_Store`), { exit: 0, lines: [] });
      safety.equal((await a.listed()).sort(), Object.keys({ ...FILES, ...TEMPORARY }).sort());

      await (await a.sync()).ok('wait');
      safety.equal(contentOf(a.root), { ...FILES, unused: null });
      for (const path of Object.keys(FILES)) assert.is(statSync(a.path(path)).mtimeMs, DATE_S * 1_000, path);

      // Only the content differs.
      old.write({ 'plan.txt': 'PLAN' });
      utimesSync(old.path('plan.txt'), DATE_S, DATE_S);
      safety.equal(await compare(), { exit: 1, lines: ['* plan.txt', '+ .DS_Store'] });

      // Without --download, rclone finds the difference, or says that it could not.
      const plain = await rclone(CHECK.replace('--download ', ''));
      assert.match(plain.stderr, source === 'a directory' ? 'plan.txt: sha1 differ' : 'hashes could not be checked');
    },
  })),
  {
    name: 'rclone move deletes only the sources that the group has, and the page tells why a file is in no folder',
    skip: whyNo('rclone'),
    async run(scene) {
      const { gateway, a, app, old, rclone } = await setUp(scene);
      old.write({ '~$plan.docx': 'lock', '.plan.swp': 'swap', '.git/HEAD': 'ref', 'left.tmp': 'new' });
      assert.is(await app.put('left.tmp', 'old'), 201);
      assert.is.not((await rclone(`move ${old.root} lab:`)).code, 0);
      for (const path of ['.DS_Store', '~$plan.docx', '.plan.swp', '.git/HEAD'])
        safety.ok(existsSync(old.path(path)), path);
      safety.equal((await a.listed()).sort(), [...Object.keys({ ...FILES, ...TEMPORARY }), 'left.tmp'].sort());
      safety.is((await rclone('cat lab:left.tmp')).stdout, 'new');

      const browser = await gateway.browserOf({ name: 'ann' });
      const group = { group_id: a.group };
      const notes = async () => {
        const query = { ...group, scope: 'directory', text: '', order: 'name', descending: false, after: null };
        const { result } = await browser.ask<{ entries: EntryRow[] }>('list_entries', query);
        return result!.entries.filter(({ note }) => note !== null).map(({ path }) => path);
      };
      assert.equal(await notes(), ['big.tmp', 'left.tmp', 'thesis.tex~']);
      assert.not.ok((await browser.ask('move_entry', { ...group, path: 'big.tmp', to: 'big' })).error);
      assert.equal(await notes(), ['left.tmp', 'thesis.tex~']);
      await (await a.sync()).ok('wait');
      safety.is(a.read('big'), 'big');
    },
  },
  {
    name: "from a NAS's folder, the dates are kept, and the comparison lists the ignored files",
    skip: whyNo('rclone'),
    async run(scene) {
      const { old, rclone, compare } = await setUp(scene);
      await (await old.sync()).ok('wait');
      safety.equal(await compare(`${CHECK.replace('old:Projects', old.root)} --exclude .mt-kept/**`), {
        exit: 1,
        lines: ['+ .DS_Store', '+ big.tmp', '+ thesis.tex~'],
      });
      assert.is(Date.parse(JSON.parse((await rclone('lsjson lab:plan.txt')).stdout)[0].ModTime), DATE_S * 1_000);
    },
  },
  {
    name: "another app's file that stays under a temporary name is shown to its uploader and the operator",
    async run(scene) {
      const [gateway, { ann: a }] = await Promise.all([
        new Gateway(scene.world, [], 'http').start(),
        scene.lab(['ann', 'bob']),
      ]);
      const app = await DavApp.make(gateway, a, '--write');
      await app.put('big.tmp', 'big');
      await gateway.program.stop();
      const db = new Database(gatewayFiles(gateway.dataDir).store);
      db.prepare('UPDATE staged SET touched_at = touched_at - ?').run(LINGERING_MS);
      db.close();
      await gateway.start();

      for (const scope of ['stranded', 'spooled']) {
        const words = ['gateway', `--${scope}`, '--data-dir', gateway.dataDir];
        const lists = async () =>
          (await runTool(process.execPath, [scene.world.bins.mt, ...words])).stdout.includes('/big.tmp');
        await until(`it is listed as ${scope}`, lists, { everyMs: 500 });
      }
      const shownTo = async (name: string) =>
        JSON.parse((await (await gateway.browserOf({ name })).send('/api/stranded')).text).result.first;
      safety.equal(
        { ann: await shownTo('ann'), bob: await shownTo('bob') },
        { ann: [{ group_id: a.group, path: 'big.tmp' }], bob: [] },
      );
      assert.equal({ move: await app.move('big.tmp', 'big'), shown: await shownTo('ann') }, { move: 201, shown: [] });
    },
  },
]);
