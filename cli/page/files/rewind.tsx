// Rewinds the group after a preview of the effect, and lists and takes snapshots.
import { useEffect, useState } from 'preact/hooks';
import type { Rewound } from '../../../codec/control/rewind-api.ts';
import type { Moment, SnapshotRow } from '../../../codec/tracker/rewind-rpc.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { type AnswerError, ask } from '../api/server.ts';
import { Loading } from '../state/live.tsx';
import { personLabel } from '../state/names.ts';
import { ConfirmButton, Dialog, DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { NameField } from '../widgets/name-field.tsx';
import { attempt, tell } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { formatWhen } from '../widgets/when.ts';

interface RewindProps {
  readonly groupId: string;
  readonly to: Moment;
  /** Only this directory, and only this user's changes. */
  readonly path?: string | null;
  readonly by?: string | null;
  /** Completes "Rewind to …". */
  readonly label: string;
  readonly onClose: () => void;
}

export function RewindDialog({ groupId, to, path = null, by = null, label, onClose }: RewindProps) {
  const [plan, setPlan] = useState<Rewound | null>(null);
  const [problem, setProblem] = useState<AnswerError | null>(null);
  const params = { group_id: groupId, path, to, by };
  useEffect(() => {
    const closed = new AbortController();
    ask('rewind', { ...params, until: null, dry_run: true }, { signal: closed.signal }).then(setPlan, setProblem);
    return () => closed.abort();
  }, []);
  const { isBusy, submit } = useSubmit(() =>
    attempt(async () => {
      const done = await ask('rewind', { ...params, until: plan!.undo, dry_run: false });
      const left =
        done.skipped.length > 0 ? ` Skipped ${plural(done.skipped.length, 'file')} that changed again later.` : '';
      const lost =
        done.unavailable.length > 0 ? ` ${plural(done.unavailable.length, 'file')} could not be restored.` : '';
      tell(`Restored ${plural(done.restored, 'file')} and removed ${done.removed}.${left}${lost}`);
      onClose();
    }),
  );
  const isEmpty = plan !== null && plan.restored + plan.removed + plan.directories === 0;
  return (
    <Dialog title={`Rewind to ${label}`} onClose={onClose}>
      {plan === null ? (
        <Loading problem={problem} />
      ) : (
        <>
          <p class="wraps">
            A rewind undoes every change{by !== null && ` by ${personLabel(by)}`} since then, in{' '}
            {path === null ? 'the whole group' : `the folder ${path}`}.
          </p>
          <p>
            {isEmpty
              ? 'There is nothing to change.'
              : `This restores ${plural(plan.restored, 'file')} and removes ${plan.removed}, for everybody. It erases no history.`}
          </p>
          <ul>
            {plan.examples.map(({ action, path }) => (
              <li key={path} class="quiet wraps">
                {action} {path}
              </li>
            ))}
          </ul>
          {plan.unavailable.length > 0 && (
            <p>
              No computer has the earlier content of {plural(plan.unavailable.length, 'file')}, such as{' '}
              {plan.unavailable[0]}.
            </p>
          )}
          {plan.skipped.length > 0 && (
            <p>
              It skips {plural(plan.skipped.length, 'file')} that somebody else changed later, such as {plan.skipped[0]}
              .
            </p>
          )}
          {plan.thinned.length > 0 && (
            <p>
              {plural(plan.thinned.length, 'file')}, such as {plan.thinned[0]}, will get an older version, because the
              version of that moment was not kept.
            </p>
          )}
          <footer>
            <button type="button" disabled={isBusy || isEmpty} onClick={submit}>
              Rewind
            </button>
          </footer>
        </>
      )}
    </Dialog>
  );
}

export function Snapshots({ groupId: group_id, canEdit }: { groupId: string; canEdit: boolean }) {
  const [answer, setAnswer] = useState<{ snapshots: SnapshotRow[] } | null>(null);
  const [problem, setProblem] = useState<AnswerError | null>(null);
  // Not polled, because the trackers read every file of every snapshot for it.
  const refresh = () => ask('list_snapshots', { group_id }).then(setAnswer, setProblem);
  useEffect(() => void refresh(), []);
  const [name, setName] = useState<string | null>(null);
  const take = async () => {
    if (await attempt(() => ask('snapshot', { group_id, name: name! }))) setName(null);
    await refresh();
  };
  if (answer === null) return <Loading problem={problem} />;
  return (
    <section class="snapshots">
      <div class="head">
        <div>
          <h2>Snapshots</h2>
          <p class="quiet">A snapshot names the files as they are now, so that you can return to them later.</p>
        </div>
        {canEdit && (
          <button type="button" class="quiet-button" onClick={() => setName('')}>
            Take a snapshot
          </button>
        )}
      </div>
      <ul class="cards">
        {answer.snapshots.map((row) => (
          <li key={row.name}>
            <span class="name">
              {row.name}
              <span class="quiet">
                {plural(row.files, 'file')}, {formatSize(row.size)} · {personLabel(row.user_id)}, {formatWhen(row.at)}
              </span>
            </span>
            {canEdit && (
              <>
                <DialogButton text="Rewind" label={`Rewind: the snapshot ${row.name}`}>
                  {(close) => (
                    <RewindDialog
                      groupId={group_id}
                      to={{ snapshot: row.name }}
                      label={`the snapshot ${row.name}`}
                      onClose={close}
                    />
                  )}
                </DialogButton>
                <ConfirmButton
                  action="Remove"
                  of={row.name}
                  question="Today’s files stay as they are. Old versions that only this snapshot keeps may be deleted."
                  onYes={() => attempt(() => ask('remove_snapshot', { group_id, name: row.name })).then(refresh)}
                />
              </>
            )}
          </li>
        ))}
      </ul>
      {name !== null && (
        <FormDialog title="Take a snapshot" action="Save" onSubmit={take} onClose={() => setName(null)}>
          <NameField autofocus value={name} onInput={setName} />
        </FormDialog>
      )}
    </section>
  );
}
