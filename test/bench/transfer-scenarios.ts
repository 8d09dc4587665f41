// What bench/transfer.ts measures of anybody who can move a file: the scenarios, the figures of one run, and what
// bounds them.
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { sha1Of } from '../harness/files.ts';
import { until } from '../harness/until.ts';
import { keepPagesWarm } from './warm-pages.ts';

export const MIB = 1 << 20;
/** Kernel ticks a second in /proc/PID/stat. */
const TICKS_PER_SECOND = 100;
const POLL_MS = 5;
/** Slower than this is not waited for. */
const RUN_MS_MAX = 120_000;

export interface Scenario {
  readonly name: string;
  readonly seeders: number;
  readonly leechers: number;
  readonly sizeBytes: number;
  /** Bytes a second that each peer may upload; 0: no limit. */
  readonly uploadLimit: number;
}

export const SCENARIOS: readonly Scenario[] = [
  { name: 'one', seeders: 1, leechers: 1, sizeBytes: 1024 * MIB, uploadLimit: 0 },
  { name: 'four', seeders: 4, leechers: 1, sizeBytes: 512 * MIB, uploadLimit: 0 },
  { name: 'flash', seeders: 1, leechers: 4, sizeBytes: 256 * MIB, uploadLimit: 0 },
  { name: 'limited', seeders: 1, leechers: 8, sizeBytes: 64 * MIB, uploadLimit: 20_000_000 },
];

/** The same file for everybody. */
export interface Payload {
  readonly path: string;
  readonly sha1: string;
  /** Where contenders may put their copies; on the same disk. */
  readonly dir: string;
}

/**
 * One run: from the first command to the last leecher's end. Seconds, MiB; sums over the seeders and over the leechers.
 */
export interface Run {
  readonly seconds: number;
  /** Until every copy is flushed as well. */
  readonly durableSeconds: number;
  readonly seederCpu: number;
  readonly leecherCpu: number;
  readonly seederPeakMiB: number;
  readonly leecherPeakMiB: number;
  /** Further figures that this contender can tell, by name. */
  readonly more: Readonly<Record<string, number>>;
}

export interface Contender {
  readonly name: string;
  /** @throws when it does not finish, or when a copy differs. */
  run(scenario: Scenario, payload: Payload): Promise<Run>;
}

/**
 * Seconds that nobody can be faster than (Kumar and Ross 2006): the seeders' links, and all uploads together. 0: no
 * limit.
 */
export function boundOf({ uploadLimit, seeders, leechers, sizeBytes }: Scenario): number {
  if (uploadLimit === 0) return 0;
  const alone = sizeBytes / (uploadLimit * seeders);
  return Math.max(alone, (leechers * sizeBytes) / (uploadLimit * (seeders + leechers)));
}

/** CPU seconds of all threads of a process so far, user and system. */
export function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

export function peakMiB(pid: number): number {
  return Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024);
}

/** A product's processes, ready for one run. */
export interface Ready {
  readonly seederPids: readonly number[];
  /** Asked before and after the run. A process that `begin` starts is missing before. */
  readonly leecherPids: () => readonly number[];
  /** Tells every leecher to download. */
  readonly begin: () => Promise<unknown>;
  /**
   * Whether every leecher has verified the whole file, and has it under its final name. It must not ask the product.
   */
  readonly isDone: () => boolean;
  readonly copies: readonly string[];
  /** Further figures, taken when the clock has stopped. */
  readonly onDone?: () => Promise<Run['more'] | null>;
}

/** Times one run. Every product is measured here, so that all have the same start, end point and page cache. */
export async function timeRun(ready: Ready, scenario: Scenario, payload: Payload): Promise<Run> {
  const { seederPids, leecherPids, copies } = ready;
  const cpuOf = (pids: readonly number[]) => sum(pids.map(cpuSeconds));
  const stopWarming = keepPagesWarm(payload.dir, scenario.sizeBytes * scenario.leechers);
  const before = { seeders: cpuOf(seederPids), leechers: cpuOf(leecherPids()), ms: performance.now() };
  const elapsed = () => (performance.now() - before.ms) / 1000;
  const measure = async () => {
    await until('all have the file', ready.isDone, { timeoutMs: RUN_MS_MAX, everyMs: POLL_MS });
    return {
      seconds: elapsed(),
      seederCpu: cpuOf(seederPids) - before.seeders,
      leecherCpu: cpuOf(leecherPids()) - before.leechers,
      seederPeakMiB: Math.max(...seederPids.map(peakMiB)),
      leecherPeakMiB: Math.max(...leecherPids().map(peakMiB)),
      more: (await ready.onDone?.()) ?? {},
    };
  };
  const [, figures] = await Promise.all([ready.begin(), measure()]).finally(stopWarming);
  await Promise.all(copies.map(flush));
  const durableSeconds = elapsed();
  // Some clients report the end before their last write.
  for (const copy of copies) await until(`${copy} is right`, () => sha1Of(copy) === payload.sha1, { everyMs: 100 });
  return { ...figures, durableSeconds };
}

export async function flush(path: string): Promise<void> {
  const file = await open(path);
  await file.datasync().finally(() => file.close());
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
