// Reads a directory for a comparison with snapshots. It follows no symlink, and reads only the paths that are expected.

import { type BigIntStats, constants, lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { nullOn } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';
import { portableTarget } from '../../../codec/system/files/symlinks.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { attributesOf } from '../../base/system/attributes.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import { type HashedManifest, hashBytes, withManifestHash } from '../../storage/disk/hash-bytes.ts';
import type { HashedFile } from '../../storage/local-content/holder.ts';
import { openUpload } from '../../transfers/shares/upload-source.ts';
import type { SubtreeEntry } from './write-subtree.ts';

/** What a path holds: `directory`, `link TARGET`, `file HASH`, `executable HASH` or `bundle HASH`. It is stored. */
export type Signature = string;

export interface Hashing {
  readonly hasher: FileHasher;
  readonly signal: AbortSignal;
}

export type HashedCopy = HashedFile & HashedManifest;

interface Inspected {
  /** null: it is none of the expected ones. */
  readonly signature: Signature | null;
  readonly content: HashedCopy | null;
}

export interface Found extends Inspected {
  /** Relative, in NFC. */
  readonly path: string;
  /** Relative, as this disk spells it. */
  readonly diskPath: string;
}

const UNEXPECTED: Inspected = { signature: null, content: null };

export function signatureOf({ kind, hash, executable, target }: SubtreeEntry): Signature {
  if (kind === 'directory') return kind;
  if (kind === 'link') return `link ${target.normalize()}`;
  return `${kind === 'file' && executable && HAS_MODES ? 'executable' : kind} ${hexOf(hash!)}`;
}

/** Lists what is below `root`, parents first. An unexpected directory is listed without its descendants. */
export async function scanTree(
  root: string,
  expectedAt: (path: string) => readonly Signature[],
  hashing: Hashing,
): Promise<Found[]> {
  const all: Found[] = [];
  const visit = async (prefix: string): Promise<void> => {
    const names = new Set((await readdir(join(root, prefix))).sort());
    for (const name of names) {
      const diskPath = prefix + name;
      const path = diskPath.normalize();
      const isSecondSpelling = name !== name.normalize() && names.has(name.normalize());
      const inspected = await inspect(join(root, diskPath), isSecondSpelling ? [] : expectedAt(path), hashing);
      all.push({ path, diskPath, ...inspected });
      if (inspected.signature === 'directory') await visit(`${diskPath}/`);
    }
  };
  await visit('');
  return all;
}

/** Finds out which of the expected signatures a path has. It reads the content: an edit can keep size and mtime. */
export async function inspect(path: string, expected: readonly Signature[], hashing: Hashing): Promise<Inspected> {
  hashing.signal.throwIfAborted();
  if (expected.length === 0) return UNEXPECTED;
  const match = (signature: Signature, content: HashedCopy | null = null): Inspected =>
    expected.includes(signature) ? { signature, content } : UNEXPECTED;
  const stats = await timeSliced(() => lstatSync(path, { bigint: true }));
  if (stats.isSymbolicLink()) return match(`link ${portableTarget(readlinkSync(path)).normalize()}`);
  if (stats.isFile()) {
    const content =
      stats.size <= SMALL_FILE_BYTES_MAX
        ? { path, ...identityOf(stats), ...hashSmallFile(path) }
        : await hashCopy(path, hashing);
    const kind = attributesOf(stats).isExecutable ? 'executable' : 'file';
    return content ? match(`${kind} ${content.hash}`, content) : UNEXPECTED;
  }
  if (!stats.isDirectory()) return UNEXPECTED;
  const content = expected.some((one) => one.startsWith('bundle ')) ? await hashCopy(path, hashing) : null;
  const bundle = content && match(`bundle ${content.hash}`, content);
  return bundle?.signature ? bundle : match('directory');
}

export function hashSmallFile(path: string): HashedManifest {
  // O_NONBLOCK: a named pipe may have taken the file's place.
  using file = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  return hashBytes(readFileSync(file.fd));
}

/** Hashes a file or a bundle. @returns null if it changes meanwhile, or has entries that no bundle can have. */
export function hashCopy(path: string, { hasher, signal }: Hashing): Promise<HashedCopy | null> {
  const hash = async (): Promise<HashedCopy | null> => {
    const source = await openUpload(path, signal);
    try {
      const { content, identity, tree, treeSize } = source;
      const read = await hasher.hash({ handle: content, sizeBytes: identity.sizeBytes, signal, onProgress: () => {} });
      await source.requireUnchanged();
      const manifest = encodeManifest(treeSize === undefined ? read : { ...read, treeSize });
      return { path, ...identity, tree, ...withManifestHash(manifest) };
    } finally {
      await source.close();
    }
  };
  return hash().catch(nullOn('INVALID_ARGUMENT', 'INVALID_NAME'));
}

export function statOrNull(path: string): BigIntStats | null {
  return lstatSync(path, { bigint: true, throwIfNoEntry: false }) ?? null;
}
