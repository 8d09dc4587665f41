// Whom the leader names in hints, over the real state.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { FetchHints } from '../../../../cluster/node/presence/fetch-hints.ts';
import { Leases } from '../../../../cluster/node/presence/leases.ts';
import { ReachabilityCache } from '../../../../cluster/node/presence/reaches.ts';
import { siteOf } from '../../../../cluster/node/presence/sites.ts';
import { addressOf } from '../../../../cluster/state/model/records.ts';
import type { MtError } from '../../../../codec/errors.ts';
import { safety } from '../../../harness/safety.ts';
import { hashOf, TestFolder } from '../../state/folder.ts';
import { fingerprintOf, ok, StateWorld } from '../../state/world.ts';

const test = suite('hints for fetches');

/** Ann has published a file to Bob and Cy. Eve is no member. */
function team({ hasHeartbeat = true } = {}) {
  const world = StateWorld.ofToday().people('ann', 'bob', 'cy', 'eve').group('g', 'ann', 'bob', 'cy');
  const folder = new TestFolder(world, 'ann');
  folder.commit([folder.put('plan')]);
  const engine = { isLeader: true, state: world.state } as never;
  const reaches = new ReachabilityCache();
  if (hasHeartbeat) reaches.heartbeat(world.session('ann'), { addresses: [] }, 0, 'ann');
  const hints = new FetchHints({
    engine,
    channels: {} as never,
    leases: new Leases(),
    reaches,
  });

  const namedTo = async (user: string, change = {}, site = user): Promise<string[]> => {
    const items = [{ file_name: 'plan', manifest_hash: hashOf('plan') }];
    const fetch = { group_id: 'g', items, fetch: 1, neighbours: 1, avoid: [], isolated: false, ...change };
    const params = { session: world.session(user), ...fetch };
    const result = await hints.note({ fingerprint: fingerprintOf(user), site, params });
    return result.hints.flatMap(({ peers }) => peers.map(({ peer }) => peer.user_id));
  };
  const makeGuest = (user_id: string) => ok(world.runCluster('set_guest', { user_id, on: true }));
  return { world, hints, reaches, namedTo, makeGuest };
}

test('the second fetcher is referred to the first, and only it may request a connection from that one', async () => {
  const { hints, namedTo } = team();
  assert.equal([await namedTo('bob'), await namedTo('cy')], [['ann'], ['bob']]);

  const mayCall = (caller: string, peer: string, groupId = 'g') =>
    hints.hasNamed(groupId, { caller: fingerprintOf(caller), peer: fingerprintOf(peer) });
  assert.ok(mayCall('cy', 'bob'));
  safety.equal([mayCall('bob', 'cy'), mayCall('eve', 'bob'), mayCall('cy', 'bob', 'other')], [false, false, false]);
});

test('a non-member is refused, and a wrong file name reveals no fetcher', async () => {
  const { namedTo } = team();
  await namedTo('bob');

  safety.is(await namedTo('eve').catch(({ code }: MtError) => code), 'NOT_MEMBER');
  safety.equal(await namedTo('cy', { items: [{ file_name: 'other', manifest_hash: hashOf('plan') }] }), []);
});

test('a guest gets no hints', async () => {
  const { namedTo, makeGuest } = team();
  await namedTo('bob');
  makeGuest('cy');

  safety.equal(await namedTo('cy'), []);
});

const DEPARTURES: Record<string, (scene: ReturnType<typeof team>) => unknown> = {
  'become a guest': ({ makeGuest }) => makeGuest('bob'),
  'left the group': ({ world }) => ok(world.run('bob', 'leave_group', { group_id: 'g' })),
  'logged out': ({ world }) => ok(world.run('bob', 'logout', {})),
};
for (const [what, depart] of Object.entries(DEPARTURES)) {
  test(`a fetcher that has ${what} since its note is not named`, async () => {
    const scene = team();
    await scene.namedTo('bob');
    depart(scene);

    safety.equal(await scene.namedTo('cy'), ['ann']);
  });
}

test('a fetcher that the caller avoids is not named', async () => {
  const { namedTo } = team();
  await namedTo('bob');

  assert.equal(await namedTo('cy', { avoid: [fingerprintOf('bob')] }), ['ann']);
});

test('a holder without a heartbeat is at the site of its logged address', async () => {
  const { world, namedTo } = team({ hasHeartbeat: false });
  const address = addressOf(world.state.users.get('ann')!.daemons.get(fingerprintOf('ann'))!.session!);
  await namedTo('bob');

  assert.equal(await namedTo('cy', {}, siteOf(address.host, [address])), ['ann']);
});

test("a holder's network decides whether it is near, and is in no hint", async () => {
  const { world, hints, reaches } = team();
  const lan = { subnet: '192.168.77.0/24', router: 'office', via_vpn: true };
  reaches.heartbeat(world.session('ann'), { addresses: [] }, 0, lan.subnet, lan);
  const items = [{ file_name: 'plan', manifest_hash: hashOf('plan') }];
  const hintFor = async (user: string, router: string) => {
    const fetch = { group_id: 'g', items, fetch: 1, neighbours: 1, avoid: [], isolated: false };
    const params = { session: world.session(user), ...fetch };
    const call = { fingerprint: fingerprintOf(user), site: lan.subnet, lan: { ...lan, router }, params };
    return (await hints.note(call)).hints[0]!.peers[0]!;
  };

  const named = [await hintFor('bob', 'branch'), await hintFor('cy', 'office')];
  assert.equal(
    named.map(({ peer, near }) => `${peer.user_id} ${near}`),
    ['ann false', 'ann true'],
  );
  safety.not(/office|branch|192\.168\.77/.test(JSON.stringify(named)));
});

test('a site is a public address, or the private subnet of a daemon beside the tracker or behind a proxy', () => {
  const site = (remote: string, ...hosts: string[]) =>
    siteOf(
      remote,
      hosts.map((host) => ({ host, port: 1 })),
    );
  assert.is(site('198.51.100.2', '192.168.1.11'), '198.51.100.2');
  assert.is(site('192.168.1.11', '172.17.0.1', '192.168.1.11'), '192.168.1');
  assert.is(site('127.0.0.1', 'files.example.org', '192.168.1.5'), '192.168.1');
  assert.is(site('172.17.0.1', '10.1.2.3'), '10.1.2');
});

test.run();
