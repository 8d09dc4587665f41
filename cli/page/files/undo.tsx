// Undoes one change of the history, after a preview of the effect.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import type { Activity, UndoPlan } from '../../../codec/tracker/activity-rpc.ts';
import { type RequestError, rpc } from '../api/server.ts';
import { Loading } from '../state/live.tsx';
import { Dialog } from '../widgets/dialog.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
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

export function isUndoable({ type }: Activity): boolean {
  return ['published', 'replaced', 'restored', 'removed', 'received'].includes(type);
}

interface UndoProps {
  readonly groupId: Id;
  readonly row: Activity;
  /** The row's sentence. */
  readonly label: string;
  readonly onClose: () => void;
}

export function UndoDialog({ groupId, row, label, onClose }: UndoProps): JSX.Element {
  const [preview, setPreview] = useState<string | null>(null);
  const [problem, setProblem] = useState<RequestError | null>(null);
  const undo = async ({ dry_run }: { dry_run: boolean }): Promise<string> => {
    const { effect, path } = await rpc('undo_change', { group_id: groupId, key: row.key, at: row.at, dry_run });
    if (!dry_run) void warnOfSuspendedLinks(groupId, path);
    return MESSAGES[effect](path)[dry_run ? 'preview' : 'done'];
  };

  useEffect(() => void undo({ dry_run: true }).then(setPreview, setProblem), []);
  const { isBusy, submit } = useSubmit(() =>
    attempt(async () => {
      showNotice(await undo({ dry_run: false }));
      onClose();
    }),
  );

  return (
    <Dialog title="Undo this change" onClose={onClose}>
      <p class="quiet wraps">{label}</p>
      <div class="wraps" aria-live="polite">
        {preview === null ? <Loading problem={problem} /> : <p>{preview}</p>}
      </div>
      {preview !== null && (
        <footer>
          <button type="button" disabled={isBusy} onClick={submit}>
            Undo
          </button>
        </footer>
      )}
    </Dialog>
  );
}
