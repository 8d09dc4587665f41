// Desks that upload through one router, each with the real upload limiter under an injected clock.
//
//   limiter ──▶ socket buffer ──▶ router queue ══ line ══▶ receiver, tracker
//
// Bytes are a fluid. TCP is modelled by its effect: it doubles its rate each round trip, and fills the router's queue.
import { PathDelay } from '../../../daemon/network/flow/path-delay.ts';
import { UploadLimiter } from '../../../daemon/network/flow/upload-limiter.ts';
import { withClock } from '../../harness/mock-clock.ts';
import { Prng } from '../cluster/prng.ts';

const STEP_MS = 10;
const BLOCK_BYTES = 256 * 1024;
const HEARTBEAT_MS = 3_000;

/** The network at one moment. Delays are ms, and apply to round trips. */
export interface Conditions {
  readonly bytesPerS: number;
  readonly queueMsMax: number;
  readonly baseMs: number;
  /** Added to each ping. */
  readonly jitterMs: number;
  /** Added to the tracker's responses. */
  readonly trackerMs: number;
  /** The queue of the opposite direction. */
  readonly downlinkMs: number;
  /** The desks' event loops begin a stall of this length. */
  readonly stallMs: number;
  readonly hasOtherUpload: boolean;
}

const DSL: Conditions = {
  bytesPerS: 1e6,
  queueMsMax: 250,
  baseMs: 24,
  jitterMs: 0,
  trackerMs: 0,
  downlinkMs: 0,
  stallMs: 0,
  hasOtherUpload: false,
};

export interface Scenario {
  /** The second at which each desk begins to upload. */
  readonly starts?: readonly number[];
  readonly isTrackerLocal?: true;
  /** The tracker and the receiver report no clock. */
  readonly isReleased?: true;
  /** The seconds between which the figures are measured. The run ends with the second. */
  readonly measured: readonly [number, number];
  /** Returns what differs from a DSL line at this second. Each call may draw anew. */
  readonly at?: (second: number, random: Prng) => Partial<Conditions>;
}

export interface Figures {
  /** The part of the line that the desks have used, and that the slowest has. */
  readonly used: number;
  readonly usedMin: number;
  /** The 90th percentile of the router's queue. */
  readonly queueMs: number;
  /** The part of the time during which a desk had a limit. */
  readonly limited: number;
}

/** One TCP connection. */
class Flow {
  bufferedBytes = 0;
  queuedBytes = 0;
  carriedBytes = 0;
  /** The most that it offers to the router. */
  bytesPerS = 300_000;
}

class Office {
  readonly #scenario: Scenario;
  readonly #random: Prng;
  readonly #other = new Flow();
  readonly desks: Desk[];
  pongs: { readonly atMs: number; readonly deliver: () => void }[] = [];
  nowMs = 0;

  constructor(scenario: Scenario, random: Prng) {
    this.#scenario = scenario;
    this.#random = random;
    const clusterMs = random.int(0, 60_000);
    this.desks = (scenario.starts ?? [5]).map(
      (second) => new Desk(this, { startMs: 1000 * second, clusterMs: clusterMs + random.int(0, 30), scenario }),
    );
  }

  draw(): Conditions {
    return { ...DSL, ...this.#scenario.at?.(this.nowMs / 1000, this.#random) };
  }

  get #flows(): Flow[] {
    return [this.#other, ...this.desks.map(({ flow }) => flow)];
  }

  queueMs({ bytesPerS }: Conditions): number {
    return (1000 * sum(this.#flows.map(({ queuedBytes }) => queuedBytes))) / bytesPerS;
  }

  /** Moves one step's bytes from the sockets to the router, and from there over the line. */
  carry(now: Conditions): void {
    const flows = this.#flows;
    const stepBytes = (now.bytesPerS * STEP_MS) / 1000;
    this.#other.bufferedBytes = now.hasOtherUpload ? Number.MAX_SAFE_INTEGER : 0;

    const roomBytes = Math.max(0, (now.bytesPerS * (now.queueMsMax - this.queueMs(now))) / 1000);
    const offers = flows.map((flow) => Math.min(flow.bufferedBytes, (flow.bytesPerS * STEP_MS) / 1000));
    const admitted = Math.min(1, roomBytes / (sum(offers) || 1));
    for (const [index, flow] of flows.entries()) {
      flow.bufferedBytes -= admitted * offers[index]!;
      flow.queuedBytes += admitted * offers[index]!;
      if (flow.bufferedBytes > 0)
        flow.bytesPerS = Math.min(2 * now.bytesPerS, flow.bytesPerS * 2 ** (STEP_MS / now.baseMs));
    }

    const carried = Math.min(1, stepBytes / (sum(flows.map(({ queuedBytes }) => queuedBytes)) || 1));
    for (const flow of flows) {
      flow.carriedBytes += carried * flow.queuedBytes;
      flow.queuedBytes *= 1 - carried;
    }
  }

  /** Returns the delays of a ping to a receiver, or to the tracker without its own slowness. */
  trip(): { now: Conditions; outMs: number; backMs: number } {
    const now = this.draw();
    return { now, outMs: now.baseMs / 2 + this.queueMs(now) + now.jitterMs, backMs: now.baseMs / 2 + now.downlinkMs };
  }
}

class Desk {
  readonly flow = new Flow();
  readonly limiter = new UploadLimiter();
  readonly #office: Office;
  readonly #startMs: number;
  readonly #isReleased: boolean;
  readonly #trackerDelay = new PathDelay();
  readonly #peer = {
    fingerprint: 'receiver',
    isNear: false,
    isLoopback: false,
    isPublic: true,
    rttMs: null as number | null,
    ping: this.#pingPeer.bind(this),
  };
  #isWaiting = false;

  constructor(
    office: Office,
    { startMs, clusterMs, scenario }: { startMs: number; clusterMs: number; scenario: Scenario },
  ) {
    this.#office = office;
    this.#startMs = startMs;
    this.#isReleased = scenario.isReleased ?? false;
    const ping = (onPong: (remoteMs: number | null) => void): void => {
      const { now, outMs, backMs } = office.trip();
      const remoteMs = office.nowMs + outMs + now.trackerMs;
      const deliver = () => onPong(scenario.isReleased ? null : remoteMs);
      office.pongs.push({ atMs: remoteMs + backMs, deliver });
    };
    this.limiter.yieldWith({
      tracker: () => (scenario.isTrackerLocal ? null : { delay: this.#trackerDelay, ping }),
      clusterMs: () => clusterMs + office.nowMs,
    });
  }

  heartbeat(): void {
    const { now, outMs, backMs } = this.#office.trip();
    this.#trackerDelay.addUpperBound(outMs + now.trackerMs + backMs, performance.now());
  }

  /** Fills the socket's buffer, which holds twice what is in flight, as far as the limiter allows. */
  upload(now: Conditions): void {
    if (this.#office.nowMs < this.#startMs) return;
    this.#peer.rttMs ??= now.baseMs + this.#office.queueMs(now) + now.downlinkMs;
    const bufferBytes = (2 * now.bytesPerS * (now.baseMs + now.queueMsMax)) / 1000;
    while (!this.#isWaiting && this.flow.bufferedBytes < bufferBytes) {
      const limiter = this.limiter.forBulk(this.#peer);
      const bytes = limiter.releaseSize(BLOCK_BYTES);
      const write = (): void => {
        this.#isWaiting = false;
        this.flow.bufferedBytes += bytes;
        this.limiter.noteSent(this.#peer, bytes, { isUrgent: false });
      };
      this.#isWaiting = true;
      if (limiter.take(bytes, 'receiver', write)) write();
    }
  }

  #pingPeer(onPong: (remoteMs: number | null) => void): void {
    const { now, outMs, backMs } = this.#office.trip();
    const bufferMs = (1000 * this.flow.bufferedBytes) / Math.min(this.flow.bytesPerS, now.bytesPerS);
    const remoteMs = this.#office.nowMs + bufferMs + outMs;
    this.#office.pongs.push({ atMs: remoteMs + backMs, deliver: () => onPong(this.#isReleased ? null : remoteMs) });
  }
}

export async function simulate(scenario: Scenario, seed: number): Promise<Figures> {
  const [fromMs, toMs] = scenario.measured.map((second) => 1000 * second) as [number, number];
  const queuesMs: number[] = [];
  let capacityBytes = 0;
  let limitedSteps = 0;
  let desks: Desk[] = [];

  await withClock((elapse) => {
    const office = new Office(scenario, new Prng(seed));
    let ranAtMs = 0;
    let stalledUntilMs = 0;
    desks = office.desks;
    for (; office.nowMs < toMs; office.nowMs += STEP_MS) {
      const { nowMs } = office;
      const now = office.draw();
      if (nowMs % HEARTBEAT_MS === 0) for (const desk of desks) desk.heartbeat();
      if (nowMs >= stalledUntilMs) {
        elapse(nowMs - ranAtMs);
        ranAtMs = nowMs;
        stalledUntilMs = nowMs + now.stallMs;
        for (const { atMs, deliver } of office.pongs) if (atMs <= nowMs) deliver();
        office.pongs = office.pongs.filter(({ atMs }) => atMs > nowMs);
        for (const desk of desks) desk.upload(now);
      }

      if (nowMs === fromMs) for (const { flow } of desks) flow.carriedBytes = 0;
      office.carry(now);
      if (nowMs < fromMs) continue;
      queuesMs.push(office.queueMs(now));
      capacityBytes += (now.bytesPerS * STEP_MS) / 1000;
      if (desks.some(({ limiter }) => limiter.yieldRate !== null)) limitedSteps++;
    }
    for (const { limiter } of desks) limiter.close();
  })();

  const parts = desks.map(({ flow }) => flow.carriedBytes / capacityBytes);
  return {
    used: sum(parts),
    usedMin: Math.min(...parts),
    queueMs: queuesMs.sort((a, b) => a - b)[Math.floor(0.9 * queuesMs.length)]!,
    limited: limitedSteps / queuesMs.length,
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
