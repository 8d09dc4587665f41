// Times pings to the tracker and to the receivers while content leaves over the internet, and applies the limit that
// the controller derives from them. The pings wait in the same router queue as a call's packets. An idle daemon sends
// none.
import type { PongListener } from '../../../codec/wire/rpc-pings.ts';
import { PathDelay } from './path-delay.ts';
import { type Observation, YieldController } from './yield-controller.ts';

const TICK_MS = 100;
/** On a slow line, rounds of pings are spaced by the content's rate, so that they take about 2 % of the line. */
const ROUND = { bytesPerPing: 6_000, msMax: 1_000 };
/** Monitoring ends after this time without content. */
const IDLE_MS = 3_000;
/** A smaller upload is over before a limit could apply. */
const UNMONITORED_BYTES = 64 * 1024;
/** A host that responds faster is probably in the same building. */
export const LINE_ROUND_TRIP_MS_MIN = 2;

export interface Pingable {
  /** Sends a ping. The pong may carry the host's clock, and may never come. */
  ping(onPong: PongListener): void;
}

export interface MonitoredPeer extends Pingable {
  readonly fingerprint: string;
  /** The smallest round trip seen. */
  readonly rttMs: number | null;
}

export interface MonitoredTracker extends Pingable {
  readonly delay: PathDelay;
}

export interface LineMonitorPorts {
  /** Returns the tracker, unless it is on the local network or must not be pinged. */
  tracker(): MonitoredTracker | null;
  /** Returns Unix ms by the trackers' clock. */
  clusterMs(): number;
}

/** The state of monitoring, from the first content until the line is idle. */
interface Run {
  readonly controller: YieldController;
  /** By fingerprint, each with the connection that was used last. */
  readonly receivers: Map<
    string,
    { readonly peer: MonitoredPeer; readonly delay: PathDelay; readonly sentAtMs: number }
  >;
  tickedAtMs: number;
  /** How late the last tick was. */
  lagMs: number;
  pingedAtMs: number;
}

export class LineMonitor {
  readonly #ports: LineMonitorPorts;
  readonly #setLimit: (bytesPerS: number) => void;
  #run: Run | null = null;
  #timer: NodeJS.Timeout | undefined;
  #sentBytes = 0;

  /** @param setLimit applies a limit; 0 = none. */
  constructor(ports: LineMonitorPorts, setLimit: (bytesPerS: number) => void) {
    this.#ports = ports;
    this.#setLimit = setLimit;
  }

  /** The rate to which uploads are slowed; null while they are not. */
  get yieldRate(): number | null {
    return this.#run?.controller.steadyLimit ?? null;
  }

  /** Counts content that was written to a connection over the internet. */
  noteSent(peer: MonitoredPeer, bytes: number): void {
    const nowMs = performance.now();
    this.#run ??= this.#start(nowMs);
    this.#sentBytes += bytes;
    const { receivers, controller } = this.#run;
    const known = receivers.get(peer.fingerprint);
    const delay = known?.delay ?? new PathDelay();
    receivers.set(peer.fingerprint, { peer, delay, sentAtMs: nowMs });
    if (known) return;

    if (peer.rttMs !== null) delay.addUpperBound(peer.rttMs, nowMs);
    // Without a tracker's evidence, the limit may only reflect the lines of the earlier receivers.
    if (controller.limit > 0 && !this.#farTracker(nowMs)) controller.lift();
  }

  /** Lifts the limit, and stops pinging until more content is noted. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#run = null;
    this.#sentBytes = 0;
    this.#setLimit(0);
  }

  #start(nowMs: number): Run {
    const start: Observation = { nowMs, clusterMs: this.#ports.clusterMs(), sentBytes: 0, tracker: null, peers: [] };
    this.#schedule();
    return {
      controller: new YieldController(start),
      receivers: new Map(),
      tickedAtMs: nowMs,
      lagMs: 0,
      pingedAtMs: 0,
    };
  }

  #schedule(): void {
    this.#timer = setTimeout(() => this.#tick(this.#run!), TICK_MS).unref();
  }

  #tick(run: Run): void {
    const nowMs = performance.now();
    run.lagMs = lagMsAt(run, nowMs);
    run.tickedAtMs = nowMs;
    const { controller, receivers } = run;
    for (const [key, { sentAtMs }] of receivers) if (nowMs - sentAtMs > IDLE_MS) receivers.delete(key);
    if (receivers.size === 0) return this.stop();
    this.#schedule();
    if (this.#sentBytes < UNMONITORED_BYTES) return;

    const tracker = this.#farTracker(nowMs);
    const reading = tracker?.delay.read(nowMs) ?? null;
    const peers = [...receivers.values()].flatMap(({ delay }) => delay.read(nowMs) ?? []);
    controller.step({
      nowMs,
      clusterMs: this.#ports.clusterMs(),
      sentBytes: this.#sentBytes,
      tracker: reading,
      // The receivers alone would trigger a limit before a distant tracker has shown that the queue is short.
      peers: tracker && !reading && controller.limit === 0 ? [] : peers,
    });
    this.#setLimit(Math.round(controller.limit));

    const roundMs =
      (1000 * ROUND.bytesPerPing * (receivers.size + 1)) / (controller.steadyLimit ?? controller.sentRate());
    if (nowMs - run.pingedAtMs < Math.min(ROUND.msMax, roundMs) - TICK_MS / 2) return;
    run.pingedAtMs = nowMs;
    if (tracker) measure(run, tracker, tracker.delay);
    for (const { peer, delay } of receivers.values()) measure(run, peer, delay);
  }

  #farTracker(nowMs: number): MonitoredTracker | null {
    const tracker = this.#ports.tracker();
    return tracker && tracker.delay.baseMs(nowMs) >= LINE_ROUND_TRIP_MS_MIN ? tracker : null;
  }
}

function measure(run: Run, host: Pingable, delay: PathDelay): void {
  const sentAtMs = performance.now();
  host.ping((remoteMs) => {
    const receivedAtMs = performance.now();
    delay.addSample({ sentAtMs, receivedAtMs, remoteMs, lagMs: Math.max(run.lagMs, lagMsAt(run, receivedAtMs)) });
  });
}

/** Returns how overdue the next tick is. A busy CPU delays a pong by as much. */
function lagMsAt({ tickedAtMs }: Run, nowMs: number): number {
  return Math.max(0, nowMs - tickedAtMs - TICK_MS);
}
