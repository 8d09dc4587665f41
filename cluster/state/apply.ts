/**
 * The state machine: one committed entry in, its reply and events out. Deterministic: it reads nothing but the state and the
 * command, so every node that applies the same log has the same state and would give the same answers.
 */

import { MtError } from '../../codec/errors.ts';
import { requireAccess } from './access.ts';
import { accountRules } from './accounts.ts';
import { invariant } from './bytes.ts';
import { admit, forgetIdleClients, registerClient, remember } from './clients.ts';
import { passTime } from './clock.ts';
import { clusterRules } from './cluster.ts';
import { commitRules } from './commit.ts';
import { computerRules } from './computers.ts';
import { enforceHistoryQuotas } from './expiry.ts';
import { fileRules } from './files.ts';
import { editRules } from './gateway/edits.ts';
import { endDanglingLinks, endForfeitedLinks, linkRules } from './gateway/links.ts';
import { spoolRules } from './gateway/spools.ts';
import { groupRules } from './groups.ts';
import { findSession } from './guards.ts';
import { rememberEvents } from './history.ts';
import { ignoreRules } from './ignore-rules.ts';
import { invitationRules } from './invitations.ts';
import { runJobs } from './job-runner.ts';
import { keeperRules } from './keeping.ts';
import { lockRules } from './locks.ts';
import { operatorRules } from './operators.ts';
import { purgeRules } from './purge.ts';
import { removalRules } from './remove-directory.ts';
import { revertRules } from './revert.ts';
import { roleRules } from './roles.ts';
import type { State } from './state.ts';
import { noManifests } from './tables/manifests.ts';
import { type Rules, Transaction } from './transaction.ts';
import { snapshotRules } from './tree-snapshots.ts';
import type { Applied, Command, CommandType, Reply, ResultOf } from './types.ts';

const RULES: Rules = {
  ...accountRules,
  ...groupRules,
  ...computerRules,
  ...fileRules,
  ...commitRules,
  ...revertRules,
  ...snapshotRules,
  ...ignoreRules,
  ...invitationRules,
  ...keeperRules,
  ...lockRules,
  ...purgeRules,
  ...removalRules,
  ...roleRules,
  ...linkRules,
  ...editRules,
  ...spoolRules,
  ...operatorRules,
  ...clusterRules,
  register_client: registerClient,
};

/** An entry that carries no command (noop, config). */
export function advance(state: State, index: number): void {
  // Scenario 40: a state that is newer than the log must be noticed before it is made worse.
  invariant(index > state.index, `entry ${index} applied after ${state.index}`);
  state.index = index;
}

/**
 * Applies the command of the entry at `index`, which must be above all earlier ones.
 * @param manifests those that came with the entry.
 * @throws UnknownCommandError, StateDamageError, or a plain Error for a broken invariant: the node must halt. A user's error is in the reply.
 */
export function apply(state: State, index: number, command: Command, manifests = noManifests): Applied {
  advance(state, index);
  return state.change(manifests, () => applyCommand(state, command));
}

function applyCommand(state: State, command: Command): Applied {
  passTime(state, command.at);
  state.stamp = { by: findSession(state, command.actor)?.daemon.user.id ?? '', at: state.now };
  forgetIdleClients(state);
  const tx = new Transaction(state, command.actor);
  // Commands of the cluster and its operators need no exactly-once client, and are a part of the groups' past like all others.
  const admission = command.clientId === null ? null : admit(state, command);
  if (admission?.client === null) return result(tx, admission.reply, admission.repeated);
  const reply = run(tx, command);
  if (reply.ok) {
    endForfeitedLinks(tx);
    runJobs(tx, command.type === 'expire');
    endDanglingLinks(tx);
    rememberEvents(tx, command);
    enforceHistoryQuotas(state);
  }
  if (admission) remember(state, admission.client, command.seq, reply);
  return result(tx, reply);
}

function run(tx: Transaction, command: Command): Reply {
  try {
    requireAccess(tx, command);
    const rule = RULES[command.type] as (tx: Transaction, payload: Command['payload']) => ResultOf<CommandType>;
    return { ok: true, result: rule(tx, command.payload) };
  } catch (error) {
    if (error instanceof MtError) return { ok: false, error: error.toWire() };
    throw error;
  }
}

function result(tx: Transaction, reply: Reply, repeated = false): Applied {
  return { index: tx.index, at: tx.now, by: tx.by, reply, events: tx.events, repeated };
}
