// The single lookup of local copies by content hash, across all holders. A holder only knows what it last saw, so
// whoever receives the bytes still verifies them. Lookups by name, such as what a download may replace, are elsewhere.

import { realpath, stat } from 'node:fs/promises';
import { sep } from 'node:path';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { isLogUnconfirmed } from '../../../codec/service/closed-server.ts';
import { isErrno, transientError } from '../../base/system/disk-error.ts';
import { identityOf, sameFile } from '../../base/system/file-identity.ts';
import { diskAnswers } from '../../base/system/network-disks.ts';
import { PieceFile } from '../disk/piece-file.ts';
import { compareShare, compareUnlessSilent } from '../disk/tree/tree-index.ts';
import { BundleSearch } from './bundle-search.ts';
import {
  type ContentKey,
  type CopyClaim,
  type CopyPurpose,
  type HashedFile,
  type Holder,
  type LocalCopy,
  type RemoteCopy,
  shortInodeOf,
} from './holder.ts';
import { isProbeName, mayHaveProbe } from './sibling-probe.ts';

/** Copies that one read or download tries. Each holds a descriptor, and a content may have thousands. */
const TRIED_MAX = 8;

export class LocalCopies {
  /** Searches inside bundles, for this user only and never for peers. */
  readonly inBundles: BundleSearch;
  readonly #holders: readonly Holder[];
  readonly #withheld = new Set<{ readonly groupId: string; readonly hashes: ReadonlySet<string> }>();

  constructor(holders: readonly Holder[]) {
    this.#holders = holders;
    this.inBundles = new BundleSearch(holders);
  }

  /** Yields every copy, without touching the disk. Those with corrupt pieces come last. */
  *find(content: ContentKey, purpose: CopyPurpose): Generator<LocalCopy, undefined> {
    const damaged: LocalCopy[] = [];
    for (const holder of this.#holders) {
      for (const copy of holder.find(content, purpose)) {
        if (copy.corrupt) damaged.push(copy);
        else yield copy;
      }
    }
    yield* damaged;
  }

  /** Returns a copy for peers that has no path. No other lookup yields it. */
  findRemote(content: ContentKey): RemoteCopy | null {
    for (const holder of this.#holders) {
      const copy = holder.findRemote?.(content);
      if (copy) return copy;
    }
    return null;
  }

  has(content: ContentKey, purpose: CopyPurpose): boolean {
    return this.find(content, purpose).next().done === false;
  }

  /**
   * Reports whether a file is one of a content's copies, or part of one, and no other copy is unchanged.
   * @param path without symlinks.
   */
  async isOnlyAt(content: ContentKey, path: string): Promise<boolean> {
    const file = identityOf(await stat(path, { bigint: true }));
    let isThere = false;
    for (const copy of this.find(content, 'own')) {
      const real = (await diskAnswers(copy.path)) && (await realpath(copy.path).catch(() => null));
      if (sameFile(copy, file) || (real && `${path}${sep}`.startsWith(`${real}${sep}`))) isThere = true;
      else if (real && !copy.corrupt && (await compareUnlessSilent(copy)) === 'intact') return false;
    }
    return isThere;
  }

  /**
   * Returns the present record of a file, which may have been renamed or have changed its holder. null once it is no
   * longer offered.
   */
  current(content: ContentKey, purpose: CopyPurpose, place: HashedFile): LocalCopy | null {
    for (const copy of this.find(content, purpose)) if (sameFile(copy, place)) return copy;
    return null;
  }

  /**
   * Yields the copies for this user's reads, which take each piece from the first copy that verifies. Unchanged copies
   * come first, then files inside bundles, then changed copies, since most of their pieces may still match.
   * @param content bundles are searched only with its name and its encoded manifest.
   */
  async *sources(content: ContentKey & { readonly manifest?: Uint8Array }): AsyncGenerator<LocalCopy, undefined> {
    const { groupId, fileName, manifest } = content;
    const changed: LocalCopy[] = [];
    let count = 0;
    for (const copy of this.find(content, 'own')) {
      if (!(await diskAnswers(copy.path))) continue;
      const state = await compareShare(copy);
      if (state === 'changed') changed.push(copy);
      if (state !== 'intact') continue;
      yield copy;
      if (++count === TRIED_MAX) break;
    }
    if (fileName && manifest) yield* this.inBundles.find({ groupId, fileName }, decodeManifest(manifest));
    yield* changed.slice(0, TRIED_MAX);
  }

  /**
   * Opens the copies that are unchanged, one at a time, and reports the others. The caller closes each file that it
   * takes.
   * @throws MtError OVERLOADED if the disk or the system refuses at the moment.
   */
  async *open(
    content: ContentKey,
    purpose: CopyPurpose,
  ): AsyncGenerator<{ copy: LocalCopy; file: PieceFile }, undefined> {
    let count = 0;
    let hasSilentCopy = false;
    for (const found of this.find(content, purpose)) {
      if (!(await diskAnswers(found.path))) {
        hasSilentCopy = true;
        continue;
      }
      for (let copy: LocalCopy | null = found; copy;) {
        const file = await openCopy(content, copy);
        if (file instanceof PieceFile) {
          yield { copy, file };
          if (++count === TRIED_MAX) return;
          break;
        }
        // A folder may have renamed it meanwhile.
        const now = this.current(content, purpose, copy);
        const hasMoved: boolean = now !== null && now.path !== copy.path;
        if (!hasMoved) copy.report(file);
        copy = hasMoved && copy === found ? now : null;
      }
    }
    // A peer must not conclude that the copy is gone. This user's own read goes on to other sources.
    if (hasSilentCopy && count === 0 && purpose === 'peer') throw unavailableNow();
  }

  /** Reports for each claim whether a holder has the copy now, as fresh proof for another daemon. */
  async confirm(groupId: string, asked: readonly CopyClaim[]): Promise<boolean[]> {
    const claims = asked.map((claim) => (isProbeName(claim.path) ? { ...claim, path: null } : claim));
    // Decided before any disk is read: a file that is read during its eviction may be gone when the response leaves.
    const withheld = [...this.#withheld].filter((eviction) => eviction.groupId === groupId);
    const shared = this.#sharedWithRequester(groupId, claims);
    for (const { hash, path } of asked)
      if (isProbeName(path) && (await this.#isBesideProbe(groupId, hash, path))) shared.add(hash);
    const allowed = isLogUnconfirmed() ? claims.filter(({ isForReading }) => isForReading) : claims;
    const open = allowed.filter(({ hash }) => !shared.has(hash) && !withheld.some(({ hashes }) => hashes.has(hash)));

    // The holders' checks are synchronous, and must not block on a silent network mount.
    await Promise.all(this.#holders.map((holder) => holder.probe?.(groupId)));
    const answers = this.#holders.map((holder) => holder.confirm?.(groupId, open));
    for (const holder of this.#holders)
      if (holder.confirmRemote) answers.push(await holder.confirmRemote(groupId, open));
    const confirmed = new Set(open.filter((_, index) => answers.some((answer) => answer?.[index] === true)));

    for (const holder of this.#holders) {
      const rest = open.filter((claim) => claim.isForDownload && !confirmed.has(claim));
      const verified = rest.length > 0 ? await holder.verify?.(groupId, rest) : [];
      for (const [index, claim] of rest.entries()) if (verified?.[index]) confirmed.add(claim);
    }
    return claims.map((claim) => confirmed.has(claim));
  }

  /**
   * Returns the contents of which a copy here is the very file that the requester deletes. A chance match only keeps
   * that file.
   */
  #sharedWithRequester(groupId: string, claims: readonly CopyClaim[]): Set<string> {
    const shared = new Set<string>();
    for (const [hash, ofContent] of Map.groupBy(claims, (claim) => claim.hash)) {
      const inodes = new Set(ofContent.flatMap((claim) => claim.inodes ?? []));
      if (inodes.size === 0) continue;
      const copies = this.find({ groupId, manifestHash: Buffer.from(hash, 'hex') }, 'peer');
      if ([...copies].some((copy) => inodes.has(shortInodeOf(copy)))) shared.add(hash);
    }
    return shared;
  }

  async #isBesideProbe(groupId: string, hash: string, name: string): Promise<boolean> {
    const copies = [...this.find({ groupId, manifestHash: Buffer.from(hash, 'hex') }, 'peer')];
    for (const { path } of copies) if (await mayHaveProbe(path, name)) return true;
    return false;
  }

  /** Confirms none of these contents until the result is disposed of, because a download is deleting its copies. */
  withhold(groupId: string, hashes: readonly string[]): Disposable {
    const eviction = { groupId, hashes: new Set(hashes) };
    this.#withheld.add(eviction);
    return { [Symbol.dispose]: () => this.#withheld.delete(eviction) };
  }
}

/** Opens a copy for reading, or returns why it is unusable. @throws MtError OVERLOADED */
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
    if (transientError(error, '')) throw unavailableNow();
    return 'missing';
  }
}

/** The message goes to a peer, so it names no path. */
export function unavailableNow(): MtError {
  return new MtError('OVERLOADED', 'The file cannot be opened there at the moment');
}
