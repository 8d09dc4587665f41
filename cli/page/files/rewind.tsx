// Rewinds the group after a preview of the effect, and lists and takes snapshots.
import { useEffect, useState } from 'preact/hooks';
import type { Rewound } from '../../../codec/control/rewind-api.ts';
import type { Moment } from '../../../codec/tracker/rewind-rpc.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { type AnswerError, ask } from '../api/server.ts';
import { Loading, useAnswer } from '../state/live.tsx';
import { ConfirmButton, Dialog, DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { NameField } from '../widgets/name-field.tsx';
import { attempt, tell } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { formatWhen } from '../widgets/when.ts';

const REFRESH_MS = 5_000;

interface RewindProps {
  readonly groupId: string;
  readonly to: Moment;
  /** Completes "Rewind to …". */
  readonly label: string;
}

export function RewindButton({ text, ...props }: RewindProps & { readonly text: string }) {
  return (
    <DialogButton text={text} label={`${text}: ${props.label}`}>
      {(close) => <RewindDialog {...props} onClose={close} />}
    </DialogButton>
  );
}

function RewindDialog({ groupId, to, label, onClose }: RewindProps & { readonly onClose: () => void }) {
  const [plan, setPlan] = useState<Rewound | null>(null);
  const [problem, setProblem] = useState<AnswerError | null>(null);
  const params = { group_id: groupId, path: null, to, by: null };
  useEffect(() => void ask('rewind', { ...params, until: null, dry_run: true }).then(setPlan, setProblem), []);
  const { isBusy, submit } = useSubmit(() =>
    attempt(async () => {
      const done = await ask('rewind', { ...params, until: plan!.undo, dry_run: false });
      const left =
        done.skipped.length > 0
          ? ` ${plural(done.skipped.length, 'path')} changed meanwhile and stayed as they are.`
          : '';
      tell(`Restored ${plural(done.restored, 'file')} and removed ${done.removed}.${left}`);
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
          <p>
            {isEmpty
              ? 'There is nothing to change.'
              : `This restores ${plural(plan.restored, 'file')} and removes ${plan.removed}, for everybody. It erases no history.`}
          </p>
          <ul>
            {plan.examples.map(({ action, path }) => (
              <li key={path} class="quiet name">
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
          {plan.thinned.length > 0 && (
            <p>
              {plural(plan.thinned.length, 'file')}, such as {plan.thinned[0]}, will get an older version than the exact
              one.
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

export function Snapshots({ groupId: group_id }: { groupId: string }) {
  const { answer, refresh } = useAnswer('list_snapshots', { group_id }, REFRESH_MS);
  const [name, setName] = useState<string | null>(null);
  const take = async () => {
    if (await attempt(() => ask('snapshot', { group_id, name: name! }))) setName(null);
    await refresh();
  };
  if (answer === null) return null;
  return (
    <section class="snapshots">
      <div class="head">
        <div>
          <h2>Snapshots</h2>
        </div>
        <button type="button" class="quiet-button" onClick={() => setName('')}>
          Take a snapshot
        </button>
      </div>
      <ul class="cards">
        {answer.snapshots.map((row) => (
          <li key={row.name}>
            <span class="name">
              {row.name}
              <span class="quiet">
                {plural(row.files, 'file')}, {formatSize(row.size)} · {row.user_id}, {formatWhen(row.at)}
              </span>
            </span>
            <RewindButton
              groupId={group_id}
              to={{ snapshot: row.name }}
              text="Rewind"
              label={`the snapshot ${row.name}`}
            />
            <ConfirmButton
              action="Remove"
              of={row.name}
              question="The versions in this snapshot may then expire."
              onYes={() => attempt(() => ask('remove_snapshot', { group_id, name: row.name })).then(refresh)}
            />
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
