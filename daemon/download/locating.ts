// Looks a file up at the trackers, verifies its manifest, and chooses the version to download.
import { isMtError, MtError } from '../../codec/errors.ts';
import type { FileRef } from '../../codec/ids.ts';
import { decodeManifest, manifestHash } from '../../codec/manifest.ts';
import type { ServableShare } from '../store/share-store.ts';
import type {
  DataPlanePorts,
  DownloadRequest,
  LocatedFile,
  TrackerPort,
  VersionRef,
  VersionStanding,
} from '../transfer/ports.ts';
import type { EarlierCopy } from './destination.ts';
import { isAnyUntouched } from './newer-version.ts';

export interface Found {
  readonly located: LocatedFile;
  readonly manifest: Uint8Array;
}

export interface Choice {
  /** Null: nobody had to be asked yet. */
  readonly wanted: Found | null;
  readonly standing: VersionStanding;
  /** This daemon may have it already. */
  readonly isHere: boolean;
  /** What this daemon has of an earlier version, which the wanted one may replace. */
  readonly earlier: EarlierCopy | null;
}

/** @throws MtError as `locate` */
export async function chooseVersion(
  ports: Pick<DataPlanePorts, 'shares' | 'trackers'>,
  file: FileRef,
  { version, timeout_ms }: DownloadRequest,
): Promise<Choice> {
  const { shares, trackers } = ports;
  const copy = shares.copyOf(file);
  const asked = version ?? null;
  // Requested in parallel even if it turns out unneeded, to save a round trip.
  const wasVersion = copy && trackers.hasVersion(copy, decodeManifest(copy.manifest), waitOf(timeout_ms));
  wasVersion?.catch(() => {});
  // What is here already may be an earlier version: the trackers know.
  const newest =
    copy || asked !== null ? await locateNewest(trackers, file, { timeout_ms, orNone: asked !== null }) : null;
  const isRemoved = newest === null && asked !== null;
  const isEarlier = isRemoved || (newest !== null && asked !== null && asked !== (newest.located.file.version ?? 1));
  const wanted = isEarlier ? await locate(trackers, { ...file, version: asked }, timeout_ms) : newest;
  const isHere = !wanted || shares.find(file, wanted.located.file.manifest_hash) !== null;
  const isUpdate = copy !== null && !isEarlier && (await isVersionOf(copy, newest!.located, wasVersion!));
  const earlier = isUpdate
    ? { path: copy.path, isEdited: !(await isAnyUntouched(ports, shares.copiesAt(file, copy.path))) }
    : null;
  return { wanted, standing: { isEarlier, isRemoved }, isHere, earlier };
}

/** Or it is another file, of which the group has the name only: after a removal, say, that this daemon has not heard of yet. */
async function isVersionOf(copy: ServableShare, { file }: LocatedFile, wasVersion: Promise<boolean>): Promise<boolean> {
  if (Buffer.compare(copy.manifestHash, file.manifest_hash) === 0) return true;
  if ((file.version ?? 1) === 1) return false;
  return await wasVersion;
}

/** @param orNone a removed file may still be had by its version. */
async function locateNewest(
  trackers: TrackerPort,
  file: FileRef,
  { timeout_ms, orNone }: { timeout_ms: number | undefined; orNone: boolean },
): Promise<Found | null> {
  try {
    return await locate(trackers, file, timeout_ms);
  } catch (error) {
    if (orNone && isMtError(error, 'NO_SUCH_FILE')) return null;
    throw error;
  }
}

/** @throws MtError as the trackers decide; PROTOCOL when their manifest is not the one that they named. */
export async function locate(
  trackers: TrackerPort,
  file: VersionRef,
  timeoutMs: number | undefined,
  signal?: AbortSignal,
): Promise<Found> {
  const options = { ...waitOf(timeoutMs), ...(signal && { signal }) };
  // Both at once: a short file is fetched in less time than a round trip to a far tracker takes.
  const [located, manifest] = await Promise.all([
    trackers.locateFile(file, options),
    trackers.getManifest(file, options),
  ]);
  if (Buffer.compare(manifestHash(manifest), located.file.manifest_hash) !== 0) {
    throw new MtError('PROTOCOL', `The trackers sent a manifest of "${file.fileName}" that is not the one they named`);
  }
  const { size, sha1 } = decodeManifest(manifest);
  if (size !== located.file.size || Buffer.compare(sha1, located.file.sha1) !== 0) {
    throw new MtError('PROTOCOL', `The trackers contradict themselves about "${file.fileName}"`);
  }
  return { located, manifest };
}

function waitOf(timeoutMs: number | undefined): { timeoutMs?: number } {
  return timeoutMs === undefined ? {} : { timeoutMs };
}
