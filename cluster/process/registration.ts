// Applies `--registration` at a start, and warns the supervisor of `mt server` while anybody may create an account,
// or a password alone logs in.
import type { Registration } from '../../codec/cluster/admin-api.ts';
import { reportToSupervisor } from '../../codec/service/supervised.ts';
import type { RaftEngine } from '../node/replication/raft-engine.ts';
import { setRegistration } from '../node/server/admin-server.ts';
import type { StateEvent } from '../state/log/types.ts';

/** The timeout for setting the policy: enough for the first election on a busy computer. */
const APPLY_MS_MAX = 30_000;
const WARNING =
  'Anybody who reaches this server can create an account, and store files on it. To require an invitation: mt server start --registration invited';
const PASSWORD_ONLY =
  'A password alone opens an account that has no authenticator app. To require a second factor: mt trackerd limits --second-factor required';

/**
 * Sets the registration policy, and reports the initial warnings.
 * @param wanted null keeps the cluster's policy.
 * @throws MtError NO_QUORUM, DISK_FULL …
 */
export async function beginRegistration(engine: RaftEngine, wanted: Registration | null): Promise<void> {
  if (wanted) await setRegistration({ engine, state: () => engine.state }, wanted, APPLY_MS_MAX);
  report(engine.state.policy.byInvitation);
  reportFactorPolicy(engine.state.policy.requiresSecondFactor);
}

/** Notifies the supervisor when the registration or second-factor policy changes. */
export function reportRegistrationChanges(events: readonly StateEvent[]): void {
  for (const event of events) {
    if (event.type !== 'limits_changed') continue;
    if (event.by_invitation !== undefined) report(event.by_invitation);
    if (event.requires_second_factor !== undefined) reportFactorPolicy(event.requires_second_factor);
  }
}

function report(isByInvitation: boolean): void {
  reportToSupervisor({ warnings: { OPEN_REGISTRATION: isByInvitation ? null : WARNING } });
}

function reportFactorPolicy(isRequired: boolean): void {
  reportToSupervisor({ warnings: { PASSWORD_ONLY: isRequired ? null : PASSWORD_ONLY } });
}
