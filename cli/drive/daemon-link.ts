// The drive's connections to the daemon. No wait outlasts the timeout because the daemon or the trackers are silent,
// while a slow transfer may take as long as it needs.
import type { DriveEvent } from '../../codec/control/drive-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { ControlMethod, ControlParams, ControlResult } from '../client/control-client.ts';
import { DaemonClient } from '../client/daemon-client.ts';

/** The share of the timeout for one request. The rest is for the waits before it. */
const REQUEST_SHARE = 0.6;
/** During a wait, the daemon must answer a ping after each such pause. */
const PING_MS = 2_000;
/** The kernel repeats a failed lookup or read at once. For this long after an outage, a call does not wait again. */
const OUTAGE_MS = 1_000;

export class DaemonLink {
  readonly client: DaemonClient;
  /** Events have their own connection, so that they never queue behind content. */
  readonly #events: DaemonClient;
  readonly #closed = new AbortController();
  #outage: { readonly error: MtError; readonly untilMs: number } | null = null;

  constructor(socket: string, timeoutMs: number) {
    const requestMs = Math.ceil(REQUEST_SHARE * timeoutMs);
    this.client = new DaemonClient(socket, requestMs);
    this.#events = new DaemonClient(socket, requestMs);
  }

  call<M extends ControlMethod>(
    method: M,
    params: ControlParams<M>,
    signal: AbortSignal = this.#closed.signal,
  ): Promise<ControlResult<M>> {
    return this.wait(() => this.client.rpc(method, params, { signal, unbounded: true }));
  }

  /** Runs `watch_drive` to its end. */
  async watch(params: ControlParams<'watch_drive'>, onEvent: (event: DriveEvent) => void): Promise<void> {
    await this.#events.rpc('watch_drive', params, { signal: this.#closed.signal, onEvent });
  }

  /** Waits for something that depends on the daemon. @throws MtError TIMEOUT if the daemon is frozen. */
  async wait<T>(start: () => Promise<T>): Promise<T> {
    if (this.#outage && performance.now() < this.#outage.untilMs) throw this.#outage.error;
    const outcome = Promise.withResolvers<T>();
    const ping = (): void => {
      const signal = AbortSignal.timeout(this.client.timeoutMs);
      const onFailure = () => signal.aborted && outcome.reject(new MtError('TIMEOUT', 'The daemon does not answer'));
      this.client.rpc('whoami', {}, { signal }).catch(onFailure);
    };
    const timer = setInterval(ping, PING_MS);
    try {
      start().then(outcome.resolve, outcome.reject);
      return await outcome.promise;
    } catch (error) {
      const isOutage = isMtError(error, 'TRACKER_UNREACHABLE', 'NO_QUORUM', 'TIMEOUT');
      if (isOutage && error !== this.#outage?.error) this.#outage = { error, untilMs: performance.now() + OUTAGE_MS };
      throw error;
    } finally {
      clearInterval(timer);
    }
  }

  close(): void {
    this.#closed.abort();
    this.client.close();
    this.#events.close();
  }
}
