// How the daemons' reports of their networks correct the sites that their observed addresses suggest.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isNear, type Participant, planSources } from '../../../../cluster/node/presence/fetch-plan.ts';
import { allSeenFrom, placeOfCaller, seenFrom, siteOf } from '../../../../cluster/node/presence/sites.ts';

const test = suite('sites');

/** Parses "name observed-address [subnet router [vpn]]". Its own address is in 192.168.1.0/24. */
function daemon(text: string): Participant {
  const [fingerprint, remote, subnet, router, vpn] = text.split(' ') as [string, string, ...string[]];
  const lan = subnet ? { subnet, router: router === '-' ? null : router!, via_vpn: vpn === 'vpn' } : undefined;
  const site = siteOf(remote, [{ host: '192.168.1.9', port: 1 }], lan);
  return { fingerprint, site, lan, isStore: false, isIsolated: false };
}

/** The last daemon asks. The others fetch already, from a holder elsewhere. */
const CASES: [what: string, fetchers: string[], nearParent: string | null][] = [
  ['desks behind a VPN share a site', ['a 100.64.0.2 s1 r1 vpn', 'b 100.64.0.3 s1 r1 vpn'], 'a'],
  ['they do so without a known router', ['a 100.64.0.2 s1 - vpn', 'b 100.64.0.3 s1 r1 vpn'], 'a'],
  ["a VPN's exit address makes no site", ['a 203.0.113.1 s1 r1 vpn', 'b 203.0.113.1 s2 r2 vpn'], null],
  ['a false subnet does not join a public address', ['a 203.0.113.1 s1 r1', 'b 192.0.2.1 203.0.113.1 - vpn'], null],
  ['one subnet behind two routers is two sites', ['a 172.17.0.1 s1 r1', 'b 172.17.0.1 s1 r2'], null],
  ['IPv4 and IPv6 behind one router are one site', ['a 2001:db8:: s1 r1', 'b 203.0.113.1 s1 r1'], 'a'],
  ["an office's VLANs share its line", ['a 203.0.113.1 s1 r1', 'b 203.0.113.1 s2 r2'], 'a'],
  ['a daemon of an earlier release is a neighbour', ['a 203.0.113.1', 'b 203.0.113.1 s1 r1'], 'a'],
  ['it has new daemons as neighbours', ['a 203.0.113.1 s1 r1', 'b 203.0.113.1'], 'a'],
  [
    "behind a carrier's NAT, the own subnet is preferred",
    ['a 203.0.113.1 s1 r1', 'home 203.0.113.1 s2 r2', 'b 203.0.113.1 s1 r1'],
    'a',
  ],
  [
    'a neighbour whose router is unknown keeps its place among the fetchers',
    ['a 203.0.113.1 s1 r1', 'b 203.0.113.1 s1 -', 'c 203.0.113.1 s1 r1'],
    'b',
  ],
  [
    'behind a VPN, it may be a home with the same subnet',
    ['a 100.64.0.2 s1 r1 vpn', 'home 100.64.0.3 s1 - vpn', 'b 100.64.0.4 s1 r1 vpn'],
    'a',
  ],
];
for (const [what, texts, nearParent] of CASES) {
  test(what, () => {
    const fetchers = texts.map(daemon);
    const own = fetchers.at(-1)!;
    const all = allSeenFrom(own, { holders: [daemon('holder 198.51.100.1')], fetchers, others: [] });
    const [parent] = planSources(own, all, 1).peers;
    assert.is(isNear(own, parent!) ? parent!.fingerprint : null, nearParent);
  });
}

test('one fetcher of a network uses its holder, whichever daemons know their router', () => {
  const count = 7;
  for (let known = 0; known < 2 ** count; known++) {
    const [holder, ...fetchers] = Array.from({ length: count }, (_, index) =>
      daemon(`d${index} 203.0.113.1 s1 ${known & (1 << index) ? 'r1' : '-'}`),
    );
    const direct = fetchers.filter((own) => {
      const { peers } = planSources(own, allSeenFrom(own, { holders: [holder!], fetchers, others: [] }), 1);
      return peers[0]!.fingerprint === holder!.fingerprint;
    });
    assert.is(direct.length, 1, `known routers: ${known.toString(2)}`);
  }
});

test('a daemon that has missed another subnet keeps only the neighbours in its own', () => {
  const before = daemon('a 203.0.113.1 s1 r1');
  const own = { ...before, ...placeOfCaller(before, { isolated: true, subnet_only: true }) };
  const peers = ['b 203.0.113.1 s1 r1', 'home 203.0.113.1 s2 r2'].map(daemon);
  assert.equal(
    peers.map((peer) => isNear(own, seenFrom(own, peer))),
    [true, false],
  );
});

test.run();
