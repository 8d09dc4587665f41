// The gateway with the clients, proxies and crowds that people have: Java, GNOME, cadaver, nginx, a class behind one
// router, a large form.
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { checkGateway } from '../../../cli/doctor/gateway.ts';
import { makeServerCertificate } from '../../../codec/auth/server-certificate.ts';
import { contentOf, Folder, manyFiles, runSideBySide, settle } from '../../harness/folders.ts';
import { basic, formOf, Gateway, linkTo, MIB, replyTo, runTool, uploadPath, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const GVFS_DAV = ['/usr/libexec/gvfsd-dav', '/usr/lib/gvfs/gvfsd-dav'].some((path) =>
  statSync(path, { throwIfNoEntry: false }),
);

runSideBySide('clients of the gateway', [
  {
    name: 'GNOME mounts WebDAV, and cadaver lists it',
    skip: whyNo('gio', 'dbus-run-session', 'cadaver') ?? (GVFS_DAV ? null : 'gvfs-backends is not installed'),
    async run(scene) {
      const [gateway, [a]] = await Promise.all([
        new Gateway(scene.world, [], 'http').start(),
        scene.pair({ 'photo.jpg': 'photo' }),
      ]);
      const home = scene.bob.path(scene.group, '..', `${scene.group}-home`);
      const env = { HOME: home, XDG_RUNTIME_DIR: home, GVFS_DISABLE_FUSE: '1', GVFS_REMOTE_VOLUME_MONITOR_IGNORE: '1' };
      new Folder(scene.bob, scene.group, home).write({
        '.netrc': `machine ${gateway.host} login bob password pw-bob\n`,
      });
      const url = `dav://bob@${gateway.host}:${gateway.port}/dav/${a.group}`;
      const script = `echo pw-bob | gio mount ${url} && gio info -a standard::content-type ${url}/photo.jpg && gio cat ${url}/photo.jpg`;
      const gnome = await runTool('dbus-run-session', ['--', 'sh', '-c', script], env);
      assert.match(gnome.stdout, /image\/jpeg\nphoto$/, gnome.stdout + gnome.stderr);
      const listed = await runTool('sh', ['-c', `echo ls | cadaver ${gateway.url}/dav/${a.group}/`], env);
      assert.match(listed.stdout, /photo\.jpg +5 /);
    },
  },
  {
    name: "behind the manual's nginx, an upload over the limit gets 413",
    skip: whyNo('nginx', 'curl'),
    async run(scene) {
      const [gateway, [a]] = await Promise.all([
        new Gateway(scene.world, [], 'http').start(),
        scene.pair({ in: null }),
      ]);
      const link = await linkTo(a, 'in', '--upload', '--max-size', '1M');
      const address = `${gateway.host}:9443`;
      const server = /```nginx\n(.*?)```/s
        .exec(readFileSync(new URL('../../../docs/operate/network.md', import.meta.url), 'utf8'))![1]!
        .replace('443', address)
        .replaceAll(/\/etc\/letsencrypt\S+\.pem/g, gateway.pemFile)
        .replace('http://127.0.0.1:8080', gateway.url);
      const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (kind) => `${kind}_temp_path ${kind};`,
      );
      const config = join(scene.world.dir, 'nginx.conf');
      writeFileSync(
        config,
        `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${temporary.join(' ')} ${server} }`,
      );
      const nginx = spawn('nginx', ['-e', 'stderr', '-p', scene.world.dir, '-c', config], { stdio: 'inherit' });
      const statusOf = async (...args: string[]) =>
        (await gateway.visitor().curl('-w', '\n%{http_code}', ...args)).stdout.slice(-3);
      try {
        await until('nginx listens', async () => (await statusOf(`https://${address}/healthz`)) === '200', {
          everyMs: 100,
        });
        const { path } = scene.bob.file(`${a.group}.bin`, 16 * MIB);
        for (let round = 0; round < 20; round++) {
          const chunked = round % 2 === 0 ? [] : ['-H', 'Transfer-Encoding: chunked'];
          assert.is(await statusOf(...chunked, '-T', path, `https://${address}${link.bytes}/`), '413');
        }
      } finally {
        nginx.kill();
      }
    },
  },
  {
    name: 'a key of another certificate is refused, a bad reload keeps the working pair, and a wrong name or date is a warning',
    async run({ world }) {
      const gateway = await new Gateway(world).start();
      const { pemFile, program } = gateway;
      const good = readFileSync(pemFile, 'utf8');
      const rsa = generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({
        type: 'pkcs8',
        format: 'pem',
      });
      const mismatched = rsa + good.slice(good.indexOf('-----BEGIN CERTIFICATE'));
      writeFileSync(pemFile, mismatched);
      process.kill(program.pid, 'SIGHUP');
      await until('it says so', () => program.stderr.includes('the old one stays'));
      assert.is(await gateway.visitor().status('/healthz'), 200);
      const expired = await makeServerCertificate('files.example', Date.UTC(2001, 0));
      writeFileSync(pemFile, expired);
      process.kill(program.pid, 'SIGHUP');
      await until('it warns', () => /it is not for 127\./.test(program.stderr));
      const finding = await checkGateway(gateway.url);
      assert.match(JSON.stringify(finding), /browsers will warn.*it is not for 127\..*it expired on 2003-/);
      await program.stop();
      writeFileSync(pemFile, mismatched);
      const refusal = await gateway.start().catch(() => gateway.program.stderr);
      assert.match(String(refusal), 'are not a certificate and its key');

      writeFileSync(pemFile, expired);
      await gateway.start();
      assert.match(gateway.program.stdout, 'https://files.example:8443');
      assert.match(gateway.program.stderr, 'it expired on 2003-');
      writeFileSync(pemFile, await makeServerCertificate('files.example', Date.now()));
      await until('it reloads without a signal', () => gateway.program.stderr.includes('read again'));
    },
  },
  {
    name: "a class sends a link's password at once, and a phone with an old password does not lock a laptop out",
    async run(scene) {
      const [gateway, { carol: c }] = await Promise.all([Gateway.of(scene.world), scene.lab(['carol'])]);
      const school = gateway.visitor();
      const home = gateway.visitor();
      const link = await linkTo(c, '/', 'password=sesame');
      const { name } = c.member;
      const forms = Array.from({ length: 10 }, () =>
        school.status(link.page, { method: 'POST', body: 'password=sesame' }),
      );
      const logins = Array.from({ length: 10 }, () =>
        school.post('/api/login', { user_id: name, password: `pw-${name}` }),
      );
      assert.equal(await Promise.all(forms), Array(10).fill(303));
      for (const { text } of await Promise.all(logins)) assert.is(text, '{"result":{}}\n');

      const list = (password: string) =>
        home.status(`/dav/${c.group}/`, { method: 'PROPFIND', headers: { depth: '0', ...basic(name, password) } });
      safety.is(await list(`pw-${name}`), 207);
      await c.member.typing(`pw-${name}\nthe-new-password\n`, 'change_password', '--password-stdin', '--timeout', '60');
      for (let round = 0; round < 15; round++) safety.is(await list(`pw-${name}`), 401);
      safety.equal(
        { newPassword: await list('the-new-password'), oldPassword: await list(`pw-${name}`) },
        { newPassword: 207, oldPassword: 401 },
      );
      let guess = 0;
      await until('guesses are throttled', async () => (await list(`guess ${guess++}`)) === 429);
      assert.is(await list('the-new-password'), 207);
    },
  },
  {
    name: 'a form is read only as far as its files are stored, and each file gets its own answer',
    async run(scene) {
      const [gateway, [a]] = await Promise.all([Gateway.of(scene.world), scene.pair({ 'in/IMG_1.JPG': 'ours' })]);
      const visitor = gateway.visitor();
      const link = await linkTo(a, 'in', '--upload', '--max-files', '20');
      const dated = { method: 'PUT', headers: { 'x-oc-mtime': '1500000000' }, body: 'theirs' };
      assert.is(await visitor.status(`${link.bytes}/IMG_1.jpg`, dated), 201);
      const mixed = await visitor.send(
        link.page,
        formOf([
          ['one.txt', '1'],
          ['Thumbs.db', 'x'.repeat(MIB)],
          ['two.txt', '2'],
        ]),
      );
      assert.equal(
        {
          status: mixed.status,
          reportsEachFile: /one\.txt.*has arrived.*Thumbs\.db.*cannot have this name.*two\.txt.*has arrived/s.test(
            mixed.text,
          ),
        },
        { status: 400, reportsEachFile: true },
      );

      const form = formOf(Array.from({ length: 25_000 }, (_, at) => [`${at}.txt`, 'x'.repeat(2_000)] as const));
      const request = visitor.begin(link.page, form);
      let isAllSent = false;
      request.end(form.body, () => (isAllSent = gateway.program.stderr.split(link.id).length <= 20));
      const { status, text } = await replyTo(request);
      assert.equal(
        { status, arrived: text.split('has arrived').length - 1, isAllSent },
        { status: 413, arrived: 17, isAllSent: false },
      );
      await settle(a);
      assert.is(statSync(a.path('in/IMG_1 (2).jpg')).mtimeMs, 1_500_000_000_000);
    },
  },
  {
    name: "a member's later files follow a renamed directory, and pass its .gitignore and the rule on case before their bodies",
    async run(scene) {
      const [gateway, [a]] = await Promise.all([Gateway.of(scene.world), scene.pair({ 'Trip/.gitignore': '*.key\n' })]);
      await a.ok('ignore', '--gitignore', 'on');
      const browser = await gateway.browserOf(scene.bob);
      const { as_of } = JSON.parse(
        (await browser.post('/api/upload', { group_id: a.group, path: 'Trip/a.jpg', size: 1 })).text,
      ).result;
      a.rename('Trip', 'Rome');
      await settle(a);
      const put = (path: string) => browser.put(`${uploadPath(a.group, path)}&as_of=${as_of}`, path);
      assert.is((await put('Trip/day 1/b.jpg')).status, 200);
      assert.match((await put('Trip/id.key')).text, '*.key (Rome/.gitignore)');
      for (const path of ['Rome/day 1/B.JPG', 'rome/c.jpg']) {
        const headers = { 'content-length': 5, expect: '100-continue' };
        const request = browser.begin(uploadPath(a.group, path), { method: 'PUT', headers });
        request.on('continue', () => request.destroy(new Error('The body was asked for'))).flushHeaders();
        assert.match((await replyTo(request)).text, 'differ only in case');
      }
      safety.equal(await a.listed(), ['Rome/.gitignore', 'Rome/day 1/b.jpg']);
    },
  },
  {
    name: 'a member uploads no new file below a .gitignore that cannot be applied whole',
    async run(scene) {
      const [gateway, [a]] = await Promise.all([Gateway.of(scene.world), scene.pair({ 'p/.gitignore': '*.log\n' })]);
      await a.ok('ignore', '--gitignore', 'on');
      a.write({ 'p/.gitignore': `*.log\n${Buffer.from('.env\r\n', 'utf16le').toString('latin1')}` });
      await settle(a);
      const browser = await gateway.browserOf(scene.bob);
      const put = (path: string) => browser.put(uploadPath(a.group, path), path);
      assert.match((await put('p/.env')).text, 'p/.gitignore cannot be applied whole');
      assert.is((await put('beside')).status, 200);
      const repair = await browser.post('/api/upload', { group_id: a.group, path: 'p/.gitignore', size: 1 });
      safety.equal([repair.status, await a.listed()], [200, ['beside', 'p/.gitignore']]);
    },
  },
  {
    name: 'a large directory item is listed in pages, and its archive is whole',
    skip: whyNo('unzip', 'curl'),
    async run(scene) {
      const [gateway, { ann: a }] = await Promise.all([Gateway.of(scene.world), scene.lab(['ann'])]);
      const content = { ...manyFiles('item', 1_100), 'item/5.d/deep': 'deep', 'item/6': 'x'.repeat(MIB) };
      a.write(content);
      await a.upload(a.path('item'));
      const visitor = gateway.visitor();
      const link = await linkTo(a, 'item');
      const saved = scene.bob.path(`${a.group}.zip`);
      const first = (await visitor.send(link.page)).text;
      const second = (await visitor.send(/href="([^"]+)">More files/.exec(first)![1]!.replace('&#38;', '&'))).text;
      assert.equal(
        [first, second].map((page) => page.split('<li>').length - 1),
        [1_000, 101],
      );
      const names = [...(first + second).matchAll(/data-view="([^"]+)"/g)].map(([, name]) => name!);
      assert.equal(names, names.toSorted(new Intl.Collator('en', { numeric: true }).compare));
      assert.is((await a.ok<{ entries: unknown[] }>('ls', 'item')).entries.length, 1_101);
      await visitor.curl('-f', '-o', saved, link.bytes);
      assert.is((await runTool('unzip', ['-q', saved, '-d', `${saved}.d`])).code, 0);
      safety.equal(contentOf(`${saved}.d`), content);
    },
  },
  {
    name: 'every address lists its methods',
    async run(scene) {
      const [gateway, [a]] = await Promise.all([Gateway.of(scene.world), scene.pair({ 'in/x': 'x' })]);
      const browser = await gateway.browserOf(scene.ann);
      const shown = await linkTo(a, 'in');
      const inbox = await linkTo(a, 'in', '--upload');
      for (const [path, allow] of Object.entries({
        '/': 'GET, HEAD, OPTIONS',
        [shown.page]: 'GET, HEAD, OPTIONS',
        [`${shown.bytes}/x`]: 'GET, HEAD, OPTIONS',
        [inbox.page]: 'GET, HEAD, POST, OPTIONS',
        [`${inbox.bytes}/x`]: 'PUT, OPTIONS',
        '/api/upload': 'POST, PUT',
        '/api/download': 'POST, GET, HEAD',
        '/api/ask/history': 'POST',
      })) {
        const { status, headers } = await browser.send(path, { method: 'DELETE' });
        assert.equal([status, headers.allow], [405, allow], path);
      }
      assert.is(await browser.status(`/api/download?group_id=${a.group}&path=in/x`, { method: 'HEAD' }), 200);
      safety.is((await browser.send(`${gateway.url}${shown.bytes}/x`)).text, 'x');
    },
  },
]);
