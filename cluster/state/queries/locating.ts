// Locating a file for a download: which content is meant, whether the caller may have it, and who holds it.

import { withCause } from '../../../codec/causes/causes.ts';
import type { MtError } from '../../../codec/errors.ts';
import { PEERS_REPORTED_MAX } from '../../../codec/limits.ts';
import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import type { FileInfo } from '../../../codec/tracker/tracker-rpc.ts';
import { requireFile, requireGroup, requireMember, requireSession } from '../access/guards.ts';
import { fromHex, toHex } from '../base/bytes.ts';
import { fileRefusal } from '../base/quoting.ts';
import type { Actor } from '../log/types.ts';
import type { File } from '../model/entry.ts';
import type { Daemon } from '../model/records.ts';
import type { Sharer } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import { findContent, mayFetchVersion, removedVersions, versionsOf, versionsWithContent } from '../tree/versions.ts';
import { guestViewFor } from './guest-view.ts';
import { allPiecesServable, type FileParams, peerInfo, remainingPiecesOf, type ServablePiecesOf } from './queries.ts';

/** As `versionSelectorFields` in codec/tracker/tracker-events.ts. */
export interface ContentParams extends FileParams {
  readonly version?: number | undefined;
  readonly manifest_hash?: Uint8Array | undefined;
}

/** A located file: what a download needs, and the claims for its ticket. */
export interface LocatedFile {
  readonly file: FileInfo;
  /** Up to PEERS_REPORTED_MAX online daemons with a complete or partial copy, excluding the caller. */
  readonly peers: PeerInfo[];
  readonly user_id: string;
  /** The group's epoch (codec/auth/ticket.ts). */
  readonly epoch: number;
}

/** Checks the caller's access to a version, and returns its metadata and the peers to download it from. */
export function locateFile(
  state: State,
  actor: Actor,
  params: ContentParams,
  servablePiecesOf = allPiecesServable,
): LocatedFile {
  const { daemon } = requireSession(state, actor);
  return locatedFor(daemon, resolveVersion(state, daemon, params), servablePiecesOf);
}

/** Returns a version's metadata and the peers from which `daemon` can fetch it. It checks no rights. */
export function locatedFor(daemon: Daemon, file: File, servablePiecesOf: ServablePiecesOf): LocatedFile {
  const peers: PeerInfo[] = [];
  for (const share of sharersFor(file, daemon)) {
    if (peers.length === PEERS_REPORTED_MAX) break;
    if (share.daemon.fingerprint === daemon.fingerprint) continue;
    const peer = peerInfo(file, share, servablePiecesOf);
    if (peer !== null) peers.push(peer);
  }
  return { file: fileInfo(file), peers, user_id: daemon.user.id, epoch: file.group.epoch };
}

/**
 * Orders a file's sharers for reporting to a daemon. If there are too many, complete copies come first, and the list is
 * rotated to start at the daemon's own position, so that each daemon gets different peers.
 */
function sharersFor(file: File, daemon: Daemon): Iterable<Sharer> {
  const { size } = file.sharers;
  if (size <= PEERS_REPORTED_MAX) return file.sharers.values();
  const around = [...file.sharers.values(daemon), ...file.sharers.values()].slice(0, size);
  const whole = around.filter(({ complete }) => complete).slice(0, PEERS_REPORTED_MAX / 2);
  return new Set([...whole, ...around]);
}

/** Returns the user of another online daemon that is recorded as a holder, but can serve nothing of the file. */
export function findChangedHolder(
  state: State,
  actor: Actor,
  params: ContentParams,
  servablePiecesOf: ServablePiecesOf,
): string | null {
  const { daemon } = requireSession(state, actor);
  const file = resolveVersion(state, daemon, params);
  for (const share of file.sharers.values()) {
    const isOnlinePeer = share.daemon !== daemon && share.daemon.session?.online;
    if (isOnlinePeer && remainingPiecesOf(file, share, servablePiecesOf) === 0) return share.daemon.user.id;
  }
  return null;
}

/** Returns the file's metadata, if the caller may read it. */
export function findFile(state: State, actor: Actor, params: ContentParams): FileInfo {
  return fileInfo(resolveVersion(state, requireSession(state, actor).daemon, params));
}

/** Returns the version named by number or hash, or else the newest, after checking the caller's access. */
export function resolveVersion(
  state: State,
  daemon: Daemon,
  { group_id, file_name, version, manifest_hash }: ContentParams,
): File {
  const group = requireGroup(state, group_id);
  requireMember(group, daemon);
  const guest = guestViewFor(state, daemon.user, group);
  const isListed = (file: File): boolean => !guest?.hidesRow(file);

  // Several versions may have this content. The one with the most complete copies is chosen.
  if (manifest_hash !== undefined) {
    const all = versionsWithContent(state, group, file_name, toHex(manifest_hash)).filter(
      (file) => mayFetchVersion(state, file, daemon) && !guest?.hidesContentOf(file),
    );
    if (all.length > 0) return all.reduce((most, file) => (file.completeCount >= most.completeCount ? file : most));
  }

  const listed = state.entries.file(group, file_name);
  if (listed === undefined) {
    const removed = removedVersions(state, group, file_name).filter(isListed);
    const named = removed.find((file) => file.version === version && mayFetchVersion(state, file, daemon));
    // Holders of the same content are counted under the newest version that has it.
    if (named) return removed.filter(({ content }) => content.manifestHash === named.content.manifestHash).at(-1)!;
    const last = removed.at(-1);
    if (last !== undefined && mayFetchVersion(state, last, daemon)) throw wasRemoved(last);
  }

  const newest = listed ?? requireFile(state, group, file_name);
  if (manifest_hash === undefined && (version === undefined || version === newest.version)) return newest;
  const named = versionsOf(state, group, file_name).earlier.find((file) => file.version === version && isListed(file));
  if (named !== undefined) return findContent(state, group, file_name, named.content.manifestHash) ?? named;

  throw fileRefusal(
    'NO_SUCH_FILE',
    withCause(
      manifest_hash === undefined
        ? `"${file_name}" in "${group.id}" has no version ${version}; the newest is ${newest.version}`
        : `"${file_name}" in "${group.id}" never had that content, or nobody has it any more`,
      'no_such_version',
      { group: group.id, file: file_name },
    ),
  );
}

function wasRemoved({ group, name, version }: File): MtError {
  return fileRefusal(
    'NO_SUCH_FILE',
    withCause(`"${name}" was removed from "${group.id}"`, 'file_removed', {
      group: group.id,
      file: name,
      version: String(version),
    }),
  );
}

/** Converts a version to the metadata that daemons receive. */
export function fileInfo(file: File): FileInfo {
  const { size, sha1, pieceSize, pieceCount, manifestHash } = file.content;
  return {
    file_name: file.name,
    size,
    sha1: fromHex(sha1),
    piece_size: pieceSize,
    piece_count: pieceCount,
    manifest_hash: fromHex(manifestHash),
    publisher: file.by,
    published_at: file.publishedAt,
    version: file.version,
  };
}
