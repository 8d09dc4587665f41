// Undoes one line of the history, after a preview of the effect.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { groupBy } from '../../../codec/maps.ts';
import type { UndoPlan } from '../../../codec/tracker/activity-rpc.ts';
import { type ActivityFeed, type FeedLine, restoreWarningsOf } from '../../render/activity-feed.ts';
import { plural } from '../../render/numbers.ts';
import { rpc } from '../api/server.ts';
import { Loading, useRequest } from '../state/live.tsx';
import { authorName } from '../state/names.ts';
import { Button } from '../widgets/buttons.tsx';
import { Dialog } from '../widgets/dialog.tsx';
import { showNotice } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { EditProgress, explainLostResponse, failureOf } from './selection-edits.tsx';
import { warnOfSuspendedLinks } from './suspended-links.ts';

const MESSAGES: Readonly<Record<UndoPlan['effect'], (path: string) => { preview: string; done: string }>> = {
  delete: (path) => ({ preview: `This deletes ${path} for everybody.`, done: `Deleted ${path}.` }),
  restore: (path) => ({ preview: `This brings ${path} back for everybody.`, done: `Restored ${path}.` }),
  earlier_version: (path) => ({
    preview: `Everybody gets ${path} as it was before this change.`,
    done: `Restored the earlier version of ${path}.`,
  }),
  move_back: (path) => ({
    preview: `This renames it back to ${path} for everybody. Later edits are kept.`,
    done: `Renamed it back to ${path}.`,
  }),
};

/** The Trash's newest rows, among which a deleted directory is looked for. */
const TRASH_ROWS_MAX = 200;

const SOME_SKIPPED =
  'The other files were skipped: they have been restored, replaced or deleted again since, or are no longer kept.';

/** What an undo will do, and a function that does it and returns the message to show. */
interface Prepared {
  readonly preview: string;
  readonly apply: () => Promise<string>;
}

type OnProgress = (progress: { done: number; total: number }) => void;

/** Reports whether a line is one change to an entry, or a burst of deletions or moves, as of a selection. */
export function isUndoable({ rows, type }: FeedLine): boolean {
  if (rows.length > 1) return type === 'removed' || type === 'renamed';
  return ['published', 'replaced', 'restored', 'removed', 'received'].includes(rows[0]!.type);
}

interface UndoProps {
  readonly groupId: Id;
  readonly line: FeedLine;
  readonly feed: ActivityFeed;
  /** The line's sentence. */
  readonly label: string;
  readonly onClose: () => void;
}

export function UndoDialog({ groupId, line, feed, label, onClose }: UndoProps): JSX.Element {
  const [progress, setProgress] = useState({ done: 0, total: 0 });
  const prepare = async (): Promise<Prepared> => {
    if (line.rows.length === 1) return prepareChange(groupId, line);
    const whole = await feed.whole(line);
    if (whole.type !== 'removed') return prepareMoves(groupId, whole, setProgress);
    const isWholeAction = whole.rows[0]!.action !== undefined && !whole.isCut;
    return isWholeAction ? prepareDeletions(groupId, whole, setProgress) : prepareRestore(groupId, whole);
  };

  const { data: prepared, problem } = useRequest(prepare);
  const { isBusy, submit } = useSubmit(async () => {
    showNotice(await prepared!.apply());
    onClose();
  });

  return (
    <Dialog title="Undo this change" onClose={onClose}>
      <p class="quiet wraps">{label}</p>
      <div class="wraps" aria-live="polite">
        {prepared === null ? <Loading problem={problem} /> : <p>{prepared.preview}</p>}
      </div>
      {isBusy && line.rows.length > 1 && <EditProgress text="Undoing it" {...progress} />}
      {prepared !== null && (
        <footer>
          <Button text="Undo" disabled={isBusy} onClick={submit} />
        </footer>
      )}
    </Dialog>
  );
}

async function prepareChange(group_id: Id, { rows }: FeedLine): Promise<Prepared> {
  const { key, at } = rows[0]!;
  const planned = await rpc('undo_change', { group_id, key, at, dry_run: true });
  const apply = async (): Promise<string> => {
    const { effect, path } = await rpc('undo_change', { group_id, key, at, dry_run: false });
    void warnOfSuspendedLinks(group_id, path);
    return MESSAGES[effect](path).done;
  };
  return { preview: MESSAGES[planned.effect](planned.path).preview, apply };
}

/** Undoes each change of a line. @throws RequestError if some were refused, after the others were undone. */
async function undoRows(group_id: Id, { rows }: FeedLine, onEvent: OnProgress): Promise<void> {
  const entries = [...groupBy(rows, ({ key }) => key.log_index)].map(([log_index, changes]) => ({
    log_index,
    at: changes[0]!.at,
    positions: changes.map(({ key }) => key.position),
  }));
  const result = await rpc('undo_moves', { group_id, entries }, { onEvent }).catch(explainLostResponse);
  if (result.failed > 0) throw failureOf(`Undid ${result.done} of ${plural(rows.length, 'change')}.`, result);
}

/**
 * Prepares to restore what one action on a selection has deleted. The Trash would not do: it lists only the latest
 * deletion of each name.
 */
function prepareDeletions(group_id: Id, line: FeedLine, onProgress: OnProgress): Prepared {
  const { rows, count, path } = line;
  const what = plural(count, rows.some(({ is_directory }) => is_directory) ? 'item' : 'file');
  const apply = async (): Promise<string> => {
    await undoRows(group_id, line, onProgress);
    void warnOfSuspendedLinks(group_id, path!);
    return `Restored ${what}${path && ` in ${path}`}.`;
  };
  return { preview: `This brings ${what} back for everybody. A newer file of the same name stays.`, apply };
}

function prepareMoves(group_id: Id, line: FeedLine, onProgress: OnProgress): Prepared {
  const { rows, count, isCut } = line;
  const what = plural(count, 'item');
  const apply = async (): Promise<string> => {
    await undoRows(group_id, line, onProgress);
    return `Moved ${what} back.`;
  };
  const sentences = [`This moves ${what} back for everybody. It overwrites no later change.`];
  if (rows.some(({ type }) => type === 'replaced')) sentences.push('The files that they replaced return.');
  if (isCut) sentences.push('The same move may have included earlier files, which this does not move back.');
  return { preview: sentences.join(' '), apply };
}

/** Returns the Trash's row of a deleted directory that has all of a line's deletions. */
async function findDeletedDirectory(group_id: Id, { user_id, path, at, rows }: FeedLine) {
  const trash = await rpc('list_trash', { group_id, limit: TRASH_ROWS_MAX, partial_total: true });
  return trash.rows.find(
    (row) =>
      row.user_id === user_id && `${path}/`.startsWith(`${row.path}/`) && row.since <= at && rows.at(-1)!.at <= row.at,
  );
}

/**
 * Prepares to restore a burst of deletions from the Trash. If the Trash has them as one directory, that is restored:
 * the line lacks its empty subdirectories, and the files in the history that has not been read. An action that is
 * too large to be read whole is restored by its time alone, since that directory's row may have other actions too.
 */
async function prepareRestore(group_id: Id, line: FeedLine): Promise<Prepared> {
  const { user_id } = line;
  const isAction = line.rows[0]!.action !== undefined;
  const burst = { path: isAction ? '' : line.path!, since: line.at, at: line.rows.at(-1)!.at };
  const directory = isAction ? undefined : await findDeletedDirectory(group_id, line);

  const { path, since, at } = directory ?? burst;
  const warnings = directory ? [] : restoreWarningsOf(line);
  const apply = async (): Promise<string> => {
    const { restored } = await rpc('restore_deleted', { group_id, path, since, at, ...(!directory && { user_id }) });
    const place = directory?.path ?? line.path!;
    void warnOfSuspendedLinks(group_id, place);
    const skipped = restored < line.rows.filter(({ is_directory }) => !is_directory).length ? [SOME_SKIPPED] : [];
    return [`Restored ${plural(restored, 'file')}${place && ` in ${place}`}.`, ...skipped, ...warnings].join(' ');
  };
  const preview = directory
    ? `This brings ${path} back for everybody, with ${plural(directory.files, 'file')}.`
    : `This brings back the files that ${authorName(user_id, line)} deleted then, for everybody, if they are still in the Trash. A newer file of the same name stays.`;
  return { preview: [preview, ...warnings].join(' '), apply };
}
