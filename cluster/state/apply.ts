/**
 * The state machine: applies one committed entry, and returns its reply and events. It reads only the state and the
 * command, so every node that applies the same log has the same state and gives the same replies.
 */

import { MtError } from '../../codec/errors.ts';
import { RULES_SINCE } from '../../codec/versions.ts';
import { requireAccess } from './access/access.ts';
import { admitRequest, forgetIdleClients, recordReply, registerClient } from './access/clients.ts';
import { findSession } from './access/guards.ts';
import { type Rules, Transaction } from './access/transaction.ts';
import { invariant } from './base/bytes.ts';
import type { Applied, Command, CommandType, Payloads, Reply, ResultOf } from './log/types.ts';
import { advanceClocks } from './model/clock.ts';
import { noManifests } from './model/manifests.ts';
import type { State } from './model/state.ts';
import { accountRules } from './rules/accounts/accounts.ts';
import { displayNameRules } from './rules/accounts/display-names.ts';
import { invitationRules } from './rules/accounts/invitations.ts';
import { loginCodeRules } from './rules/accounts/login-codes.ts';
import { secondFactorRules } from './rules/accounts/second-factor.ts';
import { signOnRules } from './rules/accounts/sign-on.ts';
import { adminRules } from './rules/cluster/admin.ts';
import { auditRules, recordAuditRows, retiringComputerName } from './rules/cluster/audit.ts';
import { clusterRules } from './rules/cluster/cluster.ts';
import { operatorRules } from './rules/cluster/console.ts';
import { runJobs } from './rules/cluster/job-runner.ts';
import { providerRules } from './rules/cluster/provider.ts';
import { providerValueRules } from './rules/cluster/provider-values.ts';
import { commitRules } from './rules/files/commit.ts';
import { copyReportRules } from './rules/files/copy-reports.ts';
import { downloadEvictionRules } from './rules/files/download-evictions.ts';
import { fileRules } from './rules/files/files.ts';
import { keeperRules } from './rules/files/keeping.ts';
import { lockRules } from './rules/files/locks.ts';
import { removalRules } from './rules/files/remove-directory.ts';
import { revertRules } from './rules/files/revert.ts';
import { snapshotRules } from './rules/files/tree-snapshots.ts';
import { appEditRules } from './rules/gateway/app-edits.ts';
import { appPasswordRules, revokeUnauthorizedAppPasswords } from './rules/gateway/app-passwords.ts';
import { editRules } from './rules/gateway/edits.ts';
import { entryEditRules } from './rules/gateway/entry-edits.ts';
import { followLinkTargets } from './rules/gateway/link-targets.ts';
import { linkRules, revokeUnauthorizedLinks } from './rules/gateway/links.ts';
import { spoolRules } from './rules/gateway/spools.ts';
import { additionRules } from './rules/groups/additions.ts';
import { archivingRules } from './rules/groups/archiving.ts';
import { computerRules } from './rules/groups/computers.ts';
import { followDepartments, withFollowers } from './rules/groups/following.ts';
import { followingRules } from './rules/groups/following-commands.ts';
import { groupRules } from './rules/groups/groups.ts';
import { recordHistoryEvents } from './rules/groups/history.ts';
import { ignoreRules } from './rules/groups/ignore-rules.ts';
import { purgeRules } from './rules/groups/purge.ts';
import { roleRules } from './rules/groups/roles.ts';
import { storeRules } from './rules/groups/store.ts';
import { theftRules } from './rules/groups/theft.ts';
import { versionPurgeRules } from './rules/groups/version-purge.ts';
import { enforceHistoryQuotas } from './tree/expiry.ts';

const RULES: Rules = {
  ...accountRules,
  ...secondFactorRules,
  ...loginCodeRules,
  ...signOnRules,
  ...providerRules,
  ...providerValueRules,
  ...groupRules,
  ...followingRules,
  ...additionRules,
  ...displayNameRules,
  ...computerRules,
  ...theftRules,
  ...fileRules,
  ...copyReportRules,
  ...commitRules,
  ...revertRules,
  ...snapshotRules,
  ...ignoreRules,
  ...invitationRules,
  ...keeperRules,
  ...downloadEvictionRules,
  ...lockRules,
  ...purgeRules,
  ...versionPurgeRules,
  ...removalRules,
  ...roleRules,
  ...storeRules,
  ...archivingRules,
  ...linkRules,
  ...editRules,
  ...entryEditRules,
  ...appPasswordRules,
  ...appEditRules,
  ...spoolRules,
  ...adminRules,
  ...operatorRules,
  ...auditRules,
  ...clusterRules,
  register_client: registerClient,
  reports: applyReports,
};

/** Advances the applied index. This is all that an entry without a command (noop, config) does. */
export function advance(state: State, index: number): void {
  // Scenario 40: a state that is newer than the log must be noticed before it is made worse.
  invariant(index > state.index, `entry ${index} applied after ${state.index}`);
  state.index = index;
}

/**
 * Applies the command of the entry at `index`, which must be above all earlier indexes.
 * @param manifests the manifests attached to the entry.
 * @throws UnknownCommandError, StateDamageError, or a plain Error for a broken invariant: the node must halt. A user's
 * error is in the reply.
 */
export function apply(state: State, index: number, command: Command, manifests = noManifests): Applied {
  advance(state, index);
  return state.change(manifests, () => applyCommand(state, command));
}

/** Skips a malformed entry (log/gate.ts) and returns the error as its reply. Only the index changes. */
export function refuseEntry(state: State, index: number, error: MtError): Applied {
  advance(state, index);
  return { index, at: state.now, by: null, reply: { ok: false, error: error.toWire() }, events: [], repeated: false };
}

function applyCommand(state: State, command: Command): Applied {
  advanceClocks(state, command.at);
  state.stamp = { by: findSession(state, command.actor)?.daemon.user.id ?? '', at: state.now };
  forgetIdleClients(state);

  const tx = new Transaction(state, command.actor);
  // Commands from the cluster or the cluster admin have no exactly-once client, but enter the groups' history as usual.
  const admission = command.clientId === null ? null : admitRequest(state, command);

  // A repeated or invalid request gets its reply without running.
  if (admission?.client === null && !isWrongGuess(state, command))
    return result(tx, admission.reply, admission.repeated);

  const retiredName = retiringComputerName(state, command);
  let reply = run(tx, command);
  if (reply.ok) {
    // First, so that the steps below also see the people who leave a group with their department.
    followDepartments(tx);
    reply = withFollowers(tx, command, reply);
    // Any command may have taken away the right, or moved the path, that a link or an app password depends on.
    revokeUnauthorizedLinks(tx);
    runJobs(tx, command.type === 'expire');
    followLinkTargets(tx);
    revokeUnauthorizedAppPasswords(tx);
    recordHistoryEvents(tx, command);
    enforceHistoryQuotas(state);
  }

  recordAuditRows(tx, command, retiredName);
  if (admission?.client && !isOvertakenJoin(command, reply)) recordReply(state, admission.client, command.seq, reply);
  return command.type === 'reports' ? { ...result(tx, reply), byEvent: tx.causes } : result(tx, reply);
}

/**
 * Reports whether the command records a wrong password. Such a command counts even with a repeated or invalid request
 * id, since the caller chooses that id and learns the result either way.
 */
function isWrongGuess({ version }: State, { type }: Command): boolean {
  return version >= RULES_SINCE.secondFactor && (type === 'login_failed' || type === 'unlock_failed');
}

/**
 * Reports whether a `join` found that another entry had created its account. It has changed nothing, and its reply is
 * not stored: the receiving tracker verifies the password, and proposes the same request again as a login.
 */
function isOvertakenJoin({ type }: Command, reply: Reply): boolean {
  return type === 'join' && !reply.ok && reply.error.code === 'USER_EXISTS';
}

/** Applies a batch of commits. Each is admitted, checked and replied to as if it were a separate entry. */
function applyReports(tx: Transaction, { reports }: Payloads['reports']): ResultOf<'reports'> {
  const { state } = tx;
  const replies = reports.map(({ client_id: clientId, seq, acked, fingerprint, session, commit: payload }) => {
    const command = {
      type: 'commit',
      clientId,
      seq,
      acked,
      actor: { fingerprint, session },
      at: tx.now,
      payload,
    } as const;
    const admission = admitRequest(state, command);
    if (admission.client === null) return admission.reply;

    const own = new Transaction(state, command.actor);
    const reply = run(own, command);
    recordReply(state, admission.client, seq, reply);
    for (const event of own.events) {
      tx.emit(event);
      tx.causes.set(event, own.by!);
    }
    return reply;
  });
  return { replies: replies as Reply<'commit'>[] };
}

function run(tx: Transaction, command: Command): Reply {
  try {
    requireAccess(tx, command);
    const rule = RULES[command.type] as (tx: Transaction, payload: unknown) => ResultOf<CommandType> | undefined;
    return { ok: true, result: rule(tx, command.payload) ?? {} };
  } catch (error) {
    if (error instanceof MtError) return { ok: false, error: error.toWire() };
    throw error;
  }
}

function result(tx: Transaction, reply: Reply, repeated = false): Applied {
  return { index: tx.index, at: tx.now, by: tx.by, reply, events: tx.events, repeated };
}
