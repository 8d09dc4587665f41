// Before a download asks anybody: what this daemon shares under the same name already, an earlier version mostly, is looked through for
// its pieces; or the same content under another name, when the file was renamed. It is only read.
import { isMtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { decodeManifest } from '../../../codec/manifest.ts';
import type { PieceFile } from '../../disk/piece-file.ts';
import type { DownloadRecord } from '../../store/download-store.ts';
import type { ServableShare } from '../../store/share-store.ts';
import { fileError } from '../../system/disk-error.ts';
import type { LocatedFile, SharePort } from '../../transfer/ports.ts';
import { type OpenContext, versionRef } from '../context.ts';
import { fetchInto } from '../piece-fetch.ts';
import { DetailLinks } from './detail-links.ts';
import { Lending } from './lending.ts';
import { OldCopy } from './old-copy.ts';
import type { OnGained } from './passing.ts';
import { Patching } from './patching.ts';
import { reuseOldCopy } from './reuse.ts';

/** Without a piece for so long, the download goes on like others. */
const PATIENCE_MS = 5_000;

interface ReuseCall {
  /** The copy to look through, if any. */
  readonly basis: ServableShare | null;
  /** Hears of each piece that is there as well now. */
  readonly onGained: OnGained;
  readonly signal: AbortSignal;
  readonly located: LocatedFile | null;
}

/**
 * @param opened the download's file, and the pieces that are in it.
 * @returns bytes that some of them took from peers; of a directory, what its older copy lends until the end.
 * @throws MtError DISK_FULL, PERMISSION
 */
export async function reuseEarlier(
  context: OpenContext,
  record: DownloadRecord,
  { file, verified }: { file: PieceFile; verified: readonly number[] },
  { basis, onGained, signal, located }: ReuseCall,
): Promise<{ bytesFetched: number; lending: Lending | null }> {
  const { manifest, manifestHash } = file.content;
  const isWhole = verified.length === manifest.pieceCount;
  const share = isWhole ? null : basis;
  const old = share && (await OldCopy.open(share));
  if (!share || !old) return { bytesFetched: 0, lending: null };
  const { disk, pool } = context.resources;
  const stepsAside = share.path === record.destination;
  const wanted = { file: versionRef(record), manifest, manifestHash, peer: record.peer };
  // They are dialled while the old copy is looked at.
  const links = new DetailLinks(context, wanted, located);
  const giveUp = () => links.giveUp();
  signal.addEventListener('abort', giveUp, { once: true });
  const patching = new Patching({ links, old, file, disk, pool, signal });
  let bytesFetched = 0;
  const fetch = async (pieces: readonly number[]): Promise<boolean> => {
    const request = { ...wanted, pieces, partPath: record.partPath, signal, onNews: () => {} };
    try {
      bytesFetched += await fetchInto(file, context, request, PATIENCE_MS);
      return true;
    } catch (error) {
      if (isMtError(error, 'DISK_FULL', 'PERMISSION') || !isMtError(error)) throw error;
      return false; // who can be asked, and why not, is told by the download itself
    }
  };
  let lending: Lending | null = null;
  try {
    if (old.tree && manifest.treeSize) lending = await Lending.of(old, { file, disk, stepsAside });
    // It closes the old copy with itself.
    if (lending) await file.borrow(lending);
    const oldManifest = decodeManifest(share.manifest);
    await reuseOldCopy({ old, lending, oldManifest, file, disk, verified, fetch, patching, onGained, pool, signal });
    return { bytesFetched: bytesFetched + links.bytesFetched, lending };
  } catch (error) {
    throw isMtError(error) ? error : fileError(error, record.partPath);
  } finally {
    signal.removeEventListener('abort', giveUp);
    links.close();
    if (!lending) await old.close();
  }
}

/** What is most like it of all that is here. */
export function findCopy(shares: SharePort, file: FileRef, manifestHash: Uint8Array): ServableShare | null {
  const { groupId } = file;
  for (const fileName of [file.fileName, ...shares.namesOf(groupId, manifestHash)]) {
    const same = shares.find({ groupId, fileName }, manifestHash);
    if (same) return same;
  }
  return shares.copyOf(file);
}
