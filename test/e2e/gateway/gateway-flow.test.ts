// One pass through the real gateway: a link, its versions, an archive, an upload, a browser's session and WebDAV.
import { hash } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, manyFiles, settle } from '../../harness/folders.ts';
import { basic, Gateway, linkTo, replyTo, uploadPath } from '../../harness/gateway.ts';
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

    await ann.program.stop();
    await until('the archive names what is missing', async () =>
      /unread\.txt/.test((await visitor.send(all.bytes)).text),
    );
    for (const path of [all.bytes, `${all.bytes}/unread.txt`]) {
      for (const method of ['GET', 'HEAD']) assert.is(await visitor.status(path, { method }), 503, `${method} ${path}`);
    }
  }, 1),
);

test.run();
