// The pings of one RPC connection. `ping [0]` is a keepalive, and its pong repeats it. `ping [1]` requests the other
// side's clock, which tells the delays of the two directions apart. Releases up to 0.10.0 repeat that ping too, so a
// clock begins at 2. Pongs come in the order of their pings.
import { decodeCbor, encodeCbor } from './cbor.ts';
import { idSchema } from './rpc-wire.ts';

const KEEPALIVE = encodeCbor([0]);
const CLOCK_REQUEST = encodeCbor([1]);
const CLOCK_MS_MIN = 2;
/** A side that leaves this many clock requests unanswered gets no more. */
const UNANSWERED_MAX = 32;

/** Receives the other side's clock, in ms from an arbitrary origin; null from an earlier release. */
export type PongListener = (remoteMs: number | null) => void;

export class Pings {
  readonly #send: (type: 'ping' | 'pong', payload: Uint8Array) => void;
  readonly #originMs = performance.now();
  readonly #listeners: PongListener[] = [];

  constructor(send: (type: 'ping' | 'pong', payload: Uint8Array) => void) {
    this.#send = send;
  }

  ping(onPong?: PongListener): void {
    if (onPong && this.#listeners.length >= UNANSWERED_MAX) return;
    if (onPong) this.#listeners.push(onPong);
    this.#send('ping', onPong ? CLOCK_REQUEST : KEEPALIVE);
  }

  onPing(payload: Buffer): void {
    if (!payload.equals(CLOCK_REQUEST)) return this.#send('pong', payload);
    this.#send('pong', encodeCbor([CLOCK_MS_MIN + Math.round(performance.now() - this.#originMs)]));
  }

  /** @throws MtError PROTOCOL if a clock is due, and the payload is no number. */
  onPong(payload: Buffer): void {
    if (this.#listeners.length === 0 || payload.equals(KEEPALIVE)) return;
    const [remoteMs] = decodeCbor(payload, idSchema, 'pong');
    this.#listeners.shift()!(remoteMs >= CLOCK_MS_MIN ? remoteMs : null);
  }
}
