// Setting up or replacing an authenticator app: its QR code, the proof that it works, and then the recovery codes.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Params } from '../../../codec/wire/rpc-types.ts';
import { entryNameOf, needsServerLoginCode } from '../../render/authenticator.ts';
import { RequestError, rpc } from '../api/server.ts';
import { loginPassword, setUp, updateSetUp } from '../state/app-set-up.ts';
import { FreshSession } from '../state/fresh-session.tsx';
import { useRequest } from '../state/live.tsx';
import { userId } from '../state/page-state.ts';
import { factorStatus, lacksRequiredApp, refreshFactor } from '../state/second-factor.ts';
import { isLinked, refreshSignOn } from '../state/sign-on.ts';
import { Button, QuietButton, SubmitButton } from '../widgets/buttons.tsx';
import { Dialog } from '../widgets/dialog.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';
import { QrCode } from '../widgets/qr-code.tsx';
import { CodeField } from '../widgets/second-proof.tsx';
import { useSubmit } from '../widgets/submit.ts';

/** The errors after which the account's app is certainly unchanged. */
const REFUSALS = ['SECOND_FACTOR_NEEDED', 'BAD_CREDENTIALS', 'TOO_MANY_ATTEMPTS', 'FORBIDDEN'];

/** Opens the dialog that sets up an authenticator app. */
export function openAppSetUp(): void {
  if (userId.value !== null) setUp.value = { ...setUp.value, userId: userId.value, isOpen: true };
}

/**
 * Renders that dialog while it is open. It belongs to no button, since the buttons disappear once the app is on, and
 * the recovery codes must stay.
 */
export function AppSetUp() {
  if (!setUp.value?.isOpen) return null;
  const { recoveryCodes } = setUp.value;
  const title = factorStatus.value?.app ? 'Replace the authenticator app' : 'Set up an authenticator app';
  const close = () => {
    if (recoveryCodes) setUp.value = null;
    else updateSetUp({ isOpen: false });
  };
  return (
    <Dialog title={recoveryCodes ? 'Save your recovery codes' : title} onClose={close}>
      {recoveryCodes ? (
        <RecoveryCodes codes={recoveryCodes} onSaved={close} />
      ) : (
        <FreshSession>
          <RoleCheck onBack={close} />
        </FreshSession>
      )}
    </Dialog>
  );
}

/** Shows the form, but first warns an operator whose app would not count for that role. */
function RoleCheck({ onBack }: { onBack: () => void }) {
  const [isAccepted, setIsAccepted] = useState(false);
  // The polled role may be a minute old.
  const { data: role, problem } = useRequest(() => rpc('operator_role', {}));
  if (role === null && problem === null) return null;
  if (isAccepted || !needsServerLoginCode(role)) return <SetUpForm />;
  return (
    <>
      <p role="alert">
        <b>An app that you set up in this login will not count for your operator’s role.</b> It would protect your
        account, but you could not manage people with it.
      </p>
      <p>
        Run <code>mt trackerd users operator {userId.value}</code> on the server. Log in with the code or address that
        it prints, and set the app up there.
      </p>
      <footer>
        <QuietButton text="Set it up anyway" onClick={() => setIsAccepted(true)} />
        <Button text="Go back" onClick={onBack} />
      </footer>
    </>
  );
}

/** Enrols the app, and records its recovery codes. @throws RequestError */
async function turnOn(params: Params<ControlApi, 'second_factor_on'>): Promise<void> {
  const { userId: owner, isUnconfirmed = false } = setUp.value!;
  updateSetUp({ isUnconfirmed: true });
  try {
    const { recovery_codes } = await rpc('second_factor_on', params);
    setUp.value = { userId: owner, isOpen: true, recoveryCodes: recovery_codes };
  } catch (error) {
    const code = error instanceof RequestError ? error.code : '';
    if (REFUSALS.includes(code)) updateSetUp({ isUnconfirmed });
    if (code === 'BAD_CREDENTIALS') loginPassword.value = null;
    throw error;
  }
}

function SetUpForm() {
  const generated = setUp.value?.key;
  const [code, setCode] = useState('');
  const [otp, setOtp] = useState('');
  const [password, setPassword] = useState('');
  useEffect(() => {
    if (!generated) void attempt(async () => updateSetUp({ key: await rpc('new_second_factor', {}) }));
  }, []);

  const hasApp = factorStatus.value?.app === true;
  const { isBusy, submit } = useSubmit(async () => {
    const own = isLinked.value ? {} : { password: loginPassword.value ?? password };
    await attempt(() => turnOn({ ...own, secret: generated!.secret, code, ...(hasApp && { otp }) }));
    // Also after a failure: another computer may have set an app up, whose code is then needed.
    await Promise.all([refreshFactor(), refreshSignOn()]);
  });

  if (!generated) return null;
  return (
    <form onSubmit={submit}>
      {lacksRequiredApp.value && <p>You need this app to log in to this server again.</p>}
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
      <p class="quiet">
        The app lists it as <b>{entryNameOf(generated.uri)}</b>.
        {hasApp && ' Keep the old entry until you have finished here.'}
      </p>
      {hasApp && !isBusy && setUp.value?.isUnconfirmed && (
        <p>
          Your last try may have worked, so the new entry may have replaced the old one already. If the old app’s code
          is refused, enter the new entry’s next code in both fields.
        </p>
      )}
      <CodeField text={`Code that the ${hasApp ? 'new ' : ''}app shows`} value={code} onInput={setCode} isNumeric />
      {hasApp && <CodeField text="Code of the old app, or a recovery code" value={otp} onInput={setOtp} />}
      {loginPassword.value === null && !isLinked.value && (
        <PasswordField text="Password" value={password} onInput={setPassword} />
      )}
      <p class="quiet">
        {hasApp && 'The old app and its recovery codes stop working. '}
        Your computers stay logged in, and other browsers are logged out. WebDAV apps need an app password.
      </p>
      <footer>
        <SubmitButton text={hasApp ? 'Replace' : 'Turn on'} disabled={isBusy} />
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
        <QuietButton text="Copy" onClick={copy} />
        <Button text="I have saved them" onClick={onSaved} />
      </footer>
    </>
  );
}
