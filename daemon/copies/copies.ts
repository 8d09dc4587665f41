// The one lookup by content: where does this computer have these bytes? It asks every holder. A holder only knows what it last saw, so whoever
// receives the bytes still verifies them. Questions about a name, such as what a download may replace, are not answered here.

import { decodeManifest } from '../../codec/content/manifest.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { PieceFile } from '../disk/piece-file.ts';
import { compareShare } from '../disk/tree/tree-index.ts';
import { isErrno, transientError } from '../system/disk-error.ts';
import { sameFile } from '../system/file-identity.ts';
import { BundleSearch } from './bundle-search.ts';
import type { Claim, ContentKey, Holder, LocalCopy, Place, Purpose } from './holder.ts';

export class Copies {
  readonly #holders: readonly Holder[];

  constructor(holders: readonly Holder[]) {
    this.#holders = holders;
  }

  /** Every copy, without touching the disk. Those with corrupt pieces come last. */
  *find(content: ContentKey, purpose: Purpose): Generator<LocalCopy, undefined> {
    const damaged: LocalCopy[] = [];
    for (const holder of this.#holders) {
      for (const copy of holder.find(content, purpose)) {
        if (copy.corrupt) damaged.push(copy);
        else yield copy;
      }
    }
    yield* damaged;
  }

  has(content: ContentKey, purpose: Purpose): boolean {
    return this.find(content, purpose).next().done === false;
  }

  /** The present record of a file, which may have been renamed or have changed its holder. null once it is no longer offered. */
  current(content: ContentKey, purpose: Purpose, place: Place): LocalCopy | null {
    for (const copy of this.find(content, purpose)) if (sameFile(copy, place)) return copy;
    return null;
  }

  /** For this user: the first copy that is unchanged on the disk. Failing that, a changed one, since most of its pieces may still match. */
  async best(content: ContentKey): Promise<LocalCopy | null> {
    let changed: LocalCopy | null = null;
    for (const copy of this.find(content, 'own')) {
      const state = await compareShare(copy);
      if (state === 'intact') return copy;
      if (state === 'changed') changed ??= copy;
    }
    return changed;
  }

  /**
   * Opens the first copy that is unchanged, and reports the others.
   * @throws MtError OVERLOADED if the disk or the system refuses at the moment.
   */
  async open(content: ContentKey, purpose: Purpose): Promise<{ copy: LocalCopy; file: PieceFile } | null> {
    for (const found of this.find(content, purpose)) {
      for (let copy: LocalCopy | null = found; copy; ) {
        const file = await openCopy(content, copy);
        if (file instanceof PieceFile) return { copy, file };
        // A folder may have renamed it meanwhile.
        const now = this.current(content, purpose, copy);
        const hasMoved: boolean = now !== null && now.path !== copy.path;
        if (!hasMoved) copy.report(file);
        copy = hasMoved && copy === found ? now : null;
      }
    }
    return null;
  }

  /** For this user, when no copy and no peer has a file. One search serves many files. */
  searchBundles(groupId: string): BundleSearch {
    return new BundleSearch(this.#bundles(groupId));
  }

  /** Fresh proof for another daemon. */
  confirm(groupId: string, claims: readonly Claim[]): boolean[] {
    const answers = this.#holders.map((holder) => holder.confirm?.(groupId, claims));
    return claims.map((_, index) => answers.some((answer) => answer?.[index] === true));
  }

  *#bundles(groupId: string): Generator<Place> {
    for (const holder of this.#holders) yield* holder.bundles?.(groupId) ?? [];
  }
}

/** @throws MtError OVERLOADED */
export async function openCopy(
  { manifestHash }: ContentKey,
  copy: LocalCopy,
): Promise<PieceFile | 'missing' | 'changed'> {
  const manifest = copy.manifest();
  if (!manifest) return 'missing';
  const content = { manifest: decodeManifest(manifest), manifestHash };
  try {
    return (await PieceFile.openShare(copy.path, content, copy, { followsSymlinks: !copy.within })) ?? 'changed';
  } catch (error) {
    if (!isErrno(error) && !isMtError(error)) throw error;
    // The message goes to a peer, so it names no path.
    if (transientError(error, '')) throw new MtError('OVERLOADED', 'The file cannot be opened there at the moment');
    return 'missing';
  }
}
