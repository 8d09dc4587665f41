// Carries private marks between the folders of one daemon. The folder that finds a moved directory asks the others what
// they kept private in it, and marks that before it reads the directory. The folder that loses one remembers where it
// was, so the result is the same whichever scans first.
import { join, leafName } from '../../../../codec/group-path.ts';
import { directoriesAbove } from '../../core/ancestors.ts';
import { isSameFile, type Local, NO_BIRTH, type Row } from '../../core/entries.ts';
import { directoryEntry, type Stat } from '../../ports/disk.ts';
import type { FolderContext } from '../base/folder-context.ts';
import type { Origin, PrivateEntry, Sibling } from '../base/sibling.ts';
import { PathRecords } from '../database/path-records.ts';
import type { GitignoreFiles } from './gitignore-files.ts';
import { directoryKey, identityKey, inodeOfKey, rootKey } from './identity.ts';
import { markLike, UNREAD, unreadMark } from './mark.ts';
import { DIRECTORIES_PER_PATH_MAX, type DirectoryId } from './mark-table.ts';
import type { PrivateFiles } from './private-files.ts';

type Arrival = Origin & { readonly folderId: string };

interface MarkedDirectory extends Pick<Stat, 'birth'> {
  /** Where it was last seen. */
  readonly path: string;
  /** The rules have changed while it was outside the folder, so no mark shows what they matched inside it. */
  readonly hasMissedRules?: true;
}

export class Crossings {
  /** When a scan last found an entry gone, on the monotonic clock. */
  lastDepartureMs = 0;
  readonly #workspace: FolderContext;
  readonly #gitignores: GitignoreFiles;
  readonly #privateFiles: PrivateFiles;
  /** The directories that have left their paths, until the other folders have scanned. All keys are identities. */
  readonly #departed: PathRecords<Origin>;
  /** The directories that have come from other folders, until they are read. */
  readonly #arrived: PathRecords<readonly Arrival[]>;
  /** The marked directories, whose rows have no inode. */
  readonly #marked: PathRecords<MarkedDirectory>;
  /** The entries that were marked at their arrival. The other folder's record must not outlast a confirmation here. */
  readonly #adopted: PathRecords<true>;
  /** The directories that were this folder's root before its present one, by `rootKey`, with their patterns. */
  readonly #formerRoots: PathRecords<Origin>;

  constructor(workspace: FolderContext, gitignores: GitignoreFiles, privateFiles: PrivateFiles) {
    this.#workspace = workspace;
    this.#gitignores = gitignores;
    this.#privateFiles = privateFiles;
    this.#departed = new PathRecords(workspace.db, 'departed-directory');
    this.#arrived = new PathRecords(workspace.db, 'arrived-directory');
    this.#marked = new PathRecords(workspace.db, 'marked-directory');
    this.#adopted = new PathRecords(workspace.db, 'adopted');
    this.#formerRoots = new PathRecords(workspace.db, 'former-root');
  }

  /** Records the identity of the verified root. It has no row, but the user can move it like any other directory. */
  onRoot(root: Stat | null): void {
    const { progress } = this.#workspace.db;
    const key = rootKey(root);
    if (progress.root !== undefined && progress.root !== key)
      this.#formerRoots.set(progress.root, this.#origin('', [...this.#gitignores.records.all.keys()]));
    // An earlier release may have left a folder with rows and no recorded root.
    const isNew = progress.root === undefined ? !this.#workspace.trees.hasBelow('') : progress.root !== key;
    if (isNew) progress.isRootNew = true;
    progress.root = key;
  }

  /** Records a departure. Call it before the row's local entry is replaced by `next`. */
  onReplacing({ path, local }: Row, next: Local | null): void {
    if (!local || (next && local.inode === next.inode)) return;
    if (!next) this.lastDepartureMs = this.#workspace.clock.monotonicMs();
    if ((local.kind === 'directory' || local.kind === 'bundle') && this.#workspace.siblings.length > 0)
      this.#departed.set(identityKey(local), this.originAt(path));
  }

  /** Records the identity of an ignored directory that has a mark. */
  onIgnoredDirectory(path: string, stat: Stat): void {
    const key = identityKey(stat);
    const known = this.#marked.all.get(key);
    if (known?.path !== path && this.#privateFiles.table.at(path))
      this.#marked.set(key, { ...known, path, birth: stat.birth });
  }

  /** The ignored directories that have marks, for the record of private paths. */
  get markedDirectories(): { readonly path: string; readonly identity: DirectoryId }[] {
    return [...this.#marked.all].map(([key, { path, birth }]) => ({
      path,
      identity: { inode: inodeOfKey(key), birth },
    }));
  }

  /** Rises whenever `markedDirectories` changes. */
  get changeCount(): number {
    return this.#marked.changeCount;
  }

  /** Takes over a marked directory from another database. If it is absent, the rules that it had are unknown here. */
  onRecorded(path: string, { inode, birth }: DirectoryId): void {
    const stat = this.#privateFiles.stat(path);
    if (birth === NO_BIRTH || (stat?.inode === inode && stat.birth === birth)) return;
    this.#marked.set(directoryKey({ inode, birth }), { path, birth, hasMissedRules: true });
  }

  /** Notes the ignored directories that the scan after a change of the rules has not found. */
  onRulesScanned(): void {
    for (const [key, known] of this.#marked.all) {
      // Without a birth time, any new directory might reuse a deleted one's inode.
      if (known.hasMissedRules || known.birth === NO_BIRTH) continue;
      const stat = this.#privateFiles.stat(known.path);
      if (!stat || identityKey(stat) !== key) this.#marked.set(key, { ...known, hasMissedRules: true });
    }
  }

  /** Keeps a directory's mark under a new name if it has missed a change of the rules. It then waits as a whole. */
  #followReturn(path: string, stat: Stat): void {
    const known = stat.kind === 'directory' ? this.#marked.all.get(identityKey(stat)) : undefined;
    const mark = known?.hasMissedRules && known.path !== path && this.#privateFiles.table.at(known.path);
    if (mark) this.#privateFiles.add(path, markLike(mark, true));
  }

  /** Marks an entry that was private before it came here from outside the folder. Call it before it is judged. */
  onEntryFound({ path, local }: Row, stat: Stat): void {
    if (local?.inode === stat.inode) return;
    this.#followReturn(path, stat);
    for (const sibling of this.#sources) {
      const rule = sibling.ruleOf(stat);
      if (!rule || this.#adopted.all.has(identityKey(stat))) continue;
      const isDirectory = stat.kind === 'directory';
      if (!this.#mark(sibling, path, { rule, isDirectory })) continue;
      for (const entry of [stat, ...(isDirectory ? this.#privateFiles.statsBelow(path) : [])])
        if (sibling.ruleOf(entry)) this.#adopted.set(identityKey(entry), true);
    }
  }

  /** Takes over the marks in a directory that is not ignored, if it comes from another folder. */
  onDirectoryFound({ path, local }: Row, found: Local): void {
    const key = identityKey(found);
    if (local && identityKey(local) === key) return;
    this.#marked.delete(key);
    this.#takeOver(path, found, this.#sources);
  }

  /** Takes over the marks in a new root. Those of the same group's folders are inherited (rules/inheritance.ts). */
  #takeOverRoot(): void {
    const { db, isActive, record } = this.#workspace;
    const root = db.progress.isRootNew && isActive && record.mode !== 'receive' && this.#privateFiles.stat('');
    if (!root) return;

    const ofOtherGroups = this.#sources.filter((source) => source.groupId !== record.groupId);
    this.#takeOver('', directoryEntry(root, ''), ofOtherGroups);

    // A directory that this folder knew before it ended may have been a watch since.
    for (const predecessor of this.#workspace.predecessors) {
      const rows = predecessor.rootInode ? this.#workspace.trees.withInode(predecessor.rootInode) : [];
      for (const { path, local } of rows) if (local?.kind === 'directory') this.#takeOver(path, local, [predecessor]);
    }
    delete db.progress.isRootNew;
  }

  #takeOver(path: string, found: Local, sources: readonly Sibling[]): void {
    for (const sibling of sources) {
      const known = sibling.originOf(found);
      if (!known) continue;
      const { entries, ...origin } = known;
      for (const entry of entries) this.#mark(sibling, join(path, entry.name), entry);
      this.#addArrival(identityKey(found), { ...origin, folderId: sibling.folderId });
    }
  }

  /** Marks the entries of an arrived directory that its former folder had not seen yet, by that folder's rules. */
  onReading(directory: string): void {
    if (directory === '') this.#takeOverRoot();
    const stat = this.#arrived.all.size > 0 && this.#privateFiles.stat(directory);
    const arrivals = stat && this.#arrived.all.get(identityKey(stat));
    if (!arrivals) return;
    const isRead = this.#privateFiles.forEachEntry(directory, (path, isDirectory) => {
      for (const arrival of arrivals) {
        const sibling = this.#sources.find(({ folderId }) => folderId === arrival.folderId);
        const rule = sibling?.ruleIn(arrival, leafName(path), isDirectory);
        if (rule) this.#mark(sibling!, path, { rule, isDirectory });
        const inner = isDirectory && this.#privateFiles.stat(path);
        if (inner) this.#addArrival(identityKey(inner), { ...arrival, path: join(arrival.path, leafName(path)) });
      }
    });
    if (isRead) this.#arrived.delete(identityKey(stat));
  }

  /** Forgets the records that no other folder can need any more. */
  onFullScan(): void {
    const { siblings, clock } = this.#workspace;
    // The other folder's event may still be on its way while the departure is being debounced.
    const isQuiet = this.#departed.all.size > 0 && !this.#workspace.trees.has('unsettled');
    if (isQuiet && !siblings.some((sibling) => sibling.isBehind(clock.monotonicMs())))
      this.#departed.deleteIf(() => true);
    for (const [path, all] of Map.groupBy(this.#marked.all, ([, { path }]) => path)) {
      const keptCount = this.#privateFiles.table.at(path) ? DIRECTORIES_PER_PATH_MAX : 0;
      const newestFirst = all.sort(([, a], [, b]) => Number(b.birth) - Number(a.birth));
      for (const [key] of newestFirst.slice(keptCount)) this.#marked.delete(key);
    }
  }

  /** Where this folder last saw a directory that it has read. */
  lastPlaceOf(directory: Local): Origin | undefined {
    const isIt = ({ local }: Row): boolean => local !== null && isSameFile(local, directory);
    const row = this.#workspace.trees.withInode(directory.inode).find(isIt);
    if (row) return this.originAt(row.path);

    const asRoot = rootKey({ inode: directory.inode, birth: directory.ctime });
    const isRoot = asRoot === this.#workspace.db.progress.root;
    return (
      this.#departed.all.get(identityKey(directory)) ?? (isRoot ? this.originAt('') : this.#formerRoots.all.get(asRoot))
    );
  }

  originAt(path: string): Origin {
    return this.#origin(path, directoriesAbove(join(path, UNREAD)));
  }

  /** @param directories those whose .gitignore patterns the origin includes. */
  #origin(path: string, directories: readonly string[]): Origin {
    const gitignores = directories.flatMap((directory) => {
      const patterns = this.#gitignores.former(directory);
      return patterns ? [[directory, patterns] as const] : [];
    });
    const formerRules = this.#privateFiles.lookBack.formerRules.map(({ list }) => list);
    return { path, gitignores, ...(formerRules.length > 0 && { formerRules }) };
  }

  /** The rule of a directory's own mark. */
  ruleOfDirectory(stat: Stat): string | null {
    const known = stat.kind === 'directory' && this.#marked.all.get(identityKey(stat));
    return (known && this.#privateFiles.table.at(known.path)?.rule) || null;
  }

  /** The folders whose private entries can turn up in this one. */
  get #sources(): readonly Sibling[] {
    const { siblings, predecessors } = this.#workspace;
    return predecessors.length === 0 ? siblings : [...siblings, ...predecessors];
  }

  #addArrival(key: string, arrival: Arrival): void {
    const isOther = ({ folderId, path }: Arrival): boolean => folderId !== arrival.folderId || path !== arrival.path;
    this.#arrived.set(key, [...(this.#arrived.all.get(key) ?? []).filter(isOther), arrival]);
  }

  /** Marks an entry that another folder has kept private. @returns false if this group has that very entry already. */
  #mark({ groupId }: Sibling, path: string, { rule, isDirectory, inside }: Omit<PrivateEntry, 'name'>): boolean {
    const stat = !inside && this.#privateFiles.stat(path);
    const isItsBase = ({ base }: Row): boolean => {
      if (!stat || !base || identityKey(base.local) !== identityKey(stat)) return false;
      return stat.kind !== 'file' || base.local.mtime === stat.mtime;
    };
    if (stat && this.#workspace.trees.withInode(stat.inode).some(isItsBase)) return false;
    const mark = inside ? unreadMark([{ ...inside, rule, groupId }]) : { rule, isDirectory, groupId };
    this.#privateFiles.add(path, mark);
    return true;
  }
}
