// Control methods about the files of groups.

import { withCause } from '../../../codec/causes/causes.ts';
import type { ControlResult } from '../../../codec/control/control-api.ts';
import { type FilesPage, fromFilesPage } from '../../../codec/control/control-versions.ts';
import { type ErrorCode, MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { HISTORY_LATEST_EVENTS, listedFile } from '../../../codec/tracker/file-reads.ts';
import { type Columns, packColumns, type Row } from '../../../codec/wire/columns.ts';
import { hexOf } from '../../base/system/hex.ts';
import { requireAnswer } from '../../base/system/network-disks.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { uploadFile } from '../../folder/service/upload.ts';
import { columnsIn } from '../../network/trackers/listing.ts';
import { stopAndReadmit } from '../../transfers/shares/record-comparison.ts';
import { RECORD_MS_MAX } from '../../transfers/shares/registry.ts';
import { cloneErrorOf } from '../base/clone.ts';
import { type ControlContext, type ControlHandlers, callOptions, fileRefOf } from '../base/context.ts';
import { isCopyOutdated, pathOfCopy } from '../base/local-copy.ts';

const HISTORY_EVENTS_AT_ONCE = 2 * HISTORY_LATEST_EVENTS;

type Methods = 'list_files' | 'history' | 'upload_file' | 'stop_share';

export function fileHandlers(context: ControlContext): ControlHandlers<Methods> {
  const { client, session, shares, uploads, folders } = context;
  return {
    list_files: async ({ group_id, removed, in_pages, brief, ...rest }, { signal, emit }) => {
      const isOutdated = (fileName: string) => isCopyOutdated({ folders, shares }, { groupId: group_id, fileName });
      const pathOf = (fileName: string) => pathOfCopy({ folders, shares }, { groupId: group_id, fileName });
      const files: ReturnType<typeof fromFilesPage> = [];
      const method = removed ? 'list_removed' : 'list_files';
      // There may be 100,000 files, so each page is converted and dropped before the next is read.
      for await (const page of client.pages(method, { group_id }, callOptions(rest, signal))) {
        const columns = columnsIn(listedFile, page);
        const table = tableOf(columns, isOutdated);
        const listed = brief ? table : { ...table, ...extraColumns(columns, pathOf) };
        if (in_pages) emit(packColumns(listed));
        else files.push(...fromFilesPage(listed));
      }
      return { files };
    },

    history: async ({ group_id, file_name, within, since, after, revisions, ...rest }, { signal }) => {
      const answer: ControlResult<'history'> = { events: [], cursor: after };
      const subject = { group_id, file_name, ...(within && { within }), since };
      for await (const page of client.pages('history', subject, callOptions(rest, signal), after)) {
        if (answer.events.length >= HISTORY_EVENTS_AT_ONCE) return { ...answer, more: true };
        // A key begins with the index of the log entry.
        for (const { key, ...event } of page.events)
          answer.events.push(revisions ? { ...event, revision: Number.parseInt(key, 10) } : event);
        answer.cursor = page.events.at(-1)?.key ?? answer.cursor;
        answer.history_since = page.history_since ?? null;
      }
      return answer;
    },

    upload_file: async ({ path, group_id, replace, force, or_known = false, timeout_ms }, { signal, emit }) => {
      // The trackers would accept the file, and name the clone as its holder.
      const cloneError = cloneErrorOf(session);
      if (cloneError) throw cloneError;

      await requireAnswer(path);
      const onProgress = (bytes_done: number, size: number) => emit({ bytes_done, size });
      const mode = replace || force ? (force ? 'force' : 'replace') : 'add';
      const request = {
        path,
        groupId: group_id,
        mode,
        orKnown: or_known,
        timeoutMs: timeout_ms,
        signal,
        onProgress,
      } as const;

      const { manifest, newFile, ...uploaded } = await uploadFile(folders, uploads, request);
      const version = uploaded.version ?? (await listedVersion(client, group_id, uploaded.fileName, manifest.sha1));
      return {
        group_id,
        file_name: uploaded.fileName,
        ...kindOf(manifest.size, manifest.treeSize),
        size: manifest.size,
        sha1: hexOf(manifest.sha1),
        piece_count: manifest.pieceCount,
        ...(version !== null && { version }),
        new_file: newFile,
      };
    },

    stop_share: async (params) => {
      const file = fileRefOf(params);
      if (!params.yes) await requireSnapshotsIntact(client, params);
      const stop = async () => await shares.stop(file, params.timeout_ms, await folders.files.stop(file));
      await stopAndReadmit(context, file, stop);
      return {};
    },
  };
}

/** Returns the number of a file's newest version; null if that has other content, or the trackers do not answer. */
async function listedVersion(
  client: ControlContext['client'],
  group_id: string,
  file_name: string,
  sha1: Uint8Array,
): Promise<number | null> {
  const reading = client.read('locate_file', { group_id, file_name }, { timeoutMs: RECORD_MS_MAX });
  const file = (await reading.catch(() => null))?.file;
  return file && sameBytes(file.sha1, sha1) ? (file.version ?? 1) : null;
}

const UNANSWERED: ErrorCode[] = ['TRACKER_UNREACHABLE', 'NO_QUORUM', 'OUTCOME_UNKNOWN', 'TIMEOUT', 'OVERLOADED'];

/**
 * Refuses a `stop_share` that takes a file from a snapshot, or may do so because the trackers do not answer.
 * @throws MtError NEEDS_ATTENTION, or why the trackers did not answer
 */
async function requireSnapshotsIntact(
  client: ControlContext['client'],
  params: { group_id: string; file_name: string; timeout_ms?: number | undefined },
): Promise<void> {
  const { group_id, file_name } = params;
  const plan = await client.read('plan_stop_share', { group_id, file_name }, callOptions(params)).catch(toMtError);
  if (plan instanceof MtError) {
    if (!UNANSWERED.includes(plan.code)) return;
    throw new MtError(
      plan.code,
      withCause(`It is still shared, because a snapshot may need this copy: ${plan.message}`, 'unshare_unchecked'),
      withCommand('Try again when the trackers answer. To stop at once, add ', '--yes'),
    );
  }

  if (plan.snapshots.length === 0) return;
  const snapshots = `snapshot${plan.snapshots.length > 1 ? 's' : ''} ${plan.snapshots.join(', ')}`;
  throw new MtError(
    'NEEDS_ATTENTION',
    `The ${snapshots} would lose a version of "${pathOfFileName(file_name)}", because no other computer is known to keep it`,
    withCommand('Nothing was changed. Let another computer sync or keep the group first, or add ', '--yes'),
  );
}

type ListedColumns = Columns<Row<typeof listedFile>>;

/** Converts the trackers' listing for `mt`. */
function tableOf(
  { file_name, size, tree_size, sha1, piece_count, seeders, version }: ListedColumns,
  isOutdated: (name: string) => boolean,
): FilesPage {
  const kinds = tree_size?.map((bytes, at) => kindOf(size[at]!, bytes));
  const outdated = file_name.map((name) => isOutdated(name) || undefined);
  return {
    file_name,
    size,
    sha1,
    piece_count,
    seeders,
    version: version ?? file_name.map(() => 1),
    ...(kinds && { kind: kinds.map(({ kind }) => kind), content_size: kinds.map((of) => of.content_size) }),
    ...(outdated.some(Boolean) && { outdated }),
  };
}

/** Returns the columns that a brief listing omits. @param pathOf returns the local path of a listed file. */
function extraColumns(columns: ListedColumns, pathOf: (name: string) => string | undefined): Partial<FilesPage> {
  const path = columns.file_name.map(pathOf);
  return {
    copies: columns.copies ?? columns.seeders,
    publisher: columns.publisher ?? columns.file_name.map(() => null),
    changed_at: columns.changed_at ?? columns.file_name.map(() => null),
    ...(path.some(Boolean) && { path }),
  };
}

/** Returns a bundle's kind and content size. The rows of plain files omit both. */
function kindOf(size: number, treeSize: number | undefined): { kind?: 'directory'; content_size?: number } {
  return treeSize === undefined ? {} : { kind: 'directory', content_size: size - treeSize };
}
