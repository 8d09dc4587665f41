// Writing through WebDAV with app passwords: the real litmus, rclone, GNOME and LibreOffice, and the promises that they
// do not try.
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, utimesSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import * as assert from 'uvu/assert';
import {
  type Content,
  contentOf,
  expectEverywhere,
  Folder,
  manyFiles,
  runSideBySide,
  type Scene,
} from '../../harness/folders.ts';
import { basic, Gateway, LARGE, replyTo, runTool, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { DavApp } from '../../harness/webdav.ts';

const HAS_GVFS = ['/usr/libexec/gvfsd-dav', '/usr/lib/gvfs/gvfsd-dav'].some(existsSync);
/** What litmus tries and the gateway does not offer: dead properties, shared locks and locks of directories. */
const NOT_OFFERED = ['propset', 'propmanyns', 'propget', 'owner_modify', 'lock_shared', 'lock_collection'];

let shared: Promise<Gateway> | undefined;

/** Ann syncs a group, and Bob has an app password that writes to `pub`. */
async function setUp(scene: Scene, content: Content = { pub: null }) {
  shared ??= new Gateway(scene.world, [], 'http').start();
  const [gateway, [a, b]] = await Promise.all([shared, scene.join()]);
  a.write(content);
  await (await a.sync()).ok('wait');
  const home = new Folder(scene.bob, scene.group, scene.bob.path(`${scene.group}-home`));
  home.write({});
  return { gateway, a, b, home, app: await DavApp.make(gateway, b, '--path', 'pub', '--write') };
}

async function locksIn(folder: Folder): Promise<string[]> {
  const { locks } = await folder.ok<{ locks: { path: string; user_id: string }[] }>('list_locks');
  return locks.map(({ path, user_id }) => `${path} ${user_id}`);
}

runSideBySide('writing through WebDAV', [
  {
    name: 'litmus passes, apart from what is not offered',
    skip: whyNo('litmus'),
    async run(scene) {
      const { app, home } = await setUp(scene);
      const { stdout } = await runTool('env', ['-C', home.root, 'litmus', '-k', app.url, app.user, app.password]);
      const failed = [...stdout.matchAll(/(\w+)\.* FAIL/g)].map(([, name]) => name);
      assert.equal([stdout.split('<- summary').length - 1, failed], [5, NOT_OFFERED], stdout);
    },
  },
  {
    name: 'rclone syncs a directory with its dates, sends nothing twice, and renames and deletes',
    skip: whyNo('rclone'),
    async run(scene) {
      const { app, a, home, gateway } = await setUp(scene);
      const content = { ...manyFiles('DCIM', 12), 'DCIM/a b/ü #1 100%.jpg': 'odd', empty: '' };
      home.write(content);
      utimesSync(home.path('DCIM/0'), 1_500_000_000, 1_500_000_000);
      const env = await app.rcloneEnv();
      const rclone = async (...args: string[]) => {
        const { code, stderr } = await runTool(
          'rclone',
          ['--retries', '1', '--low-level-retries', '1', '-v', ...args],
          env,
        );
        assert.is(code, 0, stderr);
        return stderr;
      };
      await rclone('sync', home.root, 'lab:');
      assert.not.match(await rclone('sync', home.root, 'lab:'), 'Copied');
      await rclone('check', '--download', home.root, 'lab:');
      await rclone('moveto', 'lab:DCIM', 'lab:Old/DCIM');
      await rclone('copyto', 'lab:Old/DCIM/1', 'lab:one');
      await rclone('purge', 'lab:Old/DCIM/a b');
      await a.ok('wait');
      safety.equal(contentOf(a.path('pub')), { ...manyFiles('Old/DCIM', 12), empty: '', one: 'text 1' });
      assert.is(statSync(a.path('pub/Old/DCIM/0')).mtimeMs, 1_500_000_000_000);
      assert.not.match(gateway.program.stderr, 'a request failed');
    },
  },
  {
    name: 'GNOME mounts the directory, and saves, renames and deletes',
    skip: whyNo('gio', 'dbus-run-session') ?? (HAS_GVFS ? null : 'gvfs-backends is not installed'),
    async run(scene) {
      const { app, a, home } = await setUp(scene, { 'pub/old': 'old', secret: 'secret' });
      home.write({ photo: 'photo' });
      const env = {
        HOME: home.root,
        XDG_RUNTIME_DIR: home.root,
        GVFS_DISABLE_FUSE: '1',
        GVFS_REMOTE_VOLUME_MONITOR_IGNORE: '1',
      };
      const url = app.url.replace('http://', 'dav://bob@');
      const script = [
        ...[`echo ${app.password} | gio mount ${url}`, `gio mkdir ${url}new`, `gio copy ~/photo ${url}new/photo`],
        ...[`printf one | gio save ${url}note`, `printf two | gio save ${url}note`, `gio rename ${url}new newer`],
        ...[`gio remove ${url}old`, `gio list ${url}..`],
      ];
      const { code, stdout, stderr } = await runTool('dbus-run-session', ['--', 'sh', '-c', script.join(' && ')], env);
      safety.equal(
        { code, lastLines: stdout.split('\n').slice(-2), showsSecret: stdout.includes('secret') },
        { code: 0, lastLines: ['pub', ''], showsSecret: false },
        stdout + stderr,
      );
      await expectEverywhere([a], { 'pub/newer/photo': 'photo', 'pub/note': 'two', secret: 'secret' });
    },
  },
  {
    name: 'LibreOffice locks a document for the group, saves it, and unlocks it',
    skip: whyNo('soffice'),
    async run(scene) {
      const { app, a, home } = await setUp(scene, { 'pub/plan.txt': 'first\n' });
      const opened = home.path('opened');
      const mayClose = home.path('may-close');
      const macro = `Sub Edit
        Dim options(2) As New com.sun.star.beans.PropertyValue
        options(0).Name = "Hidden" : options(0).Value = True
        options(1).Name = "FilterName" : options(1).Value = "Text"
        options(2).Name = "InteractionHandler"
        options(2).Value = CreateUnoListener("Asked_", "com.sun.star.task.XInteractionHandler")
        On Error GoTo Done
        document = StarDesktop.loadComponentFromURL("${app.url}plan.txt", "_blank", 0, options)
        document.Text.String = "second"
        document.store()
        MkDir "${opened}"
        Do Until FileExists("${mayClose}") : Wait 50 : Loop
        document.close(True)
        Done:
        StarDesktop.terminate()
      End Sub
      Sub Asked_handle(request)
        For Each answer In request.getContinuations()
          If HasUnoInterfaces(answer, "com.sun.star.ucb.XInteractionSupplyAuthentication") Then
            answer.setUserName("bob") : answer.setPassword("${app.password}") : answer.select()
          End If
        Next
      End Sub`;
      const office = (...args: string[]) =>
        runTool(
          'timeout',
          ['120', 'soffice', '--headless', '--norestore', `-env:UserInstallation=${pathToFileURL(home.root)}`, ...args],
          { HOME: home.root },
        );
      await office('--terminate_after_init');
      home.write({
        'user/basic/Standard/Module1.xba': `<script:module xmlns:script="http://openoffice.org/2000/script" script:name="Module1" script:language="StarBasic">${macro}</script:module>`,
      });
      const running = office('macro:///Standard.Module1.Edit');
      try {
        await Promise.race([
          running,
          until('it has saved', () => existsSync(opened), { timeoutMs: 120_000, everyMs: 100 }),
        ]);
        assert.equal(await locksIn(a), ['pub/plan.txt bob']);
        await a.ok('wait');
        assert.match(a.read('pub/plan.txt')!, 'second');
        assert.is(statSync(a.path('pub/plan.txt')).mode & 0o200, 0);
      } finally {
        home.write({ 'may-close': '' });
        await running;
      }
      assert.equal(await locksIn(a), []);
    },
  },
  {
    name: "no spelling of a path, and no symlink, leaves the password's directory",
    async run(scene) {
      const { app, a, b, gateway } = await setUp(scene, {
        'pub/a': 'a',
        'pub/d/b': 'b',
        'public/x': 'secret',
        pay: 'secret',
      });
      await runTool('sh', ['-c', `cd ${a.path('pub')} && ln -s ../pay file && ln -s ../public dir && ln -s a inside`]);
      await a.ok('wait');
      const before = a.content();
      const top = `/dav/${a.group}`;
      const outside = [
        ...[
          '../pay',
          '%2e%2e/pay',
          '..%2fpay',
          'd/../../pay',
          '..%5cpay',
          '..%E2%88%95pay',
          '%252e%252e/pay',
          'dir/x',
          '%00/x',
        ],
        ...[
          `${top}/pay`,
          `${top}/public/x`,
          `${top}/PUB/a`,
          `${top}//pay`,
          `${top}/pub%2f..%2fpay`,
          `${top}x/pub/a`,
          '/dav/other/pub/a',
        ],
      ];
      for (const path of outside) {
        const statuses = [
          ...[await app.status('GET', path), await app.put(path, 'x'), await app.status('DELETE', path)],
          ...[await app.status('MKCOL', `${path}2`), (await app.lock(path)).status],
          ...[
            await app.move('a', path),
            await app.copy('a', path),
            await app.move(path, 'z'),
            await app.copy(path, 'z'),
          ],
        ];
        safety.equal(
          statuses.filter((status) => ![400, 403, 404, 409].includes(status)),
          [],
          `${path}: ${statuses}`,
        );
      }
      safety.equal(
        {
          get: await app.status('GET', 'file'),
          copy: await app.copy('file', 'z'),
          put: await app.put('file', 'x'),
          move: await app.move('file', 'z.tmp'),
        },
        { get: 404, copy: 404, put: 405, move: 403 },
      );
      safety.equal(
        {
          deleteRoot: await app.status('DELETE', ''),
          moveOntoRoot: await app.move('d', ''),
          copyRoot: await app.copy('', 'd/e'),
          copyOntoParent: await app.copy('d/b', 'd'),
        },
        { deleteRoot: 403, moveOntoRoot: 403, copyRoot: 403, copyOntoParent: 403 },
      );
      assert.is(await app.status('MOVE', 'a', { destination: `http://other.invalid${app.base}z` }), 502);
      safety.is(await app.put('z', 'x', { origin: 'https://other.invalid' }), 403);
      assert.equal(
        [await app.list(), await app.list(`${top}/`), await app.list('/dav/')],
        [['a', 'd', 'inside'], ['pub'], [a.group]],
      );

      const reader = await DavApp.make(gateway, b, '--path', 'pub');
      safety.equal(
        {
          text: await reader.text('a'),
          put: await reader.put('z.tmp', 'x'),
          delete: await reader.status('DELETE', 'a'),
        },
        { text: 'a', put: 403, delete: 403 },
      );
      assert.equal(
        [(await reader.send('OPTIONS', '')).headers.dav, (await app.send('OPTIONS', '')).headers.dav],
        ['1', '1, 2'],
      );
      safety.is(await app.put('z', 'x', basic('bob', 'pw-bob')), 405);
      safety.is(await app.put('z', 'x', basic('ann', app.password)), 401);
      assert.is(await app.put('a', 'x', basic('BOB', reader.password)), 403);
      await expectEverywhere([a], before);

      a.rename('pub', 'new');
      await a.ok('wait');
      assert.equal([await app.put('z', 'z'), await app.text(`${top}/new/z`)], [201, 'z']);
      a.write({ 'pub/later': 'secret' });
      await a.ok('wait');
      safety.equal([await app.status('GET', 'later'), await app.put('later', 'x')], [404, 403]);
    },
  },
  {
    name: "temporary and system files stay at the gateway, and Word's way of saving adds a version",
    async run(scene) {
      const { app, a, b, gateway } = await setUp(scene, { 'pub/d/plan.docx': 'v1', 'pub/.gitignore': '*.key\n' });
      await a.ok('ignore', '--gitignore', 'on');
      const own = [
        '._x',
        '.DS_Store',
        'Thumbs.db',
        'desktop.ini',
        '~$plan.docx',
        'a.TMP',
        'a.partial',
        'a.part',
        'a.tacitpart',
      ];
      for (const name of own) assert.equal([await app.put(name, name), await app.text(name)], [201, name]);
      assert.equal(await app.list(), [...own, '.gitignore', 'd'].sort());
      assert.equal(await (await DavApp.make(gateway, b, '--path', 'pub', '--write')).list(), ['.gitignore', 'd']);
      for (const name of ['.nfs01', 'id.key', '.git'])
        safety.equal(
          { put: await app.put(name, 'x'), move: await app.move('a.part', name), copy: await app.copy('d', name) },
          { put: 403, move: 403, copy: 403 },
          name,
        );
      safety.equal(
        {
          otherCase: await app.put('D', 'x'),
          missingParent: await app.put('none/a.tmp', 'x'),
          temporaryDirectory: await app.status('MKCOL', 'e.tmp'),
        },
        { otherCase: 409, missingParent: 409, temporaryDirectory: 403 },
      );

      const { token } = await app.lock('d/plan.docx');
      const never = { overwrite: 'F' };
      assert.equal([await app.put('d/new.tmp', ''), await app.put('d/new.tmp', 'v2')], [201, 204]);
      assert.is(await app.move('d/new.tmp', 'd/plan.docx', never), 412);
      assert.is(await app.move('d/plan.docx', 'd/old.tmp', { ...never, if: `(${token})` }), 201);
      safety.equal([await app.text('d/old.tmp'), await a.listed()], ['v1', ['pub/.gitignore', 'pub/d/plan.docx']]);
      assert.is(await app.move('d/new.tmp', 'd/plan.docx', never), 204);
      assert.equal([await app.put('d/new.tmp', 'v3'), await app.move('d/new.tmp', 'd/plan.docx', never)], [201, 412]);
      assert.equal(
        [await app.status('DELETE', 'd/old.tmp'), await app.status('UNLOCK', 'd/plan.docx', { 'lock-token': token })],
        [204, 204],
      );
      assert.equal([await app.move('d', 'e'), await app.list('e')], [201, ['new.tmp', 'plan.docx']]);

      const times = `<propertyupdate xmlns="DAV:" xmlns:Z="urn:schemas-microsoft-com:"><set><prop><Z:Win32FileAttributes>00000020</Z:Win32FileAttributes>
        <Z:Win32LastModifiedTime>Fri, 14 Jul 2017 02:40:00 GMT</Z:Win32LastModifiedTime></prop></set></propertyupdate>`;
      assert.match((await app.send('PROPPATCH', 'e/plan.docx', {}, times)).text, '200 OK');
      await expectEverywhere([a], { 'pub/.gitignore': '*.key\n', 'pub/e/plan.docx': 'v2' });
      assert.equal(
        [(await a.versionsOf('pub/e/plan.docx')).length, statSync(a.path('pub/e/plan.docx')).mtimeMs],
        [2, 1.5e12],
      );
    },
  },
  {
    name: 'a directory outlasts its last file, and is copied with all that it holds',
    async run(scene) {
      const { app, a } = await setUp(scene, {
        'pub/one/a': 'a',
        'pub/two/b': 'b',
        'pub/tree/sub/c': 'c',
        'pub/tree/empty': '',
      });
      assert.equal([await app.status('DELETE', 'one/a'), await app.put('one/a', 'again')], [204, 201]);
      assert.equal([await app.move('two/b', 'b'), await app.status('DELETE', 'two')], [201, 204]);
      assert.equal([await app.copy('tree', 'b', { overwrite: 'F' }), await app.copy('tree', 'b')], [412, 204]);
      await a.ok('wait');
      safety.equal(contentOf(a.path('pub')), {
        'b/empty': '',
        'b/sub/c': 'c',
        'one/a': 'again',
        'tree/empty': '',
        'tree/sub/c': 'c',
      });
    },
  },
  {
    name: 'a copy of files that two folders have needs no content, so it works while they are offline',
    hasOwnCluster: true,
    async run(scene) {
      const [gateway, { ann: a, bob: b }] = await Promise.all([
        new Gateway(scene.world, [], 'http').start(),
        scene.lab(['ann', 'bob']),
      ]);
      a.write({ 'tree/a': 'a', 'tree/sub/b': 'b' });
      for (const folder of [a, b]) await (await folder.sync()).ok('wait');
      await b.ok('wait', '--everyone');
      const app = await DavApp.make(gateway, a, '--write');
      await Promise.all([scene.ann.program.stop(), scene.bob.program.stop()]);
      assert.equal([await app.copy('tree', 'copy'), await app.copy('tree/a', 'one')], [201, 201]);
      assert.is(await app.status('DELETE', 'tree'), 204);
      await scene.bob.start();
      await b.ok('wait');
      safety.equal(b.content(), { 'copy/a': 'a', 'copy/sub/b': 'b', one: 'a' });
    },
  },
  {
    name: 'a bundle is read-only, a copy from an offline source replaces nothing, and a purge deletes staged copies',
    hasOwnCluster: true,
    async run(scene) {
      const [gateway, { ann: a }] = await Promise.all([
        new Gateway(scene.world, [], 'http').start(),
        scene.lab(['ann']),
      ]);
      a.write({ 'item/a': 'a' });
      await a.upload(a.path('item'));
      const app = await DavApp.make(gateway, a, '--write');
      safety.equal(
        {
          delete: await app.status('DELETE', 'item/a'),
          put: await app.put('item/b', 'b'),
          copyOut: await app.copy('item/a', 'a'),
        },
        { delete: 403, put: 403, copyOut: 201 },
      );

      safety.equal(
        {
          put: await app.put('secret', 'x'),
          stage: await app.put('own.tmp', 'y'),
          copy: await app.copy('secret', 'a.tmp'),
        },
        { put: 201, stage: 201, copy: 201 },
      );
      safety.equal(
        {
          moveAside: await app.move('secret', 'b.tmp'),
          moveAgain: await app.move('b.tmp', 'c.tmp'),
          copy: await app.copy('c.tmp', 'd.tmp'),
        },
        { moveAside: 201, moveAgain: 201, copy: 201 },
      );
      safety.is(await app.status('DELETE', 'secret'), 204);
      await a.ok('purge', 'secret', '--yes');
      await until('the copies are gone', async () => `${await app.list()}` === 'a,item,own.tmp', { everyMs: 200 });

      assert.equal([await app.status('MKCOL', 'd'), await app.put('d/kept', 'kept')], [201, 201]);
      a.write({ far: 'far' });
      await a.upload(a.path('far'));
      await scene.ann.program.stop();
      await until('it is offline', async () => (await app.status('HEAD', 'far')) === 503, { everyMs: 200 });
      assert.equal([await app.copy('far', 'd'), await app.list('d')], [503, ['kept']]);
    },
  },
  {
    name: "conditions hold until the file is published, and locks are the group's",
    async run(scene) {
      const { app, a, b } = await setUp(scene, { 'pub/a': 'v1', 'pub/b': 'b' });
      const { etag } = (await app.send('HEAD', 'a')).headers;
      assert.equal(
        [await app.put('a', 'x', { 'if-none-match': '*' }), await app.put('z', 'x', { 'if-match': '*' })],
        [412, 412],
      );
      const slow = app.begin('PUT', 'a', { 'if-match': etag, expect: '100-continue', 'content-length': 4 });
      await once(slow, 'continue');
      assert.is(await app.put('a', 'v2', { 'if-match': etag }), 204);
      assert.is((await replyTo(slow.end('late'))).status, 412);

      await a.ok('lock', 'pub/a');
      safety.equal(
        {
          put: await app.put('a', 'x'),
          delete: await app.status('DELETE', 'a'),
          moveOnto: await app.move('b', 'a'),
          lock: (await app.lock('a')).status,
        },
        { put: 423, delete: 423, moveOnto: 423, lock: 423 },
      );
      assert.match((await app.send('PROPFIND', 'a', { depth: '0' })).text, '<D:owner>ann<');
      await a.ok('unlock', 'pub/a');

      const both = await Promise.all([app.lock('a'), app.lock('a')]);
      safety.equal(both.map(({ status }) => status).sort(), [200, 423]);
      await b.ok('unlock', 'pub/a');
      assert.is(await app.put('a', 'v3'), 204);

      await b.ok('lock', 'pub/a');
      assert.is(await app.status('UNLOCK', 'a', { 'lock-token': (await app.lock('a')).token }), 204);
      await (await b.sync()).ok('wait');
      b.write({ 'pub/.~lock.b#': '' });
      await until("Bob's folder has locked it", async () => (await locksIn(a)).includes('pub/b bob'), { everyMs: 200 });
      safety.equal([(await app.lock('b')).status, await locksIn(a)], [423, ['pub/a bob', 'pub/b bob']]);
    },
  },
  {
    name: 'a revoked password and a removed member stop, also in the middle of a transfer, and no log has the secret',
    async run(scene) {
      const { app, a, b, gateway } = await setUp(scene);
      const other = await DavApp.make(gateway, b, '--write');
      a.file('pub/large', LARGE);
      await a.ok('wait');
      const ends = [
        [app, '', () => scene.bob.ok('computers', '--forget', app.id, '--yes')],
        [other, 'pub/', () => a.ok('remove_member', 'bob')],
      ] as const;
      for (const [one, directory, end] of ends) {
        const download = await one.visitor.stall(one.address(`${directory}large`), {
          headers: basic(one.user, one.password),
        });
        const upload = one.begin('PUT', `${directory}late.tmp`, { expect: '100-continue', 'content-length': 4 });
        await once(upload, 'continue');
        const refused = replyTo(upload);
        await end();
        safety.equal(
          {
            put: await one.put(`${directory}z`, 'x'),
            get: await one.status('GET', `${directory}large`),
            runningUpload: (await refused).status,
          },
          { put: 401, get: 401, runningUpload: 401 },
        );
        await until('the gateway has cut the download', async () => (await gateway.metric('downloads')) === 0);
        await until('its client has noticed', () => download.resume().destroyed);
        safety.not.ok(download.complete);
        const secret = one.password.replaceAll(/mtapp|-/g, '');
        const logs = scene.world.logs() + gateway.program.stdout + gateway.program.stderr;
        for (const text of [one.password, secret, basic(one.user, one.password).authorization.slice(6)])
          safety.not.ok(logs.includes(text));
      }
      safety.equal(await a.listed(), ['pub/large']);
    },
  },
  {
    name: 'what was reported as sent survives kill -9, with staged files and locks, and a body that is cut short is not published',
    async run(scene) {
      const gateway = await new Gateway(scene.world, [], 'http').start();
      const { ann: a } = await scene.lab(['ann']);
      const app = await DavApp.make(gateway, a, '--write');
      const cut = app.begin('PUT', 'cut', { expect: '100-continue', 'content-length': 9 });
      await once(cut, 'continue');
      cut.write('part', () => cut.destroy());
      const { status, token } = await app.lock('open');
      assert.equal(
        {
          lock: status,
          stageA: await app.put('a.part', 'staged'),
          stageB: await app.put('b.part', 'moved'),
          moveB: await app.move('b.part', 'b'),
        },
        { lock: 201, stageA: 201, stageB: 201, moveB: 201 },
      );
      assert.equal(
        {
          mkcol: await app.status('MKCOL', 'd'),
          moveFile: await app.move('b', 'd/b'),
          moveDirectory: await app.move('d', 'e'),
        },
        { mkcol: 201, moveFile: 201, moveDirectory: 201 },
      );
      const sent: Record<string, string> = {};
      const send = async (first: number) => {
        for (let at = first; (await app.put(`${at}`, `text ${at}`).catch(() => 0)) === 201; at += 4)
          sent[at] = `text ${at}`;
      };
      const sending = Promise.all([0, 1, 2, 3].map(send));
      await until('some are sent', () => Object.keys(sent).length >= 20);
      await gateway.program.kill();
      await sending;
      await gateway.start();
      safety.equal(
        {
          withoutToken: await app.put('open', 'x'),
          withToken: await app.put('open', 'saved', { if: `(${token})` }),
          moveStaged: await app.move('a.part', 'a'),
        },
        { withoutToken: 423, withToken: 204, moveStaged: 201 },
      );
      await (await a.sync()).ok('wait');
      const expected = { ...sent, a: 'staged', 'e/b': 'moved', open: 'saved' };
      safety.equal(
        Object.fromEntries(Object.keys(expected).map((name) => [name, readFileSync(a.path(name), 'utf8')])),
        expected,
      );
      safety.is(a.read('cut'), null);
    },
  },
]);
