// Judges the latency that an honest user sees during a flood. A slow or busy machine may miss the absolute target with
// any build, so a build that misses it is compared with a release in the same run.
import type { Felt } from './scenes.ts';

const P99_MS_MAX = 100;
const SLOWEST_MS_MAX = 250;
/** Leaves room for the noise between rounds. */
export const RATIO_MAX = 2;

export function meetsTarget({ p99Ms, maxMs }: Felt): boolean {
  return p99Ms <= P99_MS_MAX && maxMs <= SLOWEST_MS_MAX;
}

/** Whether a figure is over its target and also over RATIO_MAX times the release's. */
export function isRegression(build: Felt, release: Felt): boolean {
  return (
    build.p99Ms > Math.max(P99_MS_MAX, RATIO_MAX * release.p99Ms) ||
    build.maxMs > Math.max(SLOWEST_MS_MAX, RATIO_MAX * release.maxMs)
  );
}

/** Takes the median of each figure. */
export function medianOf(rounds: readonly Felt[]): Felt {
  const median = (figure: keyof Felt): number =>
    rounds.map((round) => round[figure]).sort((a, b) => a - b)[Math.floor(rounds.length / 2)]!;
  return { medianMs: median('medianMs'), p90Ms: median('p90Ms'), p99Ms: median('p99Ms'), maxMs: median('maxMs') };
}
