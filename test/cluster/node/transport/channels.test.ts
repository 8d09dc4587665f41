// Channels between two trackers while timers stand still: what happens here waits for no backoff.
import { mock } from 'node:test';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CONNECTIONS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { Channels, type ChannelsHost } from '../../../../cluster/node/transport/channels.ts';
import { clusterKeyOf, type Listener, listen, makeIdentity } from '../../../../cluster/node/transport/tls.ts';
import { makeClusterKeyPem, parseClusterKeyPem } from '../../../../codec/auth/identity.ts';
import { freePorts } from '../../../harness/free-ports.ts';

const test = suite('links');
const key = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
const WAIT_MS_MAX = 60_000;

/** As `until`, but needs no timer. */
async function turnsUntil(what: string, condition: () => boolean): Promise<void> {
  const deadline = performance.now() + WAIT_MS_MAX;
  while (!condition()) {
    assert.ok(performance.now() < deadline, `in vain: ${what}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Tracker `number`, its channels only. */
async function endOf(number: number, ports: readonly number[]) {
  const identity = await makeIdentity(key, number);
  const log = pino({ level: 'silent' });
  const hello = () => ({ role: 'tracker', number, incarnation: `${number}`.repeat(32), cluster_id: null }) as const;
  const host: ChannelsHost = {
    onMessage: () => {},
    onProposals: () => {},
    onOutcomes: () => {},
    onUp: () => {},
    onDown: () => {},
    channelHandlers: () => assert.unreachable() as never,
    attachment: () => null,
    onInternalError: (error) => {
      throw error;
    },
  };
  const channels = new Channels({ identity, key, log, hello }, host);
  let listener: Listener | null = null;
  return {
    channels,
    open: async () => {
      const address = { host: '127.0.0.1', port: ports[number - 1]! };
      listener = await listen(address, identity, key, CONNECTIONS_DEFAULT, (socket, role) => {
        if (role.role === 'tracker') channels.accept(socket, role.number);
      });
    },
    dial: (other: number) => channels.setPeers(new Map([[other, { host: '127.0.0.1', port: ports[other - 1]! }]])),
    close: async () => {
      channels.close();
      await listener?.close();
    },
  };
}

test('a tracker that comes back is dialled when it dials, whatever is left of a backoff', async () => {
  const ports = await freePorts(2);
  const stays = await endOf(1, ports);
  const returns = await endOf(2, ports);
  await stays.open();
  mock.timers.enable({ apis: ['setTimeout'] });
  try {
    stays.dial(2);
    await turnsUntil('nobody is there', () => stays.channels.byNumber(2)!.problem !== '');
    await returns.open();
    returns.dial(1);
    await turnsUntil('one way', () => returns.channels.byNumber(1)!.rpc !== null);
    await turnsUntil('the other way', () => stays.channels.byNumber(2)!.rpc !== null);
  } finally {
    mock.timers.reset();
    await Promise.all([stays.close(), returns.close()]);
  }
});

test.run();
