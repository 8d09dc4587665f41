// Lists a download's destination for the planner. It follows no symlink, and reads only the paths that are expected.

import type { BigIntStats } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { join as joinNames, leafName } from '../../../codec/group-path.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { isInKnownDrive, requireNoDriveBelow } from '../../../codec/system/files/drives.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { hasDatabaseLog, SIDECAR_ENDINGS } from '../../storage/disk/sqlite-logs.ts';
import type { Scanned, Signature } from '../core/download-plan.ts';
import { type Hashing, type Inspected, ignoredAs, inspect, isUntouched, statOrNull, UNREAD } from './inspect.ts';

const DIRECTORY: Inspected = { signature: 'directory', content: null };

export interface Found extends Scanned, Inspected {
  /** Relative, as this disk spells it. `path` is as the group does. */
  readonly diskPath: string;
  /** It is a database with a log. Its sidecar files are not listed. */
  readonly hasLog: boolean;
}

export interface ScanOptions {
  readonly wanted: ReadonlyMap<string, Signature>;
  readonly recorded?: ReadonlyMap<string, readonly Signature[]>;
  /** Leaves out the entries that are not wanted, unless they are in the way of one that is. */
  readonly skipsExtras?: boolean;
  isExcluded?(path: string, isDirectory: boolean): boolean;
  /** Returns the signature of an entry that need not be read. */
  trusted?(path: string, stats: BigIntStats): Promise<Signature | null>;
  /** Ends the scan after this entry. A wrong directory may be huge. */
  stopsAt?(entry: Found): boolean | Promise<boolean>;
}

type EntryPaths = Pick<Found, 'path' | 'diskPath'>;

interface Scan extends ScanOptions {
  readonly found: Found[];
  byFolded?: Map<string, string>;
  isStopped: boolean;
}

/** Scans one directory during one run. A file is read once, however many scans the run needs. */
export class TreeScanner {
  /** A bundle's hash in the group, by its hash on a disk that has lost its executable bits. */
  readonly aliases = new Map<string, string>();
  readonly #root: string;
  readonly #hashing: Hashing;
  readonly #cache = new Map<string, { stats: BigIntStats; inspected: Inspected }>();

  constructor(root: string, hashing: Hashing) {
    this.#root = root;
    this.#hashing = hashing;
  }

  /** Lists what is below the root, parents first. */
  async scan(options: ScanOptions): Promise<Found[]> {
    const scan: Scan = { ...options, found: [], isStopped: false };
    await this.#visit({ path: '', diskPath: '' }, await readdir(this.#root), scan);
    return scan.found;
  }

  /** Reads a file, a symlink or a bundle. */
  async read(
    diskPath: string,
    expected: readonly Signature[] = [],
    stats = statOrNull(join(this.#root, diskPath)),
  ): Promise<Inspected> {
    if (!stats) return UNREAD;
    const cached = this.#cache.get(diskPath);
    if (cached && isUntouched(cached.stats, stats)) return cached.inspected;

    const inspected = await inspect(join(this.#root, diskPath), this.#hashing, (hash) =>
      expected.includes(`bundle ${this.aliases.get(hash) ?? hash}`),
    );
    if (stats.isFile()) this.#cache.set(diskPath, { stats, inspected });
    const alias = inspected.content && this.aliases.get(inspected.content.hash);
    return alias ? { ...inspected, signature: `bundle ${alias}` } : inspected;
  }

  async #visit(parent: EntryPaths, listing: string[], scan: Scan): Promise<void> {
    const names = new Set(listing.sort());
    const skipsExtras = scan.skipsExtras && (parent.path === '' || scan.wanted.get(parent.path) === 'directory');
    for (const name of names) {
      if (scan.isStopped) return;
      this.#hashing.signal.throwIfAborted();
      const path = this.#pathOf(parent, name, names, scan);
      if (skipsExtras && !scan.wanted.has(path)) continue;
      const entry = await this.#examine({ path, diskPath: joinNames(parent.diskPath, name) }, names, scan);
      if (!entry) continue;

      // A database sorts before its sidecars.
      if (entry.hasLog) for (const ending of SIDECAR_ENDINGS) names.delete(name + ending);
      scan.found.push(entry);
      if (await scan.stopsAt?.(entry)) scan.isStopped = true;
      else if (entry.signature === 'directory') await this.#visit(entry, await this.#list(entry, scan), scan);
    }
  }

  /** Lists a directory. One that the user has added is a change, whether or not it can be read. */
  #list({ path, diskPath }: EntryPaths, { wanted }: Scan): Promise<string[]> {
    return readdir(join(this.#root, diskPath)).catch((error: unknown) => {
      if (errnoOf(error) === 'ENOENT' || (errnoOf(error) === 'EACCES' && !wanted.has(path))) return [];
      throw error;
    });
  }

  /** Returns the path in the group for which a name on the disk stands. */
  #pathOf(parent: EntryPaths, name: string, names: ReadonlySet<string>, scan: Scan): string {
    const literal = joinNames(parent.path, name);
    if (scan.wanted.has(literal)) return literal;
    if (!scan.skipsExtras) return names.has(name.normalize()) ? literal : literal.normalize();

    // Where extras stay, the old spelling of a renamed file would block the new one on a disk that ignores case.
    scan.byFolded ??= new Map([...scan.wanted.keys()].map((path) => [path.toLowerCase(), path]));
    const twin = scan.byFolded.get(literal.normalize().toLowerCase());
    const isSameEntry = twin && !names.has(leafName(twin)) && statOrNull(join(this.#root, twin));
    return isSameEntry ? twin : literal;
  }

  async #examine(paths: EntryPaths, siblings: ReadonlySet<string>, scan: Scan): Promise<Found | null> {
    const { path, diskPath } = paths;
    const absolute = join(this.#root, diskPath);
    if (isInKnownDrive(absolute)) requireNoDriveBelow(this.#root);
    const stats = await timeSliced(() => statOrNull(absolute));
    if (!stats) return null;

    const unread: Found = { ...paths, ...UNREAD, ignored: null, hasLog: false };
    const expected = expectedAt(path, scan);
    if (!scan.wanted.has(path) && scan.isExcluded?.(path, stats.isDirectory()))
      return { ...unread, ignored: 'excluded' };
    if (expected.length === 0) {
      const ignored = ignoredAs(path, absolute, stats.isDirectory());
      if (ignored) return { ...unread, ignored };
    }
    const isOwnLog = (ending: string): boolean =>
      siblings.has(leafName(diskPath) + ending) && expectedAt(path + ending, scan).length === 0;
    if (hasDatabaseLog(absolute, isOwnLog)) return { ...unread, hasLog: true };

    const mayBeBundle = expected.some((signature) => signature.startsWith('bundle '));
    if (stats.isDirectory() && !mayBeBundle) return { ...unread, ...DIRECTORY };
    if (expected.length === 0) return unread;
    const signature = await scan.trusted?.(path, stats);
    const inspected = signature ? { signature } : await this.read(diskPath, expected, stats);
    const isPlain = stats.isDirectory() && expected.includes('directory') && !expected.includes(inspected.signature!);
    return { ...unread, ...(isPlain ? DIRECTORY : inspected) };
  }
}

function expectedAt(path: string, { wanted, recorded }: ScanOptions): readonly Signature[] {
  const written = recorded?.get(path) ?? [];
  return wanted.has(path) ? [wanted.get(path)!, ...written] : written;
}
