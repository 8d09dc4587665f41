// Once things are quiet, the counted copies are the intact ones that the daemons offer. The disks give the upper bound.
// The lower bound is what was uploaded or downloaded and not touched since, and what running folders have: their
// current files, and their version archives.
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path/posix';
import { getOrInsert } from '../../../../codec/maps.ts';
import type { Computer } from '../world/computer.ts';
import { type DiskFile, isWithin } from '../world/disks.ts';
import { GROUP, type ListedFile, type Version } from '../world/group.ts';
import type { World } from '../world/world.ts';
import type { Violation } from './violation.ts';

const ARCHIVED_NAME = /^[0-9a-f]{64}-[0-9a-f]{8}$/;

/** A copy that a command has uploaded or downloaded. */
interface Share {
  readonly who: string;
  readonly name: string;
  readonly hash: string;
  readonly path: string;
  readonly files: readonly DiskFile[];
  /** Its disk was unplugged, and its daemon may not have seen it return. */
  isAway: boolean;
}

export class Counts {
  readonly #world: World;
  #shares: Share[] = [];
  /** For each computer, the contents that it has had, and whose end it may not have reported. */
  readonly #unreported = new Map<string, Set<string>>();
  /** The `who/name/hash` of each version that its user has stopped. */
  readonly #stopped = new Set<string>();
  /** The same, also after a command that may share it again. A folder keeps it stopped until its file changes. */
  readonly #everStopped = new Set<string>();
  /** The `who/name` of each file that a command has uploaded or downloaded. */
  readonly #everShared = new Set<string>();

  /** The computers that may not have reported that their folder is back. */
  readonly #hadMissingFolder = new Set<string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Records that a command has shared the file or item at a path. A folder has no single shares. */
  onShared(computer: Computer, { name, hash, path }: { name: string; hash: string; path: string }): void {
    const { disks } = this.#world;
    this.#everShared.add(`${computer.name}/${name}`);
    const files = disks.below(computer.name, path);
    const isIntact = `${files.map((file) => file.hash).sort()}` === `${disks.partsOf(hash).sort()}`;
    if (!isIntact || this.#world.folderAround(computer, path)) return;
    this.#shares.push({ who: computer.name, name, hash, path, files, isAway: false });
  }

  /** Ends the expectation of some shares. */
  release(isEnded: (share: Share) => boolean): void {
    this.#shares = this.#shares.filter((share) => !isEnded(share));
  }

  /** Ends the expectations under the old name of each renamed file (docs/reference/rules.md). */
  onListing(before: ReadonlyMap<string, ListedFile>, after: ReadonlyMap<string, ListedFile>): void {
    const arrived = new Set(
      [...after].filter(([name, { sha1 }]) => before.get(name)?.sha1 !== sha1).map(([, { sha1 }]) => sha1),
    );
    this.release(({ name }) => !after.has(name) && arrived.has(before.get(name)?.sha1 ?? ''));
  }

  onStopped(who: string, name: string, hashes: readonly string[]): void {
    for (const hash of hashes) for (const set of [this.#stopped, this.#everStopped]) set.add(`${who}/${name}/${hash}`);
  }

  /** Called before a command that may share this name again, or the files below it. */
  onSharing(who: string, name = ''): void {
    for (const key of this.#stopped) if (isWithin(key, join(who, name))) this.#stopped.delete(key);
  }

  onScan(): void {
    const { disks, computers } = this.#world;
    for (const { who, hash } of disks.files.values()) getOrInsert(this.#unreported, who, () => new Set()).add(hash);

    const all = [...disks.files.values()];
    const find = ({ who, path, hash, stamp }: DiskFile): DiskFile | undefined =>
      all.find((file) => file.who === who && file.path === path && file.hash === hash && file.stamp === stamp);
    const isUnchanged = ({ who, path, files }: Share): boolean =>
      files.every(find) && disks.below(who, path).length <= files.length;
    this.#shares = this.#shares.filter(isUnchanged);
    for (const share of this.#shares) share.isAway ||= share.files.some((file) => find(file)!.isUnplugged);

    // A folder with the same content takes the place of a missing copy (docs/reference/rules.md).
    const isInFolder = ({ who, path }: DiskFile): boolean =>
      this.#world.folderAround(computers.get(who)!, path)?.group === GROUP;
    const isTakenOver = ({ who, files }: Share): boolean =>
      files.every(({ hash }) => all.some((file) => file.who === who && file.hash === hash && isInFolder(file)));
    this.release((share) => share.isAway && isTakenOver(share));
  }

  /** Returns what is wrong with the counts now. */
  async inspect(): Promise<Violation[]> {
    const { group, disks, computers } = this.#world;
    for (const share of this.#shares) {
      const isBack = share.files.every(({ who, path }) => disks.at(who, path));
      if (isBack && computers.get(share.who)!.isOnline) share.isAway = false;
    }

    for (const computer of computers.values()) {
      if (hasMissingFolder(computer)) this.#hadMissingFolder.add(computer.name);
      else if (this.#isReporting(computer)) this.#hadMissingFolder.delete(computer.name);
    }

    const names = [...group.names];
    const lists = await Promise.all(names.map((name) => group.versionsOf(name)));
    const rows = names.flatMap((name, at) => lists[at]!.map((version) => ({ name, version })));
    for (const { version } of rows) for (const hash of disks.partsOf(version.sha1)) this.#markPublished(hash);
    const violations = rows.flatMap(({ name, version }) => this.#inspectVersion(name, version));
    if (violations.length > 0) return violations;

    // A count that the certain holders explain proves that the others have reported.
    const unexplained = rows.filter(({ name, version }) => version.copies > this.certainHolders(name, version).length);
    const doubtful = new Set(unexplained.flatMap(({ version }) => disks.partsOf(version.sha1)));
    for (const [who, hashes] of this.#unreported) {
      if (!this.#isReporting(computers.get(who)!)) continue;
      for (const hash of hashes) if (!doubtful.has(hash) && !disks.has(who, hash)) hashes.delete(hash);
    }
    return [];
  }

  /** Reports whether the user has ever stopped sharing this content, alone or in an item. */
  hasStopped(who: string, hash: string): boolean {
    const stopped = [...this.#everStopped].filter((key) => key.startsWith(`${who}/`));
    return stopped.some((key) => this.#world.disks.partsOf(key.split('/').at(-1)!).includes(hash));
  }

  /** Reports whether the user has uploaded or downloaded this file, and no such copy is known to be unchanged. */
  mayHaveEditedShare(who: string, name: string): boolean {
    return this.#everShared.has(`${who}/${name}`) && !this.#shares.some((one) => one.who === who && one.name === name);
  }

  /** Returns the members that may count as holders of a content. */
  possibleHolders(hash: string): string[] {
    const { group, disks, computers } = this.#world;
    return [...group.members].filter((who) => {
      if (disks.has(who, hash)) return true;
      const unreported = this.#unreported.get(who);
      return !this.#isReporting(computers.get(who)!) && disks.partsOf(hash).every((part) => unreported?.has(part));
    });
  }

  #inspectVersion(name: string, version: Version): Violation[] {
    const { disks, computers } = this.#world;
    const { sha1, copies, seeders } = version;
    if (!disks.isKnown(sha1)) return [];
    const about = `${name}@${version.version}=${disks.nameOf(sha1)} counts ${copies} copies and ${seeders} seeders`;

    const possible = this.possibleHolders(sha1).filter((who) => !this.#stopped.has(`${who}/${name}/${sha1}`));
    if (copies > possible.length) {
      const kind = [...computers.values()].some(hasMissingFolder) ? 'missing-folder' : 'overcounted';
      return [{ kind, message: `${about}. Only [${possible}] can offer it` }];
    }

    const certain = this.certainHolders(name, version);
    const online = certain.filter((who) => computers.get(who)!.isOnline);
    if (copies >= certain.length && seeders >= online.length) return [];
    return [{ kind: 'uncounted', message: `${about}. [${certain}] have it, and [${online}] are online` }];
  }

  /** Returns the members that must count as holders of a version. */
  certainHolders(name: string, { sha1 }: Pick<Version, 'sha1'>): string[] {
    const { group, disks, computers } = this.#world;
    return [...group.members].filter((who) => {
      const computer = computers.get(who)!;
      // The trackers then count none of this computer's copies (docs/reference/rules.md).
      if (hasMissingFolder(computer) || this.#hadMissingFolder.has(who)) return false;
      if (this.#shares.some((one) => one.who === who && one.name === name && one.hash === sha1 && !one.isAway))
        return true;
      if (computer.storeBucket) return group.files.get(name)?.sha1 === sha1 && this.#world.bucket!.has(sha1);
      if (this.#everStopped.has(`${who}/${name}/${sha1}`)) return false;
      const folder = this.#world.receiverOf(computer);
      const isRunning = folder && this.#isReporting(computer) && computer.isFolderUpToDate;
      if (!isRunning) return false;
      const isCurrent = group.files.get(name)?.sha1 === sha1;
      if (isCurrent) return disks.at(who, `${folder.path}/${name}`)?.hash === sha1;
      return !this.hasStopped(who, sha1) && this.#isInVersionArchive(who, folder.path, sha1);
    });
  }

  /** Looks only at archived single files, and not at an archived item's files or at staged downloads. */
  #isInVersionArchive(who: string, folderPath: string, hash: string): boolean {
    const isArchived = (path: string): boolean =>
      dirname(path) === `${folderPath}/.mt-kept/${GROUP}` && ARCHIVED_NAME.test(basename(path));
    return [...this.#world.disks.files.values()].some(
      (file) => file.who === who && file.hash === hash && isArchived(file.path),
    );
  }

  #isReporting(computer: Computer): boolean {
    return computer.isOnline && !computer.isPaused;
  }

  #markPublished(hash: string): void {
    const content = this.#world.disks.contents.get(hash);
    if (content) content.isPublished = true;
  }
}

function hasMissingFolder(computer: Computer): boolean {
  return computer.folders.some(({ group, path }) => group === GROUP && !existsSync(computer.at(`${path}/.mt-kept`)));
}
