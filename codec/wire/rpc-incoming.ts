// The server half of an RPC connection: scheduling, deadlines, cancellation and event streams of incoming calls. It
// sends through one function and never touches the socket. The connection's owner polls its load.

import { withCause } from '../causes/causes.ts';
import { MtError, toMtError } from '../errors.ts';
import {
  RPC_IN_FLIGHT_MAX,
  RPC_RUNNING_MAX,
  RPC_STREAMS_MAX,
  RPC_WAITING_BYTES_ALL_MAX,
  RPC_WAITING_BYTES_MAX,
} from '../limits.ts';
import { checkSchema, decodeCbor, encodeCbor } from './cbor.ts';
import type { FairCalls, Lane } from './fair-calls.ts';
import { lenient } from './lenient.ts';
import type { Api, Handlers, Method } from './rpc-types.ts';
import { callSchema, encodeRpcError, idSchema, TIMER_MS_MAX, tooLarge } from './rpc-wire.ts';

export interface IncomingOptions {
  readonly serves: Api | undefined;
  readonly handlers: Handlers<Api> | undefined;
  readonly fairCalls: FairCalls | undefined;
  readonly strictParams: boolean;
  /** The largest reply or event in bytes. */
  readonly valueMax: number;
  /** Sends a frame. Returns false under backpressure. */
  readonly send: (type: 'reply' | 'error' | 'event', payload: Uint8Array) => boolean;
  /** Runs work that handles the peer's input. An error in it closes the connection. */
  readonly guarded: (work: () => void) => void;
  /** Called when the load has decreased. */
  readonly onLoadDecreased: () => void;
  /** Reports a handler's unexpected error for the log. The other side only gets INTERNAL. */
  readonly onHandlerError: (cause: unknown) => void;
}

interface Call {
  readonly id: number;
  readonly name: string;
  readonly raw: unknown;
  readonly timeoutMs: number;
  /** Releases the call's place in the scheduler. */
  readonly done: () => void;
}

export class IncomingCalls {
  readonly #options: IncomingOptions;
  readonly #serving = new Map<number, AbortController>();
  readonly #lane: Lane | null;
  /** The ids of calls that were cancelled while queued. */
  readonly #cancelled = new Set<number>();
  /** The number of running event streams. They may last for hours, so they have their own limit. */
  #streams = 0;
  #isOver = false;

  constructor(options: IncomingOptions) {
    this.#options = options;
    this.#lane = options.fairCalls?.lane(() => this.#atWork < RPC_RUNNING_MAX) ?? null;
  }

  /** Whether the running and queued calls have reached a limit, so that reading should pause. Streams do not count. */
  get isFull(): boolean {
    const lane = this.#lane;
    if (this.#atWork + (lane?.waiting ?? 0) >= RPC_IN_FLIGHT_MAX) return true;
    if (!lane || lane.waitingBytes === 0) return false;
    const all = this.#options.fairCalls!.waitingBytes;
    return lane.waitingBytes > RPC_WAITING_BYTES_MAX || all > RPC_WAITING_BYTES_ALL_MAX;
  }

  get #atWork(): number {
    return this.#serving.size - this.#streams;
  }

  /**
   * Handles a `call` frame. Under fair scheduling the call is queued, and a malformed frame closes the connection when
   * it is dequeued.
   * @throws MtError for a malformed frame.
   */
  onCall(payload: Buffer): void {
    const lane = this.#lane;
    if (!lane) return this.#begin(payload, () => {});
    let isNow = true;
    let copy = payload;
    lane.push((done) => {
      if (isNow) return this.#begin(payload, done);
      this.#options.guarded(() => this.#begin(copy, done));
      if (lane.waiting === 0) this.#cancelled.clear();
      this.#options.onLoadDecreased();
    }, payload.length);
    isNow = false;
    // The payload is valid only as long as its chunk, so a queued call needs a copy.
    if (lane.waiting > 0) copy = Buffer.from(payload);
  }

  /**
   * Handles a `cancel` frame.
   * @throws MtError for a malformed frame.
   */
  onCancel(payload: Buffer): void {
    const [id] = decodeCbor(payload, idSchema, 'cancel');
    const serving = this.#serving.get(id);
    if (serving) serving.abort(new MtError('CANCELLED', 'The request was cancelled'));
    else if (this.#lane && this.#lane.waiting > 0) this.#cancelled.add(id);
  }

  /** Aborts all handlers when the connection has closed. No call is started and no result is sent afterwards. */
  abortAll(error: MtError): void {
    this.#isOver = true;
    for (const controller of this.#serving.values()) controller.abort(error);
    this.#serving.clear();
    this.#lane?.close();
  }

  #begin(payload: Buffer, done: () => void): void {
    let isServed = false;
    try {
      isServed = this.#tryBegin(payload, done);
    } finally {
      if (!isServed) done();
    }
  }

  /**
   * Decodes a call, and starts its handler or refuses the call.
   * @returns whether a handler was started.
   */
  #tryBegin(payload: Buffer, done: () => void): boolean {
    if (this.#isOver) return false;
    const [id, name, params, timeoutMs] = decodeCbor(payload, callSchema, 'call');
    if (this.#cancelled.delete(id)) {
      this.#refuse(id, new MtError('CANCELLED', 'The request was cancelled'));
      return false;
    }
    const { serves } = this.#options;
    const method = serves && Object.hasOwn(serves, name) ? serves[name] : undefined;
    if (!method) {
      this.#refuse(id, new MtError('PROTOCOL', withCause('There is no method of that name here', 'unknown_method')));
      return false;
    }
    if (this.#serving.has(id)) throw new MtError('PROTOCOL', 'a call id was used twice');
    if (method.event && this.#streams >= RPC_STREAMS_MAX) {
      this.#refuse(id, new MtError('OVERLOADED', `At most ${RPC_STREAMS_MAX} streams on one connection`));
      return false;
    }
    const controller = new AbortController();
    this.#serving.set(id, controller);
    const call = { id, name, raw: params, timeoutMs: Math.min(timeoutMs, TIMER_MS_MAX), done };
    void this.#serve(method, call, controller);
    return true;
  }

  async #serve(method: Method, { id, name, raw, timeoutMs, done }: Call, abort: AbortController): Promise<void> {
    const timer =
      timeoutMs > 0
        ? setTimeout(() => abort.abort(new MtError('TIMEOUT', `${name} took longer than ${timeoutMs} ms`)), timeoutMs)
        : undefined;
    if (method.event) this.#streams++;

    try {
      const { strictParams, handlers } = this.#options;
      const schema = strictParams ? method.params : lenient(method.params);
      const params = checkSchema(raw, schema, `${name} request`);
      const emit = (item: never) => this.#serving.has(id) && this.#respond('event', id, name, item);
      const handler = handlers![name]!;
      const result = await handler(params, { signal: abort.signal, timeoutMs, emit });
      if (this.#serving.has(id)) this.#respond('reply', id, name, result);
    } catch (error) {
      this.#refuse(id, toMtError(error));
    } finally {
      clearTimeout(timer);
      if (method.event) this.#streams--;
      this.#serving.delete(id);
      done();
      this.#lane?.wake();
      this.#options.onLoadDecreased();
    }
  }

  /**
   * Sends a reply or an event.
   * @throws MtError TOO_LARGE for an oversized value, since sending it would close the whole connection.
   */
  #respond(type: 'event' | 'reply', id: number, name: string, value: unknown): boolean {
    const payload = encodeCbor([id, value]);
    if (payload.length > this.#options.valueMax) {
      throw tooLarge(`${name} ${type}`, payload.length, this.#options.valueMax);
    }
    return this.#options.send(type, payload);
  }

  #refuse(id: number, error: MtError): void {
    if (error.cause && error.code === 'INTERNAL') this.#options.onHandlerError(error.cause);
    this.#options.send('error', encodeRpcError(id, error));
  }
}
