// Estimates when a transfer will end, from samples of the bytes that remain. Pure; the time is an input.
//
// The rate of the line would mislead: a sender may upload a byte several times, a delta skips most bytes, and other
// transfers share the line. So only the remaining bytes count.

/** The rate is the mean of this period, or of the last STEPS_KEPT_MIN steps if those took longer. */
const WINDOW_MS = 60_000;
const STEPS_KEPT_MIN = 6;
/** Closer samples are skipped, so that the result does not depend on how many clients poll. */
const STEP_MS_MIN = 1_500;
/** A rate is known once the steps cover this long. */
const MEASURED_MS_MIN = 5_000;
/** A step of more than this many times the usual size is a jump: files were deleted or resumed. */
const JUMP_FACTOR = 4;
/** The rate is forgotten after this long without a change, or after three of the longest steps if that is more. */
const IDLE_MS_MIN = 20_000;

/** The time between two changes of the remaining bytes, and by how much those fell. */
interface Step {
  readonly ms: number;
  readonly bytes: number;
}

export class TimeLeft {
  #steps: Step[] = [];
  /** The latest change. The first sample is none, and the step after it would include the time to connect. */
  #last: { readonly atMs: number; readonly bytes: number; readonly isFirst: boolean } | null = null;

  /** Records how many bytes remain. @returns the seconds left, or null while no rate is known. */
  update(bytes: number, nowMs: number): number | null {
    this.#last ??= { atMs: nowMs, bytes, isFirst: true };
    const step = { ms: nowMs - this.#last.atMs, bytes: this.#last.bytes - bytes };

    const idleMsMax = Math.max(IDLE_MS_MIN, ...this.#steps.map(({ ms }) => 3 * ms));
    if (this.#steps.length > 0 && step.ms > idleMsMax) {
      this.#steps = [];
      this.#last = { atMs: nowMs, bytes, isFirst: true };
    } else if (step.bytes !== 0 && step.ms >= STEP_MS_MIN) {
      // A rise means that files were added, and hides the step's progress.
      if (!this.#last.isFirst && step.bytes > 0) this.#steps.push(step);
      while (this.#steps.length > STEPS_KEPT_MIN && sumOf(this.#steps, 'ms') > WINDOW_MS) this.#steps.shift();
      this.#last = { atMs: nowMs, bytes, isFirst: false };
    }

    const bytesPerS = rateOf(this.#steps);
    return bytesPerS === null ? null : Math.ceil(bytes / bytesPerS);
  }
}

/** Returns the mean rate in bytes per second, without the jumps. */
function rateOf(steps: readonly Step[]): number | null {
  const sizes = steps.map(({ bytes }) => bytes).sort((a, b) => a - b);
  if (sizes.length < 2) return null;
  const upperQuartile = sizes[Math.floor((sizes.length - 1) * 0.75)]!;
  const usual = steps.filter(({ bytes }) => bytes <= JUMP_FACTOR * upperQuartile);

  const ms = sumOf(usual, 'ms');
  const bytes = sumOf(usual, 'bytes');
  return ms >= MEASURED_MS_MIN ? (bytes * 1_000) / ms : null;
}

function sumOf(steps: readonly Step[], field: keyof Step): number {
  return steps.reduce((sum, step) => sum + step[field], 0);
}
