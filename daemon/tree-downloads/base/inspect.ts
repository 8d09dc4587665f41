// Reads one entry of a download's destination, and gives it a signature. It follows no symlink.

import { type BigIntStats, constants, lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { closing } from '../../../codec/closing.ts';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { nullOn } from '../../../codec/errors.ts';
import { leafName } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { APPLE_DOUBLE_MAGIC, isAppleDouble, osMetadataVerdict } from '../../../codec/os-metadata.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';
import { portableTarget } from '../../../codec/system/files/symlinks.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { attributesOf } from '../../base/system/attributes.ts';
import { headOf } from '../../base/system/file-head.ts';
import { identityOf, sameFile } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { fixedRuleOf, systemEntryOf } from '../../folder/rules/ignore.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import { type HashedManifest, hashBytes, withManifestHash } from '../../storage/disk/hash-bytes.ts';
import type { Skips } from '../../storage/disk/tree/scan.ts';
import type { HashedFile } from '../../storage/local-content/holder.ts';
import { comparisonStartMs } from '../../transfers/shares/hidden-edits.ts';
import { hashUpload, openUpload } from '../../transfers/shares/upload-source.ts';
import type { Scanned, Signature } from '../core/download-plan.ts';
import type { SubtreeEntry } from './write-subtree.ts';

export interface Hashing {
  readonly hasher: FileHasher;
  readonly signal: AbortSignal;
}

export type HashedCopy = HashedFile & HashedManifest & Pick<ServableShare, 'comparedAtMs'>;

/** A file or bundle on this disk that a download would destroy. */
export type Candidate = Pick<HashedCopy, 'hash' | 'path' | 'inode' | 'sizeBytes'>;

export interface Inspected {
  /** null: it is missing, unreadable or being written, or of a kind that no group has. */
  readonly signature: Signature | null;
  readonly content: HashedCopy | null;
}

export const UNREAD: Inspected = { signature: null, content: null };

export function signatureOf({ kind, hash, executable, target }: SubtreeEntry): Signature {
  if (kind === 'directory') return kind;
  if (kind === 'link') return `link ${target.normalize()}`;
  return `${kind === 'file' && executable && HAS_MODES ? 'executable' : kind} ${hexOf(hash!)}`;
}

export function signaturesOf(entries: readonly SubtreeEntry[]): Map<string, Signature> {
  return new Map(entries.map((entry) => [entry.path, signatureOf(entry)]));
}

/**
 * Reads a file, a symlink, or a directory as a bundle. It hashes the content: an edit can keep size and mtime.
 * @param isExpected recognises the hash of a bundle that was published with its OS metadata.
 */
export async function inspect(
  path: string,
  hashing: Hashing,
  isExpected?: (hash: string) => boolean,
): Promise<Inspected> {
  hashing.signal.throwIfAborted();
  try {
    const stats = await timeSliced(() => lstatSync(path, { bigint: true }));
    if (stats.isSymbolicLink())
      return { signature: `link ${portableTarget(readlinkSync(path)).normalize()}`, content: null };
    if (!stats.isFile() && !stats.isDirectory()) return UNREAD;

    const comparedAtMs = comparisonStartMs();
    const isSmall = stats.isFile() && stats.size <= SMALL_FILE_BYTES_MAX;
    const content = isSmall
      ? { path, ...identityOf(stats), ...hashSmallFile(path) }
      : await hashWithoutMetadata(path, hashing, isExpected);
    return content ? { signature: `${kindOf(stats)} ${content.hash}`, content: { ...content, comparedAtMs } } : UNREAD;
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes(errnoOf(error))) return UNREAD;
    throw error;
  }
}

/** Returns the first word of a content's signature. */
export function kindOf(stats: BigIntStats): string {
  if (stats.isDirectory()) return 'bundle';
  return attributesOf(stats).isExecutable ? 'executable' : 'file';
}

/** Reports whether nothing has happened to an entry between two stats. */
export function isUntouched(before: BigIntStats, after: BigIntStats | null): boolean {
  return after !== null && after.ctimeNs === before.ctimeNs && sameFile(identityOf(before), identityOf(after));
}

function hashSmallFile(path: string): HashedManifest {
  // O_NONBLOCK: a named pipe may have taken the file's place.
  using file = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  return hashBytes(readFileSync(file.fd));
}

async function hashWithoutMetadata(
  path: string,
  hashing: Hashing,
  isExpected?: (hash: string) => boolean,
): Promise<HashedCopy | null> {
  let hasMetadata = false;
  const bare = await hashCopy(path, hashing, (directory, name) => {
    const isMetadata = ignoredAs(name, join(directory, name), false) === 'metadata';
    hasMetadata ||= isMetadata;
    return isMetadata;
  });
  if (!bare || !hasMetadata || !isExpected || isExpected(bare.hash)) return bare;

  const whole = await hashCopy(path, hashing);
  return whole && isExpected(whole.hash) ? whole : bare;
}

/** Hashes a file or a bundle. @returns null if it changes meanwhile, or has entries that no bundle can have. */
export function hashCopy(
  path: string,
  { hasher, signal }: Hashing,
  skips: Skips = () => false,
): Promise<HashedCopy | null> {
  const hash = async (): Promise<HashedCopy | null> => {
    await using source = closing(await openUpload(path, signal, skips));
    const manifest = await hashUpload(source, hasher, { signal, onProgress: () => {} });
    await source.requireUnchanged();
    return { path, ...source.identity, tree: source.tree, ...withManifestHash(encodeManifest(manifest)) };
  };
  return hash().catch(nullOn('INVALID_ARGUMENT', 'INVALID_NAME', 'PATH_NOT_FOUND', 'PERMISSION'));
}

export function statOrNull(path: string): BigIntStats | null {
  return lstatSync(path, { bigint: true, throwIfNoEntry: false }) ?? null;
}

/** Classifies an entry that belongs to the system or to this program, and not to the user. */
export function ignoredAs(path: string, absolute: string, isDirectory: boolean): Scanned['ignored'] {
  const fixed = fixedRuleOf(path);
  if (fixed !== null) return fixed === '.git' ? null : 'excluded';

  const name = leafName(path);
  const kind = systemEntryOf(name, isDirectory);
  if (kind === 'volume') return name === path || !isDirectory ? 'excluded' : null;
  if (osMetadataVerdict(name, false) !== 'if-apple-double') return kind;
  return isAppleDouble(Buffer.from(headOf(absolute, APPLE_DOUBLE_MAGIC.length), 'latin1')) ? kind : null;
}
