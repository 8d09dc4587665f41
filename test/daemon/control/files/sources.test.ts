// The sources that downloads report, through the control sockets of whole daemons and a real tracker.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { SourceRow } from '../../../../codec/control/download-fields.ts';
import { until } from '../../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const MiB = 1024 * 1024;

const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const eve = await team.member('eve');

const test = suite("a download's sources");
test.before.each(() => team.nextGroup());
test.after(() => team.close());

type Report = { sources?: SourceRow[] | undefined };

const group = () => ({ group_id: team.groupId });
const bytesByUser = ({ sources = [] }: Report) => Object.fromEntries(sources.map((row) => [row.user_id, row.bytes]));
const limit = (member: LocalMember, up: number) => member.call('limits', { up, down: null });

async function listed(member: LocalMember) {
  return (await member.call('show_downloads', {})).downloads.find(({ group_id }) => group_id === team.groupId);
}

test("the verified bytes of two seeders add up to the file's size, in the result and in the listing", async () => {
  await ann.publish('f', randomBytes(3 * MiB));
  assert.equal(bytesByUser(await bob.download('f')), { ann: 3 * MiB });
  await Promise.all([limit(ann, MiB), limit(bob, MiB)]);

  const download = eve.download('f');
  await until('both have a rate', async () => (await listed(eve))?.sources?.filter(({ rate }) => rate).length === 2);
  await Promise.all([limit(ann, 0), limit(bob, 0)]);
  const sent = bytesByUser(await download);
  assert.is(sent.ann + sent.bob, 3 * MiB);
  assert.equal(bytesByUser((await listed(eve))!), sent);
});

test('a resumed call counts only what came during it, and the listing all of it', async () => {
  await ann.publish('f', randomBytes(3 * MiB));
  await limit(ann, MiB);
  await bob.download('f', { detach: true });
  await until('a piece is verified', async () => (await listed(bob))?.bytes_done);
  await bob.call('pause_download', { ...group(), file_name: 'f' });
  const before = (await listed(bob))!.bytes_done;

  await limit(ann, 0);
  const rest = bytesByUser(await bob.download('f')).ann;
  assert.ok(rest > 0 && rest <= 3 * MiB - before, `${rest} bytes after ${before}`);
  assert.ok(bytesByUser((await listed(bob))!).ann >= before + rest);
});

test('a delta counts only the fetched bytes, and a local copy has no source', async () => {
  const content = randomBytes(4 * MiB);
  await ann.publish('f', content);
  await bob.download('f');
  await ann.publish('f', content.fill(0, MiB, MiB + 100));
  const update = await bob.download('f');
  assert.ok(update.bytes_fetched! > 0 && update.bytes_fetched! < MiB);
  assert.equal(bytesByUser(update), { ann: update.bytes_fetched });

  await ann.publish('twin', content);
  assert.not('sources' in (await bob.download('twin')));
});

test("a subdirectory counts its small and large files' sources together", async () => {
  const sizes = [2 * MiB, ...Array.from({ length: 40 }, () => 1_000)];
  for (const [at, size] of sizes.entries()) ann.write(`set/${at}`, randomBytes(size));
  await ann.call('sync', { ...group(), path: ann.path() });
  await until('all are published', async () => (await bob.call('list_files', group())).files.length === sizes.length);
  const result = await bob.call('download_directory', { ...group(), path: 'set', destination: bob.path() });
  assert.equal(bytesByUser(result), { ann: 2 * MiB + 40_000 });
});

test("a guest sees a full member's name, but not that of another guest who sends", async () => {
  const gus = await team.member('gus');
  const gil = await team.member('gil');
  await team.nextGroup();
  for (const { name } of [gus, gil]) {
    const actor = { fingerprint: null, session: null };
    const payload = { user_id: name, on: true };
    const command = { type: 'set_guest', clientId: null, seq: 0, acked: 0, actor, payload } as const;
    await team.cluster.trackers.get(1)!.engine!.propose(command, { timeoutMs: 60_000 });
  }
  await ann.publish('f', randomBytes(MiB));
  assert.equal(bytesByUser(await gus.download('f')), { ann: MiB });

  const events: unknown[] = [];
  const request = { ...group(), file_name: 'f', destination: gil.path(), peer: 'gus' };
  const result = await gil.call('download_file', request, { onEvent: (event) => void events.push(event) });
  assert.equal(bytesByUser(result), { null: MiB });
  assert.not.match(JSON.stringify([events, result, await listed(gil)]), '"gus"');
  assert.equal(bytesByUser(await eve.download('f', { peer: 'gus' })), { gus: MiB });
});

test.run();
