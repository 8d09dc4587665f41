/**
 * Delay-based pacing of pieces over high-latency paths. Several TCP connections probing independently overfill the
 * router's queue: at 200 ms, a quarter of all packets were lost. So pieces are sent at their arrival rate, slightly
 * faster while the queue is short and slower while it is long (as in LEDBAT, RFC 6817 §2.4).
 *
 * Pacing starts only once a queue is seen, and relaxes while the uplink stays empty. If losses continue at any rate it
 * is suspended, since a full socket then uses the uplink best.
 */
import type { Neighbour } from './neighbour-table.ts';
import { QUEUE_MS_WANTED, QueueDelay } from './queue-delay.ts';

// Times are counted in round trips, since a change takes a round trip to show its effect.
/** The time to steer the queue to its target length. A shorter one would oscillate. */
const STEERING_ROUNDS = 2.5;
/** The lowest pacing gain. Packet loss looks like a very long queue, and must not leave the uplink idle. */
const GAIN_MIN = 0.8;
/** The window over which arrivals are counted, and the minimum sample that gives a usable rate. */
const ARRIVAL_ROUNDS = 5;
const ARRIVAL_ROUNDS_MIN = 2;
const ARRIVALS_MIN = 8;
/**
 * TCP counts as still speeding up if the last round exceeded the average by this factor, plus a burst that a lost
 * packet may have held up.
 */
const SPEEDING_UP = 1.25;
/** In each round, the pacing rate moves this fraction of the way towards the arrival rate. */
const FOLLOWING = 0.3;
/** In the nth round with an idle uplink, the pacing rate grows by n times this. */
const GROWTH = 0.025;
/**
 * After more rounds of growth than this, the pace is far above the capacity when the queue shows. It then falls back to
 * just above the arrival rate.
 */
const OVERSHOOT_ROUNDS = 2;
const FALL_BACK_GAIN = 1.05;
/** A timer may be this late without losing throughput. */
const LATE_MS = 20;
/** In rounds: the time for unpaced data to drain, the length of a trial, and the pause after a failed trial. */
const SETTLING_ROUNDS = 5;
const TRIAL_ROUNDS = 5;
const REST_ROUNDS = 150;

/** Spaces out uploaded pieces to match the estimated uplink capacity, so that its queue stays short. */
export class Pacer {
  private readonly queue = new QueueDelay();
  /** The recent arrival times, oldest first. */
  private readonly arrivalsMs: number[] = [];
  /** The estimated uplink capacity; 0 until a queue is seen. */
  private piecesPerMs = 0;
  private rttMs = 0;
  private emptyRounds = 0;
  private respondedAtMs = 0;
  private measuredAtMs = 0;
  private heldAtMs = Number.NEGATIVE_INFINITY;
  /** The current trial: its start, and the late arrivals minus the punctual ones since then. */
  private trial = { fromMs: 0, moreLate: 0 };
  private restsUntilMs = 0;
  /** When the next piece may leave. */
  dueAtMs = 0;

  /** Reports whether a piece may be sent now, and if so counts it as sent. */
  take(nowMs: number): boolean {
    if (this.piecesPerMs === 0) return true;
    if (nowMs < this.dueAtMs) {
      this.heldAtMs = nowMs;
      return false;
    }
    const gain = Math.max(GAIN_MIN, 1 + (QUEUE_MS_WANTED - this.queue.ms) / (STEERING_ROUNDS * this.rttMs));
    this.dueAtMs = Math.max(this.dueAtMs, nowMs - LATE_MS) + 1 / (gain * this.piecesPerMs);
    return true;
  }

  /**
   * Records the arrival of a piece that was sent at `sentAtMs`, and suspends pacing if most pieces of a trial were
   * late.
   */
  noteArrival({ sentAtMs, nowMs }: { sentAtMs: number; nowMs: number }): void {
    this.arrivalsMs.push(nowMs);
    while (this.arrivalsMs[0]! < nowMs - ARRIVAL_ROUNDS * this.rttMs) this.arrivalsMs.shift();
    if (this.piecesPerMs === 0 || sentAtMs < this.trial.fromMs) return;
    // A lost packet costs one more round trip. The acknowledgement passes through a queue, too.
    const usualMs = this.rttMs + 2 * QUEUE_MS_WANTED + 1 / this.piecesPerMs;
    this.trial.moreLate += nowMs - sentAtMs > usualMs + this.rttMs / 2 ? 1 : -1;
    if (sentAtMs < this.trial.fromMs + TRIAL_ROUNDS * this.rttMs) return;
    if (this.trial.moreLate > 0) {
      this.piecesPerMs = 0;
      this.restsUntilMs = nowMs + REST_ROUNDS * this.rttMs;
    }
    this.trial = { fromMs: sentAtMs, moreLate: 0 };
  }

  /** Adjusts the pace after a distant receiver responded to an offer in `tookMs`. */
  noteResponse(from: Pick<Neighbour, 'id' | 'rttMs'>, { tookMs, nowMs }: { tookMs: number; nowMs: number }): void {
    this.queue.noteResponse(from, { tookMs, nowMs });
    this.rttMs = this.rttMs === 0 ? from.rttMs : this.rttMs + (from.rttMs - this.rttMs) / ARRIVALS_MIN;
    const rounds = Math.min(1, (nowMs - this.respondedAtMs) / this.rttMs);
    this.respondedAtMs = nowMs;
    const arriving = this.arrivingPerMs;
    if (arriving === null) {
      if (nowMs - this.measuredAtMs > ARRIVAL_ROUNDS * this.rttMs) this.piecesPerMs = 0;
      return;
    }
    this.measuredAtMs = nowMs;
    if (this.piecesPerMs === 0) this.beginIfQueued(arriving, nowMs);
    else if (this.queue.ms > QUEUE_MS_WANTED / 2) this.follow(arriving, rounds);
    else if (nowMs - this.heldAtMs < this.rttMs / 4) this.grow(arriving, rounds);
  }

  private beginIfQueued(arriving: number, nowMs: number): void {
    if (this.queue.ms <= QUEUE_MS_WANTED || nowMs < this.restsUntilMs) return;
    // While TCP still speeds up, pieces wait in the sockets, and the uplink may be empty.
    const lastRound = this.arrivalsMs.filter((atMs) => atMs > nowMs - this.rttMs).length;
    if (lastRound > SPEEDING_UP * arriving * this.rttMs + ARRIVALS_MIN) return;
    this.piecesPerMs = arriving;
    this.emptyRounds = 0;
    this.trial = { fromMs: nowMs + SETTLING_ROUNDS * this.rttMs, moreLate: 0 };
  }

  /** Moves the pace towards the arrival rate, which is the capacity while the uplink is saturated. */
  private follow(arriving: number, rounds: number): void {
    if (this.emptyRounds > OVERSHOOT_ROUNDS) this.piecesPerMs = Math.min(this.piecesPerMs, FALL_BACK_GAIN * arriving);
    this.emptyRounds = 0;
    if (arriving > this.piecesPerMs || this.queue.ms > QUEUE_MS_WANTED)
      this.piecesPerMs += (arriving - this.piecesPerMs) * FOLLOWING * rounds;
  }

  /** Raises the pace while the uplink has no queue and pieces are waiting here. */
  private grow(arriving: number, rounds: number): void {
    this.emptyRounds += rounds;
    const probing = this.piecesPerMs * Math.min(1, GROWTH * this.emptyRounds);
    this.piecesPerMs += Math.max(probing, (arriving - this.piecesPerMs) * FOLLOWING) * rounds;
  }

  /** The arrival rate; null if there are too few samples, as on a slow path. */
  private get arrivingPerMs(): number | null {
    const { arrivalsMs } = this;
    if (arrivalsMs.length < ARRIVALS_MIN) return null;
    const spanMs = arrivalsMs.at(-1)! - arrivalsMs[0]!;
    return spanMs < ARRIVAL_ROUNDS_MIN * this.rttMs ? null : (arrivalsMs.length - 1) / spanMs;
  }
}
