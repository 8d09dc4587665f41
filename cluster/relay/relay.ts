// The relay: forwards bytes between two daemons that cannot reach each other. It knows only the cluster's public key.
// The pass that both present authorises them (codec/auth/relay.ts), and their traffic is end-to-end TLS.
import { type KeyObject, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { readRelayFrame, verifyPass, writeRelayFrame } from '../../codec/auth/relay.ts';
import { MtError, toMtError } from '../../codec/errors.ts';
import { type Address, formatAddress } from '../../codec/ids.ts';
import { Admission, type AdmissionLimits } from '../../codec/service/admission.ts';
import type { ClusterClock } from '../../codec/service/cluster-clock.ts';
import type { RelayRateLimiter } from './rates.ts';

/** The time allowed for presenting a valid pass. */
const HELLO_MS_MAX = 5_000;
/** How long the first daemon waits for the second. */
const WAIT_MS_MAX = 10_000;
/** Daemons send a keepalive every second. */
const SILENT_MS_MAX = 30_000;
const LIMITS: AdmissionLimits = { total: 4_096, perAddress: 1_024, strangers: 1_024, strangersPerAddress: 256 };

interface Endpoint {
  readonly socket: Socket;
  readonly side: 0 | 1;
}

export interface RelayOptions {
  readonly clusterKeys: readonly KeyObject[];
  readonly rates: RelayRateLimiter;
  readonly clock: Pick<ClusterClock, 'nowMs'>;
}

export class Relay {
  readonly #options: RelayOptions;
  readonly #server = createServer({ noDelay: true }, (socket) => void this.accept(socket, socket.remoteAddress ?? ''));
  readonly #admission = new Admission(LIMITS);
  readonly #sockets = new Set<Socket>();
  /** The daemons that wait for their peer, by call. */
  readonly #waiting = new Map<string, Endpoint>();
  #acceptedCount = 0;

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  /** Listens on the address, and returns it with the bound port. @throws MtError ADDRESS_IN_USE or INVALID_ARGUMENT */
  async listen({ host, port }: Address): Promise<Address> {
    this.#server.listen(port, host);
    try {
      await once(this.#server, 'listening');
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const where = formatAddress({ host, port });
      if (code === 'EADDRINUSE') throw new MtError('ADDRESS_IN_USE', `Another program already uses ${where}`);
      throw new MtError('INVALID_ARGUMENT', `Cannot listen on ${where} (${code})`);
    }
    return { host, port: (this.#server.address() as AddressInfo).port };
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Accepts a connection from the relay's own port or from a tracker's.
   * @param remoteHost the key for per-address limits.
   */
  async accept(socket: Socket, remoteHost: string): Promise<void> {
    const name = String(this.#acceptedCount++);
    socket.on('error', () => socket.destroy());
    if (!this.#admission.enter(name, remoteHost, () => socket.destroy())) return void socket.destroy();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#admission.leave(name);
    });
    const timer = setTimeout(() => socket.destroy(), HELLO_MS_MAX);
    try {
      const nonce = Uint8Array.from(randomBytes(32));
      writeRelayFrame(socket, 'challenge', { nonce });
      const shown = await readRelayFrame(socket, 'meet');
      const { pass, side } = verifyPass(shown, nonce, this.#options.clusterKeys, this.#options.clock.nowMs());
      clearTimeout(timer);
      if (this.#admission.markAuthenticated(name)) this.#meet(pass.call, pass.user_id, { socket, side });
    } catch (error) {
      clearTimeout(timer);
      socket.destroy();
      if (toMtError(error).code === 'INTERNAL') throw error;
    }
  }

  #meet(call: string, user: string, endpoint: Endpoint): void {
    const other = this.#waiting.get(call);
    if (other && other.side !== endpoint.side && !other.socket.destroyed) {
      this.#waiting.delete(call);
      this.#join(other.socket, endpoint.socket, user);
      return;
    }
    other?.socket.destroy();
    this.#waiting.set(call, endpoint);
    const leave = () => {
      if (this.#waiting.get(call) !== endpoint) return;
      this.#waiting.delete(call);
      endpoint.socket.destroy();
    };
    const timer = setTimeout(leave, WAIT_MS_MAX);
    endpoint.socket.once('close', () => {
      clearTimeout(timer);
      leave();
    });
  }

  #join(first: Socket, other: Socket, user: string): void {
    for (const [from, to] of [
      [first, other],
      [other, first],
    ] as const) {
      writeRelayFrame(from, 'met', {});
      from.setTimeout(SILENT_MS_MAX, () => from.destroy());
      this.#pump(from, to, user);
    }
    first.resume();
    other.resume();
  }

  #pump(from: Socket, to: Socket, user: string): void {
    let isWaiting = false;
    from.on('data', (chunk) => {
      from.pause();
      isWaiting = true;
      this.#options.rates.pass(user, chunk.length, () => {
        isWaiting = false;
        const isTaken = to.write(chunk);
        if (from.destroyed) to.end();
        else if (isTaken) from.resume();
        else to.once('drain', () => from.resume());
      });
    });
    // A paused socket still reports its end, while its last chunk may be waiting for the rate limit.
    from.on('close', (hadError) => {
      if (hadError) to.destroy();
      else if (!isWaiting) to.end();
    });
  }
}
