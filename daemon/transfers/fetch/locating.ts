// Looks a file up at the trackers, and verifies its manifest.

import { decodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { LocatedFile, TrackerPort, VersionRef } from '../../network/flow/ports.ts';

/** A file's sources and ticket, with its verified, encoded manifest. */
export interface LocatedContent {
  readonly located: LocatedFile;
  readonly manifest: Uint8Array;
}

/**
 * Fetches a file's sources and its manifest, and checks that they agree.
 * @throws MtError the trackers' refusal; PROTOCOL if their manifest does not match its hash.
 */
export async function locate(
  trackers: TrackerPort,
  file: VersionRef,
  timeoutMs: number | undefined,
  signal?: AbortSignal,
): Promise<LocatedContent> {
  const options = { timeoutMs, ...(signal && { signal }) };
  // In parallel, since a small file transfers faster than a round trip to a distant tracker.
  const [located, manifest] = await Promise.all([
    trackers.locateFile(file, options),
    trackers.getManifest(file, options),
  ]);
  requireNamedManifest(file, located, manifest);
  const { size, sha1 } = decodeManifest(manifest);
  if (size !== located.file.size || Buffer.compare(sha1, located.file.sha1) !== 0) {
    throw new MtError('PROTOCOL', `The trackers contradict themselves about "${file.fileName}"`);
  }
  return { located, manifest };
}

/** Checks a manifest against the hash that the trackers named. @throws MtError PROTOCOL */
export function requireNamedManifest({ fileName }: FileRef, located: LocatedFile, manifest: Uint8Array): void {
  if (Buffer.compare(manifestHash(manifest), located.file.manifest_hash) === 0) return;
  throw new MtError('PROTOCOL', `The trackers sent a manifest of "${fileName}" that is not the one they named`);
}

/** Reports whether the trackers have named a source other than this daemon, and of `onlyUser` if that is given. */
export function hasPeers({ peers }: LocatedFile, own: { fingerprint: string }, onlyUser?: string | null): boolean {
  return peers.some(({ fingerprint, user_id }) => fingerprint !== own.fingerprint && user_id === (onlyUser ?? user_id));
}
