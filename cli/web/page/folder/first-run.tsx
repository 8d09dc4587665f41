// The steps after a new installation has joined a group: choose its folder, and start at login.
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { AnswerError, ask, request } from '../api/server.ts';
import { computer } from '../state/store.ts';
import { attempt, forgetErrors } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { type FirstSyncPlan, planFirstSync } from './team-folder.tsx';

/** null: no first run is under way. `groupId` is null until the user has joined a group. */
export const firstRun = signal<{
  step: 'join' | 'folder' | 'login' | 'done';
  groupId: string | null;
  note?: string;
} | null>(null);

export function FirstRunStep() {
  const { step, groupId, note } = firstRun.value!;
  if (step === 'folder') return <FolderStep groupId={groupId!} />;
  if (step === 'login') return <LoginStep groupId={groupId} />;
  return (
    <Step key="done" title="You are set up" action="Done" onSubmit={async () => (firstRun.value = null)}>
      <p>{note ?? 'mini-torrent keeps running when you close this page.'}</p>
    </Step>
  );
}

function FolderStep({ groupId }: { groupId: string }) {
  const home = computer.value?.home ?? '';
  const [path, setPath] = useState(`${home}${home.includes('\\') ? '\\' : '/'}${groupId}`);
  /** Set once the user has been shown its warning. */
  const [shown, setShown] = useState<FirstSyncPlan | null>(null);
  const next = () => (firstRun.value = { step: 'login', groupId });
  const sync = async () => {
    if (path.replace(/[\\/]+$/, '').length <= home.length && home.startsWith(path.replace(/[\\/]+$/, ''))) {
      const suggestion = 'Choose a folder inside it.';
      throw new AnswerError({
        code: 'INVALID_ARGUMENT',
        message: 'That would share your whole home folder',
        suggestion,
      });
    }
    const plan = shown ?? (await planFirstSync(groupId, path));
    if (shown === null && plan.warning !== null) return setShown(plan);
    await ask('sync', { group_id: groupId, path, selection: plan.selection, paused: null });
    next();
  };
  return (
    <Step title="Choose the folder" action={shown === null ? 'Continue' : 'Sync it'} onSubmit={sync}>
      <label>
        Folder for {groupId}
        <input
          required
          spellcheck={false}
          value={path}
          onInput={({ currentTarget }) => {
            setPath(currentTarget.value);
            setShown(null);
          }}
        />
      </label>
      <p role="status">
        {shown?.warning ?? `The files of ${groupId} appear here, and what you put here goes to everybody.`}
      </p>
      <button type="button" class="link" onClick={next}>
        Continue without a folder
      </button>
    </Step>
  );
}

function LoginStep({ groupId }: { groupId: string | null }) {
  const [isWanted, setIsWanted] = useState(true);
  const finish = async () => {
    const { warning } = isWanted ? await request<{ warning: string | null }>('POST', '/at-login') : { warning: null };
    firstRun.value = { step: 'done', groupId, ...(warning !== null && { note: warning }) };
  };
  return (
    <Step title="Start at login" action="Continue" onSubmit={finish}>
      <label class="check">
        <input
          type="checkbox"
          checked={isWanted}
          onChange={({ currentTarget }) => setIsWanted(currentTarget.checked)}
        />
        Start mini-torrent whenever I log in
      </label>
      <p>Files sync only while it runs.</p>
    </Step>
  );
}

interface StepProps {
  readonly title: string;
  readonly action: string;
  readonly onSubmit: () => Promise<unknown>;
  readonly children: preact.ComponentChildren;
}

/** The first control has the focus, so that Enter submits. */
function Step({ title, action, onSubmit, children }: StepProps) {
  const form = useRef<HTMLFormElement>(null);
  const { isBusy, submit } = useSubmit(async () => (await attempt(onSubmit)) && forgetErrors(null));
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>('input, button')?.focus(), []);
  return (
    <>
      <h1>{title}</h1>
      <form ref={form} onSubmit={submit}>
        {children}
        <button type="submit" disabled={isBusy}>
          {action}
        </button>
      </form>
    </>
  );
}
