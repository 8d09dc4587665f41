// The programs of an earlier release (test/fixtures/release-*.json.br), unpacked so that they run beside those of
// today. They use the packages that are installed now.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { BINS, type Bins, PROJECT } from './program.ts';

/** Has one line for each kept build: its version and its commit. */
export const RELEASES_FILE: string = join(PROJECT, 'test', 'fixtures', 'releases.txt');
/** Oldest first. The log rules of each have its position, counted from 1. */
export const RELEASES: readonly string[] = readFileSync(RELEASES_FILE, 'utf8').match(/^\S+/gm)!;
export const LAST_RELEASE: string = RELEASES.at(-1)!;

export function releasesSince(first: string): string[] {
  return RELEASES.slice(RELEASES.indexOf(first));
}

/** Unpacks a release below `dir`. @returns the paths of its programs. */
export function unpackRelease(version: string, dir: string): Bins {
  const archive = readFileSync(join(PROJECT, 'test', 'fixtures', `release-${version}.json.br`));
  const files = JSON.parse(brotliDecompressSync(archive).toString()) as Record<string, string>;
  const root = join(dir, `release-${version}`);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  symlinkSync(join(PROJECT, 'node_modules'), join(root, 'node_modules'));
  // Releases up to 0.8.0 load the metrics library under its former name.
  mkdirSync(join(root, 'dist', 'node_modules'));
  symlinkSync(
    join(PROJECT, 'node_modules', '@prometheus-io', 'client'),
    join(root, 'dist', 'node_modules', 'prom-client'),
  );
  const moved = Object.entries(BINS).map(([program, path]) => [program, join(root, path.slice(PROJECT.length))]);
  return Object.fromEntries(moved) as Bins;
}
