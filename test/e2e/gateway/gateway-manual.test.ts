// Runs the manual's commands for visitors and WebDAV as they are written, against each refusal and an edit in the
// middle. Each must get one whole version, or fail.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { contentOf, Folder, manyFiles, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { basic, Gateway, linkTo, MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const MANUAL = ['phones', 'links']
  .map((page) => readFileSync(new URL(`../../../docs/use/${page}.md`, import.meta.url), 'utf8'))
  .join('\n');
const ORIGIN = 'https://files.example.org';
const KINDS = {
  resume: /^(curl .*-C -|wget -c) .*\/f\/<secret>\/<version>\/report\.pdf$/,
  password: /^curl .*-u any .*\/d\/<secret>\/data\/run1\.csv$/,
  upload: /^curl .*-T scan\.pdf .*\/d\/<secret>\/$/,
  configure: /^rclone config create /,
  copy: /^rclone copy /,
};
const COMMANDS = [...MANUAL.matchAll(/^((?:curl|wget|rclone) .*?)(?: +#.*)?$/gm)].map(([, command]) => command!);
assert.equal(
  COMMANDS.filter((command) => !Object.values(KINDS).some((kind) => kind.test(command))),
  [],
  'commands without a test',
);

function commandsOf(kind: keyof typeof KINDS): string[] {
  const commands = COMMANDS.filter((command) => KINDS[kind].test(command));
  assert.ok(commands.length > 0, kind);
  return commands;
}

/** A person's shell, in an empty directory. */
class Shell {
  readonly dir: string;

  constructor({ world }: Scene) {
    this.dir = mkdtempSync(join(world.dir, 'visitor-'));
  }

  path(name: string): string {
    return join(this.dir, name);
  }

  /** Without a terminal, curl reads a password from its input. @returns the exit code. */
  async run(command: string, input = ''): Promise<number> {
    const env = {
      PATH: process.env.PATH,
      HOME: this.dir,
      RCLONE_CONFIG: `${this.dir}.conf`,
      RCLONE_RETRIES: '1',
      RCLONE_LOW_LEVEL_RETRIES: '1',
    };
    const child = spawn('sh', ['-c', command], {
      cwd: this.dir,
      env,
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    child.stdin.on('error', () => {}).end(input);
    return (await once(child, 'close'))[0];
  }

  /** Runs one of the commands that resume. */
  resume(command: string, url: string): Promise<number> {
    return this.run(command.replace(/https:\S+/, url));
  }
}

let plain: Promise<Gateway> | undefined;

/**
 * Carol's folder, which nobody else has. Without a cache, so that a holder that is offline is noticed.
 * @param daemon `own` for a case that stops it.
 */
async function setUp(scene: Scene, content: Record<string, string | null>, daemon: 'own' | 'shared' = 'shared') {
  plain ??= new Gateway(scene.world, ['--cache', '0'], 'http').start();
  const [gateway, carol] = await Promise.all([plain, daemon === 'own' ? scene.member('carol') : scene.ann]);
  await carol.ok('create_group', scene.group, '--team');
  const c = new Folder(carol, scene.group);
  c.write(content);
  await settle(await c.sync());
  const visitor = gateway.visitor();
  const versionUrlOf = async (path: string) =>
    gateway.url + (await visitor.send(path, { method: 'HEAD' })).headers['content-location'];
  const goOffline = async (path: string, headers = {}) => {
    await carol.program.stop();
    await until('she is offline', async () => (await visitor.status(path, { method: 'HEAD', headers })) === 503, {
      everyMs: 100,
    });
  };
  return { gateway, visitor, carol, c, versionUrlOf, goOffline };
}

runSideBySide("the manual's commands", [
  {
    name: 'a download resumes after its holder was offline, and fails after an edit or a revocation',
    skip: whyNo('curl', 'wget'),
    async run(scene) {
      const { visitor, carol, c, versionUrlOf, goOffline } = await setUp(scene, {}, 'own');
      const first = c.file('report.pdf', MIB, 'first');
      await settle(c);
      const link = await linkTo(c, 'report.pdf', '--newest');
      const url = await versionUrlOf(link.bytes);
      const visitors = commandsOf('resume').map((command) => ({ command, shell: new Shell(scene) }));
      const runAll = (address: string) =>
        Promise.all(visitors.map(({ command, shell }) => shell.resume(command, address)));
      const saved = visitors.map(({ shell }) => shell.path('report.pdf'));
      const expectWhole = async (address: string, sha1: string) => {
        safety.equal([await runAll(address), saved.map(sha1Of)], [saved.map(() => 0), saved.map(() => sha1)]);
      };
      const expectFailure = async (address: string) => {
        for (const path of saved) truncateSync(path, MIB / 2);
        assert.not.ok((await runAll(address)).includes(0));
        for (const path of saved) assert.is(statSync(path).size, MIB / 2);
      };
      await goOffline(link.bytes);
      assert.not.ok((await runAll(url)).includes(0));
      await carol.start();
      await until('she is online', async () => (await visitor.status(link.bytes, { method: 'HEAD' })) === 200, {
        everyMs: 100,
      });
      await expectWhole(url, first.sha1);
      for (const path of saved) truncateSync(path, 1_234);
      await expectWhole(url, first.sha1);

      const second = c.file('report.pdf', MIB, 'second');
      await settle(c);
      await expectFailure(url);
      for (const path of saved) rmSync(path);
      const newUrl = await versionUrlOf(link.bytes);
      await expectWhole(newUrl, second.sha1);
      await c.ok('link', '--revoke', link.id);
      await expectFailure(newUrl);
    },
  },
  {
    name: "a directory's archive resumes while the directory is unchanged, and never shows an earlier state",
    skip: whyNo('curl', 'wget', 'unzip'),
    async run(scene) {
      const content = manyFiles('Results', 300);
      const { visitor, c, versionUrlOf } = await setUp(scene, content);
      const link = await linkTo(c, 'Results', '--newest');
      const url = await versionUrlOf(link.bytes);
      assert.match((await visitor.send(link.page)).text, `href="${new URL(url).pathname}"`);
      c.write({ 'elsewhere.txt': 'changed' });
      await settle(c);
      const visitors = commandsOf('resume').map((command) => ({ command, shell: new Shell(scene) }));
      for (const { command, shell } of visitors) {
        assert.is(await shell.resume(command, url), 0);
        truncateSync(shell.path('Results.zip'), 10_000);
        assert.is(await shell.resume(command, url), 0);
        assert.is(await shell.run('unzip -q Results.zip -d out'), 0);
        safety.equal(contentOf(shell.path('out')), content);
        truncateSync(shell.path('Results.zip'), 10_000);
      }
      c.write({ 'Results/299': 'TEXT 299' });
      await settle(c);
      for (const { command, shell } of visitors) assert.is.not(await shell.resume(command, url), 0);
      for (const version of ['r0', 'r999999999', 'rx', 'abc']) {
        safety.is(await visitor.status(`/f/${link.secret}/${version}/Results.zip`), 410, version);
      }
    },
  },
  {
    name: 'an archive is not resumed across a purge of one of its files',
    async run(scene) {
      const { visitor, c } = await setUp(scene, { ...manyFiles('d', 3), beside: 'beside' });
      const links = [await linkTo(c, 'd'), await linkTo(c, 'd', '--newest')];
      const urlsNow = () =>
        Promise.all(links.map(async ({ bytes }) => (await visitor.send(bytes)).headers['content-location']!));
      const urls = await urlsNow();
      const resume = (url: string, more = {}) => visitor.status(url, { headers: { range: 'bytes=100-', ...more } });
      const resumeAll = async (all: string[]) => [await resume(all[0]!), await resume(all[1]!)];
      const purge = async (path: string) => {
        await c.ok('remove_file', path);
        await c.ok('purge', path, '--yes');
      };
      await purge('beside');
      assert.equal(await resumeAll(urls), [206, 206]);
      await purge('d/0');
      safety.equal(
        [await resumeAll(urls), await resumeAll(await urlsNow())],
        [
          [410, 410],
          [206, 206],
        ],
      );
      const { etag } = (await visitor.send(urls[0]!)).headers;
      assert.is(await resume(urls[0]!, { 'if-range': etag }), 206);
    },
  },
  {
    name: 'an archive names what is offline or gone before its first byte, and offers the rest',
    skip: whyNo('curl', 'wget', 'unzip'),
    async run(scene) {
      const { gateway, visitor, carol, c } = await setUp(scene, { 'here.txt': 'here' });
      const dave = await scene.member('dave');
      await scene.admit(carol, dave);
      await c.ok('ignore', '--local', 'zz*');
      const d = new Folder(dave, scene.group);
      d.write({ 'zz.txt': 'only dave has it', 'zz-bundle/inner': 'inner' });
      for (const name of ['zz.txt', 'zz-bundle']) await d.upload(d.path(name));
      const link = await linkTo(c, '/');
      const browser = await gateway.browserOf(carol);
      const expectRefusal = async (status: number) => {
        await until(
          `the archive gets ${status}`,
          async () => (await visitor.status(link.bytes, { method: 'HEAD' })) === status,
          { everyMs: 100 },
        );
        const { text } = await visitor.send(link.bytes);
        assert.match(text, /\n {2}zz-bundle\n {2}zz\.txt\n/);
        const dav = [`/dav/${c.group}/zz.txt`, basic(carol.name, `pw-${carol.name}`)] as const;
        for (const [path, headers] of [
          [`${link.bytes}/zz.txt`, {}],
          [`${link.bytes}/zz-bundle/inner`, {}],
          dav,
        ] as const) {
          if (status === 410 && path === dav[0]) continue;
          for (const method of ['GET', 'HEAD'])
            assert.is(await visitor.status(path, { method, headers }), status, path);
        }
        return /http:\S+/.exec(text)![0];
      };
      await dave.program.stop();
      const rest = await expectRefusal(503);
      const shell = new Shell(scene);
      assert.is(await shell.run(`curl -f -o rest.zip '${rest}'`), 0);
      assert.is((await runTool('unzip', ['-Z1', shell.path('rest.zip')])).stdout, `${c.group}/\n${c.group}/here.txt\n`);
      assert.match(
        (await visitor.send(link.bytes, { headers: { accept: 'text/html' } })).text,
        `href="${rest.slice(gateway.url.length)}"`,
      );
      const { url, missing } = JSON.parse(
        (await browser.post('/api/download', { group_id: c.group, path: '' })).text,
      ).result;
      assert.equal(
        {
          missing: missing.paths,
          wholeStatus: await browser.status(url),
          restStatus: await browser.status(missing.rest_url),
        },
        { missing: ['zz-bundle', 'zz.txt'], wholeStatus: 503, restStatus: 200 },
      );

      await dave.start();
      await until(
        'the rest is no longer offered',
        async () => (await visitor.status(rest.slice(gateway.url.length))) === 410,
        { everyMs: 100 },
      );
      // The linked versions are lost, while the files stay in the group. A deleted file would only be left out.
      d.write({ 'zz.txt': 'a second version', 'zz-bundle/inner': 'second' });
      for (const name of ['zz.txt', 'zz-bundle']) await d.upload(d.path(name), '--replace');
      await expectRefusal(410);
      for (const command of commandsOf('resume')) {
        safety.is.not(await shell.resume(command, `${gateway.url}/f/${link.secret}/r1/all.zip`), 0);
      }
    },
  },
  {
    name: 'a file behind a password is saved only when it was sent',
    skip: whyNo('curl'),
    async run(scene) {
      const { gateway, c, goOffline } = await setUp(scene, { 'pack/data/run1.csv': '1,2' }, 'own');
      const link = await linkTo(c, 'pack', '--newest', 'password=sesame');
      const fetch = async (password: string, secret = link.secret) => {
        const shell = new Shell(scene);
        const [command] = commandsOf('password');
        const code = await shell.run(
          command!.replace(ORIGIN, gateway.url).replace('<secret>', secret),
          `${password}\n`,
        );
        return [code === 0, contentOf(shell.dir)];
      };
      assert.equal(await fetch('sesame'), [true, { 'run1.csv': '1,2' }]);
      assert.equal(await fetch('wrong'), [false, {}]);
      assert.equal(await fetch('sesame', '0'.repeat(32)), [false, {}]);
      c.write({ 'pack/data/run1.csv': '3,4' });
      await settle(c);
      assert.equal(await fetch('sesame'), [true, { 'run1.csv': '3,4' }]);
      await goOffline(`${link.bytes}/data/run1.csv`, basic('', 'sesame'));
      assert.equal(await fetch('sesame'), [false, {}]);
    },
  },
  {
    name: 'an upload succeeds only if the file is stored',
    skip: whyNo('curl'),
    async run(scene) {
      const { gateway, c } = await setUp(scene, { Inbox: null });
      const shell = new Shell(scene);
      writeFileSync(shell.path('scan.pdf'), 'scan');
      const send = (path: string) => shell.run(commandsOf('upload')[0]!.replace(/https:\S+/, gateway.url + path));
      const open = await linkTo(c, 'Inbox', '--upload', '--max-files', '2');
      const locked = await linkTo(c, 'Inbox', '--upload', 'password=sesame');
      const shown = await linkTo(c, 'Inbox');
      const refused = [
        open.page,
        open.bytes,
        `/d/${'0'.repeat(32)}/`,
        ...[locked, shown].flatMap(({ page, bytes }) => [page, `${page}/`, `${bytes}/`]),
      ];
      for (const path of refused) assert.is(await send(path), 22, path);
      assert.equal(
        {
          toBytesUrl: await send(`${open.bytes}/`),
          toPageUrl: await send(`${open.page}/`),
          overLimit: await send(`${open.bytes}/`),
        },
        { toBytesUrl: 0, toPageUrl: 0, overLimit: 22 },
      );
      await settle(c);
      safety.equal(c.content(), { 'Inbox/scan (2).pdf': 'scan', 'Inbox/scan.pdf': 'scan' });
    },
  },
  {
    name: 'rclone notices an edit that keeps the size and the date, and fails when it cannot copy',
    skip: whyNo('rclone'),
    async run(scene) {
      const { gateway, carol, c, goOffline } = await setUp(scene, { 'Results/a.txt': 'first' }, 'own');
      const shell = new Shell(scene);
      const configure = (password: string) =>
        shell.run(
          commandsOf('configure')[0]!
            .replace(`${ORIGIN}/dav/lab`, `${gateway.url}/dav/${c.group}`)
            .replace('ann', carol.name)
            .replace('<password>', password),
        );
      const copy = async () => [(await shell.run(commandsOf('copy')[0]!)) === 0, contentOf(shell.path('Results'))];
      const edit = async (text: string) => {
        const { atime, mtime } = statSync(c.path('Results/a.txt'));
        c.write({ 'Results/a.txt': text });
        utimesSync(c.path('Results/a.txt'), atime, mtime);
        await settle(c);
      };
      mkdirSync(shell.path('Results'));
      assert.equal([await configure('wrong'), await copy()], [0, [false, {}]]);
      safety.equal([await configure(`pw-${carol.name}`), await copy()], [0, [true, { 'a.txt': 'first' }]]);
      await edit('again');
      assert.equal(await copy(), [true, { 'a.txt': 'again' }]);
      await edit('third');
      await goOffline(`/dav/${c.group}/Results/a.txt`, basic(carol.name, `pw-${carol.name}`));
      assert.equal(await copy(), [false, { 'a.txt': 'again' }]);
    },
  },
  {
    name: 'each mt link of the manual gives an address that works',
    skip: whyNo('curl', 'wget'),
    async run(scene) {
      const { gateway, carol, c } = await setUp(scene, { 'report.pdf': 'report', 'Results/a.txt': 'a', Inbox: null });
      const commands = new Set(
        [...MANUAL.matchAll(/\bmt link lab ((?:report\.pdf|Results\/|Inbox\/)[\w -]*)/g)].map(([, words]) =>
          words!.trim(),
        ),
      );
      assert.ok(commands.size > 0);
      for (const words of commands) {
        const { stdout } = await carol.typing(
          'sesame\n',
          'link',
          c.group,
          ...words.split(/ +/),
          '--json',
          '--timeout',
          '60',
        );
        const made = JSON.parse(stdout);
        const shell = new Shell(scene);
        const visitor = gateway.visitor();
        const pathOf = (url: string) => new URL(url).pathname;
        assert.is(await visitor.status(pathOf(made.url)), 200, words);
        if (words.includes('--upload')) continue;
        const url = made.file_url;
        const isLocked = words.includes('--password');
        assert.is((await shell.resume(commandsOf('resume')[0]!, url)) === 0, !isLocked, words);
        safety.is(readdirSync(shell.dir).length, isLocked ? 0 : 1, words);
        assert.is(await visitor.status(pathOf(url), { headers: isLocked ? basic('', 'sesame') : {} }), 200, words);
      }
    },
  },
]);
