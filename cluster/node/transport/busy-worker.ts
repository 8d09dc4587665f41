// The thread of busy-signals.ts. It keeps a connection to each other tracker, and writes to them while the main
// thread's event loop stalls.
import { connect, type TLSSocket } from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';
import type { Address } from '../../../codec/ids.ts';
import type { BusyWorkerData } from './busy-signals.ts';

const REDIAL_MS = 1_000;
const SIGNAL = Buffer.of(0);

const { ticks, tls, everyMs, stallMsMax } = workerData as BusyWorkerData;
const sockets = new Map<string, TLSSocket>();
let targets = new Map<string, Address>();
let last = { ticks: 0, atMs: Number.NEGATIVE_INFINITY };

/** Connects to each target. A signal is no secret and nothing is read, so the peer's certificate is not checked. */
function dial(): void {
  for (const [name, socket] of sockets) if (!targets.has(name)) socket.destroy();
  for (const [name, address] of targets) {
    if (sockets.has(name)) continue;
    const socket = connect({ ...address, ...tls, minVersion: 'TLSv1.3', rejectUnauthorized: false });
    socket.on('error', () => {}).on('close', () => sockets.delete(name));
    sockets.set(name, socket.setNoDelay(true).resume());
  }
}

function check(): void {
  const now = { ticks: Atomics.load(ticks, 0), atMs: performance.now() };
  if (now.ticks !== last.ticks) last = now;
  else if (now.atMs - last.atMs <= stallMsMax) {
    for (const socket of sockets.values()) if (socket.writableLength === 0) socket.write(SIGNAL);
  }
}

parentPort!.on('message', (addresses: Address[]) => {
  targets = new Map(addresses.map((address) => [`${address.host} ${address.port}`, address]));
  dial();
});
setInterval(dial, REDIAL_MS);
setInterval(check, everyMs);
