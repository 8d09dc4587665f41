// Commands of the cluster itself: the limits for users, periodic expiry, and the version of these rules.

import { RULES_SINCE, RULES_VERSION } from '../../../../codec/versions.ts';
import type { Rules } from '../../access/transaction.ts';
import { UnknownCommandError } from '../../log/commands.ts';
import { Policy } from '../../model/policy.ts';
import { beginRules2 } from '../../old-rules/rules-2.ts';
import { beginRules3 } from '../../old-rules/rules-3.ts';
import { beginRules8 } from '../../old-rules/rules-8.ts';
import { addDay } from '../../tree/expiry.ts';
import { assumeRetiredWatches } from '../../tree/folders.ts';
import { adoptEarlierLosses } from '../../tree/link-losses.ts';
import { backfillInvitationExpiry } from '../accounts/invitations.ts';
import { lapseOverdue } from '../accounts/lapses.ts';
import { revokePasswordOnlyAccess } from '../accounts/second-factor.ts';
import { expireLocks } from '../files/locks.ts';
import { expireAppPasswords } from '../gateway/app-passwords.ts';
import { beginGatewayKeys } from '../gateway/gateway-keys.ts';
import { suspendEarlierHiddenMoves } from '../gateway/link-targets.ts';
import { expireLinksAndBrowsers } from '../gateway/links.ts';
import { requireNoFollowedValue } from './provider-values.ts';

/** The handlers of the commands for quotas, periodic expiry and upgrades of the log rules. */
export const clusterRules = {
  /** Sets quotas and policy. A lower quota applies only to what is created from now on. */
  set_limits(tx, { groups_per_user, files_per_user, ...more }) {
    const { state } = tx;
    if (more.by_invitation === false) requireNoFollowedValue(state, 'Registration cannot be opened');
    state.limits = { groupsPerUser: groups_per_user, filesPerUser: files_per_user };
    const before = state.policy;
    const policy = new Policy(
      more.metadata_per_user ?? before.metadataPerUser,
      more.by_invitation ?? before.byInvitation,
      more.entries_total ?? before.entriesTotal,
      more.history_per_group ?? before.historyPerGroup,
      more.requires_second_factor ?? before.requiresSecondFactor,
      more.audit_days ?? before.auditDays,
    );
    if (more.requires_second_factor) revokePasswordOnlyAccess(tx);
    if (Object.keys(more).length > 0) state.setPolicy(policy);
    tx.emit({ type: 'limits_changed', groups_per_user, files_per_user, ...more });
  },

  /**
   * Expires locks, links, browser sessions, app passwords and sign-ons, and marks the named sessions offline. A session
   * that has resumed meanwhile has a newer epoch, and is skipped.
   */
  expire(tx, { sessions }) {
    expireLocks(tx);
    expireLinksAndBrowsers(tx);
    expireAppPasswords(tx);
    lapseOverdue(tx);
    for (const { session: id, epoch, seen_at } of sessions) {
      const session = tx.state.sessions.get(id);
      if (session === undefined || !session.online || session.epoch !== epoch) continue;
      tx.state.setOffline(session, seen_at);
      const { user, fingerprint } = session.daemon;
      tx.emit({ type: 'daemon_offline', user_id: user.id, fingerprint, reason: 'expired' });
    }
  },

  /**
   * Activates newer log rules at the same entry on every node, and runs their migrations. An older version is ignored.
   */
  upgrade(tx, { version }) {
    if (version > RULES_VERSION) throw new UnknownCommandError(`Version ${version} of the log's rules`);
    const before = tx.state.version;
    if (version <= before) return;

    tx.state.version = version;
    const enables = (rules: number): boolean => before < rules && version >= rules;
    if (enables(RULES_SINCE.knownDevices)) beginRules2(tx.state);
    if (enables(RULES_SINCE.trees)) beginRules3(tx.state, before);
    if (enables(RULES_SINCE.boundedWork)) addDay(tx.state, tx.index, tx.elapsed);
    if (enables(RULES_SINCE.liveLinks)) adoptEarlierLosses(tx.state);
    if (enables(RULES_SINCE.closedRegistration)) backfillInvitationExpiry(tx.state);
    if (enables(RULES_SINCE.redemptions)) beginRules8(tx.state);
    if (enables(RULES_SINCE.recordedGateways)) beginGatewayKeys(tx.state);
    if (enables(RULES_SINCE.watchRules)) assumeRetiredWatches(tx.state);
    if (enables(RULES_SINCE.hiddenMoves)) suspendEarlierHiddenMoves(tx);
    tx.emit({ type: 'upgraded', version });
  },
} satisfies Partial<Rules>;
