// The address of a server on a computer that lists Docker's bridge and a VPN before its local network.
import { execFileSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import type { World } from '../../harness/world.ts';

const test = suite("the server's address");
const LAN = '192.168.1.5';

/** The member's computer is on the local network, and has no route to the other two. */
function run(name: string, body: (server: Computer, member: Computer, world: World) => Promise<void>): void {
  const connect = (server: string, member: string): void => {
    const script = `ip link add docker0 type bridge; ip link add zt0 type veth peer name guest
      ip link set guest master docker0 up; ip link add eth0 type veth peer name eth0 netns ${member}
      ip addr add 172.17.0.1/16 dev docker0; ip addr add 10.147.0.5/24 dev zt0; ip addr add ${LAN}/24 dev eth0
      for name in docker0 zt0 eth0; do ip link set $name up; done
      ip -n ${member} addr add 192.168.1.6/24 dev eth0; ip -n ${member} link set eth0 up
      ip route add default via 192.168.1.1
      until [ $(ip -o link | grep -c 'state UP') = 4 ]; do sleep 0.05; done`;
    execFileSync('ip', ['netns', 'exec', server, 'sh', '-ec', script], { timeout: 60_000 });
  };
  testOrSkip(test, name, netnsRefusal(), () =>
    withNetns([], (server) =>
      withNetns([], (member) => {
        connect(server, member);
        return withComputers((add, world) => body(add('server', server), add('member', member), world))();
      }),
    ),
  );
}

async function inviteAndJoin(server: Computer, member: Computer): Promise<void> {
  await server.ok('create_user', 'ann', 'correct horse');
  await server.ok('login', 'ann', 'correct horse');
  await server.ok('create_group', 'lab', '--team');
  const { code } = await server.ok<{ code: string }>('invite', 'lab');
  await member.ok('join', code, 'bob', 'correct horse');
}

run("a new server takes the default route's address, and names the others", async (server, member) => {
  await server.ok('server', 'start');

  const { url, other_addresses } = await server.status();
  assert.equal({ url, other_addresses }, { url: `https://${LAN}:8443`, other_addresses: ['10.147.0.5'] });
  assert.match(await server.text('server', 'status'), /--url\s+https:\/\/10\.147\.0\.5:8443/);
  await inviteAndJoin(server, member);
});

run("an upgraded server keeps a bridge's address, and its advice lets a member join", async (server, member, world) => {
  world.bins = unpackRelease('0.10.0', world.dir);
  await server.ok('server', 'start');
  await server.ok('server', 'stop');
  world.bins = BINS;
  await server.ok('server', 'start');

  const { url, warnings } = await server.status();
  assert.is(url, 'https://172.17.0.1:8443');
  const advice = warnings.find(({ code }) => code === 'ADDRESS_INTERNAL')!.message;
  await server.ok('server', 'stop');
  await server.ok('server', 'start', ...advice.split(' ').slice(-2));
  await inviteAndJoin(server, member);
});

test.run();
