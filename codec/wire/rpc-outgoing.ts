// The client half of an RPC connection: ids, deadlines, cancellation, events and responses of pending calls. It sends
// through one function and never touches the socket. The connection's owner reports when it has closed.

import { MtError, toMtError } from '../errors.ts';
import { RPC_PAYLOAD_BYTES_MAX } from '../limits.ts';
import { checkSchema, decodeCbor, encodeCbor } from './cbor.ts';
import { lenient } from './lenient.ts';
import type { CallOptions, Method, Schema } from './rpc-types.ts';
import { errorSchema, idAndValueSchema, TIMER_MS_MAX, tooLarge } from './rpc-wire.ts';

interface PendingCall {
  readonly name: string;
  readonly result: Schema;
  readonly event: Schema | undefined;
  readonly onEvent: ((item: never) => void) | undefined;
  readonly settle: (error: MtError | null, value?: unknown) => void;
}

export class OutgoingCalls {
  readonly #send: (type: 'call' | 'cancel', payload: Uint8Array) => void;
  /** The most CBOR items in a reply or event. */
  readonly #itemsMax: number;
  readonly #pending = new Map<number, PendingCall>();
  #nextId = 1;

  constructor(send: (type: 'call' | 'cancel', payload: Uint8Array) => void, itemsMax: number) {
    this.#send = send;
    this.#itemsMax = itemsMax;
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Sends a call, and resolves with its result.
   * @throws MtError the remote error; TIMEOUT, CANCELLED or CLOSED if the outcome is unknown.
   */
  call(name: string, method: Method, params: unknown, options: CallOptions<never>): Promise<unknown> {
    const { graceMs = 0, signal, onEvent } = options;
    const timeoutMs = Math.min(Math.ceil(options.timeoutMs ?? 0), TIMER_MS_MAX);
    if (signal?.aborted) return Promise.reject(new MtError('CANCELLED', `${name} was cancelled`));
    if (timeoutMs < 0) return Promise.reject(new MtError('TIMEOUT', `No time was left for ${name}`));

    const id = this.#nextId++;
    const payload = encodeCbor([id, name, withoutUnset(params), timeoutMs]);
    if (payload.length > RPC_PAYLOAD_BYTES_MAX) {
      return Promise.reject(tooLarge(`${name} request`, payload.length, RPC_PAYLOAD_BYTES_MAX));
    }

    return new Promise((resolve, reject) => {
      let timer: NodeJS.Timeout | undefined;
      const giveUp = (error: MtError) => {
        this.#send('cancel', encodeCbor([id]));
        this.#pending.get(id)?.settle(error);
      };
      const onAbort = () => giveUp(new MtError('CANCELLED', `${name} was cancelled`));
      this.#pending.set(id, {
        name,
        result: lenient(method.result),
        event: method.event && lenient(method.event),
        onEvent,
        settle: (error, value) => {
          this.#pending.delete(id);
          clearTimeout(timer);
          signal?.removeEventListener('abort', onAbort);
          if (error) reject(error);
          else resolve(value);
        },
      });

      if (timeoutMs > 0) {
        timer = setTimeout(
          () => giveUp(new MtError('TIMEOUT', `${name} got no answer within ${timeoutMs} ms`)),
          Math.min(timeoutMs + graceMs, TIMER_MS_MAX),
        );
      }
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#send('call', payload);
    });
  }

  /**
   * Handles a `reply` frame. A result of the wrong shape fails only its call.
   * @throws MtError for a malformed frame, which closes the connection.
   */
  onReply(payload: Buffer): void {
    const [id, value] = decodeCbor(payload, idAndValueSchema, 'reply', this.#itemsMax);
    const call = this.#pending.get(id);
    if (!call) return; // the reply arrived after the caller gave up
    try {
      call.settle(null, checkSchema(value, call.result, `${call.name} reply`));
    } catch (error) {
      call.settle(toMtError(error));
    }
  }

  /**
   * Handles an `error` frame.
   * @throws MtError for a malformed frame.
   */
  onError(payload: Buffer): void {
    const [id, wire] = decodeCbor(payload, errorSchema, 'error');
    this.#pending.get(id)?.settle(MtError.fromWire(wire));
  }

  /**
   * Handles an `event` frame. An item of the wrong shape fails only its call.
   * @throws MtError for a malformed frame.
   */
  onEvent(payload: Buffer): void {
    const [id, value] = decodeCbor(payload, idAndValueSchema, 'event', this.#itemsMax);
    const call = this.#pending.get(id);
    if (!call?.event) return;
    let item: unknown;
    try {
      item = checkSchema(value, call.event, `${call.name} event`);
    } catch (error) {
      this.#send('cancel', encodeCbor([id]));
      return call.settle(toMtError(error));
    }
    call.onEvent?.(item as never);
  }

  /** Fails all pending calls when the connection has closed. */
  failAll(error: MtError): void {
    for (const call of [...this.#pending.values()]) call.settle(error);
  }
}

/** Leaves out the fields that are undefined. CBOR would carry their names, and a strict schema would refuse those. */
function withoutUnset(params: unknown): unknown {
  if (params?.constructor !== Object || !Object.values(params).includes(undefined)) return params;
  return Object.fromEntries(Object.entries(params).filter(([, value]) => value !== undefined));
}
