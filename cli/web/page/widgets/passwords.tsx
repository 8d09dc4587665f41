// Password fields. The text can be revealed, which finds a typo sooner than typing it twice.
import { useState } from 'preact/hooks';
import { ask } from '../api/server.ts';
import { Dialog } from './dialog.tsx';
import { attempt } from './notices.tsx';
import { useSubmit } from './submit.ts';

interface PasswordProps {
  readonly text: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly isNew?: boolean;
}

export function PasswordField({ text, value, onInput, isNew = false }: PasswordProps) {
  const [isShown, setIsShown] = useState(false);
  const type = isShown ? { type: 'text' as const } : { type: 'password' as const };
  return (
    <>
      <label>
        {text}
        <input
          required
          maxLength={1024}
          {...type}
          autocomplete={isNew ? 'new-password' : 'current-password'}
          value={value}
          onInput={({ currentTarget }) => onInput(currentTarget.value)}
        />
      </label>
      <label class="check">
        <input type="checkbox" checked={isShown} onChange={({ currentTarget }) => setIsShown(currentTarget.checked)} />
        Show what I type
      </label>
    </>
  );
}

export function ChangePassword() {
  const [isOpen, setIsOpen] = useState(false);
  const [before, setBefore] = useState('');
  const [after, setAfter] = useState('');
  const { isBusy, submit } = useSubmit(async () => {
    const passwords = { old_password: before, new_password: after };
    if (
      !(await attempt(
        () => ask('change_password', passwords),
        'Your password is changed. Your other computers stay logged in.',
      ))
    )
      return;
    setIsOpen(false);
    setBefore('');
    setAfter('');
  });
  return (
    <>
      <button type="button" class="quiet-button" onClick={() => setIsOpen(true)}>
        Change password
      </button>
      {isOpen && (
        <Dialog title="Change password" onClose={() => setIsOpen(false)}>
          <form onSubmit={submit}>
            <PasswordField text="Password until now" value={before} onInput={setBefore} />
            <PasswordField text="New password" value={after} onInput={setAfter} isNew />
            <footer>
              <button type="submit" disabled={isBusy}>
                Change
              </button>
            </footer>
          </form>
        </Dialog>
      )}
    </>
  );
}
