// The return from the provider: the code is redeemed, an unknown person is asked for an account, and the login follows.
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { PageSignOn, RedeemedSignOn } from '../../../codec/control/page-api.ts';
import { post, rpc } from '../api/server.ts';
import { ReturningComputers } from '../people/computers.tsx';
import { ForgottenPassword, rethrowWithLinkingAdvice } from '../people/password-advice.tsx';
import { refreshNames } from '../state/names.ts';
import { currentRoute, navigate, readRoute, refreshGroups } from '../state/page-state.ts';
import { refreshFactor } from '../state/second-factor.ts';
import {
  beginSignOn,
  keepPendingSignOn,
  type PendingSignOn,
  provider,
  refreshSignOn,
  takePendingSignOn,
} from '../state/sign-on.ts';
import { Button, SubmitButton, TextButton } from '../widgets/buttons.tsx';
import { NameField } from '../widgets/name-field.tsx';
import { attempt, clearErrorNotices, showNotice } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';
import { type Proof, useSecondProof } from '../widgets/second-proof.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { ProgramDialog } from './get-program.tsx';
import { CodeArea, invitation, openInvitation } from './invitation.tsx';
import { renewSession } from './session.ts';

interface SignOn {
  readonly pending: PendingSignOn;
  /** Null until the trackers have redeemed the code. */
  readonly redeemed: RedeemedSignOn | null;
}

/** The sign-on that the page is completing. */
export const signOn = signal<SignOn | null>(null);
/** The ids of the computers that the last sign-on lets log in again. */
const returning = signal<readonly string[]>([]);
const isSyncOpen = signal(false);

/** Restores what has waited for the provider, and redeems the code at /sso. The code leaves the address at once. */
export async function takeSignOn(): Promise<void> {
  const pending = takePendingSignOn() ?? { hash: '#/', userId: null };
  const { pathname, search } = location;
  // Also after the browser's Back button, since the address no longer has the invitation.
  const opening = pending.code === undefined ? null : openInvitation(pending.code);
  const show = async (redeemed: RedeemedSignOn) => {
    keepPendingSignOn({ ...pending, redeemed });
    await opening;
    signOn.value = { pending, redeemed };
  };
  if (pathname !== '/sso') {
    // A reload continues the sign-on. Any other address, such as a new invitation's, abandons it.
    if (pending.redeemed && location.hash === (pending.hash || '#/')) await show(pending.redeemed);
    return;
  }

  history.replaceState(null, '', `/${pending.hash || '#/'}`);
  currentRoute.value = readRoute();
  signOn.value = { pending, redeemed: null };
  const isRedeemed = await attempt(async () =>
    show(await post<RedeemedSignOn>('/sso/redeem', { query: search.slice(1) })),
  );
  if (!isRedeemed) endSignOn();
}

function endSignOn(): void {
  takePendingSignOn();
  signOn.value = null;
}

export function SignOnView() {
  const { pending, redeemed } = signOn.value!;
  const cancel = () => {
    clearErrorNotices(null);
    endSignOn();
  };
  const chooseAnother = () => attempt(() => beginSignOn({ ...pending, asksNewLogin: true }));
  if (redeemed === null) return <p class="empty">Signing on …</p>;
  return (
    <section class="welcome">
      <img src="/icon.svg" alt="" width="56" height="56" />
      <AccountForm pending={pending} redeemed={redeemed} />
      <TextButton text="Sign on as somebody else" onClick={chooseAnother} />
      <TextButton text="Cancel" onClick={cancel} />
    </section>
  );
}

const TITLES = {
  linked: 'Signing on',
  other: 'This is another account',
  unknown: 'Are you new here?',
  new: 'Choose a user name',
  existing: 'Link your account',
} as const;

type Step = keyof typeof TITLES;

/** @param ownId the account that the user means, if the page knows it. */
function firstStepOf(pending: PendingSignOn, { user_id }: RedeemedSignOn, ownId: string | null): Step {
  if (user_id === null) return pending.isLinking ? 'existing' : 'unknown';
  // Somebody else may be logged in at the provider. Their account is never entered without a word.
  const isExpected = ownId === null ? !pending.isLinking : ownId === user_id;
  return isExpected ? 'linked' : 'other';
}

function AccountForm({ pending, redeemed }: { pending: PendingSignOn; redeemed: RedeemedSignOn }) {
  const opened = invitation.value?.host?.is_over ? null : invitation.value;
  const isLoginCode = opened?.host?.is_login_code === true;
  // Only a hint for the form: linking still needs the account's password.
  const ownId = isLoginCode ? opened.host.user_id : pending.userId;
  const [step, setStep] = useState(firstStepOf(pending, redeemed, ownId));
  const [name, setName] = useState(ownId ?? '');
  const [password, setPassword] = useState('');
  const [typedCode, setTypedCode] = useState('');
  const { field, withProof } = useSecondProof(name);
  const asksInvitation = step === 'new' && redeemed.needs_invitation && (opened === null || isLoginCode);

  const logIn = ({ otp, loginCode }: Proof) => {
    const account = { user_id: name, ...(step === 'existing' && { password }) };
    // An account that exists joins after its login, which a bad invitation must not prevent.
    const needsCode = isLoginCode !== (step === 'new');
    const code = asksInvitation ? typedCode : (loginCode ?? (needsCode ? opened?.code : undefined));
    const params = { proof: redeemed.proof, ...(redeemed.user_id === null && { account }), code, otp };
    return post<PageSignOn>('/sso/login', params).catch(rethrowWithLinkingAdvice);
  };
  const { isBusy, submit } = useSubmit(async () => {
    clearErrorNotices(null);
    const result = await renewSession(() => withProof(logIn));
    await finish(pending, result, step === 'new' || isLoginCode ? undefined : opened?.code);
    if (step === 'existing')
      showNotice(`Your account is linked to ${redeemed.identity}. Its password no longer works.`);
    else if (pending.userId === result.user_id && !pending.opensSync) showNotice('You have signed on again.');
  });
  useEffect(() => {
    if (step === 'linked') void submit(new Event('submit'));
  }, [step]);

  const choose = (chosen: Step) => () => {
    clearErrorNotices(null);
    // Linking gives the account to whoever the provider names, so the provider must ask who that is.
    if (chosen === 'existing' && !pending.isLinking && !pending.asksNewLogin)
      return void attempt(() => beginSignOn({ ...pending, isLinking: true }));
    setName((chosen === 'new' ? redeemed.proposed_id : ownId) ?? '');
    setStep(chosen);
  };
  const label = provider.value?.label ?? 'the provider';
  const signedOn = (
    <>
      You have signed on with {label} as <b>{redeemed.identity}</b>.
    </>
  );
  if (step === 'other') {
    return (
      <>
        <h1>{TITLES.other}</h1>
        <p>
          {signedOn} That sign-on belongs to the account {redeemed.user_id}
          {ownId !== null && `, not to ${ownId}`}.
        </p>
        <Button text={`Continue as ${redeemed.user_id}`} class="quiet-button wide" onClick={choose('linked')} />
      </>
    );
  }
  if (step === 'unknown') {
    return (
      <>
        <h1>{TITLES.unknown}</h1>
        <p>{signedOn} No account on this server is linked to you yet.</p>
        <Button text="I am new here" class="wide" onClick={choose('new')} />
        <Button text="I already have an account" class="quiet-button wide" onClick={choose('existing')} />
      </>
    );
  }

  return (
    <>
      <h1>{TITLES[step]}</h1>
      <form onSubmit={submit}>
        {(step !== 'linked' || field) && <p>{signedOn}</p>}
        {step === 'existing' && (
          <p>
            If that is you, enter the name and password that you have used here so far. From then on, only{' '}
            {redeemed.identity} can open your account. You keep your groups, computers, links and app passwords, and
            your other browsers are logged out.
          </p>
        )}
        {step !== 'linked' && (
          <NameField text="User name" autocomplete="username" value={name} onInput={setName} isNew={step === 'new'} />
        )}
        {step === 'existing' && <PasswordField text="Password" value={password} onInput={setPassword} />}
        {asksInvitation && (
          <>
            <p>A new account needs an invitation. If you have none, ask a colleague.</p>
            <CodeArea text="Invitation code" value={typedCode} onInput={setTypedCode} />
          </>
        )}
        {field}
        <SubmitButton text={step === 'existing' ? 'Link' : 'Continue'} disabled={isBusy} />
      </form>
      {step === 'existing' && !field && <ForgottenPassword isLinking />}
      {step !== 'linked' && (
        <TextButton
          text={step === 'new' ? 'I already have an account' : 'I am new here'}
          onClick={choose(step === 'new' ? 'existing' : 'new')}
        />
      )}
    </>
  );
}

/** Resumes what the sign-on was for. @param code an invitation that the account has yet to accept. */
async function finish(pending: PendingSignOn, result: PageSignOn, code: string | undefined): Promise<void> {
  let { group_id } = result;
  if (code !== undefined) await attempt(async () => ({ group_id } = await rpc('join', { code, user: null })));
  await refreshNames();
  await Promise.all([refreshSignOn(), refreshFactor(), refreshGroups()]);
  if (group_id !== null) navigate('group', group_id);

  invitation.value = null;
  returning.value = result.returning;
  isSyncOpen.value = pending.opensSync === true;
  endSignOn();
}

/** The dialogs that follow a sign-on, one after the other. */
export function AfterSignOn() {
  const closeReturning = () => {
    returning.value = [];
  };
  const closeSync = () => {
    isSyncOpen.value = false;
  };
  if (returning.value.length > 0) return <ReturningComputers ids={returning.value} onClose={closeReturning} />;
  return isSyncOpen.value ? <ProgramDialog code={null} onClose={closeSync} /> : null;
}
