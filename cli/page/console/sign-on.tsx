// An account's standing with the sign-on provider, as an operator sees it.
import type { LapseReason, SignOnStatus } from '../../../codec/tracker/sign-on-api.ts';
import { formatWhen } from '../widgets/when.ts';

const REASONS: Readonly<Record<LapseReason, string>> = {
  refused: 'refused by the provider',
  not_admitted: 'lacks the required claim',
  expired: 'did not sign on in time',
  not_linked: 'was not linked in time',
};

/** Returns the standing in a few words, for the list of people. */
export function standingOf({ state, identity, deadline, lapse }: SignOnStatus): string {
  if (lapse) return identity === null ? REASONS[lapse.reason] : `${identity}: ${REASONS[lapse.reason]}`;
  if (state === 'linked') return `linked to ${identity}`;
  if (state !== 'unlinked') return state;
  return deadline === null ? 'password' : 'not linked';
}

/** Explains the standing on a person's view. */
export function Standing({ status: { state, identity, deadline, is_checked, lapse } }: { status: SignOnStatus }) {
  if (lapse) {
    return (
      <p class="loss">
        <b>
          Lapsed since {formatWhen(lapse.at)}: {REASONS[lapse.reason]}.
        </b>{' '}
        Their logins have ended, and their links, app passwords and invitations are paused. Nothing is deleted, and a
        new sign-on ends the lapse. If they have left, suspend or remove the account.
        {identity !== null && ` It is linked to ${identity} at the provider.`}
      </p>
    );
  }
  if (deadline === null) return <p class="quiet">This account keeps its password, and never lapses.</p>;

  const checks = is_checked
    ? 'which is asked about this person every 15 minutes'
    : 'which does not confirm this person at present';
  return (
    <p class="quiet">
      {state === 'linked' ? `Linked to ${identity} at the provider, ${checks}.` : 'Not linked yet.'} Unless they sign
      on, the account lapses {formatWhen(deadline)}.
    </p>
  );
}
