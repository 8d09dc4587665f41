// What a daemon asks of the router, and which answers it believes. The router is a small real one on loopback.

import { randomInt } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { once } from 'node:events';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PortMapping } from '../../../../../daemon/network/peer/nat/port-mapping.ts';
import { loopbackHost } from '../../../../harness/loopback.ts';
import { type RouterOptions, serveMapping } from '../../../../harness/nat-pmp.ts';
import { until } from '../../../../harness/until.ts';

const test = suite('port mapping');
const OUTSIDE = '203.0.113.9';

interface Scene {
  readonly mapping: PortMapping;
  readonly router: Socket;
  readonly asked: { port: number; outside: number; seconds: number }[];
}

async function withRouter(options: Partial<RouterOptions>, body: (scene: Scene) => Promise<void>): Promise<void> {
  const host = loopbackHost(`127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`);
  const asked: Scene['asked'] = [];
  const router: Socket = await serveMapping({ host, outside: OUTSIDE, onMap: (one) => asked.push(one), ...options });
  const mapping = new PortMapping({ listenPort: () => ({ host: '::', port: 18_000 }), gateway: async () => host });
  try {
    await body({ mapping, asked, router });
  } finally {
    await mapping.close();
    router.close();
  }
}

test('a mapping is requested, renewed before it expires, and released on close', async () => {
  await withRouter({ lifeMax: 2 }, async ({ mapping, asked }) => {
    await until('it is granted', () => mapping.address !== null);
    assert.equal([mapping.address, mapping.problem], [{ host: OUTSIDE, port: 18_000 }, null]);
    await until('it is renewed', () => asked.length > 2 && mapping.address !== null);
    await mapping.close();
    await until('it is given back', () => asked.at(-1)!.seconds === 0);
    assert.equal(asked.at(-1), { port: 18_000, outside: 0, seconds: 0 });
  });
});

test('the external port that the router assigns is the one announced', async () => {
  const elsewhere = (question: Buffer, right: Buffer) => {
    if (question[1] === 2) right.writeUInt16BE(40_007, 10);
    return [right];
  };
  await withRouter({ answer: elsewhere }, async ({ mapping }) => {
    await until('it is granted', () => mapping.address !== null);
    assert.equal(mapping.address, { host: OUTSIDE, port: 40_007 });
  });
});

test('malformed or unrelated answers from the router are ignored', async () => {
  const noisy = (question: Buffer, right: Buffer) => {
    const version = Buffer.from(right);
    const operation = Buffer.from(right);
    const port = Buffer.from(right);
    version[0] = 2;
    operation[1] = 131;
    if (question[1] === 2) port.writeUInt16BE(22, 8);
    return [Buffer.alloc(0), right.subarray(0, 9), version, operation, ...(question[1] === 2 ? [port] : []), right];
  };
  await withRouter({ answer: noisy }, async ({ mapping }) => {
    await until('it is granted', () => mapping.address !== null);
    assert.equal(mapping.address, { host: OUTSIDE, port: 18_000 });
  });
});

for (const [what, options, why] of [
  ['a refusal', { answer: () => [Buffer.from([0, 128, 0, 2, 0, 0, 0, 9])] }, /switched off/],
  ['an address that nobody can dial', { outside: '127.0.0.1' }, /127\.0\.0\.1/],
  ['no time at all', { lifeMax: 0 }, /granted nothing/],
] as const) {
  test(`${what} is reported as a problem, and no address is announced`, () =>
    withRouter(options, async ({ mapping }) => {
      await until('there is a problem', () => mapping.problem !== null);
      assert.match(mapping.problem!, why);
      assert.is(mapping.address, null);
    }));
}

test('another network: the new router is asked, and what the old one granted ends', async () => {
  let isRefused = false;
  const refusing = (_: Buffer, right: Buffer) => [isRefused ? Buffer.from([0, right[1]!, 0, 2, 0, 0, 0, 9]) : right];
  await withRouter({ answer: refusing }, async ({ mapping }) => {
    await until('it is granted', () => mapping.address !== null);
    isRefused = true;
    mapping.onNetwork();
    await until('it has ended', () => mapping.address === null);
    isRefused = false;
    mapping.onNetwork();
    await until('it is granted again', () => mapping.address !== null && mapping.problem === null);
  });
});

test('without a router, it says so', async () => {
  const mapping = new PortMapping({ listenPort: () => ({ host: '::', port: 1 }), gateway: async () => null });
  await until('there is a problem', () => mapping.problem !== null);
  await mapping.close();
});

test('the stop does not go on asking a router that is silent', async () => {
  await withRouter({}, async ({ mapping, router }) => {
    await once(router.removeAllListeners('message'), 'message');
    let repeats = 0;
    router.on('message', () => repeats++);
    await mapping.close();
    assert.ok(repeats <= 1, `it asked ${repeats} more times`);
  });
});

test.run();
