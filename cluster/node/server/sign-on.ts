// The three calls of a sign-on (codec/tracker/sign-on-rpc.ts). The code is redeemed here, and the log gets only the
// verdict. An account's standing, and a computer's return after a lapse, need no provider.

import * as v from 'valibot';
import { withCause } from '../../../codec/causes/causes.ts';
import { MtError } from '../../../codec/errors.ts';
import { idSchema, printable } from '../../../codec/ids.ts';
import { normalizeDisplayName } from '../../../codec/text/display-name.ts';
import { displayNameSchema } from '../../../codec/tracker/people-api.ts';
import { SIGN_ON_TTL_MS, verdictSchema } from '../../../codec/tracker/sign-on-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { requireSession } from '../../state/access/guards.ts';
import { requireLoginCode } from '../../state/access/second-factor.ts';
import { isFresh, requireProvider, signOnOfferOf, signOnStatusOf } from '../../state/access/sign-on.ts';
import type { State } from '../../state/model/state.ts';
import { redirectOf } from '../sign-on/checks.ts';
import { codeOf, entraCodeIn, inParentheses, ProviderError } from '../sign-on/provider-error.ts';
import { beginAttempt, openProof, resumeAttempt, sealVerdict } from '../sign-on/seals.ts';
import { loginFields, verifyLogin } from './accounts.ts';
import { hasStoredReply, proposeAs } from './commands.ts';
import type { Handler, HandlerTable, ServerContext } from './context.ts';
import { requireInvitationFor } from './invitations.ts';
import { hashOf, loginCodeIn, type ShownCode } from './login-codes.ts';
import { proposeWithCode } from './one-time-codes.ts';
import { afterBarrier, reading } from './query-handlers.ts';
import { requireNoSimilarUser, resolveUserName, similarUsers } from './typed-names.ts';

const begin: Handler<'sso_begin'> = afterBarrier(async (context, _caller, { fingerprint, ...demands }) => {
  requireProvider(context.state());
  const provider = context.signOn.provider!;
  const binding = { fingerprint, redirect: redirectOf(context.state()) };
  const attempt = beginAttempt(context, binding, { isFresh: demands.fresh, nowMs: context.medianClock.nowMs() });
  const url = await provider.addressFor(attempt, demands).catch(explainFault(context));
  return { url: url.href };
});

const redeem: Handler<'sso_redeem'> = afterBarrier(async (context, { fingerprint, remote }, params) => {
  const { state, medianClock, signOn, redemptions } = context;
  const provider_version = requireProvider(state()).version;
  const provider = signOn.provider!;

  const query = new URLSearchParams(params.query);
  const binding = { fingerprint, redirect: redirectOf(state()) };
  const attempt = resumeAttempt(context, binding, query.get('state') ?? '', medianClock.nowMs());
  if (attempt === null) throw signOnAgain('This sign-on has expired, or was begun in another browser');
  // Anybody can put an error into the query, so it says nothing about an outage.
  if (query.has('error')) {
    const detail = inParentheses(codeOf(query.get('error')), entraCodeIn(query.get('error_description')));
    const refusal = new ProviderError('refused', `The provider has refused the sign-on${detail}`);
    signOn.refusals.add('sign_on', null, refusal);
    // OpenID Connect Core §3.1.2.1: this is the response of a provider that cannot ask a logged-in user again.
    if (query.get('error') === 'login_required')
      throw new MtError('FORBIDDEN', refusal.message, 'Log out at the provider, and then try again.');
    throw notAdmitted(refusal.message);
  }

  const redeeming = redemptions.once(attempt.state, remote, () => provider.redeem(attempt, query));
  if (redeeming === null) throw signOnAgain('This sign-on was used already');
  const { claims, sources, refusal, token } = await redeeming.catch(explainFault(context));
  if (refusal) {
    signOn.refusals.add('sign_on', state().signOn.bySubject(claims.sub)?.user.id ?? null, refusal);
    throw refusal.refusalCause === 'failed' ? providerDown(refusal.message) : notAdmitted(refusal.message);
  }
  if (!v.is(verdictSchema.entries.subject, claims.sub) || !claims.sub.isWellFormed())
    throw notAdmitted("The provider's id for that account is not valid");

  // The provider's clock may be off, so only the login's age by that clock counts. Some send 0 for an unknown time.
  const redeemed_at = medianClock.nowMs();
  const ageMs = claims.auth_time ? Math.max(0, Math.ceil((claims.iat - claims.auth_time) * 1000)) : null;
  const claimedAt = ageMs === null ? null : Math.max(0, redeemed_at - ageMs);
  const authenticated_at = provider.vendor.asksAgain ? claimedAt : redeemed_at;
  if (attempt.isFresh && (authenticated_at ?? 0) <= redeemed_at - SIGN_ON_TTL_MS) throw notFresh(authenticated_at);

  await signOn.applyClaims({ subject: claims.sub, sources });

  const name = typeof claims.name === 'string' ? normalizeDisplayName(claims.name) : null;
  const identity = identityOf(claims);
  const proof = sealVerdict(context, {
    fingerprint,
    provider_version,
    subject: claims.sub,
    display_name: v.is(displayNameSchema, name) ? name : null,
    ...(state().version >= RULES_SINCE.signOnIdentities && { identity }),
    redeemed_at,
    authenticated_at,
    token: token === null ? null : signOn.keep(token),
  });
  return {
    proof,
    identity,
    user_id: state().signOn.bySubject(claims.sub)?.user.id ?? null,
    proposed_id: proposeId(state(), [claims.preferred_username, claims.email]),
    needs_invitation: state().policy.byInvitation,
  };
});

const login: Handler<'sso_login'> = afterBarrier(async (context, caller, params) => {
  const { proof, account, browser, otp } = params;
  const verdict = openProof(context, proof);
  // The state machine repeats its first reply to a retry, so nothing that may have expired or changed is checked.
  const isRetry = hasStoredReply(context, caller);
  const isExpired = Math.abs(context.medianClock.nowMs() - proof.verdict.redeemed_at) >= SIGN_ON_TTL_MS;
  if (verdict === null || (isExpired && !isRetry)) throw signOnAgain('This sign-on has expired');

  const linked = context.state().signOn.bySubject(verdict.subject)?.user;
  const password = linked ? undefined : account?.password;
  const typed = linked?.id ?? account?.user_id;
  if (typed === undefined) throw signOnAgain('This sign-on belongs to no account');
  const user_id = password === undefined ? typed : await resolveUserName(context, typed, caller.timeoutMs);
  const code = params.invitation && !isRetry ? codeFields(context, params.invitation, user_id) : {};

  let password_version: number | null = null;
  if (password !== undefined && !isRetry)
    ({ password_version } = await verifyLogin(context, caller, { user_id, password, browser }));
  if (!linked && password === undefined && !isRetry) {
    context.budgets.accounts.take(caller.remote, Date.now());
    requireNoSimilarUser(context.state(), user_id);
  }

  const payload = { ...loginFields(caller, { ...params, user_id }), browser, verdict, password_version, ...code };
  const result = await proposeWithCode(context, caller, 'sso_login', payload, { userId: user_id, otp });
  if (!linked) await context.signOn.applyClaims();
  return result;
});

/** Returns the log entry's fields for an invitation or a login code, whose date only the wall clock can check. */
function codeFields(context: ServerContext, shown: ShownCode, userId: string) {
  const secret_hash = hashOf(shown);
  const loginCode = loginCodeIn(context, shown);
  if (!loginCode) return { invitation_id: requireInvitationFor(context, shown, userId).id, secret_hash };
  requireLoginCode(context.state(), loginCode, userId, context.clock.elapsedMs, context.medianClock.nowMs());
  return { login_code: { id: shown.invitation_id, secret_hash } };
}

/**
 * Returns the words by which people recognise whose sign-on this is. An address or a login name is preferred to a full
 * name, which two people can share.
 */
function identityOf({ email, preferred_username, name, sub }: Readonly<Record<string, unknown>>): string {
  const texts = [email, preferred_username, name, sub].filter((claim) => typeof claim === 'string');
  return printable(texts.find((text) => text.trim() !== '') ?? '?');
}

/** Returns the first of the claims that makes a free id, without the domain of an address. */
function proposeId(state: State, claims: readonly unknown[]): string | null {
  const ids = claims.map((claim) => (typeof claim === 'string' ? claim.split('@')[0]!.toLowerCase() : ''));
  return ids.find((id) => v.is(idSchema, id) && !state.users.has(id) && similarUsers(state, id).length === 0) ?? null;
}

/** Returns a `catch` handler that words a provider's fault for a user, and counts it towards an outage. */
function explainFault({ signOn }: ServerContext): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!(error instanceof ProviderError)) throw error;
    signOn.refusals.add('sign_on', null, error);
    if (error.kind === 'refused') throw signOnAgain(error.message);
    if (error.kind === 'clock')
      throw new MtError('FORBIDDEN', error.message, 'Ask whoever runs the server to correct the clock that is wrong.');
    // A made-up query causes `other` faults too, and must not stop the deadlines.
    if (error.kind !== 'other') await signOn.noteOutcome(error.message).catch(() => {});
    throw providerDown(error.message);
  };
}

/** Returns the error for a provider that ignores `max_age`. It is no `sign_on_again`, on which a page would loop. */
function notFresh(authenticatedAt: number | null): MtError {
  const what = authenticatedAt === null ? 'sends no claim "auth_time"' : 'has not asked you to log in again';
  return new MtError(
    'FORBIDDEN',
    `This needs a recent login, and the provider ${what}`,
    'An ordinary sign-on still opens your files in the browser. For the rest, tell whoever runs the server: "Single sign-on" in the manual has the remedy.',
  );
}

function signOnAgain(message: string): MtError {
  return new MtError('FORBIDDEN', withCause(message, 'sign_on_again'), 'Sign on again.');
}

function providerDown(message: string): MtError {
  return new MtError('FORBIDDEN', withCause(message, 'provider_down'));
}

function notAdmitted(message: string): MtError {
  return new MtError('FORBIDDEN', withCause(message, 'not_admitted'));
}

export const signOnHandlers = {
  sso_begin: begin,
  sso_redeem: redeem,
  sso_login: login,
  sso_status: reading((state, actor, _params, { clock }) => {
    const session = requireSession(state, actor);
    const offer = signOnOfferOf(state);
    const is_fresh = isFresh(session, clock.elapsedMs);
    return { sign_on: offer && { ...offer, ...signOnStatusOf(state, session.daemon.user), is_fresh } };
  }),
  sso_return: (context, caller, params) => proposeAs(context, caller, 'sso_return', loginFields(caller, params)),
} satisfies Partial<HandlerTable>;
