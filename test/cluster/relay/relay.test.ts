// A relay in this process: two keys with a pass meet, at the rate that was set; a stranger gets its challenge and
// nothing more.

import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RelayRateLimiter, TURN_BYTES_MAX } from '../../../cluster/relay/rates.ts';
import { Relay } from '../../../cluster/relay/relay.ts';
import { fingerprintOf } from '../../../codec/auth/identity.ts';
import {
  PASS_TTL_MS,
  readRelayFrame,
  signPass,
  signRelayChallenge,
  writeRelayFrame,
} from '../../../codec/auth/relay.ts';
import type { Address } from '../../../codec/ids.ts';
import { ClusterClock } from '../../../codec/service/cluster-clock.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { withClock } from '../../harness/mock-clock.ts';

const test = suite('relay');
const key = () => generateKeyPairSync('ed25519').privateKey;
const cluster = key();
const ann = key();
const bob = key();
const RATE = 1_000_000;

async function meet(at: Address, own: KeyObject, pass: Uint8Array): Promise<Socket> {
  const socket = connect(at.port, at.host);
  const { nonce } = await readRelayFrame(socket, 'challenge');
  writeRelayFrame(socket, 'meet', signRelayChallenge(pass, nonce, own));
  await readRelayFrame(socket, 'met');
  return socket;
}

test('the relay connects only the two holders of a valid pass, at the configured rate', async () => {
  const rates = new RelayRateLimiter({ all: RATE, perUser: 0 });
  const clock = new ClusterClock();
  clock.recordSample(Date.now() + HOUR_MS);
  const relay = new Relay({ clusterKeys: [createPublicKey(cluster)], rates, clock });
  const at = await relay.listen({ host: '127.0.0.1', port: 0 });
  const between: [string, string] = [fingerprintOf(bob), fingerprintOf(ann)];
  const passOf = (expires_at: number) =>
    signPass({ call: 'a'.repeat(32), user_id: 'bob', between, expires_at }, cluster);
  // By the cluster's clock: the relay's own is an hour slow.
  const pass = passOf(Date.now() + HOUR_MS + PASS_TTL_MS);
  try {
    const stranger = await meet(at, key(), pass).catch((error: { code: string }) => error.code);
    assert.is(stranger, 'CLOSED');
    const late = await meet(at, bob, passOf(Date.now() + HOUR_MS / 2)).catch((error: { code: string }) => error.code);
    assert.is(late, 'CLOSED');
    const [one, other] = await Promise.all([meet(at, bob, pass), meet(at, ann, pass)]);
    const content = randomBytes(RATE / 2);
    const beganAtMs = performance.now();
    one.end(content);
    const chunks: Buffer[] = [];
    for await (const chunk of other) chunks.push(chunk as Buffer);
    assert.ok(Buffer.concat(chunks).equals(content));
    // Half a second's worth, less one chunk that goes first.
    assert.ok(performance.now() - beganAtMs > 300);
  } finally {
    relay.close();
  }
});

test('without a rate limit, one turn of the event loop still forwards a bounded number of bytes', async () => {
  const rates = new RelayRateLimiter({ all: 0, perUser: 0 });
  const passed: number[] = [];
  for (let chunk = 0; chunk < 12; chunk++) rates.pass(`user${chunk % 3}`, TURN_BYTES_MAX / 4, () => passed.push(chunk));
  for (const count of [4, 8, 12]) {
    await nextTurn();
    assert.is(passed.length, count);
  }
});

/**
 * Each user sends one chunk after the other, as a connection does.
 * @returns the bytes that each has sent in a second.
 */
async function ratesOf(
  rates: RelayRateLimiter,
  users: readonly string[],
  elapse: (ms: number) => void,
): Promise<number[]> {
  const chunk = 65_536;
  const sent = users.map(() => 0);
  users.forEach(async (user, i) => {
    for (; sent[i]! < 100 * RATE; sent[i]! += chunk) await new Promise<void>((go) => rates.pass(user, chunk, go));
  });
  for (let ms = 0; ms < 1_000; ms++) {
    elapse(1);
    await nextTurn();
  }
  return [...sent];
}

for (const [what, limits, users] of [
  ['one connection has all of a high rate', { all: 20 * RATE, perUser: 0 }, ['ann']],
  ['two users have half of it each', { all: 40 * RATE, perUser: 0 }, ['ann', 'bob']],
  ['each user has a rate of their own', { all: 0, perUser: 20 * RATE }, ['ann', 'bob']],
] as const) {
  test(
    what,
    withClock(async (elapse) => {
      for (const rate of await ratesOf(new RelayRateLimiter(limits), users, elapse))
        assert.ok(rate > 19 * RATE && rate < 21 * RATE, `${rate}`);
    }),
  );
}

test.run();
