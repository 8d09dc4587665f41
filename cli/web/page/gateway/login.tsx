// The gateway's first view: log in, or create an account with an invitation code.
import { useState } from 'preact/hooks';
import { request } from '../api/server.ts';
import { NameField } from '../widgets/name-field.tsx';
import { attempt, forgetErrors } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { refreshSession } from './session.ts';

export function Login() {
  const [code, setCode] = useState<string | null>(null);
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  const isJoining = code !== null;
  const { isBusy, submit } = useSubmit(async () => {
    forgetErrors(null);
    const body = JSON.stringify({ user_id: name, password, ...(isJoining && { code }) });
    if (await attempt(() => request('POST', '/login', { body }))) await refreshSession();
  });
  return (
    <section class="welcome">
      <img src="/icon.svg" alt="" width="56" height="56" />
      <h1>{isJoining ? 'Join a group' : 'Your team’s files'}</h1>
      <form onSubmit={submit}>
        {isJoining && (
          <>
            <label>
              Invitation code
              <textarea
                required
                rows={3}
                placeholder="mt1…"
                spellcheck={false}
                value={code}
                onInput={({ currentTarget }) => setCode(currentTarget.value)}
              />
            </label>
            <p>Choose a name and a password, or give those that you have.</p>
          </>
        )}
        <NameField text="User name" autocomplete="username" value={name} onInput={setName} />
        <PasswordField text="Password" value={password} onInput={setPassword} isNew={isJoining} />
        <button type="submit" disabled={isBusy}>
          {isJoining ? 'Join' : 'Log in'}
        </button>
      </form>
      <button type="button" class="link" onClick={() => setCode(isJoining ? null : '')}>
        {isJoining ? 'I have an account' : 'I have an invitation code'}
      </button>
    </section>
  );
}

export function LogOut() {
  const logOut = async () => {
    await attempt(() => request('POST', '/logout'));
    await refreshSession();
    location.hash = '#/';
  };
  return (
    <button type="button" class="link" onClick={logOut}>
      Log out
    </button>
  );
}
