// Answers the questions of the daemon's other folders about this one. It changes nothing, and may be called at any
// time, also before the first round and in the middle of one. base/sibling.ts documents each question.
//
// Suppose that a user runs `mv ~/Team/site ~/Sales/`. Each of the two folders then has questions for the other:
//
//   Team, which has lost `site`:    Has Sales published it yet, so that I may publish its deletion?
//   Sales, which has found `site`:  Which of its files did Team keep private, so that they wait here too?
import { join } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { isSame, isSameFile, type Local, NO_BIRTH, type Row } from '../../core/entries.ts';
import { MESSAGES } from '../../core/messages.ts';
import { IN_PROGRESS, PENDING } from '../../core/states.ts';
import type { Stat } from '../../ports/disk.ts';
import { isTemporary } from '../../rules/failures.ts';
import type { IgnoreRules } from '../../rules/ignore.ts';
import { rulesOf } from '../../rules/policy.ts';
import type { Origin, PrivateEntry, Reception, Sibling } from '../base/sibling.ts';
import { identityKey, inodeOfRootKey } from '../private/identity.ts';
import { type PrivateMark, SEEN } from '../private/mark.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { identitiesBelow } from './unscanned-entries.ts';

export class SiblingView implements Sibling {
  readonly folderId: string;
  readonly groupId: string;
  readonly #workspace: Workspace;
  readonly #scanner: Scanner;
  readonly #readsDisk: boolean;
  /** The stored rules, for a folder that has not adopted any yet. */
  #storedRules: IgnoreRules | undefined;

  /** @param readsDisk false for the folders on other mounts. */
  constructor(workspace: Workspace, scanner: Scanner, { readsDisk } = { readsDisk: true }) {
    this.folderId = workspace.record.id;
    this.groupId = workspace.groupId;
    this.#workspace = workspace;
    this.#scanner = scanner;
    this.#readsDisk = readsDisk;
  }

  get rootInode(): string | undefined {
    const { root } = this.#workspace.db.progress;
    return root === undefined ? undefined : inodeOfRootKey(root);
  }

  // The questions of a folder that has lost an entry.

  get version(): string {
    const { trees, fullScanCount } = this.#workspace;
    return [trees.changeCount, fullScanCount, this.#isScanning, this.#mayPublish, this.#isWorking].join();
  }

  get hasUnpublished(): boolean {
    const { trees, record } = this.#workspace;
    // A keeper publishes nothing, so anything that is moved into it stays unpublished.
    if (record.mode === 'receive') return true;
    return PENDING.some((state) => trees.has(state)) || trees.has('problem') || trees.has('held');
  }

  get undoneMoves(): ReadonlyMap<string, number> {
    return this.#workspace.waitingEntries.undoneMoves.own.all;
  }

  hasHad(entry: Local): boolean {
    const { trees, exclusions } = this.#workspace;
    const known = trees.withInode(entry.inode).flatMap(({ base, local }) => [base?.local, local]);
    if (known.some((other) => other && isSameFile(other, entry))) return true;
    return entry.kind === 'directory' && exclusions.crossings.lastPlaceOf(entry) !== undefined;
  }

  isBehind(atMs: number): boolean {
    if (!this.#isScanning) return false;
    // After a restart, only the first full scan finds what was moved in while the daemon was off.
    const { fullScan, fullScanCount } = this.#workspace;
    const isStarting = fullScanCount === 0 && !fullScan.isOfNewFolder;
    return isStarting || this.#scanner.oldestRequestMs <= atMs;
  }

  receptionOf(entry: Local): Reception | null {
    if (!this.#isScanning) return null;
    const row = this.#workspace.trees.withInode(entry.inode).find((candidate) => hasEntry(candidate, entry));
    if (!row) return null;

    const isPublished = isSame(row.local, row.remote) || isSame(row.local, row.base?.local);
    if (isPublished) return 'published';
    const isOnItsWay = this.#mayPublish && IN_PROGRESS.includes(row.state);
    return isOnItsWay ? 'pending' : 'refused';
  }

  excludes(entry: Local): boolean {
    const path = this.#scanner.excluded.pathOf(entry.inode);
    return path !== undefined && this.#isScanning && this.identityAt(path) === identityKey(entry);
  }

  pathsOf(inode: string): string[] {
    const paths = this.#workspace.trees.withInode(inode).map(({ path }) => path);
    const excluded = this.#scanner.excluded.pathOf(inode);
    return excluded === undefined ? paths : [...paths, excluded];
  }

  identityAt(path: string): string | null {
    if (!this.#readsDisk) return null;
    const { disk } = this.#workspace;
    const stat = orNull(() => disk.stat(this.#workspace.diskPath(path)));
    disk.release();
    return stat && identityKey(stat);
  }

  searchUnscanned(): ReadonlyMap<string, string> {
    if (!this.#readsDisk) return new Map();
    const workspace = this.#workspace;
    if (this.#isScanning) return identitiesBelow(workspace, this.#scanner.excluded.directories());
    // The folder has ended or failed, so no row is current, and all of it is searched. A former watch is the exception:
    // its directory, such as Downloads, does not look like a group's, so a move into it is an ordinary deletion.
    const isFormerWatch = !workspace.isActive && !workspace.hasMarker;
    return identitiesBelow(workspace, isFormerWatch ? [] : ['']);
  }

  // The questions of a folder that has found an entry.

  originOf(directory: Local): ReturnType<Sibling['originOf']> {
    const { privateFiles, crossings } = this.#workspace.exclusions;
    const { inode, ctime: birth } = directory;
    const place = privateFiles.table.placeOf({ inode, birth });

    // The marks alone identify the directory only with a birth time. Otherwise it might reuse a deleted one's inode.
    const isKnownByMarks = place !== undefined && birth !== NO_BIRTH;
    const origin = crossings.lastPlaceOf(directory) ?? (isKnownByMarks ? crossings.originAt(place.path) : null);
    if (!origin) return null;

    // The root's marks are stored only by path, because it cannot move within its folder.
    const marks = origin.path === '' ? privateFiles.table.marksIn('') : [...(place?.marks ?? [])];
    return { ...origin, entries: marks.flatMap(privateEntriesOf) };
  }

  ruleIn({ path, gitignores, formerRules = [] }: Origin, name: string, isDirectory: boolean): string | null {
    // The entry is matched at its former path, by the .gitignore files and the rules that applied there.
    const formerPath = join(path, name);
    const patternsIn = (directory: string) => gitignores.find(([other]) => other === directory)?.[1];
    const ruleSets = [this.#rules, ...formerRules.map((list) => this.#rules.withOnly(list))];
    const { lookBack } = this.#workspace.exclusions.privateFiles;
    const found = ruleSets.flatMap((rules) => lookBack.matchesAt(rules, formerPath, isDirectory, patternsIn));

    // A built-in pattern, such as that of temporary files, makes nothing private.
    return found.find(({ source }) => source !== 'built-in')?.rule ?? null;
  }

  hasPrivateName(name: string, isDirectory: boolean): boolean {
    return this.#workspace.exclusions.privateFiles.table.hasName(name, isDirectory);
  }

  ruleOf(entry: Stat): string | null {
    const { exclusions, waitingEntries } = this.#workspace;
    const rule = exclusions.privateFiles.waitingRuleOf(entry) ?? exclusions.crossings.ruleOfDirectory(entry);
    return rule ?? (waitingEntries.has(entry) ? MESSAGES.unconfirmedRule : null);
  }

  /** The folder's rules, also before its first round. */
  get #rules(): IgnoreRules {
    const { exclusions, settings, db } = this.#workspace;
    if (exclusions.rules) return exclusions.rules;
    this.#storedRules ??= rulesOf(settings, db.progress.settings ?? { team: false, rules: [] }, db.progress.keptRules);
    return this.#storedRules;
  }

  /** Whether the folder follows its disk, so that its rows say what is there. */
  get #isScanning(): boolean {
    const { isActive, failure, record, db } = this.#workspace;
    return isActive && !failure && !record.movingFrom && db.progress.settings !== null;
  }

  get #isWorking(): boolean {
    return IN_PROGRESS.some((state) => this.#workspace.trees.has(state));
  }

  /** Whether pending changes will be published without anybody's help. */
  get #mayPublish(): boolean {
    const { record, trackerError } = this.#workspace;
    return !record.isPaused && (!trackerError || isTemporary(trackerError));
  }
}

/** Reports whether the row's local entry is this entry. An unsettled one may be known by its inode alone. */
function hasEntry({ local }: Row, entry: Local): boolean {
  if (local?.inode !== entry.inode) return false;
  return isSameFile(entry, local) || (local.kind === 'unsettled' && local.birth === '');
}

/** Converts a private mark to what another folder must mark: one entry, or one for each pattern of unread entries. */
function privateEntriesOf([name, { rule, isDirectory, patterns }]: [string, PrivateMark]): PrivateEntry[] {
  if (name.startsWith(SEEN)) return [];
  if (!patterns) return [{ name, isDirectory, rule }];
  return patterns.map(({ rule, pattern, parent }) => ({ name, isDirectory, rule, inside: { pattern, parent } }));
}
