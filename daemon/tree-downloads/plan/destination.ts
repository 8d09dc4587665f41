// One run's knowledge of a tree download's directory: its record, what its disk can store, and the plan for it.

import { hash, randomUUID } from 'node:crypto';
import {
  constants,
  fchmodSync,
  fstatSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';
import { hexOf } from '../../base/system/hex.ts';
import { TEMPORARY_PREFIX } from '../../folder/rules/ignore.ts';
import type {
  DestinationKey,
  DestinationTable,
  DiskFeatures,
  Written,
} from '../../storage/database/destination-table.ts';
import { ifSupported } from '../../storage/disk/permissions.ts';
import type { Skips } from '../../storage/disk/tree/scan.ts';
import { STAGING, TRANSIENT_PREFIX } from '../base/directory-lock.ts';
import { type HashedCopy, hashCopy, ignoredAs, signaturesOf, statOrNull } from '../base/inspect.ts';
import type { DownloadPorts } from '../base/ports.ts';
import { type Found, type ScanOptions, TreeScanner } from '../base/scan-tree.ts';
import { makeDirectory, type SubtreeEntry } from '../base/write-subtree.ts';
import { isSameSignature, type Plan, planDownload, type Signature, type Situation } from '../core/download-plan.ts';
import { readMembers } from './bundle-members.ts';
import { findInSnapshots, findKnownVersions } from './known-versions.ts';

/** A snapshot's record as release 0.8.0 stored it, in a file of its own. */
const oldRecordSchema = v.object({
  group_id: v.string(),
  inode: v.string(),
  born: v.nullable(v.string()),
  unfinished: v.nullable(v.string()),
  entries: v.array(v.tuple([v.string(), v.string()])),
});

interface PlanOptions extends ScanOptions, Pick<Situation<Found>, 'comparesModes' | 'fetchesAgain'> {
  readonly update: boolean;
  /** The entries of each of the group's snapshots, where modes are compared. */
  readonly snapshots?: AsyncIterable<readonly SubtreeEntry[]>;
}

export class Destination {
  readonly root: string;
  readonly scanner: TreeScanner;
  /** The record as the run found it; null unless it is about this very directory. */
  written: Written | null = null;
  /** The snapshot whose installation has begun and not ended, in this run or an earlier one. */
  unfinished: string | null = null;
  /** By path, what downloads have written there. */
  readonly recorded = new Map<string, Signature[]>();
  /** The recorded paths that were found as wanted, and not written. */
  readonly adopted = new Set<string>();
  /** As in `Written`. They are named like leftovers, but protected like the user's files. */
  unverified: readonly string[] = [];
  readonly #key: DestinationKey;
  readonly #ports: DownloadPorts;
  #features: DiskFeatures | null = null;

  private constructor(key: DestinationKey, ports: DownloadPorts) {
    this.root = key.path;
    this.scanner = new TreeScanner(key.path, ports);
    this.#key = key;
    this.#ports = ports;
  }

  /** Loads the record of an existing directory. */
  static async open(key: Omit<DestinationKey, 'groupId'>, ports: DownloadPorts): Promise<Destination> {
    const destination = new Destination({ ...key, groupId: ports.groupId }, ports);
    await destination.#load();
    return destination;
  }

  /** Returns what the disk can store; null if it is read-only, and no earlier run has found out. */
  features(): DiskFeatures | null {
    this.#features ??= orNull(() => probeDisk(this.root)) ?? this.written?.features ?? null;
    return this.#features;
  }

  /** As `features`, without the probe that writes to the directory. */
  knownFeatures(): DiskFeatures | null {
    return this.#features ?? this.written?.features ?? null;
  }

  /** Scans the directory, and plans the download. Only entries that the record does not explain cost a query. */
  async plan(options: PlanOptions): Promise<Plan<Found>> {
    const { wanted, update } = options;
    const knownAt = ({ path, diskPath }: Found): Signature[] =>
      [...new Set([path, diskPath.normalize()])].flatMap((spelling) => this.recorded.get(spelling) ?? []);
    const found = await this.scanner.scan({ ...options, recorded: this.recorded });

    const unexplained: Found[] = [];
    const withOtherMode: Found[] = [];
    for (const [index, entry] of found.entries()) {
      // The planner judges a directory by its entries, if it has any.
      const hasEntries = found[index + 1]?.path.startsWith(`${entry.path}/`);
      if (entry.ignored || entry.hasLog || hasEntries) continue;
      const expected = [wanted.get(entry.path), ...knownAt(entry)];
      if (expected.some((known) => isSameSignature(entry.signature, known))) {
        if (options.comparesModes && !expected.includes(entry.signature!)) withOtherMode.push(entry);
        continue;
      }
      if (entry.signature === null) found[index] = { ...entry, ...(await this.scanner.read(entry.diskPath)) };
      unexplained.push(found[index]!);
    }
    const versions = await findKnownVersions(unexplained, { source: this.#key.source, update }, this.#ports);
    // A restored cache or another daemon may have left the executable bit that another snapshot has.
    if (update && options.snapshots)
      for (const entry of await findInSnapshots(withOtherMode, options.snapshots)) versions.add(entry);
    const plan = planDownload({
      ...options,
      found,
      knownAt: (entry) => (versions.has(entry) ? [entry.signature!] : knownAt(entry)),
    });

    if (this.#key.kind === 'snapshot') return plan;
    for (const path of plan.missing) this.adopted.delete(path);
    for (const [path, entry] of plan.current)
      if (!knownAt(entry).some((known) => isSameSignature(entry.signature, known))) this.adopted.add(path);
    return plan;
  }

  /** Reports whether a download has written this directory while its source was a bundle. */
  async wasBundle(): Promise<boolean> {
    const written = this.#bundleRecord();
    if (!written) return false;
    const { ino, birthtimeMs } = statSync(this.root, { bigint: true });
    // A new directory may have the inode number of a deleted one.
    const isSame = written.inode === String(ino) && Number(birthtimeMs) <= written.writtenAtMs;
    return isSame || (await this.#readAsBundle(written.signature)) !== null;
  }

  /** Records the files of an unchanged bundle, once the group has replaced it with a subdirectory. */
  async adoptBundle(): Promise<HashedCopy | null> {
    const bundle = this.written ? null : this.#bundleRecord();
    const copy = bundle && (await this.#readAsBundle(bundle.signature));
    if (copy) this.allow(signaturesOf(await readMembers(copy.tree!, this.scanner)));
    return copy;
  }

  /** Adds to what the paths may hold. */
  allow(entries: Iterable<readonly [string, Signature]>): void {
    for (const [path, signature] of entries) {
      const signatures = this.recorded.get(path) ?? [];
      // `push` would reserve room for 16 more.
      if (!signatures.includes(signature)) this.recorded.set(path, signatures.concat(signature));
    }
  }

  /** Notes the hash that a verified bundle has on a disk without modes, where its executable bits are lost. */
  async noteBundle(entry: SubtreeEntry, absolute: string): Promise<void> {
    if (entry.kind !== 'bundle' || this.features()?.hasModes !== false) return;
    const stored = await hashCopy(absolute, this.#ports);
    if (stored) this.scanner.aliases.set(stored.hash, hexOf(entry.hash!));
  }

  /** Stores the record. Before an installation it must be durable, or a power cut would leave unknown files. */
  save(state: Pick<Written, 'unfinished' | 'bundlePaths' | 'stamps'>, { isDurable = false } = {}): void {
    const { ino, birthtimeNs, ctimeNs } = statSync(this.root, { bigint: true });
    const written: Written = {
      ...state,
      inode: String(ino),
      // Where the system has no birth time, Node may report the ctime instead.
      born: birthtimeNs === ctimeNs ? null : String(birthtimeNs),
      entries: [...this.recorded].flatMap(([path, all]) => all.map((signature) => [path, signature] as const)),
      writtenAtMs: Date.now(),
      features: this.#features ?? this.written?.features,
      adopted: [...this.adopted],
      unverified: this.unverified,
      aliases: [...this.scanner.aliases],
    };
    this.#ports.trees.records.put(this.#key, written, { isDurable });
    this.unfinished = state.unfinished ?? null;
    if (isDurable && this.#key.kind === 'snapshot') rmSync(this.#oldRecordPath(), { force: true });
  }

  /** Makes the next update read every file. */
  forgetStamps(): void {
    // A comparison takes no lock, so another run may have replaced `written`.
    const { records } = this.#ports.trees;
    const written = records.get(this.#key);
    if (written?.stamps?.length) records.put(this.#key, { ...written, stamps: [] });
  }

  async #load(): Promise<void> {
    const written = this.#ports.trees.records.get(this.#key) ?? this.#readOldRecord();
    if (!written) return;
    for (const [stored, original] of written.aliases ?? []) this.scanner.aliases.set(stored, original);
    if (!(await this.#isSameDirectory(written))) return;
    this.written = written;
    this.unfinished = written.unfinished ?? null;
    this.unverified = written.unverified ?? [];
    this.allow(written.entries);
    for (const path of written.adopted ?? []) this.adopted.add(path);
  }

  /** Recognises the directory by its inode, or by one of its files: a restore or a remount changes inodes. */
  async #isSameDirectory({ inode, born, entries }: Written): Promise<boolean> {
    const { ino, birthtimeNs } = statSync(this.root, { bigint: true });
    if (inode === String(ino) && (born === null || born === String(birthtimeNs))) return true;

    for (const [path, signature] of entries) {
      const stats = signature === 'directory' ? null : orNull(() => statOrNull(join(this.root, path)));
      // Any project may have an empty `__init__.py`.
      if (!stats || (stats.isFile() && stats.size === 0n)) continue;
      if (isSameSignature((await this.scanner.read(path, [signature], stats)).signature, signature)) return true;
    }
    return false;
  }

  #bundleRecord(): ReturnType<DestinationTable['ofFile']> {
    const { groupId, source, path } = this.#key;
    const written = this.#ports.trees.records.ofFile({ groupId, fileName: fileNameOfPath(source), path });
    return written?.signature.startsWith('bundle ') ? written : null;
  }

  /** Returns the directory if it equals a bundle, which may have been published with or without its OS metadata. */
  async #readAsBundle(signature: Signature): Promise<HashedCopy | null> {
    const isStaging = (_: string, name: string): boolean => name.startsWith(TEMPORARY_PREFIX);
    const isIgnored: Skips = (directory, name) =>
      isStaging(directory, name) || ignoredAs(name, join(directory, name), false) === 'metadata';
    for (const skips of [isIgnored, isStaging]) {
      const copy = await hashCopy(this.root, this.#ports, skips);
      if (copy && signature === `bundle ${copy.hash}`) return copy;
    }
    return null;
  }

  #readOldRecord(): Written | null {
    if (this.#key.kind !== 'snapshot') return null;
    const record = orNull(() => v.parse(oldRecordSchema, JSON.parse(readFileSync(this.#oldRecordPath(), 'utf8'))));
    return record?.group_id === this.#key.groupId ? record : null;
  }

  #oldRecordPath(): string {
    return join(this.#ports.dataDir, 'snapshots', `${hash('sha256', this.root)}.json`);
  }
}

/** Tries what a disk can store. Its type does not say: that depends on a share's server and its mount options. */
function probeDisk(directory: string): DiskFeatures {
  const staging = join(directory, STAGING);
  const isNew = makeDirectory(staging, { mode: 0o700 });
  const probe = join(staging, `${TRANSIENT_PREFIX}${randomUUID()}`);
  try {
    const hasSymlinks = ifSupported(() => symlinkSync('probe', probe));
    if (hasSymlinks) unlinkSync(probe);
    using file = openDescriptor(probe, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, 0o600);
    const keeps = (mode: number): boolean =>
      ifSupported(() => fchmodSync(file.fd, mode)) && (fstatSync(file.fd).mode & 0o100) === (mode & 0o100);
    return { hasSymlinks, hasModes: keeps(0o700) && keeps(0o600) };
  } finally {
    rmSync(probe, { force: true });
    if (isNew) orNull(() => rmdirSync(staging));
  }
}
