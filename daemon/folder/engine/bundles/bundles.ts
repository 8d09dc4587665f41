// Gives the files of a bundle a base of their own. A bundle has one hash, so the folder hashes each of its files in the
// background while it is unchanged. When both sides have changed the bundle, those hashes show whose change each
// difference is.

import { join, parentOf } from '../../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { hashBytes, withManifestHash } from '../../../storage/disk/hash-bytes.ts';
import { SYSTEM_FILES } from '../../../storage/disk/tree/system-files.ts';
import type { Base, Local, Row } from '../../core/entries.ts';
import { assumedRemote, BUNDLED, IMPORTED, isSame, NO_LOCAL, UNCONFIRMED } from '../../core/entries.ts';
import type { BundleMember } from '../database/contents.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { extrasIn, extrasTest, membersOf } from './contents.ts';
import { BundleCopies } from './copies.ts';

export class Bundles {
  readonly copies: BundleCopies;
  readonly #workspace: Workspace;
  /** The members that were read, by the bundle's hash. null: the bundle is being read. */
  readonly #jobs = new Map<string, BundleMember[] | null>();
  /** By the hash of a bundle that is being read: what to call for each of its directories when that has ended. */
  readonly #waiters = new Map<string, Map<string, () => void>>();
  /** The bundles that could not be read. */
  readonly #failed = new Set<string>();

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    this.copies = new BundleCopies(workspace);
  }

  get isBusy(): boolean {
    return this.#jobs.size > 0 || this.copies.isBusy;
  }

  /** Starts hashing the files of a bundle that the scanner has found unchanged, unless their hashes are known. */
  onSeen(diskPath: string, bundle: Local): void {
    const { record, contents, wake } = this.#workspace;
    const hash = bundle.content;
    if (!record.isActive || this.#jobs.has(hash) || !contents.lacksMembers(hash)) return;
    this.#jobs.set(hash, null);
    // After a failure the next scan tries again.
    void this.#read(diskPath, bundle)
      .catch(() => null)
      .then((members) => {
        if (members) this.#jobs.set(hash, members);
        else this.#jobs.delete(hash);
        if (members) this.#failed.delete(hash);
        else this.#failed.add(hash);
        for (const onDone of this.#waiters.get(hash)?.values() ?? []) onDone();
        this.#waiters.delete(hash);
        wake();
      });
  }

  /**
   * Reports whether the files of this unchanged bundle are still being hashed. If so, `onDone` is called when that has
   * ended or failed.
   */
  isHashing(diskPath: string, bundle: Local, onDone: () => void): boolean {
    const hash = bundle.content;
    this.collect();
    if (!this.#failed.has(hash)) this.onSeen(diskPath, bundle);
    if (!this.#jobs.has(hash)) return false;
    this.#waiters.set(hash, (this.#waiters.get(hash) ?? new Map()).set(diskPath, onDone));
    return true;
  }

  /** Stores the members of the bundles that have been read. */
  collect(): void {
    for (const [hash, members] of this.#jobs) {
      if (!members) continue;
      this.#workspace.contents.setMembers(hash, members);
      // A user may copy a file out of an unchanged bundle. The origin that a changed one has recorded stays.
      const files = members.flatMap(([, kind, content]) => (kind === 'file' ? content : []));
      this.#workspace.contents.setOrigin(files, hash, 'IGNORE');
      this.#jobs.delete(hash);
    }
  }

  /**
   * Replaces a bundle's base with a base for each of its files. Without the files' hashes, only the trackers know which
   * ones the group has deleted or edited. The others count as new.
   * @param wasAsked after a restore or a member's leaving, the trackers have confirmed that their directory succeeds
   * the bundle.
   */
  unpackBase({ path, base, local, marks: { outdated, lost } }: Row, wasAsked = false): void {
    const { trees, contents, policy } = this.#workspace;
    const began = base!.remote.began === UNCONFIRMED ? UNCONFIRMED : BUNDLED;
    if (contents.lacksMembers(base!.local.content)) this.#markMembersUnverified(path, base!.local.content);
    for (const member of contents.members(base!.local.content)) {
      const row = trees.get(join(path, member[0]));
      // The group may have lost a file that nobody deleted. It stays new, and is published.
      if (wasAsked && !row.remote) continue;
      // Somebody else has decided which files the group keeps.
      if (row.marks.unpacked) trees.update(row.path, { marks: { ...row.marks, unpacked: undefined }, state: 'dirty' });
      if (row.base) continue;
      const isIgnored = policy.ignoredBy(row.path, member[1] === 'directory') !== null;
      // The trackers know only the bundle, so their response about it stands for its files. A file that equals a
      // trusted base needs none.
      const isVerified =
        began === BUNDLED || outdated || (!lost && isSame(row.local, { kind: member[1], content: member[2] }));
      const marks = isVerified ? { ...row.marks, unverified: undefined } : row.marks;
      trees.update(row.path, { base: baseOfMember(member, isIgnored ? UNCONFIRMED : began), marks, state: 'dirty' });
    }
    trees.update(path, {
      base: baseOf(local?.kind === 'directory' ? local : { ...NO_LOCAL, kind: 'directory' }, began),
    });
  }

  #markMembersUnverified(root: string, bundle: string): void {
    const { trees } = this.#workspace;
    for (const [inner] of membersOf(this.#workspace, bundle)) {
      const { path, base, local, marks } = trees.get(join(root, inner));
      if (local && !base) trees.update(path, { marks: { ...marks, unverified: true }, state: 'dirty' });
    }
  }

  /**
   * Passes a bundle's mark `lost` to its directory and to each member without a base. The trackers are then queried
   * about those.
   */
  markLost({ path, marks }: Row): void {
    const { trees, contents } = this.#workspace;
    const { content: bundle, publisher, above } = marks.lost!;
    for (const [inner, kind, content] of contents.members(bundle)) {
      const row = trees.get(join(path, inner));
      const parent = trees.get(parentOf(row.path)).local;
      // An ignored directory is not read, and a mark needs a local entry.
      const local = row.local ?? (parent?.kind === 'ignored' ? parent : null);
      if (!local || row.base) continue;
      const doubt = { unverified: true, lost: { kind, content, publisher } } as const;
      trees.update(row.path, { local, marks: { ...row.marks, ...doubt }, state: 'dirty' });
    }
    trees.update(path, { marks: { ...marks, lost: { kind: 'directory', content: '', publisher, above } } });
    contents.abandon(bundle);
  }

  /** Hashes each file of a bundle. @returns null if the bundle has changed meanwhile. */
  async #read(root: string, bundle: Local): Promise<BundleMember[] | null> {
    const workspace = this.#workspace;
    const { disk, signal } = workspace;
    const members: BundleMember[] = [];
    const isExtra = extrasTest(workspace, root, bundle.content);

    const visit = async (directory: string): Promise<void> => {
      for (const name of disk.list(directory === '' ? root : join(root, directory))) {
        const inner = join(directory, name);
        const diskPath = join(root, inner);
        const stat = SYSTEM_FILES.has(name) ? null : disk.stat(diskPath);
        if (stat && isExtra(diskPath, stat.kind === 'directory')) continue;
        if (stat?.kind === 'directory') {
          members.push([inner.normalize(), 'directory', '', 0, false]);
          await visit(inner);
        } else if (stat?.kind === 'file') {
          const isSmall = stat.size <= SMALL_FILE_BYTES_MAX;
          const { hash } = isSmall
            ? hashBytes(disk.read(diskPath))
            : withManifestHash(await disk.hash(diskPath, stat.size, signal));
          members.push([inner.normalize(), 'file', hash, stat.size, stat.executable]);
        }
        if (workspace.clock.isSliceOver()) await workspace.pause();
      }
    };

    await workspace.pause();
    await visit('');
    return extrasIn(workspace, root, bundle) ? members : null;
  }
}

/** Builds the base of one file or directory of a bundle that is being unpacked. */
export function baseOfMember([, kind, content, size, executable]: BundleMember, began: number): Base {
  return baseOf({ ...NO_LOCAL, kind, content, size, executable, ctime: kind === 'file' ? IMPORTED : '' }, began);
}

function baseOf(local: Local, began: number): Base {
  return { local, remote: { ...assumedRemote(local), began } };
}
