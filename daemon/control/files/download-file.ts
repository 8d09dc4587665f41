// `mt download_file` for one file or bundle: it starts the download, and adds warnings and sources to its result.

import type { DownloadProgress } from '../../../codec/control/control-api.ts';
import type { PublicationEvent } from '../../../codec/control/download-fields.ts';
import { isMtError } from '../../../codec/errors.ts';
import type { DownloadRequest, DownloadResult } from '../../network/flow/ports.ts';
import { joinWarnings } from '../../tree-downloads/base/write-subtree.ts';
import { SingleDestination } from '../../tree-downloads/single-destination.ts';
import type { ControlContext } from '../base/context.ts';
import { downloadPortsOf, publicationWarner, sourcesOfCall } from '../base/downloads.ts';
import type { DownloadStart } from './download-starts.ts';

interface Call extends DownloadStart {
  readonly signal: AbortSignal;
  emit(event: DownloadProgress | PublicationEvent): void;
}

export async function downloadFile(
  context: ControlContext,
  params: DownloadRequest,
  { signal, emit, isBulk, onBegun }: Call,
): Promise<DownloadResult> {
  const ports = await downloadPortsOf(context, params, signal);
  // The command itself warns about a copy in the group's own folder.
  const warnAbout = await publicationWarner(context, { ...params, emit }, (groupId) => groupId === params.group_id);

  const sources = sourcesOfCall(context, ports);
  let hasBegun = false;
  const onProgress = ({ sources: _ofAllCalls, ...row }: DownloadProgress): void => {
    if (!hasBegun) warnAbout(row.destination);
    hasBegun = true;
    onBegun();
    emit({ ...row, ...sources.now() });
  };

  const call = { ...ports, onProgress, isBulk };
  const destination = await SingleDestination.open(params, call);
  const download = async (): Promise<DownloadResult> => {
    await destination.refuseEarlierVersionInFolder();
    if (await destination.mustBeFilled()) return await destination.fill();
    return await context.dataPlane.download(destination.request, {
      ...call,
      examine: (own) => destination.examine(own),
    });
  };
  const result = await (params.dry_run ? preview(download, destination) : download());
  return {
    ...result,
    ...(await sources.atEnd()),
    warning: joinWarnings(warnAbout(result.destination), result.warning),
  };
}

/** Runs a download that `dry_run` ends before its first change. A refusal becomes a step. */
async function preview(
  download: () => Promise<DownloadResult>,
  destination: SingleDestination,
): Promise<DownloadResult> {
  try {
    return await destination.previewLastCopy({ steps: [], ...(await download()) });
  } catch (error) {
    if (!isMtError(error, 'DESTINATION_EXISTS', 'ALREADY_DOWNLOADED')) throw error;
    return await destination.previewRefusal(error);
  }
}
