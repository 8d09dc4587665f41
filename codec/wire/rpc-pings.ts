// The pings of one RPC connection. A pong repeats its ping, except that one number requests the other side's clock,
// which tells the delays of the two directions apart. Pongs come in the order of their pings.
import { decodeCbor, encodeCbor } from './cbor.ts';
import { idSchema } from './rpc-wire.ts';

const KEEPALIVE = encodeCbor([0]);
/** No program that counts its pings reaches this number. */
const CLOCK_REQUEST = encodeCbor([0xffff_ffff]);
/** A clock's first value, so that it differs from a keepalive. */
const CLOCK_MS_MIN = 1;
/** A side that leaves this many clock requests unanswered gets no more. */
const UNANSWERED_MAX = 32;

/** Receives the other side's clock, in ms from an arbitrary origin; null if the pong has none. */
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
    this.#listeners.shift()!(payload.equals(CLOCK_REQUEST) ? null : remoteMs);
  }
}
