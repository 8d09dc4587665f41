// A wire that a test can cut: takes connections at one address and passes them on to another one.
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Address } from '../../codec/ids.ts';
import type { World } from './world.ts';

/** More than any heartbeat. */
const LARGE_BYTES = 8 * 1024;

export class Relay {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isCut = false;
  #onRequest: ((near: Socket, far: Socket) => void) | null = null;
  /** Passed on so far, both ways. */
  bytes = 0;
  connections = 0;
  /** From so many `bytes` on, nothing more arrives. */
  stallsAt = Number.POSITIVE_INFINITY;

  private constructor(to: Address) {
    // A wire holds nothing back.
    const noDelay = true;
    this.#server = createServer({ noDelay }, (near) => {
      if (this.#isCut) return void near.destroy();
      this.connections++;
      const far = connect({ ...to, noDelay });
      near.on('data', ({ length }) => {
        if (length >= LARGE_BYTES) this.#onRequest?.(near, far);
      });
      for (const [one, other] of [
        [near, far],
        [far, near],
      ] as const) {
        this.#sockets.add(one);
        one.on('error', () => {});
        one.on('close', () => {
          this.#sockets.delete(one);
          other.destroy();
        });
        one.on('data', (chunk) => {
          this.bytes += chunk.length;
          if (this.bytes >= this.stallsAt) other.cork();
        });
        one.pipe(other);
      }
    });
  }

  static async open(at: Address, to: Address): Promise<Relay> {
    const relay = new Relay(to);
    await new Promise<void>((resolve, reject) =>
      relay.#server.once('error', reject).listen(at.port, at.host, () => resolve()),
    );
    relay.#server.unref(); // a test that failed forgets to close it
    return relay;
  }

  get isConnected(): boolean {
    return this.#sockets.size > 0;
  }

  /** Ends what is connected, and turns away whoever comes. */
  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Waits for a large request, such as the list of pieces of a large file.
   * @param what gets lost: with the request, the wire is cut; with the answer, all that comes after it on that
   * connection.
   */
  async loses(what: 'request' | 'answer'): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onRequest = (near, far) => {
        this.#onRequest = null;
        if (what === 'request') this.cut();
        else far.unpipe(near).resume();
        resolve();
      };
    });
  }

  /**
   * Holds large requests back, until it is restored.
   * @param onHeld gets what lets one arrive after all. Its answer gets lost, with all that comes after it on that
   * connection.
   */
  holds(onHeld: (passOn: () => void) => void): void {
    this.#onRequest = (near, far) => {
      if (far.writableCorked > 0) return;
      far.cork();
      onHeld(() => far.unpipe(near).resume().uncork());
    };
  }

  /** Passes on what `stallsAt` has held back, and all that follows. */
  endStall(): void {
    this.stallsAt = Number.POSITIVE_INFINITY;
    for (const socket of this.#sockets) while (socket.writableCorked > 0) socket.uncork();
  }

  restore(): void {
    this.#onRequest = null;
    this.stallsAt = Number.POSITIVE_INFINITY;
    this.#isCut = false;
  }

  close(): void {
    this.cut();
    this.#server.close();
  }
}

/**
 * Starts a tracker behind a wire. Its own address is the wire's, so that daemons know no other one.
 * @returns `real`: where it listens.
 */
export async function trackerBehindWire(
  world: World,
  number = 1,
  ...more: string[]
): Promise<{ relay: Relay; real: Address }> {
  const near = world.trackerAddress(number);
  const real = { host: near.host, port: near.port + 1 };
  const relay = await Relay.open(near, real);
  await world.launchTracker(number, '--listen', `${real.host}:${real.port}`, ...more).ready();
  return { relay, real };
}
