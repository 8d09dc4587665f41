// A ZIP of many small files, from `mt web` and from the gateway: its bytes, and the requests that it takes.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { unzipSync } from 'fflate';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import '../../../harness/cheap-scrypt.cjs';
import { DaemonClient } from '../../../../cli/client/daemon-client.ts';
import { type RunningPage, startPage } from '../../../../cli/desktop/web/server.ts';
import { selectionOf } from '../../../../codec/selection.ts';
import { TrackerClient } from '../../../../daemon/network/trackers/client.ts';
import { LocalGateway } from '../../../daemon/gateway/local-gateway.ts';
import { type LocalMember, LocalTeam } from '../../../daemon/local-team.ts';

const test = suite('ZIP archives of small files');
/** Every tenth file has the same content, and one is empty. */
const FILES = Object.fromEntries(
  Array.from({ length: 24 }, (_, at) => [`${at}.txt`, at % 10 === 0 ? 'the same' : `text ${at}`.repeat(at - 1)]),
);

let team: LocalTeam;
let ann: LocalMember;
let daemon: DaemonClient;
let page: RunningPage;
let gateway: LocalGateway;

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  const bob = await team.member('bob');
  await team.nextGroup();
  for (const [name, text] of Object.entries(FILES)) {
    await ann.publish(name, text);
    ann.write(`item/${name}`, `bundled ${text}`);
  }
  await ann.upload('item');

  const files = join(team.dir, 'page');
  mkdirSync(files);
  writeFileSync(join(files, 'index.html'), '');
  daemon = new DaemonClient(bob.daemon.socket, 30_000);
  page = await startPage({ daemon, port: 0, host: undefined, files, onClose: () => {} });
  gateway = await LocalGateway.start(team);
});
test.after.each(() => mock.reset());
test.after(async () => {
  await page?.close();
  daemon?.close();
  await gateway?.close();
  await team.close();
});

async function addressOnPage(): Promise<() => Promise<Response>> {
  const origin = `http://127.0.0.1:${page.port}`;
  const response = await fetch(`${origin}/archive`, {
    method: 'POST',
    headers: { authorization: `Bearer ${page.key}`, 'content-type': 'application/json' },
    body: JSON.stringify({ group_id: team.groupId, selection: selectionOf([...Object.keys(FILES), 'item']) }),
  });
  const { result } = (await response.json()) as { result: { url: string } };
  return () => fetch(origin + result.url);
}

async function addressAtGateway(): Promise<() => Promise<Response>> {
  const terms = { group_id: team.groupId, path: '', mode: 'newest', life_ms: 3_600_000 } as const;
  const { url } = await ann.call('create_link', terms);
  return () => gateway.request(url.replace('/s/', '/d/'));
}

for (const [server, prepare] of Object.entries({ 'mt web': addressOnPage, 'the gateway': addressAtGateway })) {
  test(`${server} locates single files in one batch, and reads a bundle's files as one range`, async () => {
    const download = await prepare();
    const reads = mock.method(TrackerClient.prototype, 'read').mock;
    const entries = unzipSync(await (await download()).bytes());

    const textOf = (path: string) => Buffer.from(entries[`${team.groupId}/${path}`]!).toString();
    for (const [name, text] of Object.entries(FILES))
      assert.equal([textOf(name), textOf(`item/${name}`)], [text, `bundled ${text}`], name);
    const countOf = (method: string) => reads.calls.filter(({ arguments: [name] }) => name!.endsWith(method)).length;
    assert.is(countOf('locate_batch'), 1);
    // Each walk opens the bundle for its listing, so the count does not depend on the number of files.
    assert.ok(countOf('locate_file') <= 10, `${countOf('locate_file')} files were located one by one`);
  });
}

test.run();
