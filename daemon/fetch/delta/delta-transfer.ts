// The entry point of delta transfer. Before a download joins the swarm, it reuses pieces of a local basis: usually an
// earlier version, or the same content under another name. The basis is only read.

import { decodeManifest } from '../../../codec/content/manifest.ts';
import { isMtError } from '../../../codec/errors.ts';
import type { PieceFile } from '../../disk/piece-file.ts';
import { fileError } from '../../system/disk-error.ts';
import type { LocatedFile, PeerPorts } from '../../transfer/ports.ts';
import type { OpenContext, SwarmRequest, Target } from '../context.ts';
import { hasPeers } from '../locating.ts';
import { fetchInto } from '../piece-fetch.ts';
import { Basis, type BasisFile } from './basis.ts';
import { BasisReferences } from './basis-references.ts';
import { DeltaLinks } from './delta-links.ts';
import { Patcher } from './patcher.ts';
import type { OnGained } from './piece-pipeline.ts';
import { reuseBasis } from './reuse.ts';

/** After this long without a piece, the download continues as an ordinary one. */
const STALL_MS_MAX = 5_000;

interface ReuseCall {
  /** The local copy to search, if any. */
  readonly basis: BasisFile | null;
  /** Called for each newly verified piece. */
  readonly onGained: OnGained;
  readonly signal: AbortSignal;
  readonly located: LocatedFile | null;
}

/**
 * @param opened the download's file and its verified pieces.
 * @returns the bytes fetched from peers and, for a directory, the references into its basis.
 * @throws MtError DISK_FULL, PERMISSION
 */
export async function reuseEarlier(
  context: OpenContext,
  request: SwarmRequest,
  { file, verified }: { file: PieceFile; verified: readonly number[] },
  { basis, onGained, signal, located }: ReuseCall,
): Promise<{ bytesFetched: number; references: BasisReferences | null }> {
  const { manifest, manifestHash } = file.content;
  const isWhole = verified.length === manifest.pieceCount;
  const share = isWhole ? null : basis;
  const old = share && (await Basis.open(share));
  if (!share || !old) return { bytesFetched: 0, references: null };
  const { disk, pool } = context.resources;
  const willBeRemoved = share.path === request.destination;
  const wanted = { file: request.versionRef, manifest, manifestHash, peer: request.peer };
  // Peers are dialled while the basis is searched.
  const links = new DeltaLinks(context, wanted, located);
  const giveUp = () => links.giveUp();
  signal.addEventListener('abort', giveUp, { once: true });
  const patcher = new Patcher({ links, old, file, disk, pool, signal });
  let bytesFetched = 0;
  const fetch = async (pieces: readonly number[]): Promise<boolean> => {
    const probe = { ...wanted, pieces, partPath: request.partPath, signal, onStall: () => {} };
    try {
      bytesFetched += await fetchInto(file, context, probe, STALL_MS_MAX);
      return true;
    } catch (error) {
      if (isMtError(error, 'DISK_FULL', 'PERMISSION') || !isMtError(error)) throw error;
      return false; // the download itself reports unreachable peers
    }
  };
  let references: BasisReferences | null = null;
  try {
    if (old.tree && manifest.treeSize) references = await BasisReferences.of(old, { file, disk, willBeRemoved });
    // The file closes the basis.
    if (references) await file.useReferences(references);
    const oldManifest = decodeManifest(share.manifest);
    await reuseBasis({ old, references, oldManifest, file, disk, verified, fetch, patcher, onGained, pool, signal });
    return { bytesFetched: bytesFetched + links.bytesFetched, references };
  } catch (error) {
    throw isMtError(error) ? error : fileError(error, request.partPath);
  } finally {
    signal.removeEventListener('abort', giveUp);
    links.close();
    if (!references) await old.close();
  }
}

/**
 * A local copy of the wanted content itself. Bundles are searched only if no peer is known to have it.
 * @param located null if the trackers were not asked.
 */
export async function findSame(
  { copies, identity }: PeerPorts,
  target: Target,
  located: LocatedFile | null,
): Promise<BasisFile | null> {
  const { groupId, fileName, manifest } = target;
  const isLastResort = !located || !hasPeers(located, identity);
  const copy =
    (await copies.best(target)) ?? (isLastResort ? await copies.searchBundles(groupId).find(fileName, manifest) : null);
  return copy && { ...copy, manifest };
}
