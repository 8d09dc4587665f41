// One pass through the real gateway: a link, its versions, an archive, an upload, a browser's session and WebDAV. It
// also checks one case of several promises in SECURITY.md, which gateway-promises.test.ts checks in full.
import { hash } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, manyFiles, settle } from '../../harness/folders.ts';
import { basic, downloadPath, Gateway, linkTo, replyTo, uploadPath } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('a gateway');

test(
  'serves links, members and WebDAV, and its failures look like failures',
  inWorld(async (world) => {
    await world.startTracker(1);
    const [gateway, { ann }] = await Promise.all([new Gateway(world).start(), world.people('ann')]);
    await ann.ok('create_group', 'lab', '--team');
    const a = new Folder(ann, 'lab');
    a.write({ 'plan.txt': 'first', 'unread.txt': 'unread', in: null, ...manyFiles('Trip', 20) });
    await a.sync();
    await a.ok('wait');
    const visitor = gateway.visitor();
    const browser = await gateway.browserOf(ann);
    const all = await linkTo(a, '/', '--newest');
    const inbox = await linkTo(a, 'in', '--upload');

    const first = await visitor.send(`${all.bytes}/plan.txt`);
    const version = first.headers['content-location']!;
    assert.equal(
      [first.text, (await visitor.send(version, { headers: { range: 'bytes=2-' } })).text],
      ['first', 'rst'],
    );
    assert.match((await visitor.send(`${all.page}).`)).text, `href="${version}"`);
    safety.is((await visitor.send(`${version}).`)).text, 'first');
    safety.is(await visitor.status(`${all.bytes}/plan.txt!`), 404);
    assert.match((await visitor.send(`${all.bytes}/Trip`)).text, 'text 19');
    const listing = await visitor.send('/dav/lab/', {
      method: 'PROPFIND',
      headers: { depth: '1', ...basic('ann', 'pw-ann') },
    });
    assert.match(listing.text, `SHA1:${hash('sha1', 'first')}`);
    safety.equal([await visitor.status('/dav/lab/plan.txt'), await visitor.status(`/d/${'0'.repeat(32)}`)], [401, 404]);

    const nameless = await visitor.put(inbox.page, 'lost');
    assert.equal([nameless.status, nameless.headers.allow], [405, 'GET, HEAD, POST, OPTIONS']);
    assert.is((await visitor.put(`${inbox.page}/scan.pdf`, 'scan')).status, 201);
    const late = browser.begin(uploadPath('lab', 'Trip/late.txt'), { method: 'PUT' });
    late.write('during the rename');
    await until('the upload has begun', () => gateway.filesIn('spool').includes(17));
    assert.equal(await browser.ask('move_entry', { group_id: 'lab', path: 'Trip', to: 'Rome' }), { result: {} });
    assert.is((await replyTo(late.end())).status, 200);
    a.write({ 'plan.txt': 'again' });
    await settle(a);
    safety.equal(
      ['in/scan.pdf', 'Rome/late.txt', 'Trip/late.txt'].map((path) => a.read(path)),
      ['scan', 'during the rename', null],
    );
    safety.is(await visitor.status(version, { headers: { range: 'bytes=2-' } }), 410);
    await until('the spool is empty', () => gateway.filesIn('spool').length === 0);

    for (const check of [checkRights, checkContent, checkSecrets, checkSnapshots, checkRestores])
      await check(gateway, a);

    await ann.program.stop();
    await until('the archive names what is missing', async () =>
      /unread\.txt/.test((await visitor.send(all.bytes)).text),
    );
    for (const path of [all.bytes, `${all.bytes}/unread.txt`]) {
      for (const method of ['GET', 'HEAD']) assert.is(await visitor.status(path, { method }), 503, `${method} ${path}`);
    }
  }, 1),
);

/** The gateway adds no right to those of its visitor, and offers nothing of its host. */
async function checkRights(gateway: Gateway, a: Folder): Promise<void> {
  await a.member.ok('create_user', 'eve', 'pw-eve');
  const stranger = await gateway.browserOf({ name: 'eve' });
  const browser = await gateway.browserOf(a.member);
  const visitor = gateway.visitor();
  const plan = downloadPath('lab', 'plan.txt');
  safety.equal([await browser.status(plan), await stranger.status(plan), await visitor.status(plan)], [200, 403, 401]);
  safety.is((await stranger.upload('lab', 'new', 'new')).status, 403);
  safety.is((await browser.upload('lab', 'plan.txt', 'unseen')).status, 409);
  for (const route of ['ask/upload_file', 'ask/status', 'ask/constructor', 'open-file'])
    safety.is((await browser.post(`/api/${route}`, { path: a.path('plan.txt') })).status, 405, route);
  safety.is(await browser.status(a.path('plan.txt')), 404);

  const link = await linkTo(a, 'Rome');
  for (const path of ['../plan.txt', '..%2Fplan.txt', '%2e%2e/plan.txt'])
    safety.ok((await visitor.status(`${link.bytes}/${path}`)) >= 400, path);
  assert.is(await visitor.status(`${link.bytes}/late.txt`), 200);
  assert.equal(await browser.ask('revoke_link', { group_id: 'lab', link_id: link.id }), { result: {} });
  await until('the link has ended', async () => (await visitor.status(`${link.bytes}/late.txt`)) >= 400);

  const purge = await browser.post('/api/ask/purge', { group_id: 'lab', path: 'plan.txt', password: 'wrong' });
  safety.match(purge.text, 'BAD_CREDENTIALS');
  const { cookie } = browser;
  await browser.post('/api/logout', {});
  safety.is(await visitor.status(plan, { headers: { cookie } }), 401);
}

/** Members' content is an attachment or in a sandbox, and is never sniffed. */
async function checkContent(gateway: Gateway, a: Folder): Promise<void> {
  const browser = await gateway.browserOf(a.member);
  await browser.upload('lab', 'page.html', '<script></script>');
  const preview = await browser.post('/api/preview', { group_id: 'lab', path: 'page.html' });
  const attachments = [downloadPath('lab', 'page.html'), (await linkTo(a, 'page.html')).bytes];
  for (const address of [...attachments, JSON.parse(preview.text).result.url]) {
    const { status, headers } = await browser.send(address);
    safety.equal([status, headers['x-content-type-options']], [200, 'nosniff'], address);
    safety.match(String(headers['content-security-policy']), /(^|; )sandbox(;|$)/, address);
    safety.not.match(headers['content-type']!, 'html', address);
    if (attachments.includes(address)) safety.match(headers['content-disposition']!, /^attachment/, address);
  }
}

/** Cookies are guarded, a change checks `Origin`, a link checks its password, and the log has no secret. */
async function checkSecrets(gateway: Gateway, a: Folder): Promise<void> {
  const visitor = gateway.visitor();
  const link = await linkTo(a, 'plan.txt', 'password=link-password');
  const unlock = (password: string) => visitor.status(link.bytes, { headers: basic('', password) });
  safety.equal(
    [await visitor.status(link.bytes), await unlock('wrong'), await unlock('link-password')],
    [401, 401, 200],
  );

  const [cookie] = (await visitor.post('/api/login', { user_id: 'ann', password: 'pw-ann' })).headers['set-cookie']!;
  safety.match(cookie!, /^__Host-.*; HttpOnly; Secure; SameSite=Strict$/);
  visitor.cookie = cookie!.split(';')[0];
  for (const origin of ['https://other.example', undefined])
    safety.is((await visitor.post('/api/ask/delete_entry', { group_id: 'lab', path: 'in' }, { origin })).status, 403);
  for (const secret of [link.secret, 'link-password', 'pw-ann']) safety.not.match(gateway.program.stderr, secret);
}

/** Only an app password that was made for snapshots reads them, and it does not write. */
async function checkSnapshots(gateway: Gateway, a: Folder): Promise<void> {
  await a.ok('snapshot', 'monday');
  const statusWith = async (flags: string[], method = 'GET') => {
    const { password } = await a.ok<{ password: string }>('app_password', ...flags);
    return gateway.visitor().status('/snapshots/lab/monday/plan.txt', { method, headers: basic('', password) });
  };
  assert.is(await statusWith(['--snapshots']), 200);
  safety.is(await statusWith([]), 403);
  safety.is(await statusWith(['--snapshots'], 'DELETE'), 405);
}

/** The page restores a file only once its holder confirms it. */
async function checkRestores(gateway: Gateway, a: Folder): Promise<void> {
  const browser = await gateway.browserOf(a.member);
  a.write({ 'old.txt': 'old' });
  await a.ok('wait');
  await a.ok('remove_file', 'old.txt');
  await a.ok('wait');
  const restore = () => browser.ask('restore_file', { group_id: 'lab', file_name: 'old.txt', version: null });
  await a.ok('sync', '--pause');
  safety.is((await restore()).error?.code, 'NO_SEEDERS');
  await a.ok('sync', '--resume');
  assert.is((await restore()).error, undefined);
}

test.run();
