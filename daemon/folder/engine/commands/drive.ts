// What the drive asks of a hidden folder: which of the group's entries to show beside the disk's, and whether a program
// may make a change. Nothing here publishes. It only makes an absent entry look as if the user had had it, so that the
// reconciler decides everything else.
//
// The calls change the disk at once, like a program's, and run beside the rounds. So they only read the rows, and
// leave their changes to round/drive-records.ts.

import type { DriveChange, DriveEntry, DriveErrno } from '../../../../codec/control/drive-api.ts';
import { isMtError, MtError, withCommand } from '../../../../codec/errors.ts';
import { isInsideSymlink, join, leafName, parentOf, pathProblem } from '../../../../codec/group-path.ts';
import { printable } from '../../../../codec/ids.ts';
import { formatSize } from '../../../../codec/text/size-text.ts';
import { ancestorsOf, directoriesAbove } from '../../core/ancestors.ts';
import { absentBase, isDeletedInDrive, isIntact, needsPerson, type Remote, type Row } from '../../core/entries.ts';
import { documentsOf, isLockFile } from '../../core/office-names.ts';
import { directoryEntry, hasStamp, type Stat } from '../../ports/disk.ts';
import { fixedRuleOf, PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import { LinkCopier } from '../archive/link-copies.ts';
import type { Deps } from '../round/deps.ts';
import type { TaskQueue } from '../round/task-queue.ts';
import { forbidden } from './edits.ts';

/** A larger absent file is not fetched for a change in place. Its program then opens it for reading, or fails. */
const EDIT_BYTES_MAX = 2 ** 30;
/** A larger absent file is renamed at the trackers. The kernel locks the file's directory during a rename. */
const RENAME_BYTES_MAX = 32 * 2 ** 20;
/** A call fails after this time without progress. */
const WAIT_MS_MAX = 8_000;
const RECHECK_MS = 200;
const PAGE_ROWS = 1_000;

/** The failure of a program's call. A `reason` is shown to the user, since the program only gets the errno. */
export class DriveRefusal extends Error {
  readonly errno: DriveErrno;
  readonly reason: MtError | null;

  constructor(errno: DriveErrno, reason: MtError | null = null) {
    super(reason?.message ?? errno);
    this.errno = errno;
    this.reason = reason;
  }
}

export interface DrivePorts {
  readonly signal: AbortSignal;
  /** A program may be copying the file's published version onto it, from a read-only drive, a snapshot or WebDAV. */
  readonly isReadElsewhere?: boolean;
  /** Renames an entry at the trackers. It replaces nothing. @throws MtError */
  moveInGroup(path: string, to: string): Promise<unknown>;
}

/** Paths are spelled as on the disk, unless they are a row's. */
export class Drive {
  readonly #deps: Deps;
  readonly #tasks: TaskQueue;

  constructor(deps: Deps, tasks: TaskQueue) {
    this.#deps = deps;
    this.#tasks = tasks;
  }

  /** Whether the rows have the group's whole tree, and the disk has been opened. */
  get isListable(): boolean {
    const { db, fullScanCount, fullScan } = this.#deps.workspace;
    const hasTree = db.progress.revision > 0 || db.progress.isRemoteExact === true || this.#isFormerMember;
    return hasTree && (fullScanCount > 0 || fullScan.isRunning);
  }

  /** Whether changes can be judged. A safe first sync would take them for old copies. */
  get isReady(): boolean {
    return this.isListable && this.#deps.workspace.db.progress.firstScan === null;
  }

  get isWritable(): boolean {
    return this.isListable && !this.#isFormerMember && !this.#deps.workspace.policy.isReader;
  }

  /** Returns the group's entry at a path, unless the user has deleted it. An entry on the disk hides it. */
  find(path: string): DriveEntry | null {
    const name = leafName(path);
    return path === '' || name !== name.normalize() ? null : this.#entryOf(this.#row(path));
  }

  /**
   * Returns a page of what `find` has in a directory. The entries that are on the disk are included, so that none is
   * missed if it leaves before the drive has listed the disk.
   * @param after '' for the first page, and then the `next` of the page before.
   */
  list(directory: string, after: string): { entries: DriveEntry[]; next: string | null } {
    const rows = this.#deps.workspace.trees.childrenAfter(directory.normalize(), after, PAGE_ROWS);
    const next = rows.length === PAGE_ROWS ? leafName(rows.at(-1)!.path) : null;
    return { entries: rows.flatMap((row) => this.#entryOf(row) ?? []), next };
  }

  /** Reports whether a new entry at this path needs no `change`, so that a new file costs only its lookup. */
  mayCreate(path: string): boolean {
    if (path === '' || !this.isReady || !this.isWritable || this.#row(path).remote) return false;
    if (isLockFile(leafName(path)) || nameProblemOf(path) !== null || this.#itemAbove(path)) return false;
    const parent = parentOf(path);
    return parent === '' || !this.#row(parent).remote || this.#row(parent).local !== null;
  }

  /** Reports whether a directory is an absent bundle, or inside one. The rows lack its entries. */
  isAbsentItem(directory: string): boolean {
    const item = this.#itemAbove(join(directory, 'entry'));
    return item !== undefined && !this.#stat(item.path);
  }

  /** Returns the content of the file on the disk; null if it has changed since it was hashed. */
  contentAt(path: string): string | null {
    const { local } = this.#row(path);
    const stat = this.#stat(path);
    return stat && hasStamp(local, stat) ? local!.content : null;
  }

  /**
   * Deletes or renames an entry. For any other change it prepares the disk, and the drive then makes the system call.
   * @throws DriveRefusal, NodeJS.ErrnoException, RootChanged
   */
  async change(change: DriveChange, ports: DrivePorts): Promise<void> {
    const { driveRecords } = this.#deps;
    const { path } = change;
    try {
      this.#requireRight(path, change.op === 'remove' || change.op === 'rename' ? 'remove' : 'edit');
      if (ports.isReadElsewhere) await this.#keepVersion(change, ports);
      if (change.op === 'create') await this.#create(path, ports);
      else if (change.op === 'remove') this.#remove(path, change.is_directory);
      else if (change.op === 'rename') await this.#rename(path, change, ports);
      else if (change.op === 'truncate') this.#truncate(path);
      else await this.#write(path, ports);
    } finally {
      this.#tasks.wakeAt(driveRecords.dueMs);
    }
  }

  /**
   * Copies a file's version to the version archive before a change destroys it. A read-only drive reads that version
   * from this very file, so `cp` and `mv` from there would otherwise leave an empty file, and no copy of its content.
   */
  async #keepVersion(change: DriveChange, ports: DrivePorts): Promise<void> {
    const { workspace } = this.#deps;
    const { policy, groupId } = workspace;
    const { op, path } = change;
    const isAtRisk = (): boolean => {
      const stat = this.#stat(path);
      // Only the shell's `>` goes on if the other mount lacks the file.
      return stat?.kind === 'file' && stat.size > 0 && (op === 'truncate' || this.find(path)?.kind === 'file');
    };
    // Whatever a rename puts in the file's place has been read already.
    if (op === 'create' || op === 'rename' || !isAtRisk() || policy.ignoredBy(path.normalize(), false) !== null) return;

    const refusal = (errno: DriveErrno, code: 'DISK_FULL' | 'OVERLOADED', why: string): DriveRefusal => {
      const message = `${printable(path)} was not changed, because it may be read through another mount, and ${why}`;
      const advice = `Unmount the other mounts of ${groupId}, close the files of its snapshots, and try again.`;
      return new DriveRefusal(errno, new MtError(code, message, advice));
    };

    // The other mount shows the version before an unpublished edit, so that edit is published before it is replaced.
    const isReplacement = change.op !== 'write' || change.is_overwrite === true;
    const isPublished = (): boolean => isIntact(this.#row(path)) && this.contentAt(path) !== null;
    const isUnpublished = (): boolean => isReplacement && isAtRisk() && !isPublished();
    await this.#until(() => !isUnpublished() || workspace.record.isPaused, ports);
    if (isUnpublished()) throw refusal('EBUSY', 'OVERLOADED', 'its last change is not published yet');
    if (!isPublished()) return;

    const { content } = this.#row(path).local!;
    const link = { id: null, bytesMax: Number.POSITIVE_INFINITY };
    const kept = await new LinkCopier(this.#deps, link, (work) => this.#tasks.change(work)).keep([content]);
    if (!kept.has(content) && isPublished())
      throw refusal('ENOSPC', 'DISK_FULL', 'the version archive has no room for a copy of it');
  }

  async #create(path: string, ports: DrivePorts): Promise<void> {
    requireValid(path);
    if (this.#stat(path) || this.#absent(path)) throw new DriveRefusal('EEXIST');
    this.#makeDirectories(parentOf(path));
    if (!isLockFile(leafName(path))) return;

    // The engine protects an open document only if the disk has it.
    const directory = parentOf(path);
    const siblings = (): string[] =>
      this.#deps.workspace.trees.children(directory.normalize()).map((row) => leafName(row.path));
    for (const document of documentsOf(leafName(path), siblings).map((name) => join(directory, name)))
      if (this.#absent(document)?.kind === 'file') await this.#fetch(document, ports);
  }

  async #write(path: string, ports: DrivePorts): Promise<void> {
    if (path === '' || this.#stat(path)) return;
    if (this.#requireAbsent(path).kind === 'file') await this.#fetch(path, ports);
  }

  /** Lets the drive create a file in the place of an absent one. So no empty file exists before it has a writer. */
  #truncate(path: string): void {
    if (this.#stat(path)) return;
    const { disk, groupId } = this.#deps.workspace;
    const remote = this.#requireAbsent(path);
    if (remote.kind !== 'file') throw new DriveRefusal('ESTALE');
    // An export that cannot fit would replace a good file with its first part.
    if (disk.space().freeBytes < remote.size) {
      const message = `${printable(path)} was not overwritten, because this disk has no room for its ${formatSize(remote.size)}`;
      const advice = withCommand('Make room with: ', `mt free ${groupId} PATH`);
      throw new DriveRefusal('ENOSPC', new MtError('DISK_FULL', message, advice));
    }
    this.#makeDirectories(parentOf(path));
    this.#deps.driveRecords.onPlaced(path.normalize(), absentBase(remote));
  }

  #remove(path: string, isDirectory: boolean): void {
    const { workspace, driveRecords } = this.#deps;
    const stat = this.#stat(path);
    const absent = stat ? null : this.#requireAbsent(path);
    if (isDirectoryLike(stat ?? absent!) !== isDirectory) throw new DriveRefusal('ESTALE');

    if (isDirectory) {
      this.#requireNoAbsentBelow(path);
      this.#makeDirectories(path);
      workspace.disk.removeDirectory(path);
    } else if (absent) this.#makeDirectories(parentOf(path));
    else workspace.disk.unlink(path);
    driveRecords.onRemoved(path.normalize(), absent && !isDirectory ? absentBase(absent) : null);
  }

  async #rename(path: string, { to, may_replace }: DriveChange & { op: 'rename' }, ports: DrivePorts): Promise<void> {
    const { workspace, driveRecords } = this.#deps;
    requireValid(to);
    this.#requireRight(to, 'edit');
    if (!may_replace && (this.#stat(to) || this.#absent(to))) throw new DriveRefusal('EEXIST');

    const absent = this.#stat(path) ? null : this.#requireAbsent(path);
    const isLarge = absent !== null && (absent.kind === 'bundle' || absent.size > RENAME_BYTES_MAX);
    if (isLarge || this.#hasAbsentBelow(path)) return await this.#renameInGroup(path, to, ports);
    if (absent?.kind === 'directory') this.#makeDirectories(path);
    else if (absent) await this.#fetch(path, ports);

    // From here on nothing waits, so the target is as it is checked.
    const source = this.#stat(path);
    if (!source) throw new DriveRefusal('ESTALE');
    const below = source.kind === 'directory' ? [...workspace.trees.below(path.normalize())] : [];
    for (const row of below) this.#requireRight(row.path, 'remove');
    const replaced = this.#stat(to) ? null : this.#absent(to) && this.#requireAbsent(to);
    if (replaced && isDirectoryLike(replaced) !== isDirectoryLike(source)) throw new DriveRefusal('ESTALE');
    this.#requireNoAbsentBelow(to);
    this.#makeDirectories(replaced?.kind === 'directory' ? to : parentOf(to));

    workspace.disk.rename(path, to);
    if (replaced && replaced.kind !== 'directory') driveRecords.onPlaced(to.normalize(), absentBase(replaced));
    for (const left of [path.normalize(), ...below.map((row) => row.path)]) driveRecords.onRemoved(left);
  }

  /** Renames what this disk lacks. The folder then follows as after a colleague's rename. */
  async #renameInGroup(typedPath: string, typedTo: string, ports: DrivePorts): Promise<void> {
    const { workspace, guard, committer } = this.#deps;
    const path = typedPath.normalize();
    const to = typedTo.normalize();
    const refusal = (why: string): DriveRefusal => {
      const message = `${printable(path)} was not renamed: it is not all on this computer, and ${why}`;
      return new DriveRefusal('EPERM', new MtError('INVALID_ARGUMENT', message));
    };
    if (workspace.trackers.epoch() === null) throw refusal('the server cannot be reached');
    if (workspace.record.isPaused) throw refusal('the folder is paused');
    if (guard.isHolding) throw refusal('the guard holds changes back');
    if (this.#stat(typedTo) || this.#absent(typedTo)) throw refusal('its new name is taken');
    const isDirectory = this.#row(path).remote?.kind !== 'file';
    if (workspace.policy.ignoredBy(to, isDirectory) !== null) throw refusal('its new name is ignored');
    if (isDirectory && this.#hasOpenDatabaseBelow(path)) {
      const message = `${printable(path)} was not renamed, because a database in it is open`;
      throw new DriveRefusal('EBUSY', new MtError('OVERLOADED', message, 'Close its program first.'));
    }

    // A directory that the user has just made, or a deletion that frees the name, must be published first.
    const isPrepared = (): boolean =>
      !this.#row(to).remote && (parentOf(to) === '' || this.#row(parentOf(to)).remote?.kind === 'directory');
    if (!(await this.#until(isPrepared, ports))) throw refusal('its new place is not published yet');
    const moved = this.#row(path).remote;
    if (!moved) throw new DriveRefusal('ESTALE');
    await ports.moveInGroup(path, to).catch((error: unknown) => {
      if (!isMtError(error)) throw error;
      throw new DriveRefusal(isMtError(error, 'FORBIDDEN', 'LOCKED') ? 'EACCES' : 'EPERM', error);
    });

    await this.#tasks.change(() => {
      committer.isFeedCurrent = false;
    });
    const hasFollowed = (): boolean => {
      const { base, remote, state } = this.#row(path);
      return remote?.id !== moved.id && (!base || ['lingering', 'problem', 'ignored', 'synced'].includes(state));
    };
    await this.#until(hasFollowed, ports, () => true);
  }

  /** Fetches an absent file or symlink into the folder. Unlike a pin, it leaves the selection alone. */
  async #fetch(typed: string, ports: DrivePorts): Promise<void> {
    const { workspace, fetcher } = this.#deps;
    const { trees, record, groupId } = workspace;
    const path = typed.normalize();
    const { size } = this.#requireAbsent(typed);
    const subject = `${printable(path)} is not on this computer`;
    if (size > EDIT_BYTES_MAX) {
      const advice = withCommand('To change it in place, first fetch it with: ', `mt pin ${groupId} PATH`);
      throw new DriveRefusal('EACCES', new MtError('TOO_LARGE', `${subject}, and has ${formatSize(size)}`, advice));
    }
    const unavailable = (why: string): DriveRefusal =>
      new DriveRefusal('EIO', new MtError('NO_SEEDERS', `${subject}, and cannot be fetched now. ${why}`));
    if (record.isPaused) throw unavailable('The folder is paused');
    if (workspace.trackers.epoch() === null) throw unavailable('The server cannot be reached');

    const setWanted = (isWanted: boolean): void => {
      const { local, remote, marks } = trees.get(path);
      if (local || !remote) return;
      const deselected = isWanted && !workspace.policy.isSelected(path) ? 'stays' : undefined;
      // A base is left of a file that was removed behind the drive, and would make the engine leave it absent.
      const fields = isWanted && !isDeletedInDrive(trees.get(path)) && { base: null };
      trees.update(path, { ...fields, marks: { ...marks, deselected }, problem: null, state: 'dirty' });
      if (isWanted) fetcher.prioritise([path]);
    };
    this.#makeDirectories(parentOf(typed));
    await this.#tasks.change(() => setWanted(true));

    const isBlocked = ({ problem }: Row): boolean => problem !== null && needsPerson(problem);
    const isOver = (): boolean => this.#stat(typed) !== null || isBlocked(trees.get(path)) || !trees.get(path).remote;
    await this.#until(isOver, ports, () => trees.get(path).state === 'fetching' && !trees.get(path).problem);
    if (this.#stat(typed)) return;

    const { problem, remote } = trees.get(path);
    await this.#tasks.change(() => setWanted(false));
    if (!remote) throw new DriveRefusal('ESTALE');
    if (problem?.code !== 'DISK_FULL') throw unavailable(problem?.message ?? 'No computer has sent it in time');
    throw new DriveRefusal('ENOSPC', new MtError('DISK_FULL', `${subject}, and the disk has no room for it`));
  }

  /** Creates the absent directories down to this one. It needs no tracker. */
  #makeDirectories(directory: string): void {
    const { workspace, driveRecords } = this.#deps;
    if (directory === '' || this.#stat(directory)?.kind === 'directory') return;
    for (const path of [...directoriesAbove(directory).toReversed().slice(1), directory]) {
      const stat = this.#stat(path);
      if (stat?.kind === 'directory') continue;
      const remote = stat ? null : this.#requireAbsent(path);
      if (remote?.kind !== 'directory') throw new DriveRefusal('ESTALE');
      workspace.disk.makeDirectory(path);
      driveRecords.onPlaced(path.normalize(), { local: directoryEntry(this.#stat(path)!, ''), remote });
    }
  }

  #requireRight(path: string, action: 'edit' | 'remove'): void {
    const { policy, groupId } = this.#deps.workspace;
    if (this.#isFormerMember)
      throw new DriveRefusal('EACCES', new MtError('NOT_MEMBER', `You are no longer a member of ${groupId}`));

    const row = this.#row(path);
    const { remote, local, state } = row;
    const isGroupsFile = remote !== null && remote.kind !== 'directory' && !(state === 'ignored' && local);
    const isAllowed = !isGroupsFile || (action === 'remove' ? policy.mayRemove(remote) : policy.mayEdit(remote));
    if (policy.isReader || !isAllowed) throw new DriveRefusal('EACCES', forbidden(this.#deps, row));

    const item = this.#itemAbove(path);
    if (item) {
      const message = `${printable(item.path)} was shared as one item, so its files cannot be changed in the drive`;
      throw new DriveRefusal('EROFS', new MtError('INVALID_ARGUMENT', message, 'Change a copy of it instead.'));
    }
  }

  #itemAbove(path: string): Row | undefined {
    const isItem = (row: Row): boolean =>
      row.local?.kind === 'bundle' || (row.remote?.kind === 'bundle' && this.#isShown(row));
    return ancestorsOf(path.normalize(), this.#deps.workspace.trees).find(isItem);
  }

  /** Returns the group's entry at a path that the disk lacks, if the user may change it now. @throws DriveRefusal */
  #requireAbsent(path: string): Remote {
    const { trees, policy } = this.#deps.workspace;
    const remote = this.#absent(path);
    if (!remote) throw new DriveRefusal('ENOENT');
    // The group has moved an entry of this disk here, and the folder is about to follow.
    const isFollowing = trees.withBaseId(remote.id).some((other) => other.local && other.path !== path.normalize());
    if (isFollowing) throw new DriveRefusal('EBUSY');

    const rule = remote.kind === 'directory' ? null : policy.ignoredBy(path.normalize(), remote.kind === 'bundle');
    if (rule === null) return remote;
    const message = `${printable(path)} is ignored on this computer, by the rule ${rule}, so it cannot be changed here`;
    throw new DriveRefusal('EACCES', new MtError('FORBIDDEN', message));
  }

  #requireNoAbsentBelow(path: string): void {
    if (this.#absent(path)?.kind === 'bundle' || this.#hasAbsentBelow(path)) throw new DriveRefusal('ENOTEMPTY');
  }

  #hasAbsentBelow(path: string): boolean {
    const { workspace } = this.#deps;
    const directory = this.#row(path);
    if (directory.remote?.kind !== 'directory') return false;
    for (const row of workspace.trees.below(directory.path)) {
      if (row.local?.inode || !this.#isShown(row)) continue;
      if (!this.#stat(workspace.diskPath(row.path))) return true;
    }
    return false;
  }

  #hasOpenDatabaseBelow(path: string): boolean {
    const { inUse } = this.#deps.workspace;
    inUse.reset();
    return inUse.hasOpenDatabaseBelow(path);
  }

  /** Returns the group's entry that the drive shows at a path, provided that the disk has nothing there. */
  #absent(path: string): Remote | null {
    return this.find(path) && this.#row(path).remote;
  }

  #isShown(row: Row): boolean {
    const { path, remote, local, marks } = row;
    if (!remote || this.#isFormerMember || this.#deps.driveRecords.isRemoved(path) || isDeletedInDrive(row))
      return false;
    // The disk has it under another spelling.
    if (local && marks.spelling !== undefined) return false;
    // A member's `.git` could make git run a program of that member's choice, and a symlink could lead anywhere.
    return fixedRuleOf(path) === null && (remote.kind !== 'link' || isInsideSymlink(path, remote.content));
  }

  #entryOf(row: Row): DriveEntry | null {
    if (!this.#isShown(row)) return null;
    const { kind, content, size, executable, mtimeMs, revision } = row.remote!;
    const name = leafName(row.path);
    // The feed has no time for a directory, or for a version without attributes.
    const changed_at = (kind === 'file' ? mtimeMs : null) ?? this.#deps.workspace.db.progress.settings!.created_at;
    if (kind === 'directory' || kind === 'bundle') return { name, changed_at, size: 0, kind: 'directory' };
    if (kind === 'link') return { name, changed_at, size: Buffer.byteLength(content), kind, target: content };
    return {
      name,
      changed_at,
      size,
      kind,
      executable,
      hash: content,
      offset: 0,
      thinned: false,
      source: null,
      revision,
    };
  }

  get #isFormerMember(): boolean {
    return this.#deps.workspace.db.progress.absence === 'absent';
  }

  #row(path: string): Row {
    return this.#deps.workspace.trees.get(path.normalize());
  }

  #stat(path: string): Stat | null {
    return this.#deps.workspace.disk.stat(path);
  }

  /** Waits for a condition. @returns false if it has not come within the timeout after the last progress. */
  async #until(isDone: () => boolean, { signal }: DrivePorts, isAdvancing = (): boolean => false): Promise<boolean> {
    const { clock, signal: closing } = this.#deps.workspace;
    let endMs = clock.monotonicMs() + WAIT_MS_MAX;
    while (!isDone()) {
      if (isAdvancing()) endMs = clock.monotonicMs() + WAIT_MS_MAX;
      if (signal.aborted || clock.monotonicMs() > endMs) return false;
      await this.#tasks.nextChange(RECHECK_MS, signal);
      if (closing.aborted) throw new DriveRefusal('EIO');
    }
    return true;
  }
}

function isDirectoryLike({ kind }: Pick<Stat | Remote, 'kind'>): boolean {
  return kind === 'directory' || kind === 'bundle';
}

function nameProblemOf(path: string): string | null {
  if (leafName(path).toLowerCase() === PRIVATE_DIRECTORY) return 'That name is reserved';
  // The drive decodes a name that is not UTF-8 with this character.
  return leafName(path).includes('\ufffd') ? 'Its name is not UTF-8' : pathProblem(path);
}

function requireValid(path: string): void {
  const problem = nameProblemOf(path);
  if (problem === null) return;
  const message = `"${printable(path)}" cannot be a path in a group. ${problem}`;
  throw new DriveRefusal('EINVAL', new MtError('INVALID_NAME', message, 'Choose another name.'));
}
