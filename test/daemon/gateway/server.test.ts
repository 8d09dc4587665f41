// The time limits of the gateway's listener, with real sockets and a clock that the test advances.
import { once } from 'node:events';
import { connect } from 'node:net';
import { mock } from 'node:test';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Exchange } from '../../../daemon/gateway/http/exchange.ts';
import { TIMES } from '../../../daemon/gateway/http/limits.ts';
import { HttpServer } from '../../../daemon/gateway/http/server.ts';

const test = suite("the gateway's listener");
test.after.each(() => mock.reset());

test('a client that takes no bytes is cut off after the send timeout, and one that waits for an answer is not', async () => {
  let nowMs = 0;
  mock.method(performance, 'now', () => nowMs);
  mock.timers.enable({ apis: ['setTimeout'] });
  const checkAfter = (ms: number) => {
    nowMs += ms;
    mock.timers.tick(2_000);
  };
  const server = new HttpServer({ certificate: null, proxies: [], log: pino({ enabled: false }) });
  let arrival = Promise.withResolvers<Exchange>();
  server.serve(async (exchange) => arrival.resolve(exchange));
  const port = await server.listen('127.0.0.1', 0);
  const request = async () => {
    arrival = Promise.withResolvers();
    const client = connect(port, '127.0.0.1').on('error', () => {});
    client.unref().write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    return await arrival.promise;
  };
  try {
    const [stalled, waiting] = [await request(), await request()];
    const cut = () => [stalled, waiting].map(({ request }) => request.socket.destroyed);
    // More than the kernel buffers.
    stalled.response.write(Buffer.alloc(64 << 20));
    checkAfter(0);
    checkAfter(TIMES.sendMs);
    assert.equal(cut(), [false, false]);
    checkAfter(1);
    assert.equal(cut(), [true, false]);
    await once(stalled.signal, 'abort');
  } finally {
    server.close();
  }
});

test('a slow body is cut off, unless the gateway is the one that does not read', async () => {
  let nowMs = 0;
  mock.method(performance, 'now', () => nowMs);
  mock.timers.enable({ apis: ['setTimeout'] });
  const server = new HttpServer({ certificate: null, proxies: [], log: pino({ enabled: false }) });
  const arrival = Promise.withResolvers<Exchange>();
  server.serve(async (exchange) => arrival.resolve(exchange));
  const client = connect(await server.listen('127.0.0.1', 0), '127.0.0.1').on('error', () => {});
  client.unref().write('PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\npart');
  try {
    const { request } = await arrival.promise;
    await once(request, 'readable');
    const isCutAfterWindow = () => {
      nowMs += TIMES.bodyWindowMs + 1;
      mock.timers.tick(2_000);
      return request.socket.destroyed;
    };
    assert.is(isCutAfterWindow(), false);
    request.read();
    assert.is(isCutAfterWindow(), true);
  } finally {
    server.close();
  }
});

test.run();
