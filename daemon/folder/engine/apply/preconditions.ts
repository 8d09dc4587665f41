// Checks, immediately before a step, that the disk is still as the reconciler saw it.

import { isBelow, join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import type { Row } from '../../core/entries.ts';
import { hasStamp, StaleScan, type Stat } from '../../ports/disk.ts';
import { resolveNames } from '../../rules/spellings.ts';
import { extrasIn } from '../bundles/contents.ts';
import { isSameTarget, mayBeAlias, needsListing } from '../scan/names.ts';
import { hasBirths } from '../workspace/replacements.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** In a larger directory, single names are probed first. A listing after each change would take quadratic time. */
const LISTED_NAMES_MAX = 64;

export class Preconditions {
  readonly #workspace: Workspace;
  /** Directories that were found unchanged since the engine last paused. */
  readonly #checked = new Set<string>();
  /** The last directory that was found missing since then, as the scan had found it. */
  #missing: string | null = null;
  /** The names in directories that had to be listed since then. */
  readonly #listings = new Map<string, Map<string, string>>();
  /** The directories whose last listing had more than LISTED_NAMES_MAX names. */
  readonly #large = new Set<string>();

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  /** Clears the cached checks. Call it after a pause, or a step that renamed a directory. */
  reset(): void {
    this.#checked.clear();
    this.#missing = null;
    this.#listings.clear();
  }

  /** Invalidates the checks of a removed empty directory or bundle. No other checked directory is affected. */
  onDirectoryRemoved(path: string): void {
    this.#checked.delete(path);
    this.#listings.delete(path);
    this.#large.delete(path);
  }

  /** Invalidates a directory's listing after the engine has created, renamed or removed an entry in it. */
  onEntriesChanged(directory: string): void {
    this.#listings.delete(directory);
    this.#missing = null;
  }

  /**
   * Checks that the disk still matches the row's local entry.
   * @returns its stat; null for a row without a local entry.
   * @throws StaleScan
   */
  require(row: Row): Stat | null {
    const { disk } = this.#workspace;
    const { local, path } = row;
    if (!this.#requireAncestors(path)) {
      // The row may have outlived its directory's, which a split move took away without a scan.
      if (local && this.#missing !== null && isBelow(path, this.#missing)) throw new StaleScan(path);
      return null;
    }
    const diskPath = this.#workspace.diskPath(path);
    const stat = disk.stat(diskPath);
    if (!local) {
      if (this.#isListed(path, stat)) throw new StaleScan(path);
      return null;
    }
    if (!stat || !this.#matches(row, diskPath, stat)) throw new StaleScan(path);
    return stat;
  }

  /** Checks the path's ancestors. @returns false if an ancestor is missing, as the scan found it. */
  #requireAncestors(path: string): boolean {
    if (this.#checked.has(parentOf(path))) return true;
    if (this.#missing !== null && isBelow(path, this.#missing)) return false;
    for (const ancestor of ancestorsOf(path, this.#workspace.trees)) {
      if (this.#checked.has(ancestor.path)) continue;
      this.require(ancestor);
      if (!ancestor.local) this.#missing = ancestor.path;
      if (ancestor.local?.kind !== 'directory') return false;
      this.#checked.add(ancestor.path);
    }
    return true;
  }

  #matches({ local, path }: Row, diskPath: string, stat: Stat): boolean {
    const { disk } = this.#workspace;
    if (local!.kind === 'file') return hasStamp(local, stat);
    if (local!.kind === 'link') return stat.kind === 'link' && isSameTarget(disk.readSymlink(diskPath), local!.content);
    if (stat.kind !== 'directory') return false;
    if (local!.kind === 'bundle') return extrasIn(this.#workspace, diskPath, local!) !== null;
    // A new directory often gets the inode of the one that was just removed.
    if (stat.birth !== local!.ctime && hasBirths(disk)) return false;
    if (stat.inode !== local!.inode || disk.volumeOf(diskPath) !== local!.note) return false;

    const hasExactName = this.#large.has(parentOf(path)) && !mayBeAlias(disk, parentOf(diskPath), leafName(diskPath));
    return hasExactName || this.#isListed(path, stat);
  }

  /** Reports whether the directory has an entry that stands for exactly this path. */
  #isListed(path: string, stat: Stat | null): boolean {
    const { disk } = this.#workspace;
    const parent = parentOf(path);
    const name = leafName(path);
    const directory = this.#workspace.diskPath(parent);
    if (!stat && !this.#mayHaveOtherSpelling(path)) return false;
    if (stat && !needsListing(disk, directory, name)) return true;
    const listing = this.#listings.get(parent) ?? resolveNames(disk.list(directory));
    this.#listings.set(parent, listing);
    if (listing.size > LISTED_NAMES_MAX) this.#large.add(parent);
    else this.#large.delete(parent);
    return listing.has(name);
  }

  /**
   * Reports whether a missing name may be there in another Unicode form. In a large directory, only the decomposed
   * form is probed, and a partly composed one is left to the next scan. No step overwrites it, since its name differs.
   */
  #mayHaveOtherSpelling(path: string): boolean {
    const name = leafName(path);
    const decomposed = name.normalize('NFD');
    if (decomposed === name) return false;
    if (!this.#large.has(parentOf(path))) return true;

    // The decomposed form may be too long for the disk.
    const directory = this.#workspace.diskPath(parentOf(path));
    return [name, decomposed].some((form) => orNull(() => this.#workspace.disk.stat(join(directory, form))));
  }
}
