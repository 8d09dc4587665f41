// Ports of 127.0.0.1 that nobody else takes while this process lives, also when a program of ours is down for a while.
// Several test files run at once, so each has blocks of its own: whoever listens at the first port of a block owns the
// rest.
import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';

const HOST = '127.0.0.1';
/** Below the range that the system gives to outgoing connections. */
const PORT_MIN = 10_000;
const PORT_MAX = 32_000;
const BLOCK_SIZE = 50;

const own: number[] = [];

/** All different, and different at each call. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = own.shift();
    if (port === undefined) own.push(...(await takeBlock()));
    else if (await isFree(port)) ports.push(port);
  }
  return ports;
}

async function takeBlock(): Promise<number[]> {
  for (;;) {
    const first = PORT_MIN + BLOCK_SIZE * randomInt((PORT_MAX - PORT_MIN) / BLOCK_SIZE);
    const server = await listen(first);
    server?.unref();
    if (server) return Array.from({ length: BLOCK_SIZE - 1 }, (_, at) => first + at + 1);
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server) await new Promise((resolve) => server.close(resolve));
  return server !== null;
}

function listen(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen(port, HOST, () => resolve(server));
  });
}
