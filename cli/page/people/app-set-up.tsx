// Setting up or replacing an authenticator app: its QR code, the proof that it works, and then the recovery codes.
import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rpc } from '../api/server.ts';
import { userId } from '../state/page-state.ts';
import { factorStatus, refreshFactor } from '../state/second-factor.ts';
import { Dialog } from '../widgets/dialog.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';
import { QrCode } from '../widgets/qr-code.tsx';
import { CodeField } from '../widgets/second-proof.tsx';
import { useSubmit } from '../widgets/submit.ts';

/**
 * Whether the dialog is open. It belongs to no button, since the buttons disappear once the app is on, and the recovery
 * codes must stay.
 */
const isOpen = signal(false);
userId.subscribe(() => {
  isOpen.value = false;
});

/** Opens the dialog that sets up an authenticator app. */
export function openAppSetUp(): void {
  isOpen.value = true;
}

/** Renders the dialog that sets up an authenticator app, while it is open. */
export function AppSetUp() {
  return isOpen.value ? <SetUpDialog /> : null;
}

function SetUpDialog() {
  const [title] = useState(factorStatus.value?.app ? 'Replace the authenticator app' : 'Set up an authenticator app');
  const [recoveryCodes, setRecoveryCodes] = useState<readonly string[] | null>(null);
  const close = () => {
    isOpen.value = false;
  };
  return (
    <Dialog title={recoveryCodes ? 'Save your recovery codes' : title} onClose={close}>
      {recoveryCodes ? (
        <RecoveryCodes codes={recoveryCodes} onSaved={close} />
      ) : (
        <SetUpForm onDone={setRecoveryCodes} />
      )}
    </Dialog>
  );
}

function SetUpForm({ onDone }: { onDone: (recoveryCodes: readonly string[]) => void }) {
  const [generated, setGenerated] = useState<{ secret: string; uri: string } | null>(null);
  const [code, setCode] = useState('');
  const [otp, setOtp] = useState('');
  const [password, setPassword] = useState('');
  useEffect(() => void attempt(async () => setGenerated(await rpc('new_second_factor', {}))), []);
  const hasApp = factorStatus.value?.app === true;
  const { isBusy, submit } = useSubmit(async () => {
    const params = { password, secret: generated!.secret, code, ...(hasApp && { otp }) };
    await attempt(async () => onDone((await rpc('second_factor_on', params)).recovery_codes));
    // Also after a failure: another computer may have set an app up, whose code is then needed.
    await refreshFactor();
  });
  if (generated === null) return null;
  return (
    <form onSubmit={submit}>
      <div class="pairing">
        <QrCode text={generated.uri} label="The key, for the app’s camera" />
        <div>
          <p>Scan this with an authenticator app on your phone, such as Aegis or Google Authenticator.</p>
          <p class="quiet">
            Are you on that phone now? <a href={generated.uri}>Open the app</a>, or enter this key in it:
          </p>
          <code>{generated.secret.replaceAll(/(.{4})(?!$)/g, '$1 ')}</code>
        </div>
      </div>
      <CodeField text={`Code that the ${hasApp ? 'new ' : ''}app shows`} value={code} onInput={setCode} isNumeric />
      {hasApp && <CodeField text="Code of the old app, or a recovery code" value={otp} onInput={setOtp} />}
      <PasswordField text="Password" value={password} onInput={setPassword} />
      <p class="quiet">
        {hasApp && 'The old app and its recovery codes stop working. '}
        Your computers stay logged in, and other browsers are logged out. WebDAV apps need an app password.
      </p>
      <footer>
        <button type="submit" disabled={isBusy}>
          {hasApp ? 'Replace' : 'Turn on'}
        </button>
      </footer>
    </form>
  );
}

function RecoveryCodes({ codes, onSaved }: { codes: readonly string[]; onSaved: () => void }) {
  const list = useRef<HTMLUListElement>(null);
  const download = useRef<HTMLAnchorElement>(null);
  useLayoutEffect(() => download.current!.focus(), []);
  const text = `Recovery codes of ${userId.value} for mini-torrent. Each works once.\n\n${codes.join('\n')}\n`;
  // Behind a proxy without TLS there is no clipboard API, so the codes are selected for the user to copy.
  const copy = async () => {
    getSelection()?.selectAllChildren(list.current!);
    await navigator.clipboard?.writeText(text);
    showNotice(navigator.clipboard ? 'The codes are copied.' : 'The codes are selected. Press Ctrl-C to copy them.');
  };
  return (
    <>
      <p>
        The app is set up. If you lose your phone, each of these codes logs you in once. Keep them away from that phone,
        and out of shared folders. They are not shown again.
      </p>
      <ul ref={list} class="recovery-codes" aria-label="Recovery codes">
        {codes.map((code) => (
          <li key={code}>{code}</li>
        ))}
      </ul>
      <footer>
        <a
          ref={download}
          class="quiet-button"
          href={`data:text/plain,${encodeURIComponent(text)}`}
          download="mini-torrent recovery codes.txt"
        >
          Download
        </a>
        <button type="button" class="quiet-button" onClick={copy}>
          Copy
        </button>
        <button type="button" onClick={onSaved}>
          I have saved them
        </button>
      </footer>
    </>
  );
}
