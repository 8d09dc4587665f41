// Distinguishes a busy tracker from a dead one. Raft's messages come from the event loop, so one long turn (a large
// command, a slow fsync, a burst of handshakes) would look like a failure and cause an election, which adds to the
// load. A thread therefore watches the loop, and periodically sends the other trackers a byte while it stalls. A frozen
// or vanished tracker sends none, and is replaced as fast as without this.
//
// The signals only delay elections. They acknowledge nothing, so safety does not depend on them.
import type { TLSSocket } from 'node:tls';
import type { Worker } from 'node:worker_threads';
import type { Logger } from 'pino';
import type { TlsIdentity } from '../../../codec/auth/identity.ts';
import type { Address } from '../../../codec/ids.ts';
import { startThread } from '../../../codec/system/process/thread.ts';
import { BUSY_SIGNAL } from '../base/settings.ts';

/** The TLS server name that marks a connection for signals. */
const SERVER_NAME = 'busy.invalid';

/** The start-up data of the thread that signals to other trackers while the event loop is stalled. */
export interface BusyWorkerData {
  /** Its one element changes with each tick of the event loop. */
  readonly ticks: Int32Array;
  readonly tls: { readonly key: string; readonly cert: string; readonly servername: string };
  readonly everyMs: number;
  readonly stallMsMax: number;
}

/** Sends keepalives from a thread while the event loop stalls, so that a busy tracker causes no election. */
export class BusySignals {
  readonly #data: BusyWorkerData;
  readonly #log: Logger;
  /** By tracker number. */
  readonly #accepted = new Map<number, TLSSocket>();
  #worker: Worker | null = null;
  #isClosed = false;

  constructor({ keyPem: key, certPem: cert }: TlsIdentity, log: Logger) {
    const ticks = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.#data = { ticks, tls: { key, cert, servername: SERVER_NAME }, ...BUSY_SIGNAL };
    this.#log = log;
  }

  /** Records that the event loop is running. */
  tick(): void {
    Atomics.add(this.#data.ticks, 0, 1);
  }

  /** Sets the trackers that get signals. The thread starts with the first. */
  sendTo(addresses: readonly Address[]): void {
    if (this.#isClosed || (this.#worker === null && addresses.length === 0)) return;
    this.#worker ??= this.#start();
    this.#worker.postMessage(addresses);
  }

  /** Takes a connection from tracker `number`, if it is one for signals. */
  accept(socket: TLSSocket, number: number, onBusy: () => void): boolean {
    if (socket.servername !== SERVER_NAME) return false;
    this.#accepted.get(number)?.destroy();
    this.#accepted.set(number, socket.on('data', onBusy));
    if (this.#isClosed) socket.destroy();
    return true;
  }

  close(): void {
    this.#isClosed = true;
    void this.#worker?.terminate();
    for (const socket of this.#accepted.values()) socket.destroy();
  }

  #start(): Worker {
    const worker = startThread('busy-worker', import.meta.url, { workerData: this.#data, execArgv: [] });
    worker.on('error', (error) => this.#log.warn({ err: error }, 'the thread for busy signals failed'));
    worker.unref();
    return worker;
  }
}
