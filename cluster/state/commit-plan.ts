// The first half of a commit: tries its steps on an overlay of the tree, and changes nothing. If none is refused, commit.ts applies all of
// them without another check, so a commit is atomic without an undo log.

import { fileNameOfPath, isBelow, isInsideLink, parentOf, pathProblem } from '../../codec/group-path.ts';
import type { Refusal } from '../../codec/tree-rpc.ts';
import { isLockedAgainst } from './access.ts';
import type { LoggedStep } from './commit-payload.ts';
import { hasFolder, isInFolder } from './folders.ts';
import { entrySizeOf, MOVED_ENTRIES_MAX, metadataSizeOf, REFUSALS_MAX } from './limits.ts';
import { Ordered } from './ordered.ts';
import type { Daemon, File, Group, User } from './records.ts';
import type { State } from './state.ts';
import { isPinnedContent } from './timeline.ts';
import { below, fileOf } from './tree.ts';
import { byPath, type Entry, type EntryKind } from './tree-records.ts';
import { mayEdit, versionsOf } from './versions.ts';

/** An entry as the steps so far leave it. */
interface Node {
  readonly path: string;
  readonly kind: EntryKind;
  /** Before this commit; 0 if one of its steps made the entry. */
  readonly revision: number;
  readonly target: string;
  /** Who is charged `bytes` of metadata for it. Of a file or link, also who may edit it. */
  readonly publisher: User | null;
  readonly bytes: number;
  /** The current version, unless this commit put one. */
  readonly file: File | null;
}
type Problem = Omit<Refusal, 'step'>;
type Step<O extends LoggedStep['op']> = Extract<LoggedStep, { op: O }>;

const stale = (message: string): Problem => ({ reason: 'stale', message });
const unmovable = (message: string): Problem => ({ reason: 'unmovable', message });
const DIRECTORY_BYTES = entrySizeOf({ target: '' });

export interface Author {
  readonly daemon: Daemon;
  /** How many current versions its user may share. */
  readonly shareLimit: number;
}

/** The first REFUSALS_MAX refused steps. A refused step is skipped, so later ones that depend on it may be refused too. */
export function refusalsOf(state: State, group: Group, author: Author, steps: readonly LoggedStep[]): Refusal[] {
  const plan = new Plan(state, group, author);
  const refusals: Refusal[] = [];
  for (const [step, what] of steps.entries()) {
    const problem = plan.attempt(what);
    if (problem !== null && refusals.push({ step, ...problem }) === REFUSALS_MAX) break;
  }
  return refusals;
}

class Plan {
  readonly #state: State;
  readonly #group: Group;
  readonly #author: Author;
  readonly #user: User;
  /** Paths that a step changed; kind `removed` hides the tree's entry. */
  readonly #changed = new Map<string, Node>();
  /** Those of them that exist, in order. */
  readonly #present = new Ordered<Node, string>(byPath);
  /** Paths whose file a step removed: they have restorable versions now. */
  readonly #deleted = new Set<string>();
  /** What the steps so far add to each quota. */
  readonly #bytes = new Map<User, number>();
  #shares = 0;
  #entries = 0;
  #movedEntries = 0;

  constructor(state: State, group: Group, author: Author) {
    this.#state = state;
    this.#group = group;
    this.#author = author;
    this.#user = author.daemon.user;
  }

  attempt(step: LoggedStep): Problem | null {
    const node = this.#at(step.path);
    if (step.op === 'mkdir' && node?.kind === 'directory') return null;
    if ((node?.revision ?? 0) !== step.expect) return stale('It has changed in the group');
    if (step.op === 'put' || step.op === 'mkdir' || step.op === 'link') return this.#write(step, node);
    if (node === undefined) return stale('It does not exist in the group');
    if (step.op === 'move') return this.#move(node, step.to);
    if (step.op === 'remove') return this.#remove(node);
    return node.kind === 'file' ? this.#forbidden(node) : stale('It is not a file in the group');
  }

  #write(step: Step<'put' | 'mkdir' | 'link'>, before: Node | undefined): Problem | null {
    const { path } = step;
    if (before?.kind === 'directory') return stale('It is a directory in the group');
    if (step.op === 'link' && !isInsideLink(path, step.target)) {
      return { reason: 'forbidden', message: 'The link leaves the folder' };
    }
    if (step.op === 'link' && before && this.#hasDescendants(path)) return stale('It is also a directory in the group');
    const parents = before ? [] : this.#missingParents(path);
    if (parents === null) return stale('One of its parents is not a directory in the group');
    const node = this.#nodeOf(step, before);
    const added = [...parents, node];
    const problem = (before && this.#forbidden(before)) ?? this.#beyondLimit(added, before);
    if (problem !== null) return problem;
    if (before) this.#delete(before, node.kind !== 'file');
    for (const one of added) this.#add(one);
    return null;
  }

  #nodeOf(step: Step<'put' | 'mkdir' | 'link'>, before: Node | undefined): Node {
    const kind = step.op === 'put' ? 'file' : step.op === 'link' ? 'link' : 'directory';
    const target = step.op === 'link' ? step.target : '';
    const bytes = step.op === 'put' ? metadataSizeOf({ pieceCount: step.piece_count }) : entrySizeOf({ target });
    const publisher = before?.kind === kind ? before.publisher : this.#user;
    return { path: step.path, kind, revision: before?.revision ?? 0, target, publisher, bytes, file: null };
  }

  #remove(node: Node): Problem | null {
    if (node.kind === 'directory' && this.#hasDescendants(node.path)) return stale('The directory is not empty');
    const problem = this.#forbidden(node);
    if (problem !== null) return problem;
    this.#delete(node, true);
    this.#keepAsDirectory(node);
    return null;
  }

  #move(root: Node, to: string): Problem | null {
    if (this.#at(to) !== undefined) return stale('The new path exists in the group');
    if (isBelow(to, root.path)) return unmovable('The new path is inside the old one');
    const parents = this.#missingParents(to);
    if (parents === null) return stale('A parent of the new path is not a directory in the group');
    const moves: (readonly [Node, string])[] = [];
    for (const node of this.#subtree(root)) {
      const path = to + node.path.slice(root.path.length);
      // Refused moves count too, so that no commit can walk a large directory again and again.
      this.#movedEntries++;
      if (this.#movedEntries > MOVED_ENTRIES_MAX) return unmovable('It has too many files to move in one commit');
      const problem = this.#forbidden(node) ?? this.#cannotMove(node, path);
      if (problem !== null) return problem;
      moves.push([node, path]);
    }
    const problem = this.#beyondLimit(parents, undefined);
    if (problem !== null) return problem;
    for (const parent of parents) this.#add(parent);
    for (const [node] of moves) this.#delete(node, false);
    for (const [node, path] of moves) this.#add({ ...node, path });
    this.#keepAsDirectory(root);
    return null;
  }

  #cannotMove({ kind, target, file }: Node, path: string): Problem | null {
    if (pathProblem(path) !== null) return unmovable('A path would become too long, too deep or invalid');
    if (kind === 'link' && !isInsideLink(path, target)) return unmovable('A link would leave the folder');
    if (kind !== 'file') return null;
    if (this.#deleted.has(path) || versionsOf(this.#state, this.#group, fileNameOfPath(path)).removed.length > 0) {
      return unmovable('A deleted file of the new name can still be restored');
    }
    const wouldBeLost = (version: File): boolean =>
      version.completeCount > 0 && isPinnedContent(this.#group, version.content.manifestHash) && !isInFolder(version);
    if (
      file !== null &&
      this.#group.tree!.timeline.pins.size > 0 &&
      versionsOf(this.#state, this.#group, file.name).earlier.some(wouldBeLost)
    ) {
      return unmovable('A version in a snapshot is available only under the old name');
    }
    if (file === null || file.completeCount === 0) return null;
    for (const { daemon, complete } of file.sharers.values()) {
      if (complete && (daemon === this.#author.daemon || hasFolder(daemon, this.#group))) return null;
    }
    return unmovable('No computer that has the file could serve it under the new name');
  }

  #forbidden({ path, kind, publisher }: Node): Problem | null {
    const group = this.#group;
    // No earlier step can have changed a path that another member has locked.
    const entry = group.tree?.locked.get(path);
    if (isLockedAgainst(entry, this.#user))
      return { reason: 'locked', message: `It is locked by ${entry!.lock!.user.id}` };
    if (kind === 'directory' || publisher === null || mayEdit({ group, publisher }, this.#user)) return null;
    const who = publisher === group.owner ? publisher.id : `${publisher.id} and ${group.owner.id}`;
    return { reason: 'forbidden', message: `Only ${who} may change it` };
  }

  /** Whether `added` may take the place of `before`. A step that adds nothing to a quota passes even if the quota is exceeded. */
  #beyondLimit(added: readonly Node[], before: Node | undefined): Problem | null {
    const limit = (message: string): Problem => ({ reason: 'limit', message });
    const { metadataPerUser, entriesTotal } = this.#state.policy;
    const { shareLimit } = this.#author;
    const isNewShare = added.at(-1)?.kind === 'file' && !(before && this.#isShared(before));
    if (isNewShare && this.#user.shareCount + this.#shares >= shareLimit) {
      return limit(`You may share at most ${shareLimit} files. To raise it: mt trackerd limits --files-per-user N`);
    }
    const entries = added.length - (before ? 1 : 0);
    if (entries > 0 && entriesTotal > 0 && this.#state.entryCount + this.#entries + entries > entriesTotal) {
      return limit(
        `The trackers hold at most ${entriesTotal} files, directories and links. To raise it: mt trackerd limits --entries-total N`,
      );
    }
    const user = added.at(-1)?.publisher;
    if (!user) return null;
    const more = added.reduce((sum, { bytes }) => sum + bytes, before?.publisher === user ? -before.bytes : 0);
    const used = user.metadataBytes - user.retiredBytes + (this.#bytes.get(user) ?? 0);
    if (more <= 0 || used + more <= metadataPerUser) return null;
    return limit(
      `The trackers keep at most ${Math.floor(metadataPerUser / 1024)} KiB of metadata for ${user.id}. To raise it: mt trackerd limits --metadata-per-user SIZE`,
    );
  }

  #isShared({ kind, file }: Node): boolean {
    return kind === 'file' && (file === null || file.sharers.has(this.#author.daemon));
  }

  /** Outermost first. Null: the nearest ancestor that exists is not a directory. */
  #missingParents(path: string): Node[] | null {
    const missing: Node[] = [];
    for (let parent = parentOf(path); parent !== ''; parent = parentOf(parent)) {
      const node = this.#at(parent);
      if (node !== undefined) return node.kind === 'directory' ? missing : null;
      missing.unshift(directoryAt(parent, this.#user));
    }
    return missing;
  }

  /** As `removeEntry` in tree.ts does. */
  #keepAsDirectory({ kind, path }: Node): void {
    if (kind === 'file' && this.#hasDescendants(path)) this.#add(directoryAt(path, null));
  }

  #at(path: string): Node | undefined {
    const changed = this.#changed.get(path);
    if (changed !== undefined) return changed.kind === 'removed' ? undefined : changed;
    const entry = this.#group.tree?.entries.get(path);
    return entry && nodeOf(entry);
  }

  #hasDescendants(path: string): boolean {
    return this.#descendants(path).next().done !== true;
  }

  *#subtree(root: Node): Generator<Node> {
    yield root;
    if (root.kind === 'directory') yield* this.#descendants(root.path);
  }

  *#descendants(path: string): Generator<Node> {
    yield* below(this.#present, path);
    const { tree } = this.#group;
    for (const entry of tree ? below(tree.entries, path) : []) if (!this.#changed.has(entry.path)) yield nodeOf(entry);
  }

  #add(node: Node): void {
    this.#changed.set(node.path, node);
    this.#present.insert(node.path, node);
    this.#count(node, 1);
  }

  /** @param leavesHistory its versions stay at this path, as those of a deleted file. */
  #delete(node: Node, leavesHistory: boolean): void {
    this.#changed.set(node.path, REMOVED);
    this.#present.delete(node.path);
    if (leavesHistory && node.kind === 'file') this.#deleted.add(node.path);
    this.#count(node, -1);
  }

  #count(node: Node, by: 1 | -1): void {
    const { publisher, bytes } = node;
    this.#entries += by;
    if (this.#isShared(node)) this.#shares += by;
    if (publisher !== null) this.#bytes.set(publisher, (this.#bytes.get(publisher) ?? 0) + by * bytes);
  }
}

const REMOVED: Node = { path: '', kind: 'removed', revision: 0, target: '', publisher: null, bytes: 0, file: null };

function directoryAt(path: string, publisher: User | null): Node {
  return { path, kind: 'directory', revision: 0, target: '', publisher, bytes: DIRECTORY_BYTES, file: null };
}

function nodeOf(entry: Entry): Node {
  const { path, kind, revision, target, maker } = entry;
  if (kind !== 'file') return { path, kind, revision, target, publisher: maker, bytes: entrySizeOf(entry), file: null };
  const file = fileOf(entry);
  return { path, kind, revision, target, publisher: file.publisher, bytes: metadataSizeOf(file.content), file };
}
