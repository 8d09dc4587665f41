// The server's store: its account, its single computer, and its group memberships.
//
//   waiting ──created while registration is closed; admit_group──▶ on ──store_group off──▶ off
//      ▲                                                           ▲                        │
//      └──────────────never admitted, and registration is open─────┴─────store_group on─────┘
//
// While registration is open, a stranger could fill the server's disk, so an administrator must admit each group. When
// the store leaves a group, no file is removed: the store's directory stays, and it declares its copies again when it
// rejoins. It deletes such a leftover only when the owner asks, with fresh proof of other copies.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { countOnlyCopies, type LossPreview, losesContent } from '../../../../codec/tracker/losses.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { requireGroup, requireOwner } from '../../access/guards.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { toHex } from '../../base/bytes.ts';
import { type Group, Member, Session, User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { StoreAccount, StoreChoice } from '../../model/store-records.ts';
import { changeTree } from '../../model/tree-records.ts';
import { storeCopiesIn } from '../../queries/computer-queries.ts';
import { hasLeftover, storeStatusOf } from '../../queries/store-queries.ts';
import { isReceivingMode } from '../../tree/folders.ts';
import { endSession } from '../accounts/end-session.ts';
import { requireCallerInGroup } from '../files/files.ts';
import { endKeeping } from '../files/keeping.ts';
import { retireFromAccount } from './computers.ts';
import { removeSharers } from './leaving.ts';

/** The most files that an error names as held only by the store. */
const LISTED_MAX = 10;
/** The store's placeholder password, which is never checked. */
const NO_PASSWORD = { n: 0, r: 0, p: 0, salt: '', hash: '', version: 0 };

export const storeRules = {
  /** Replaces the store's login code, creating its account if needed. Idempotent for the same id. */
  store_code(tx, { invitation_id, secret_hash, life_ms, beside = '' }) {
    const { state } = tx;
    if (state.store?.codeId === invitation_id) return;
    const account = state.store ?? addAccount(tx, beside);
    const code = { codeId: invitation_id, secretHash: toHex(secret_hash), endsAt: tx.elapsed + life_ms };
    state.records.change(account, { ...code, beside });
    tx.emit({ type: 'store_code_made', user_id: account.user.id });
  },

  store_login(tx, { invitation_id, secret_hash, session: id, address }) {
    const { state } = tx;
    const account = storeWithCode(state, invitation_id, toHex(secret_hash));
    if (account === null || account.endsAt <= tx.elapsed) throw invalidStoreCode();
    if (state.sessions.has(id)) throw new MtError('PROTOCOL', 'This session id is in use');
    const { user } = account;
    const fingerprint = tx.actor.fingerprint!;
    tx.by = user.id;
    state.records.change(account, { secretHash: '' });
    const previous = state.sessionsByFingerprint.get(fingerprint);
    if (previous) endSession(tx, previous, previous.daemon.user === user ? 'renewed' : 'replaced');
    for (const other of [...user.daemons.values()]) if (other.fingerprint !== fingerprint) retireFromAccount(tx, other);
    state.addSession(new Session(id, state.daemonOf(user, fingerprint), tx.now, address.host, address.port, tx.index));
    tx.emit({ type: 'logged_in', user_id: user.id, fingerprint });
    tx.emit({ type: 'daemon_online', user_id: user.id, fingerprint, address });
    return { session: id, epoch: tx.index };
  },

  /**
   * Retires the store's computer. Its memberships stay, so the next login resumes every group. Until the store then
   * reports otherwise, its copies are leftovers. With `former`, the store has moved, and keeps its computer.
   */
  retire_store(tx, { force, former }) {
    const user = tx.state.store?.user;
    if (user === undefined) return;
    if (!force && !former) requireOtherCopies(tx.state, user.groups);
    if (tx.state.version >= RULES_SINCE.completePurges && (former || user.daemons.size > 0))
      for (const group of [...tx.state.groupsInOrder.values()]) {
        if (group.storeMember || hasLeftover(group)) choiceToChange(tx.state, group).hasFormerCopy = true;
        // An open request for a deletion was about another copy.
        if (group.storeMember) choiceToChange(tx.state, group).isUnwanted = false;
      }
    if (!former) for (const daemon of [...user.daemons.values()]) retireFromAccount(tx, daemon);
  },

  store_group(tx, { group_id, on, force }) {
    const { state } = tx;
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    requireOwner(group, daemon.user);
    requireTeam(group);
    if (!on && !force) requireOtherCopies(state, [group]);
    withStoringEvent(tx, group, () => {
      choiceToChange(state, group).isDeclined = !on;
      if (!on) removeStoreMember(tx, group);
      else if (group.storeChoice!.isAdmitted || state.policy.byInvitation) addStoreMember(tx, group);
    });
    return { stored: storeStatusOf(state, group)! };
  },

  delete_leftover(tx, { group_id, proven_at }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    requireOwner(group, daemon.user);
    if (tx.state.version >= RULES_SINCE.provenLeftovers) requireCurrentProof(group, proven_at);
    if (hasLeftover(group)) choiceToChange(tx.state, group).isUnwanted = true;
  },

  report_leftover(tx, { group_id, own, former }) {
    if (!tx.session().daemon.user.isStore) throw new MtError('FORBIDDEN', 'Only the store may report that');
    const group = requireGroup(tx.state, group_id);
    if (group.storeChoice === null) return;
    const choice = choiceToChange(tx.state, group);
    choice.isCleared ||= !own && group.storeMember === null;
    choice.hasFormerCopy = former;
    choice.isUnwanted &&= hasLeftover(group);
  },

  admit_group(tx, { group_id }) {
    const group = requireGroup(tx.state, group_id);
    requireTeam(group);
    if (group.storeChoice?.isDeclined) {
      const advice = withCommand(`Only its owner, ${group.owner.id}, can change that: `, `mt store ${group.id} on`);
      throw new MtError('FORBIDDEN', `The owner of ${group.id} has chosen that the server does not store it`, advice);
    }
    if (tx.state.store === null) {
      const advice = withCommand('Stop the server, and give it one: ', 'mt server start --store DIR');
      throw new MtError('NEEDS_ATTENTION', 'The server has no store', advice);
    }
    withStoringEvent(tx, group, () => addStoreMember(tx, group));
  },
} satisfies Partial<Rules>;

/**
 * Adds the store to a new team group, or records the opt-out. With neither a store nor an opt-out it changes nothing,
 * as under earlier rules.
 */
export function initStoreChoice(tx: Transaction, group: Group, isWanted: boolean): void {
  if (!isWanted) choiceToChange(tx.state, group).isDeclined = true;
  else if (tx.state.policy.byInvitation) addStoreMember(tx, group);
}

/** Removes the store from a group, if it is there. */
export function removeStoreMember(tx: Transaction, group: Group): void {
  const { state } = tx;
  const { storeMember } = group;
  if (storeMember === null) return;
  const { user } = storeMember;
  // That request was about another copy.
  if (group.storeChoice?.isUnwanted) choiceToChange(state, group).isUnwanted = false;
  state.removeMember(storeMember);
  endKeeping(state, group, user);
  removeSharers(state, group, user.daemons.items(), null);
  state.setEpoch(group, tx.index);
  tx.emit({ type: 'member_left', group_id: group.id, user_id: user.id, removed: true, epoch: group.epoch });
}

/** Returns the store's account if this is its unused code, else null. */
export function storeWithCode({ store }: State, id: string, secretHash: string): StoreAccount | null {
  return store?.codeId === id && store.secretHash === secretHash ? store : null;
}

export function invalidStoreCode(): MtError {
  return new MtError(
    'INVALID_INVITATION',
    "This is not the store's code, or it was used, replaced or has expired",
    withCommand('Make a new one with the cluster key: ', 'mt trackerd store_code'),
  );
}

/**
 * Creates the store's account, and adds it to the team groups if registration is closed.
 * @param beside a daemon on the same computer. Groups that it receives are skipped, so that the server does not store
 * them twice.
 */
function addAccount(tx: Transaction, beside: string): StoreAccount {
  const { state } = tx;
  const account = new StoreAccount(new User(freeName(state), tx.now, NO_PASSWORD));
  state.addUser(account.user);
  state.addStore(account);
  if (!state.policy.byInvitation) return account;
  const folders = [...state.users.values()].flatMap(({ daemons }) => daemons.get(beside)?.folders ?? []);
  const received = new Set(folders.filter(({ mode }) => isReceivingMode(mode)).map(({ group }) => group));
  for (const group of state.groupsInOrder.values())
    if (group.tree?.team && !group.storeChoice?.isDeclined && !received.has(group)) addStoreMember(tx, group);
  return account;
}

/**
 * Returns an unused id for the store. It is an ordinary user id, because released daemons validate their peers' ids.
 */
function freeName({ users }: State): string {
  const taken = new Set([...users.keys()].map((id) => id.toLowerCase()));
  let name = 'server';
  for (let number = 2; taken.has(name); number++) name = `server-${number}`;
  return name;
}

/** Adds the store to a group, unless there is no store or it is already there. */
function addStoreMember(tx: Transaction, group: Group): void {
  const { state } = tx;
  if (state.store === null || group.storeMember !== null) return;
  const { user } = state.store;
  Object.assign(choiceToChange(state, group), { isAdmitted: true, isCleared: false, isUnwanted: false });
  // The off-site copies until now lack the group.
  if (group.isArchived) changeTree(state, group.tree!, { archivedAt: tx.now });
  state.addMember(new Member(group, user, tx.index));
  tx.emit({ type: 'member_joined', group_id: group.id, user_id: user.id });
}

function choiceToChange(state: State, group: Group): StoreChoice {
  if (group.storeChoice === null) state.addStoreChoice(new StoreChoice(group));
  else state.records.update(group.storeChoice);
  return group.storeChoice!;
}

/** Runs `change`, and emits `storing_changed` if it had an effect. */
function withStoringEvent(tx: Transaction, group: Group, change: () => void): void {
  const before = storeStatusOf(tx.state, group);
  change();
  const stored = storeStatusOf(tx.state, group)!;
  if (stored !== before) tx.emit({ type: 'storing_changed', group_id: group.id, stored });
}

/** Refuses a deletion without proof, and one whose proof may come from a holder that has left, such as the store. */
function requireCurrentProof({ id, epoch }: Group, provenAt: number | undefined): void {
  if (provenAt === undefined) {
    const message = "This program does not check for other copies before it has the server's copy deleted";
    throw new MtError('NEEDS_ATTENTION', message, 'Upgrade mini-torrent on this computer, and try again.');
  }
  if (epoch > provenAt)
    throw new MtError('VERSION_CONFLICT', `The members of ${id} changed while their copies were checked`, 'Try again.');
}

function requireTeam({ id, tree }: Group): void {
  if (tree?.team) return;
  const advice = withCommand("Any member's computer can keep its files: ", `mt keep ${id} <directory>`);
  throw new MtError('INVALID_ARGUMENT', `The server stores only team groups, and ${id} is not a team group`, advice);
}

/** Throws NEEDS_ATTENTION if the store has the only copy of a current file in these groups. */
function requireOtherCopies(state: State, groups: Iterable<Group>): void {
  const error = storeLossError(storeCopiesIn(state, groups));
  if (error) throw error;
}

/**
 * Returns the refusal of the store's departure; null if no content is at risk. A rule's reply is stored, so the
 * words about current files must not change.
 */
export function storeLossError(preview: LossPreview): MtError | null {
  if (!losesContent(preview)) return editableSnapshotsError(preview);
  const { snapshots = [], snapshot_count = 0, trash_files = 0, is_partial } = preview.losses ?? {};
  const parts: string[] = [];
  const add = (names: readonly string[], count: number): void => {
    const more = count > LISTED_MAX ? `, and ${count - LISTED_MAX} more` : '';
    if (count > 0) parts.push(names.slice(0, LISTED_MAX).join(', ') + more);
  };
  // Long paths come last, because a message may be cut.
  add(
    snapshots.map(({ group_id, name }) => `files of the snapshot "${name}" in ${group_id}`),
    snapshot_count,
  );
  if (trash_files > 0) parts.push(`${trash_files} of the files in the Trash`);
  if (is_partial) parts.push('more earlier versions than can be checked');
  const hasHistory = parts.length > 0;
  add(preview.only_copies?.map(({ group_id, path }) => `"${path}" in ${group_id}`) ?? [], countOnlyCopies(preview));

  const offsite = preview.losses?.offsite_groups.length
    ? ' New off-site copies lack any group that is not stored.'
    : '';
  const downloads = preview.losses?.downloaded_files ? 'Downloads and single shares elsewhere do not count. ' : '';
  const writeBack = preview.losses?.write_back_files ? 'Folders on a write-back mount do not count. ' : '';
  const needsKeeper = hasHistory || preview.losses?.editable_count;
  const remedy = needsKeeper ? 'Let a keeper fetch them first with mt keep.' : 'Sync them to another computer first.';
  return new MtError(
    'NEEDS_ATTENTION',
    `Only the server's store has ${parts.join('; ')}`,
    withCommand(
      `${downloads}${writeBack}${remedy} Or add `,
      '--yes',
      `: members then cannot get these files.${offsite}`,
    ),
  );
}

function editableSnapshotsError({ losses }: LossPreview): MtError | null {
  if (!losses?.editable_count) return null;
  const { editable_snapshots = [], editable_count } = losses;
  const names = editable_snapshots.slice(0, LISTED_MAX).map(({ group_id, name }) => `"${name}" in ${group_id}`);
  if (names.length > 0 && names.length < editable_count) names.push(`and ${editable_count - names.length} more`);
  const what = editable_count === 1 ? 'a snapshot' : `${editable_count} snapshots`;
  return new MtError(
    'NEEDS_ATTENTION',
    `Without the server's store, one edit on a member's computer could destroy files of ${what}${names.length > 0 ? `: ${names.join(', ')}` : ''}`,
    withCommand('Let a keeper fetch them first with mt keep. Or add ', '--yes', ' to accept that risk.'),
  );
}
