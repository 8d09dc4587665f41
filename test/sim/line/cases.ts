// The simulated networks, each with the bounds that every seed must keep.
import type { Prng } from '../cluster/prng.ts';
import type { Figures, Scenario } from './simulation.ts';

interface Case extends Scenario {
  readonly least?: Partial<Figures>;
  readonly most?: Partial<Figures>;
}

/** A ping of 24 ms stays under 125 ms, with 80 % of the line. */
const CALLS_WORK = { least: { used: 0.8 }, most: { queueMs: 100 } };
/** Late feedback, bursts after stalls and the search for a higher rate make the queue vary more. */
const ROUGH = { least: { used: 0.8 }, most: { queueMs: 130 } };
const NEVER_LIMITED = { most: { limited: 0 } };
const FAST = { bytesPerS: 12e6, queueMsMax: 30 };

const exponential = (meanMs: number, random: Prng): number => -meanMs * Math.log(1 - random.float());
const stalls = (random: Prng, chance: number, msMax: number) => ({
  stallMs: random.float() < chance ? random.int(20, msMax) : 0,
});

export const CASES: Readonly<Record<string, Case>> = {
  'one desk': { measured: [5, 35], ...CALLS_WORK },
  'a released tracker and receiver': { isReleased: true, measured: [5, 35], ...CALLS_WORK },
  'a tracker in the office': { isTrackerLocal: true, measured: [5, 35], ...CALLS_WORK },
  'an upload that outlasts the base history': { measured: [340, 400], ...CALLS_WORK },
  'a line of 1 Mbit/s': { at: () => ({ bytesPerS: 125_000, queueMsMax: 1_000 }), measured: [20, 80], ...CALLS_WORK },
  'a fast line with a long queue': { at: () => ({ bytesPerS: 12e6 }), measured: [5, 35], ...CALLS_WORK },
  'far receivers': { at: () => ({ baseMs: 250 }), measured: [10, 60], ...ROUGH },
  'two desks at once': { starts: [5, 5], measured: [10, 50], ...CALLS_WORK, least: { used: 0.8, usedMin: 0.3 } },
  'a second desk that starts later': {
    starts: [5, 15],
    measured: [20, 80],
    ...CALLS_WORK,
    least: { used: 0.8, usedMin: 0.2 },
  },
  "a desk that starts behind another's full queue": { starts: [5, 5.6], measured: [10, 50], ...CALLS_WORK },
  'six desks': {
    starts: [5, 6, 8, 12, 15, 20],
    measured: [30, 70],
    ...CALLS_WORK,
    least: { used: 0.8, usedMin: 0.04 },
  },
  'a line that slows down': {
    at: (second) => ({ bytesPerS: second < 15 ? 1e6 : 4e5 }),
    measured: [20, 50],
    ...CALLS_WORK,
  },
  'a line that becomes slower than the floor': {
    at: (second) => ({ bytesPerS: second < 15 ? 2e6 : 2.5e5 }),
    measured: [140, 180],
    ...CALLS_WORK,
  },
  'a line that speeds up': {
    at: (second) => ({ bytesPerS: second < 15 ? 1e6 : 8e6 }),
    measured: [25, 50],
    ...CALLS_WORK,
  },
  'a route that becomes longer': {
    at: (second) => ({ baseMs: second < 15 ? 24 : 150 }),
    measured: [70, 130],
    ...CALLS_WORK,
  },
  'a route that becomes shorter': {
    at: (second) => ({ baseMs: second < 15 ? 150 : 24 }),
    measured: [40, 80],
    ...CALLS_WORK,
  },
  'a busy CPU': { at: (_, random) => stalls(random, 0.05, 120), measured: [10, 50], ...ROUGH },
  'a busy CPU on a fast line': {
    isReleased: true,
    at: (_, random) => ({ ...FAST, ...stalls(random, 0.5, 400) }),
    measured: [5, 45],
    ...NEVER_LIMITED,
  },
  'jittery Wi-Fi': { at: (_, random) => ({ jitterMs: exponential(40, random) }), measured: [5, 45], ...CALLS_WORK },
  'jittery Wi-Fi on a fast line': {
    at: (_, random) => ({ ...FAST, jitterMs: exponential(40, random) }),
    measured: [5, 45],
    least: { used: 0.9 },
  },
  'a fast line': { at: () => FAST, measured: [5, 35], ...NEVER_LIMITED },
  'a fast line to a far receiver, without a distant tracker': {
    isTrackerLocal: true,
    at: () => ({ ...FAST, baseMs: 100 }),
    measured: [5, 35],
    ...NEVER_LIMITED,
  },
  'a fast line whose route became longer before the upload': {
    // A lost packet later delays the pings by a round trip.
    at: (second) => ({ ...FAST, baseMs: second < 4 ? 5 : 200, jitterMs: second > 10 && second < 10.8 ? 200 : 0 }),
    measured: [5, 35],
    ...NEVER_LIMITED,
  },
  'a far tracker': { at: () => ({ ...FAST, trackerMs: 300 }), measured: [5, 35], ...NEVER_LIMITED },
  'a tracker that becomes slow': {
    at: (second, random) => ({ ...FAST, trackerMs: second < 8 ? 100 : random.int(300, 900) }),
    measured: [5, 65],
    least: { used: 0.85 },
  },
  'a download that fills the other direction': {
    at: (second, random) => ({ downlinkMs: second < 10 ? 0 : random.int(170, 250) }),
    measured: [10, 50],
    ...CALLS_WORK,
  },
  'a receiver that fills its own uplink, without a distant tracker': {
    isTrackerLocal: true,
    at: (second, random) => ({ downlinkMs: second < 10 ? 0 : random.int(170, 250) }),
    measured: [10, 50],
    ...CALLS_WORK,
  },
  "during another program's upload": {
    at: (second) => ({ hasOtherUpload: second > 15 }),
    measured: [20, 50],
    least: { used: 0.1 },
    most: { used: 0.3 },
  },
  "during another program's long upload, whose queue rises and falls": {
    at: (second) => ({ queueMsMax: 30, jitterMs: second < 10 ? 0 : 600 - 180 * (1 - (second % 7) / 7) ** 3 }),
    measured: [240, 300],
    least: { used: 0.043 },
  },
  "after another program's upload": {
    at: (second) => ({ hasOtherUpload: second > 15 && second < 30 }),
    measured: [35, 65],
    ...ROUGH,
  },
  "after another program's long upload": {
    at: (second) => ({ hasOtherUpload: second < 80 && second > 1 }),
    measured: [105, 145],
    ...CALLS_WORK,
  },
};

/** Returns the bounds that the figures break. */
export function violationsOf({ least = {}, most = {} }: Case, figures: Figures): string[] {
  return (Object.keys(figures) as (keyof Figures)[])
    .filter(
      (name) => !(figures[name] >= (least[name] ?? 0) && figures[name] <= (most[name] ?? Number.POSITIVE_INFINITY)),
    )
    .map((name) => `${name} is ${figures[name].toFixed(2)}`);
}
