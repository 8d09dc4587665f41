// Where a daemon listens, and what it tells peers about where it is.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../../../codec/ids.ts';
import { PORT_DEFAULT } from '../../../../../daemon/base/system/listen-defaults.ts';
import { ListenPort } from '../../../../../daemon/network/peer/listen-port.ts';
import { LocalAddresses } from '../../../../../daemon/network/peer/nat/local-addresses.ts';

const test = suite('local addresses');
const at = (host: string, port = 7): Address => ({ host, port });

interface Machine {
  hosts: string[];
  listenPort: Address | null;
  facing: string | null;
  mapped: Address | null;
  /** How often peers had to hear something new, and how often the network was another one. */
  moves: number;
  networks: number;
  opened: number;
}

function localAddresses(listen: Address | null, machine: Partial<Machine> = {}, announce: Address | null = null) {
  const now: Machine = {
    hosts: [],
    listenPort: at('::'),
    facing: null,
    mapped: null,
    moves: 0,
    networks: 0,
    opened: 0,
    ...machine,
  };
  const where = new LocalAddresses({
    listen,
    announce,
    mapped: () => now.mapped,
    listenPort: () => now.listenPort,
    openListenPort: () => now.opened++,
    ownHosts: () => now.hosts,
    hostTowardsTrackers: () => now.facing,
    onNetwork: () => now.networks++,
    onMoved: () => now.moves++,
  });
  const told = () => [where.main, ...where.others].map(formatAddress);
  return { where, now, told };
}

test('every address of the machine is announced, the one towards the trackers first', () => {
  const { where, now, told } = localAddresses(null, { hosts: ['172.17.0.1', '192.0.2.5', '2001:db8::5'] });
  now.facing = '192.0.2.5';
  where.refresh();
  assert.equal(told(), ['192.0.2.5:7', '172.17.0.1:7', '[2001:db8::5]:7']);
  // Another network: told at once. Without a tracker for a moment, what is true stays.
  now.hosts = ['172.17.0.1', '198.51.100.9'];
  now.facing = null;
  const { moves } = now;
  where.refresh();
  assert.is(now.networks, 1);
  assert.is(now.moves, moves + 1);
  assert.equal(told(), ['172.17.0.1:7', '198.51.100.9:7']);
  where.refresh();
  assert.equal([now.networks, now.moves], [1, moves + 1], 'no news');
  where.close();
});

test('the address that the trackers observe is announced too, unless it is a local one', () => {
  const { where, told } = localAddresses(null, { hosts: ['10.0.0.5'] });
  where.setObservedAddress(at('10.0.0.5', 50_000));
  assert.equal(told(), ['10.0.0.5:7']);
  where.setObservedAddress(at('203.0.113.9', 50_000));
  assert.equal(told(), ['10.0.0.5:7', '203.0.113.9:7']);
  where.close();
});

test("a mapped port is announced instead of the router's address with the listening port", () => {
  const { where, now, told } = localAddresses(null, { hosts: ['10.0.0.5', 'fd00::5'] });
  where.setObservedAddress(at('203.0.113.9', 50_000));
  const { moves } = now;
  now.mapped = at('203.0.113.9', 40_007);
  where.refresh();
  assert.is(now.moves, moves + 1);
  assert.equal(told().slice(0, 2), ['10.0.0.5:7', '203.0.113.9:40007']);
  assert.equal(where.external, now.mapped);
  where.close();
});

test('a configured listen address is the only one announced, while the machine has it', () => {
  const { where, now, told } = localAddresses(at('192.0.2.5'), { hosts: ['192.0.2.5', '10.0.0.5'] });
  assert.equal(told(), ['192.0.2.5:7']);
  now.hosts = ['10.0.0.5'];
  now.listenPort = null;
  where.refresh();
  assert.is(now.opened, 1, 'it would listen again if it could');
  where.close();
  const loopback = localAddresses(at('127.0.0.1'), { hosts: ['10.0.0.5'] });
  loopback.where.setObservedAddress(at('203.0.113.9'));
  assert.equal(loopback.told(), ['127.0.0.1:7']);
  loopback.where.close();
});

test('an address from --announce stays first when the local addresses change', () => {
  const { where, now, told } = localAddresses(null, { hosts: ['10.0.0.5'] }, at('home.example', 99));
  now.hosts = ['10.0.0.6'];
  where.refresh();
  assert.equal(told(), ['home.example:99', '10.0.0.6:7']);
  where.close();
});

test('a taken default port is replaced by a free one that is remembered, and a taken chosen port is an error', async () => {
  let kept: number | null = null;
  const taken = new Set([PORT_DEFAULT]);
  const listener = {
    listen: async (host: string | null, port: number) => {
      if (taken.has(port)) throw new MtError('ADDRESS_IN_USE', 'taken');
      return host === '192.0.2.1' ? null : at(host ?? '::', port || 40_000);
    },
  };
  const keptPort = {
    get: () => kept,
    set: (port: number) => {
      kept = port;
    },
  };
  const open = async (listen: Address | null) => {
    const listenPort = new ListenPort(listener, listen, keptPort);
    await listenPort.open();
    return listenPort.address;
  };
  assert.equal(await open(null), at('::', 40_000));
  taken.clear();
  assert.equal(await open(null), at('::', 40_000), 'peers may know it');
  assert.is(await open(at('192.0.2.1', 5)), null, 'not an address of this machine now: no error');
  taken.add(5);
  const refused = await open(at('127.0.0.1', 5)).catch((error: MtError) => error.code);
  assert.is(refused, 'ADDRESS_IN_USE', 'a port that was chosen is not exchanged for another');
});

test.run();
