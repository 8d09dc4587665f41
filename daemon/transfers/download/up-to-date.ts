// `mt download_file --update`: recognises a destination that needs no download.

import { decodeManifest } from '../../../codec/content/manifest.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { DataPlanePorts, DownloadRequest, DownloadResult } from '../../network/flow/ports.ts';
import { chooseVersion } from './choose-version.ts';
import { resolvesToDestination } from './destination.ts';
import { isAnyUntouched } from './newer-version.ts';

/** Returns a finished download's result if the destination is an unedited copy of the wanted version. */
export async function answerIfUpToDate(
  ports: DataPlanePorts,
  request: DownloadRequest,
): Promise<DownloadResult | null> {
  const { group_id, file_name } = request;
  const file = { groupId: group_id, fileName: file_name };
  const { wanted } = await chooseVersion(ports, file, request);
  const copy = wanted && ports.shares.find(file, wanted.located.file.manifest_hash);
  if (!copy || copy.corrupt) return null;
  if (!(await resolvesToDestination(request.destination, { ...file, destination: copy.path }))) return null;
  if (!(await isAnyUntouched(ports, [copy]))) return null;
  const { size, sha1 } = decodeManifest(copy.manifest);
  return {
    group_id,
    file_name,
    destination: copy.path,
    size,
    sha1: hexOf(sha1),
    version: request.version ?? wanted.located.file.version ?? 1,
    bytes_fetched: 0,
    state: 'complete',
    warning: null,
  };
}
