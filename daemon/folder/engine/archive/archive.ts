// The archive in `.mt-kept/<group>/`: every file that a pull replaces or removes moves here. A file that turns out to
// differ from the version it was taken for, because a program still had it open or wrote through mmap, returns to the
// folder as a conflict copy.

import { randomUUID } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { MtError } from '../../../../codec/errors.ts';
import { join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { conflictName } from '../../../base/system/conflict-name.ts';
import { isErrno } from '../../../base/system/disk-error.ts';
import type { StagedContent, Wanted } from '../../../network/flow/folder-ports.ts';
import { assumedRemote, type Local, NO_LOCAL, type Row } from '../../core/entries.ts';
import { unconfirmedBase } from '../../core/reconcile.ts';
import { fileEntry, hasStamp, StaleScan, type Stat, statAfterLink } from '../../ports/disk.ts';
import type { Bundles } from '../bundles/bundles.ts';
import { membersOf } from '../bundles/contents.ts';
import { bundleEntry, bundleStamp } from '../bundles/stamp.ts';
import type { ArchiveDisposition, ArchivedFile } from '../database/archive-table.ts';
import type { Hasher } from '../scan/hasher.ts';
import { confirmImported } from '../scan/imported.ts';
import { unreadableEntry } from '../scan/observer.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { Workspace } from '../workspace/workspace.ts';

const NAME = /^([0-9a-f]{64})-[0-9a-f]{8}$/;
/** The path recorded for a file that a crash or an earlier installation left without a row. */
const UNKNOWN_PATH = 'recovered file';
/** Ends the name of a download that was found in the staging area. No user has written into such a file. */
const DOWNLOAD_SUFFIX = '-00000000';
const VERIFIED_AT_ONCE = 1_000;
/** Returned files that are still polled, because events of a writer's old handle name the old place. */
const POLLED_MAX = 100;

export class Archive {
  /** Paths in the folder to which archived files have returned. */
  readonly returned = new LRUCache<string, true>({ max: POLLED_MAX });
  /** Incremented for every archived file. */
  addedCount = 0;
  /**
   * What was archived since the last collection, and how many files that collection found. `hasOdd`: the trackers may
   * not know one of the new files.
   */
  growth = { foundCount: 0, count: 0, bytes: 0, hasOdd: false };
  /** How many files of the last collection only a longer undo period keeps. */
  longTermCount = 0;
  /**
   * From a keeper's last plan: when its oldest restorable version was retired, and the newest one that did not fit.
   */
  coverage: Readonly<Record<'oldestAtMs' | 'leftOutAtMs', number | null>> = { oldestAtMs: null, leftOutAtMs: null };
  /** Incremented whenever an evicted file has been verified. */
  evictedCount = 0;
  /** Incremented whenever a recovered file has been verified. */
  recoveredCount = 0;
  /** The contents that were found corrupt since the start, with the number of damaged pieces. */
  readonly damage: { readonly hash: string; readonly pieces: number }[] = [];
  readonly #workspace: Workspace;
  readonly #hasher: Hasher;
  readonly #scanner: Scanner;
  readonly #bundles: Bundles;

  constructor(workspace: Workspace, hasher: Hasher, scanner: Scanner, bundles: Bundles) {
    this.#workspace = workspace;
    this.#hasher = hasher;
    this.#scanner = scanner;
    this.#bundles = bundles;
  }

  diskPathOf({ name }: Pick<ArchivedFile, 'name'>): string {
    return join(this.#workspace.archiveDirectory, name);
  }

  /**
   * Checks that there is space for the copy that `take` makes of a hard-linked file. An eviction checks first, since
   * each failed attempt costs two log entries.
   * @throws MtError
   */
  requireSpace(stat: Stat | null): void {
    if (hasOtherHardLinks(stat) && this.#workspace.disk.space().freeBytes < stat!.size)
      throw new MtError(
        'DISK_FULL',
        'It has other hard links, and the disk has no room for a copy in the version archive',
        'Free some space.',
      );
  }

  /** Moves the row's file or bundle into the archive. @param stat of the entry, taken just now. */
  take(row: Row, stat: Stat | null, disposition?: ArchiveDisposition, name = newArchiveName(row.local!)): void {
    const { disk } = this.#workspace;
    const diskPath = this.#workspace.diskPath(row.path);
    const archived = this.diskPathOf({ name });
    if (hasOtherHardLinks(stat)) {
      disk.copy(diskPath, archived);
      disk.unlink(diskPath);
    } else disk.rename(diskPath, archived);
    // The bundle has left the folder. Failing now would make its files look deleted by the user.
    const local = row.local!.kind === 'bundle' && orNull(() => this.#unlinkMembers(archived, row.local!));
    this.#add(name, local ? { ...row, local } : row, disposition);
  }

  /** Moves entries of an archived bundle to the same places below `root`. An entry whose name is taken there stays. */
  moveOut(name: string, paths: readonly string[], root: string): void {
    const { disk } = this.#workspace;
    const ensureDirectory = (path: string): boolean => {
      if (!disk.stat(path) && ensureDirectory(parentOf(path))) disk.makeDirectory(path);
      return disk.stat(path)?.kind === 'directory';
    };
    for (const path of paths) {
      const target = join(root, path);
      if (!ensureDirectory(parentOf(target)) || disk.stat(target)) continue;
      disk.rename(join(this.diskPathOf({ name }), path), target);
      this.#workspace.relyOn(target);
    }
  }

  /** Adds a copy of one file of an archived bundle. @throws MtError, NodeJS.ErrnoException */
  extract(bundle: ArchivedFile, inner: string, hash: string): void {
    const { disk, stagingDirectory } = this.#workspace;
    const staged = join(stagingDirectory, '0');
    const name = newArchiveName({ ...NO_LOCAL, content: hash });
    // A partial copy in the archive would be mistaken for an edited file. The next start deletes a staged one.
    disk.removeTree(staged);
    disk.copy(join(this.diskPathOf(bundle), inner), staged);
    disk.rename(staged, this.diskPathOf({ name }));
    const local = fileEntry(disk.stat(this.diskPathOf({ name }))!, hash);
    this.#add(name, { path: join(bundle.path, inner), local, marks: {} }, bundle.disposition);
  }

  /**
   * Replaces the files of an archived bundle that have other hard links by copies.
   * @returns the bundle with its new stamp.
   */
  #unlinkMembers(root: string, bundle: Local): Local {
    const { disk } = this.#workspace;
    const linkedIn = (path: string): string[] => {
      const stat = disk.stat(path);
      if (stat?.kind === 'directory') return disk.list(path).flatMap((name) => linkedIn(join(path, name)));
      return hasOtherHardLinks(stat) ? [path] : [];
    };
    const linked = linkedIn(root);
    if (linked.length === 0 || bundleStamp(disk, root) !== bundle.mtime) return bundle;
    const copy = join(this.#workspace.stagingDirectory, newArchiveName(bundle));
    for (const path of linked) {
      disk.copy(path, copy);
      disk.rename(copy, path);
    }
    return { ...bundle, mtime: bundleStamp(disk, root) };
  }

  /** Archives the row's file and renames `successor` over it, so that readers always find one of the two. */
  replace(row: Row, successor: string, disposition?: ArchiveDisposition): void {
    const { disk } = this.#workspace;
    const diskPath = this.#workspace.diskPath(row.path);
    const name = newArchiveName(row.local!);
    const archived = this.diskPathOf({ name });
    const stat = disk.stat(diskPath);
    if (hasOtherHardLinks(stat)) disk.copy(diskPath, archived);
    else if (!disk.hardLink(diskPath, archived)) {
      this.take(row, stat, disposition);
      disk.rename(successor, diskPath);
      return;
    }
    try {
      if (disk.stat(diskPath)?.inode !== row.local!.inode) throw new StaleScan(row.path);
      disk.rename(successor, diskPath);
    } catch (error) {
      disk.unlink(archived);
      throw error;
    }
    this.#add(name, row, disposition);
  }

  /** Adds a verified staged file as an earlier version of `path`. */
  adopt(staged: string, path: string, local: Local): void {
    const name = newArchiveName(local);
    this.#workspace.disk.rename(staged, this.diskPathOf({ name }));
    this.#add(name, { path, local, marks: {} });
    this.#workspace.contents.claim(local.content);
  }

  /** Adds a download. A file counts as verified, as an installed one does. @throws MtError, NodeJS.ErrnoException */
  adoptDownload(staged: string, path: string, { hash, sizeBytes }: Wanted, { manifest, tree }: StagedContent): void {
    const { disk, contents } = this.#workspace;
    const stat = disk.stat(staged);
    if (!stat) throw new MtError('DISK_FAILED', 'Its download disappeared from the staging area, and starts again');
    contents.put(hash, manifest, tree);
    if (tree) this.adopt(staged, path, bundleEntry(disk, staged, { content: hash, size: sizeBytes }));
    else this.adoptHashed(staged, path, hash);
    contents.claim(hash);
  }

  /**
   * Takes a download that no fetch will install out of the staging area. It may be the last copy, and a later fetch
   * reuses it. It is claimed once it has been hashed.
   * @param hasFailed its flush may have failed. A second flush would succeed without writing, so the file is copied.
   * @throws NodeJS.ErrnoException
   */
  recoverDownload(staged: string, hash: string, { hasFailed = false } = {}): void {
    const { disk, stagingDirectory } = this.#workspace;
    const name = hash + DOWNLOAD_SUFFIX;
    const archived = this.diskPathOf({ name });
    const stat = disk.stat(staged);
    // A file with a second name was installed just before a crash.
    if (!stat || hasOtherHardLinks(stat) || disk.stat(archived)) return disk.removeTree(staged);

    const source = hasFailed && stat.kind === 'file' ? join(stagingDirectory, '0') : staged;
    if (source !== staged) {
      disk.removeTree(source);
      disk.copy(staged, source);
    }
    disk.rename(source, archived);
    this.#workspace.relyOn(archived, stat.kind === 'file');
    if (stat.kind === 'directory') this.#sweepBundle(name, hash, stat);
    else this.#add(name, { path: UNKNOWN_PATH, local: fileEntry(stat, hash), marks: {} }, 'unreceived');
    if (source !== staged) disk.removeTree(staged);
  }

  /** Adds a staged file that has been hashed and that no other program knows. @returns its name in the archive. */
  adoptHashed(staged: string, path: string, hash: string): string {
    const { disk, archived } = this.#workspace;
    const name = newArchiveName({ ...NO_LOCAL, content: hash });
    const before = disk.stat(staged);
    disk.rename(staged, this.diskPathOf({ name }));
    // The file needs its row even after an error, or a purge would miss it. An old stamp only causes a rehash.
    const local = fileEntry(orNull(() => disk.stat(this.diskPathOf({ name }))) ?? before!, hash);
    this.#add(name, { path, local, marks: {} });
    archived.setVerified(archived.get(name)!, local);
    return name;
  }

  /** Hashes the files that are new or have changed. @returns whether more are left. */
  async verify(): Promise<boolean> {
    const { archived, clock } = this.#workspace;
    const files = archived.unverified(VERIFIED_AT_ONCE);
    let done = 0;
    for (const file of files) {
      if (this.verifyOne(file)) done++;
      if (clock.isSliceOver()) await this.#workspace.pause();
    }
    return files.length === VERIFIED_AT_ONCE && done > 0;
  }

  /**
   * Compares stamps, and marks the files that differ or cannot be read for `verify`.
   * @returns whether all are unchanged.
   */
  check(files: readonly ArchivedFile[]): boolean {
    const changed = files.filter((file) => !orNull(() => this.#isUnchanged(file)));
    for (const file of changed) this.#workspace.archived.put({ ...file, isVerified: false });
    return changed.length === 0;
  }

  /** Like `check`, and records the space that the file takes now. @returns the file with that space. */
  checkAndMeasure(file: ArchivedFile): ArchivedFile {
    const { disk, archived } = this.#workspace;
    const stat = file.local.kind === 'file' ? orNull(() => disk.stat(this.diskPathOf(file))) : null;
    if (!hasStamp(stat, file.local)) this.check([file]);
    return stat ? archived.setSpace(file, freedBytesOf(stat)) : file;
  }

  /** Marks a file whose hash has changed while its stamp has not. @returns false if it is gone or has a new stamp. */
  markCorrupt(name: string, pieces: number): boolean {
    const file = this.#workspace.archived.get(name);
    if (!file?.isVerified || !this.check([file])) return false;
    this.#onCorrupt(file, pieces);
    return true;
  }

  /** Has a corrupt file hashed again. A passing read error must not withdraw an intact version for good. */
  recheckCorrupt(name: string): void {
    const file = this.#workspace.archived.get(name);
    if (file?.isCorrupt) this.#workspace.archived.put({ ...file, isVerified: false });
  }

  #onCorrupt(file: ArchivedFile, pieces: number): void {
    const { archived, ports, groupId } = this.#workspace;
    archived.setCorrupt(file, true);
    this.damage.push({ hash: file.local.content, pieces });
    ports.log.warn({ group: groupId, file: file.path }, 'an earlier version is corrupt on the disk');
  }

  /** Reports whether the file is a retired version of its original size in the store, where nobody edits. */
  #isStoredVersion({ disposition, local }: ArchivedFile, stat: Stat): boolean {
    return this.#workspace.settings.isStore === true && disposition === 'retired' && stat.size === local.size;
  }

  /**
   * Recovers the files that a crash or an earlier installation left without a row, and the rows that it left without a
   * file.
   */
  sweep(): void {
    const { disk, archived, archiveDirectory, trees, db } = this.#workspace;
    const { evicting = {} } = db.progress;
    // An archived file has lost the protection of its directory. Earlier releases left the archive readable by others.
    disk.makePrivate(archiveDirectory);
    const names = new Set(disk.list(archiveDirectory));
    for (const page of archived.pages(1_000)) this.check(page.filter(({ name }) => !names.has(name)));
    for (const name of names) {
      const hash = NAME.exec(name)?.[1];
      if (!hash || archived.get(name)) continue;
      const evicted = name in evicting ? trees.get(evicting[name]!) : null;
      if (evicted?.base?.local.content === hash) {
        this.#add(name, { ...evicted, local: evicted.base.local }, 'evicted');
        // The file's absence is not a deletion, and another file at its path is not an edit.
        trees.update(evicted.path, { base: null, state: 'dirty' });
      } else this.#sweepLeftover(name, hash);
    }
    delete db.progress.evicting;
  }

  /**
   * Recovers one archived file that has no row. A file that the disk refuses stays for the next start. A bundle cannot
   * wait, because its missing files would be mistaken for deletions.
   */
  #sweepLeftover(name: string, hash: string): void {
    const { disk, trees } = this.#workspace;
    try {
      const stat = disk.stat(this.diskPathOf({ name }));
      if (stat?.kind === 'file' && this.#isAlsoVisible(stat)) {
        // A second name of a file that is still visible: `replace` was interrupted before its rename.
        disk.unlink(this.diskPathOf({ name }));
      } else if (stat?.kind === 'file') {
        const path = trees.holding(hash)[0]?.path ?? UNKNOWN_PATH;
        this.#add(name, { path, local: fileEntry(stat, hash), marks: {} }, 'unreceived');
      } else if (stat?.kind === 'directory') this.#sweepBundle(name, hash, stat);
    } catch (error) {
      if (!isErrno(error) || trees.holding(hash).some(({ base }) => base?.local.kind === 'bundle')) throw error;
    }
  }

  #sweepBundle(name: string, hash: string, { inode }: Stat): void {
    const { trees, disk, contents } = this.#workspace;
    const rows = trees.holding(hash);
    // The directory that has its name now may be the one that the crashed run made, whose missing files nobody deleted.
    for (const { path, base } of rows) trees.update(path, { base: unconfirmedBase(base!), state: 'dirty' });
    const origin = rows.find(({ base }) => base!.local.inode === inode);
    if (origin && this.#rescueExtras(name, origin)) return;
    // It may have been edited, so only hashing gives it a stamp. That needs its manifest.
    const mtime = contents.get(hash)?.tree ? NO_LOCAL.mtime : bundleStamp(disk, this.diskPathOf({ name }));
    const stamp = { inode, mtime, size: rows[0]?.base?.local.size ?? 0 };
    const local: Local = { ...NO_LOCAL, kind: 'bundle', content: hash, ...stamp };
    this.#add(name, { path: rows[0]?.path ?? UNKNOWN_PATH, local, marks: {} }, 'unreceived');
  }

  /**
   * Moves back the user's ignored files that a crash left in an archived bundle.
   * @returns whether the whole bundle has returned to its vacant path.
   */
  #rescueExtras(name: string, { path, base }: Row): boolean {
    const workspace = this.#workspace;
    const archived = this.diskPathOf({ name });
    const root = workspace.diskPath(path);
    const members = new Set(membersOf(workspace, base!.local.content).map(([inner]) => inner));
    const extras: string[] = [];
    const isLeftOut = (diskPath: string): boolean => {
      const inner = diskPath.slice(archived.length + 1);
      return !members.has(inner.normalize()) && extras.push(inner) > 0;
    };
    if (members.size > 0) bundleStamp(workspace.disk, archived, { isLeftOut });
    const isVacant = extras.length > 0 && !workspace.disk.stat(root) && workspace.disk.stat(parentOf(root)) !== null;
    if (isVacant) workspace.disk.rename(archived, root);
    else this.moveOut(name, extras, root);
    workspace.relyOn(root);
    return isVacant;
  }

  /**
   * Reports whether an archived file is also in the folder. Another hard link alone proves nothing: a backup program
   * may have made it.
   */
  #isAlsoVisible({ inode, linkCount }: Stat): boolean {
    const { trees, disk } = this.#workspace;
    const isAt = ({ path }: Row): boolean => disk.stat(this.#workspace.diskPath(path))?.inode === inode;
    return linkCount > 1 && trees.withInode(inode).some(isAt);
  }

  #add(
    name: string,
    { path, local, marks }: Pick<Row, 'path' | 'local' | 'marks'>,
    disposition?: ArchiveDisposition,
  ): void {
    const workspace = this.#workspace;
    this.addedCount++;
    workspace.purgeBacklog.onArchived(name);
    workspace.relyOn(this.diskPathOf({ name }));
    const kept = disposition ?? (marks.outdated ? 'unreceived' : 'retired');
    this.growth.count++;
    this.growth.bytes += local?.size ?? 0;
    this.growth.hasOdd ||= kept !== 'retired';
    workspace.archived.put({
      name,
      path,
      local: local!,
      archivedAtMs: workspace.clock.wallMs(),
      isVerified: false,
      disposition: kept,
    });
    // The status lists it at once, because its user may be looking for it. The next collection asks the trackers.
    if (kept === 'unreceived') workspace.archived.setOrphan({ name }, true);
  }

  #isUnchanged(file: ArchivedFile): boolean {
    const { disk } = this.#workspace;
    const diskPath = this.diskPathOf(file);
    if (file.local.kind === 'bundle') return bundleStamp(disk, diskPath) === file.local.mtime;
    return hasStamp(disk.stat(diskPath), file.local);
  }

  /**
   * Hashes one archived file, and returns it to the folder if it has changed.
   * @returns false if the file stays unverified for now.
   */
  verifyOne(file: ArchivedFile): boolean {
    const { disk, archived, contents } = this.#workspace;
    try {
      const stat = statAfterLink(disk, this.diskPathOf(file));
      if (!stat) {
        archived.delete(file);
        return true;
      }

      // `local` stays null unless the bytes are still those of the version for which the file was archived.
      let local = file.local.kind === 'bundle' && this.#isUnchanged(file) ? file.local : null;
      local ??= confirmImported(this.#workspace, file.local, this.diskPathOf(file), stat);
      // A bundle's stamp also changes when the folder is copied, or its disk renumbers inodes. A recovered one has no
      // manifest yet.
      if (stat.kind === 'directory' && file.local.kind === 'bundle' && (!local || isRecovered(file))) {
        const copy = this.#bundles.copies.recognise(this.diskPathOf(file), [file.local]);
        // A read error is no edit.
        if (copy === 'pending' || copy === 'failed') return false;
        local = copy ?? local;
      } else if (stat.kind === 'file' && !local) {
        const hashed = this.#hasher.hash(this.diskPathOf(file), stat, () => {});
        if (hashed === 'pending' || (hashed === 'changed' && file.name.endsWith(DOWNLOAD_SUFFIX))) return false;
        const found = typeof hashed === 'string' ? null : this.#hasher.identify(hashed, [file.local.content]);
        if (found?.hash === file.local.content) {
          local = fileEntry(stat, found.hash);
          contents.put(found.hash, found.manifest);
          if (file.isCorrupt) archived.setCorrupt(file, false);
        } else if (file.isCorrupt || (found && this.#isStoredVersion(file, stat))) {
          // Damage is no edit, even if a move of the folder or a change of owner has changed the stamp.
          local = fileEntry(stat, file.local.content);
          if (!file.isCorrupt) this.#onCorrupt(file, 1);
        }
      }

      if (local) archived.setVerified(file, local);
      else if (file.name.endsWith(DOWNLOAD_SUFFIX)) this.#deleteTorn(file);
      else this.#returnToFolder(file);
      if (local && stat.kind === 'file') archived.setSpace(file, freedBytesOf(stat));
      if (local && file.disposition === 'evicted') this.#onEvictedVerified(local.content);
      if (local && isRecovered(file)) this.recoveredCount++;
      return true;
    } catch (error) {
      // This rethrows whatever is not an error of the disk.
      unreadableEntry(error);
      return false;
    }
  }

  /**
   * Claims a verified evicted file. Unless it is deleted at once, it counts as a copy again, and the next collection
   * requests new proof.
   */
  #onEvictedVerified(hash: string): void {
    this.#workspace.contents.claim(hash);
    this.evictedCount++;
  }

  /** Deletes a download that a power cut has left incomplete. */
  #deleteTorn(file: ArchivedFile): void {
    this.#workspace.disk.removeTree(this.diskPathOf(file));
    this.#workspace.archived.delete(file);
  }

  #returnToFolder(file: ArchivedFile): void {
    const workspace = this.#workspace;
    const { trees, disk } = workspace;
    const parent = parentOf(file.path);
    const isThere =
      parent === '' || (trees.get(parent).local?.kind === 'directory' && disk.stat(workspace.diskPath(parent)));
    const path = freeConflictName(workspace, isThere ? file.path : leafName(file.path));
    disk.rename(this.diskPathOf(file), workspace.diskPath(path));
    workspace.relyOn(workspace.diskPath(path));
    workspace.archived.delete(file);
    if (workspace.policy.ignoredBy(file.path, file.local.kind === 'bundle'))
      workspace.exclusions.onMoved(file.path, path);
    // With the base of a bundle that the group has replaced, only the changed files stay in the copy.
    const isReplacedBundle = file.local.kind === 'bundle' && file.disposition === 'retired';
    const base = isReplacedBundle ? { local: file.local, remote: assumedRemote(file.local) } : null;
    trees.update(path, { base, local: NO_LOCAL, state: 'dirty' });
    this.#scanner.requestDeep(path);
    this.returned.set(path, true);
  }
}

/** Reports whether the file was found in the archive, and its path is not known. */
export function isRecovered({ path }: ArchivedFile): boolean {
  return path === UNKNOWN_PATH;
}

/**
 * Reports whether a file has other hard links. Such a file is archived as a copy, or an edit under its other name would
 * change the archived version.
 */
function hasOtherHardLinks(stat: Stat | null): boolean {
  return stat?.kind === 'file' && stat.linkCount > 1;
}

/** Returns the space that deleting a file frees. That is nothing if it has another name. */
function freedBytesOf(stat: Stat): number {
  return hasOtherHardLinks(stat) ? 0 : stat.allocatedBytes || stat.size;
}

/** Returns a conflict name that neither the disk nor the group has. */
export function freeConflictName(workspace: Workspace, path: string, userId?: string): string {
  return conflictName(path, workspace.conflictAuthor(userId), (candidate) => {
    const { base, local, remote } = workspace.trees.get(candidate);
    return Boolean(base || local || remote || workspace.disk.stat(workspace.diskPath(candidate)));
  });
}

/** Returns a name for a file in the archive: its content hash and a random suffix. */
export function newArchiveName({ content }: Local): string {
  // Unlike `randomBytes`, this uses buffered entropy.
  const name = `${content}-${randomUUID().slice(0, 8)}`;
  return name.replace(DOWNLOAD_SUFFIX, '-00000001');
}
