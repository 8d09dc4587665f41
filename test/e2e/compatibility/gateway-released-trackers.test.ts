// Today's gateway with a tracker and a daemon of release 0.4.0, which know no details of rows, no batches for links,
// and no `as_of`.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, manyFiles } from '../../harness/folders.ts';
import { basic, Gateway, linkTo } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { DavApp } from '../../harness/webdav.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('a gateway with released trackers');

test(
  'links, archives, uploads and WebDAV work',
  inWorld(async (world) => {
    const released = unpackRelease('0.4.0', world.dir);
    world.bins = { ...BINS, trackerd: released.trackerd, peerd: released.peerd };
    await world.startTracker(1);
    const [gateway, { ann }] = await Promise.all([new Gateway(world).start(), world.people('ann')]);
    await ann.ok('create_group', 'lab', '--team');
    const a = new Folder(ann, 'lab');
    a.write(manyFiles('d', 3));
    await (await a.sync()).ok('wait');
    const browser = await gateway.browserOf(ann);
    const link = await linkTo(a, 'd');
    const inbox = await linkTo(a, 'd', '--upload');
    for (const path of [link.bytes, '/api/download?group_id=lab&path=d'])
      assert.match((await browser.send(path)).text, 'text 2');
    const { headers } = await browser.send(`${link.bytes}/1`);
    safety.is((await browser.send(headers['content-location']!)).text, 'text 1');
    safety.is(
      await browser.status('/dav/lab/d', { method: 'PROPFIND', headers: { depth: '1', ...basic('ann', 'pw-ann') } }),
      207,
    );
    safety.is(
      await browser.status(`${inbox.bytes}/dated`, { method: 'PUT', headers: { 'x-oc-mtime': 1 }, body: 'x' }),
      201,
    );
    safety.is((await browser.upload('lab', 'd/member', 'y')).status, 200);
    const app = { group_id: 'lab', path: '', write: false, name: '', life_ms: null };
    assert.match(JSON.stringify(await browser.ask('create_app_password', app)), 'needs trackers of release 0.5.0');
    await a.ok('remove_file', 'd/1');
    const purge = await browser.ask('purge', { group_id: 'lab', path: 'd/1', password: 'unchecked' });
    safety.match(JSON.stringify(purge), 'needs a newer version of the server');
    const extension = await browser.ask('extend_link', { group_id: 'lab', link_id: link.id, life_ms: 1e9 });
    assert.match(JSON.stringify(extension), 'needs a newer version of the server');
  }, 1),
);

test(
  'a tracker of 0.5.0 leaves no password behind for --add, and one with --write works',
  inWorld(async (world) => {
    world.bins = { ...BINS, trackerd: unpackRelease('0.5.0', world.dir).trackerd };
    await world.startTracker(1);
    const [gateway, { ann }] = await Promise.all([new Gateway(world).start(), world.people('ann')]);
    await ann.ok('create_group', 'lab', '--team');
    assert.match((await ann.fails('PROTOCOL_VERSION', 'app_password', 'lab', '--add')).message, 'release 0.6.0');
    safety.not.match(JSON.stringify(await ann.ok('computers')), 'app_password');
    const app = await DavApp.make(gateway, new Folder(ann, 'lab'), '--write');
    safety.equal(
      { put: await app.put('a', 'a'), moveAside: await app.move('a', 'a~'), text: await app.text('a') },
      { put: 201, moveAside: 201, text: 'a' },
    );
  }, 1),
);

test.run();
