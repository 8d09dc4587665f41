// The cluster's commands about its sign-on provider: the cluster admin's settings, and what the trackers' checks found.
// Each is safe to apply twice.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { type ProviderSettings, requirementsOf, requirementText } from '../../../../codec/tracker/sign-on-api.ts';
import { requireProvider } from '../../access/sign-on.ts';
import type { Rules } from '../../access/transaction.ts';
import { Provider } from '../../model/sign-on.ts';
import { endLapse, lapse, loseTokens, replaceToken, startLinkPeriod } from '../accounts/lapses.ts';
import { endOutage } from '../accounts/sign-on.ts';
import { requireUser } from './admin.ts';
import { requireClaimRequired, requireNoFollowedValue } from './provider-values.ts';

const UNLINK = 'mt trackerd users reset_password';

export const providerRules = {
  /** Sets the provider. Another issuer, client or required claim makes the tokens and open proofs useless. */
  sso_set(tx, { same_subjects, ...settings }) {
    const { signOn } = tx.state;
    const { issuer, client_id } = settings;
    const before = signOn.provider?.settings ?? settings;
    const isOtherClient = before.issuer !== issuer || before.client_id !== client_id;
    if (isOtherClient && !same_subjects && signOn.all().some(({ user }) => user.isLinked)) {
      throw new MtError(
        'FORBIDDEN',
        'Accounts are linked, and another issuer or client may give their subjects to other people',
        withCommand('If everybody keeps their subject, add ', '--same-subjects', `. If not, unlink each: ${UNLINK}`),
      );
    }

    for (const { value } of tx.state.followings.from(null)) requireClaimRequired(settings, value!);

    if (signOn.provider) signOn.changeProvider({ settings });
    else signOn.setProvider(new Provider(settings, { version: tx.index, uncountedMs: tx.elapsed }));
    if (isOtherClient || admissionOf(before) !== admissionOf(settings)) {
      signOn.changeProvider({ version: tx.index });
      loseTokens(tx.state);
    }
    const require = requirementsOf(settings).map(requirementText).join(' and ') || null;
    tx.emit({ type: 'provider_changed', issuer, client_id, require });
  },

  sso_off(tx) {
    const { signOn } = tx.state;
    if (signOn.provider === null) return;
    if (signOn.all().some(({ user }) => user.isLinked || user.isLapsed)) {
      throw new MtError(
        'FORBIDDEN',
        'Some accounts are linked or have lapsed, and could no longer log in',
        withCommand('List them with ', 'mt trackerd sso status', `. Remove each, or give it a password: ${UNLINK}`),
      );
    }
    requireNoFollowedValue(tx.state, 'Single sign-on cannot be turned off');
    signOn.setProvider(null);
    tx.emit({ type: 'provider_changed', issuer: null });
  },

  sso_exempt(tx, { user_id, on }) {
    const { state } = tx;
    requireProvider(state);
    const user = requireUser(state, user_id);
    if (on === (user.standing?.isExempt ?? false)) return;
    if (user.isLinked) {
      const advice = withCommand('First give it one: ', `${UNLINK} ${user_id}`);
      throw new MtError('FORBIDDEN', `${user_id} is linked, and has no password`, advice);
    }

    state.signOn.change(user, { isExempt: on });
    startLinkPeriod(state, user);
    tx.emit({ type: 'exemption_changed', user_id, is_exempt: on });
    endLapse(tx, user);
  },

  /** The refusal of a token says nothing about an account that has signed on again since. */
  sso_lapse(tx, { user_id, token_id, reason }) {
    const user = tx.state.users.get(user_id);
    if (user?.standing?.token?.id === token_id) lapse(tx, user, reason);
  },

  sso_lose_tokens: ({ state }, { token_ids }) => loseTokens(state, ({ id }) => token_ids.includes(id)),

  /** Marks tokens as unconfirmed, which gives their accounts a week, or with null as confirmed again. */
  sso_unconfirmed({ state }, { tokens }) {
    const marks = new Map(tokens.map(({ id, unconfirmed }) => [id, unconfirmed]));
    for (const standing of state.signOn.all()) {
      if (!standing.token || !marks.has(standing.token.id)) continue;
      const { id, tracker } = standing.token;
      const unconfirmed = marks.get(id);
      replaceToken(state, standing, unconfirmed ? { id, tracker, unconfirmed } : { id, tracker });
    }
  },

  /** Stops the deadlines' clock, or with a null `problem` starts it again. */
  sso_outage({ state, elapsed }, { problem }) {
    const { outage } = requireProvider(state);
    if (problem === null) endOutage(state);
    else state.signOn.changeProvider({ outage: { problem, since: outage?.since ?? elapsed } });
  },
} satisfies Partial<Rules>;

/** Returns a text that is the same for all settings that require the same claims, in any order. */
function admissionOf(settings: ProviderSettings): string {
  const pairs = requirementsOf(settings).map(({ claim, value }) => JSON.stringify([claim, value]));
  return pairs.sort().join();
}
