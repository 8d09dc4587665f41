// Measures the event loop's utilisation, without a timer of its own.

/** The minimum sampling interval: long enough to span several iterations of a saturated loop. */
const SAMPLE_MS_MIN = 200;

export class LoopMeter {
  #last = performance.eventLoopUtilization();
  #sampledAtMs = performance.now();

  /** Returns the utilisation since the last sample, from 0 to 1; null if that was too recent. */
  sample(nowMs: number): number | null {
    if (nowMs - this.#sampledAtMs < SAMPLE_MS_MIN) return null;
    const before = this.#last;
    this.#last = performance.eventLoopUtilization();
    this.#sampledAtMs = nowMs;
    return performance.eventLoopUtilization(this.#last, before).utilization;
  }
}
