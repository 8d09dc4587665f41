// The gateway's heartbeats. They keep its spools online, and show whether the trackers have a quorum.
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError, toMtError } from '../../../codec/errors.ts';
import { HEARTBEAT_MS } from '../../../codec/limits.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import type { GatewayCore } from './peer-port.ts';
import type { TrackerList } from './tracker-list.ts';

type HeartbeatResponse = Result<TrackerApi, 'gateway_heartbeat'>;

const RETRY_MS = 500;

interface PresenceDeps extends GatewayCore {
  readonly trackerList: TrackerList;
}

export class Presence {
  /** Why the last heartbeat failed; null if it did not. */
  problem: MtError | null = new MtError('TRACKER_UNREACHABLE', 'No tracker has answered yet');
  /** Returns the last `purge_index` for which this gateway has deleted its copies. */
  emptiedIndex: () => number = () => 0;
  readonly #deps: PresenceDeps;
  readonly #closing = new AbortController();
  #next = Promise.withResolvers<HeartbeatResponse>();

  constructor(deps: PresenceDeps) {
    this.#deps = deps;
    void this.#run();
  }

  /** Resolves with the next heartbeat response. */
  nextResponse(): Promise<HeartbeatResponse> {
    return this.#next.promise;
  }

  close(): void {
    this.#closing.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    let logged: string | null = null;
    while (!signal.aborted) {
      this.problem = await this.#beat().then(() => null, toMtError);
      const why = this.problem?.message ?? null;
      if (why !== logged && !signal.aborted) {
        if (why === null) this.#deps.log.info('the trackers answer again');
        else this.#deps.log.warn({ why, advice: this.problem!.suggestion }, 'the trackers do not answer');
      }
      logged = why;
      await sleep(this.problem ? RETRY_MS : HEARTBEAT_MS, null, { signal }).catch(() => {});
    }
  }

  async #beat(): Promise<void> {
    const { client, trackerList, peers } = this.#deps;
    const { addresses } = peers;
    const wait = { timeoutMs: HEARTBEAT_MS, signal: this.#closing.signal };
    const reach = { addresses: [...addresses.others] };
    const report = { address: addresses.main, reach, emptied_index: this.emptiedIndex() };
    const answer = await client.read('gateway_heartbeat', report, wait);
    client.clock.recordSample(answer.now);
    trackerList.update(answer.trackers);
    addresses.setObservedAddress(answer.seen);
    if (answer.spools.some(({ online }) => !online)) {
      await client.command('resume_spools', { address: addresses.main }, wait);
    }
    this.#next.resolve(answer);
    this.#next = Promise.withResolvers();
  }
}
