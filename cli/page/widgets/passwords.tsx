// Password fields. The text can be revealed, which finds a typo sooner than typing it twice.

import { useState } from 'preact/hooks';
import { isShortPassword, shortPassword } from '../../../codec/text/new-password.ts';
import { AnswerError, ask } from '../api/server.ts';
import { DialogButton, FormDialog } from './dialog.tsx';
import { attempt } from './notices.tsx';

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

/** @throws AnswerError */
export function requireNewPassword(password: string): void {
  if (isShortPassword(password)) throw new AnswerError(shortPassword().toWire());
}

/** @param around runs the request. */
export function ChangePassword({
  around = (work) => work(),
}: {
  around?: (work: () => Promise<unknown>) => Promise<unknown>;
}) {
  const [before, setBefore] = useState('');
  const [after, setAfter] = useState('');
  const change = async (close: () => void) => {
    const done = 'Your password is changed. Your computers stay logged in.';
    const send = () => ask('change_password', { old_password: before, new_password: after });
    const checkAndSend = () => {
      requireNewPassword(after);
      return around(send);
    };
    if (!(await attempt(checkAndSend, done))) return;
    close();
    setBefore('');
    setAfter('');
  };
  return (
    <DialogButton text="Change password">
      {(close) => (
        <FormDialog title="Change password" action="Change" onSubmit={() => change(close)} onClose={close}>
          <PasswordField text="Password until now" value={before} onInput={setBefore} />
          <PasswordField text="New password" value={after} onInput={setAfter} isNew />
          <p class="quiet">
            Other browsers are logged out, and your app passwords end. A computer stays logged in until you forget it.
          </p>
        </FormDialog>
      )}
    </DialogButton>
  );
}
