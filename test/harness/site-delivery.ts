// Sends files from one computer of sites.ts to the others, and measures their arrival and the lines' bytes.
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { orNull } from '../../codec/or-null.ts';
import { numbered, type Sites, type Traffic } from './sites.ts';
import { until } from './until.ts';

const ARRIVAL_MS_MAX = 600_000;
/** Duplicates that are still in flight after the last arrival count too. */
const DRAIN_MS = 500;

/** Contents by file name. */
export type Files = ReadonlyMap<string, Buffer>;

/** Files that are ready to be sent. */
export interface Delivery {
  readonly receivers: readonly string[];
  start(): void;
  hasArrived(host: string): boolean;
  close?(): void;
}

export interface Measurement extends Traffic {
  /** Until each receiver had all files. */
  readonly seconds: Record<string, number>;
}

/** Returns files with random contents and new names. */
export function randomFiles(count: number, sizeBytes: number): Files {
  const names = numbered(`${randomBytes(3).toString('hex')}-`, count);
  return new Map(names.map((name) => [`${name}.bin`, randomBytes(sizeBytes)]));
}

export function writeFiles(directory: string, files: Files): void {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of files) writeFileSync(join(directory, name), content);
}

/** Returns a function that reports whether a directory has all files. It reads a file only if its size is right. */
export function watchFor(directory: string, files: Files): () => boolean {
  const missing = new Map(files);
  return () => {
    for (const [name, content] of missing) {
      const path = join(directory, name);
      if (statSync(path, { throwIfNoEntry: false })?.size !== content.length) return false;
      if (!orNull(() => readFileSync(path))?.equals(content)) return false;
      missing.delete(name);
    }
    return true;
  };
}

/** Prepares to move files into one of several synced folders. @param folders by host. */
export function folderDelivery(folders: ReadonlyMap<string, string>, from: string, files: Files): Delivery {
  const folder = folders.get(from)!;
  const staging = mkdtempSync(join(dirname(folder), 'new-'));
  writeFiles(staging, files);
  const watches = new Map([...folders].map(([host, path]) => [host, watchFor(path, files)]));
  return {
    receivers: [...folders.keys()].filter((host) => host !== from),
    start: () => {
      for (const name of files.keys()) renameSync(join(staging, name), join(folder, name));
    },
    hasArrived: (host) => watches.get(host)!(),
  };
}

/** Waits until the receivers have the files. @returns the seconds that each took from now. */
export async function arrivals({ receivers, hasArrived }: Delivery): Promise<Record<string, number>> {
  const startedAtMs = performance.now();
  const seconds: Record<string, number> = {};
  const poll = (): boolean => {
    for (const host of receivers)
      if (!(host in seconds) && hasArrived(host)) seconds[host] = (performance.now() - startedAtMs) / 1_000;
    return receivers.every((host) => host in seconds);
  };
  await until(`the files reach ${receivers.join(', ')}`, poll, { timeoutMs: ARRIVAL_MS_MAX, everyMs: 20 });
  return seconds;
}

export function deliver(delivery: Delivery): Promise<Record<string, number>> {
  delivery.start();
  return arrivals(delivery);
}

export async function measure(sites: Sites, delivery: Delivery): Promise<Measurement> {
  const before = await sites.traffic();
  const seconds = await deliver(delivery);
  await sleep(DRAIN_MS);
  delivery.close?.();
  return { ...(await sites.traffic(before)), seconds };
}
