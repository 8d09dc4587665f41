// Control methods with which computers leave a group or stop keeping it. Each response lists the files that only those
// computers have, and those that this computer's departing folders have not published.

import type { ControlParams } from '../../../codec/control/control-api.ts';
import type { leavingApi } from '../../../codec/control/leaving-api.ts';
import { EXIT_OF, isMtError, MtError, notLoggedIn, nullOn } from '../../../codec/errors.ts';
import { asSentence } from '../../../codec/text/sentence.ts';
import { type LastCopies, lastCopiesCondition } from '../../../codec/tracker/last-copies.ts';
import { lastMemberSentence, lossSections } from '../../../codec/tracker/loss-text.ts';
import type { LossPreview, Unpublished } from '../../../codec/tracker/losses.ts';
import { unconfirmedError } from '../../../codec/unconfirmed.ts';
import type { Folder } from '../../folder/service/folder.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { findMissingContents } from '../../transfers/shares/missing-contents.ts';
import { type AccountContext, type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { collectOnlyCopies, type OnlyCopies } from '../base/only-copies.ts';
import { findUnpublished } from '../base/unpublished.ts';
import { leftoverHandlers } from './store-leftover.ts';

/** Timeout for listing last copies: enough for a million files from a busy tracker. */
const LISTING_MS_MAX = 300_000;
/**
 * After this many conflicts the command is sent unconditionally, so that no member can stay in a group by publishing
 * files all the time.
 */
const CONDITIONAL_ATTEMPTS_MAX = 3;

interface Leavers {
  readonly group_id: string;
  /** All computers of this member; null: this computer. */
  readonly user_id: string | null;
  readonly other_user_ids?: string[] | undefined;
}

/** The result when the trackers cannot list the last copies. */
const UNKNOWN = { only_copies: null } as const;

/** Returns the control handlers that end a membership or stop a folder, and report the last copies affected. */
export function leavingHandlers(context: ControlContext): ControlHandlers<keyof typeof leavingApi | 'store_group'> {
  const { client, folders, modes, shares } = context;

  /**
   * Lists this computer's last copies. They are unknown while offline, since a folder can stop without the trackers.
   */
  const ofThisComputer = async (group_id: string, wait: CallSettings): Promise<OnlyCopies | typeof UNKNOWN> => {
    if (!client.tracker && client.connectionError) return UNKNOWN;
    return (await lastCopies(context, { group_id, user_id: null }, wait).catch(unlessUnanswered)) ?? UNKNOWN;
  };
  const receiversOf = async (group_id: string) =>
    (await folders.active()).filter(({ record }) => record.groupId === group_id && record.mode !== 'send');
  /** Ends the group's receiving folder. Without `yes`, it refuses unless the group has all that the folder has. */
  const endReceiver = async (
    { group_id, yes, ...rest }: ControlParams<'unsync'>,
    signal: AbortSignal,
    end: () => Promise<Folder>,
  ) => {
    const wait = callOptions(rest);
    const receivers = await receiversOf(group_id);
    const unpublished = await findUnpublished(receivers, folders.all, { ...wait, signal });
    if (signal.aborted) throw new MtError('CANCELLED', 'The folder was not stopped');
    // Without a folder, `end` fails with a better error.
    if (!yes && receivers.length > 0) requireNoLoss({ ...unpublished, ...(await ofThisComputer(group_id, wait)) });

    const { path } = (await end()).record;
    return { group_id, path, ...unpublished, ...(await ofThisComputer(group_id, wait)) };
  };
  const membership = membershipHandlers(context);

  return {
    ...membership,
    ...leftoverHandlers(context),
    plan_store_off: async ({ group_id, ...rest }, { signal }) => {
      const missing_contents = await findMissingContents(shares, group_id);
      return await client.read('plan_store_off', { group_id, missing_contents }, callOptions(rest, signal));
    },
    store_group: async ({ timeout_ms, ...payload }) => {
      const missing_contents = payload.on ? [] : await findMissingContents(shares, payload.group_id);
      return await client.command('store_group', { ...payload, missing_contents }, callOptions({ timeout_ms }));
    },
    list_last_copies: async (params, call) => {
      if (params.user_id !== null) return await membership.list_last_copies(params, call);
      const wait = { ...callOptions(params), signal: call.signal };
      // Without a folder there is nothing to stop, and the command that follows says so.
      const receivers = await receiversOf(params.group_id);
      if (receivers.length === 0) return { only_copies: [] };
      const unpublished = await findUnpublished(receivers, folders.all, wait);
      return { ...unpublished, ...(await ofThisComputer(params.group_id, wait)) };
    },
    list_unpublished: async ({ group_id, path, timeout_ms }, { signal }) => {
      const named = (await folders.active()).filter(
        ({ record }) => (group_id ?? record.groupId) === record.groupId && (path ?? record.path) === record.path,
      );
      return await findUnpublished(named, folders.all, { signal, timeoutMs: timeout_ms });
    },
    unsync: (params, { signal }) => endReceiver(params, signal, () => modes.unsync(params.group_id)),
    unkeep: async (params, { signal }) => {
      const { path, ...ended } = await endReceiver(params, signal, () => modes.unkeep(params.group_id));
      return { ...ended, directory: path };
    },
  };
}

/** Returns the membership handlers that need no folder, which a gateway offers too. */
export function membershipHandlers(
  context: AccountContext & Partial<Pick<ControlContext, 'folders'>>,
): ControlHandlers<'list_last_copies' | 'plan_store_off' | 'remove_member' | 'remove_members' | 'leave_group'> {
  const { client, folders, session } = context;
  const unpublishedIn = (
    groupIds: readonly string[],
    wait: CallSettings,
    signal: AbortSignal,
  ): Promise<Unpublished> => {
    const active = groupIds.flatMap((id) => folders?.of(id) ?? []).filter(({ record }) => record.isActive);
    return findUnpublished(active, folders?.all ?? [], { ...wait, signal });
  };
  /** Previews the user's own departure, which also ends the folders of the groups that they leave with this one. */
  const ownDeparture = async (leavers: Leavers, wait: CallSettings, signal: AbortSignal) => {
    const unpublished = await unpublishedIn([leavers.group_id], wait, signal);
    const copies = await lastCopies(context, leavers, wait);
    const further = copies.also?.flatMap(({ group_id, left }) => (left > 0 ? group_id : [])) ?? [];
    if (further.length === 0) return { ...unpublished, ...copies };
    return { ...(await unpublishedIn([leavers.group_id, ...further], wait, signal)), ...copies };
  };
  return {
    list_last_copies: ({ group_id, user_id, other_user_ids, ...rest }, { signal }) => {
      const leavers = { group_id, user_id, other_user_ids };
      const wait = callOptions(rest, signal);
      return user_id === session.userId ? ownDeparture(leavers, wait, signal) : lastCopies(context, leavers, wait);
    },
    plan_store_off: ({ group_id, ...rest }, { signal }) =>
      client.read('plan_store_off', { group_id }, callOptions(rest, signal)),
    remove_member: ({ group_id, user_id, ...rest }) =>
      endMembership(
        () => lastCopies(context, { group_id, user_id }, callOptions(rest)),
        (condition) => client.command('remove_member', { group_id, user_id, ...condition }, callOptions(rest)),
      ),
    remove_members: ({ group_id, user_ids, ...rest }) => {
      const leavers = { group_id, user_id: user_ids[0]!, other_user_ids: user_ids.slice(1) };
      return endMembership(
        () => lastCopies(context, leavers, callOptions(rest)),
        (condition) => client.command('remove_members', { group_id, user_ids, ...condition }, callOptions(rest)),
      );
    },
    leave_group: async ({ group_id, yes, ...rest }, { signal }) => {
      const wait = callOptions(rest);
      const list = async () => {
        const preview = await ownDeparture({ group_id, user_id: session.userId }, wait, signal);
        if (signal.aborted) throw new MtError('CANCELLED', `You have not left ${group_id}`);
        if (!yes) await requireHarmlessLeave(context, group_id, preview, wait);
        return preview;
      };
      return await endMembership(list, (condition, { also = [] }) => {
        const acceptance = also.some(({ lost_files }) => lost_files > 0) ? { with_followers: true as const } : {};
        return client.command('leave_group', { group_id, ...condition, ...acceptance }, wait);
      });
    },
  };
}

/** Refuses to leave a group that would then end, or lose something. @throws MtError NEEDS_ATTENTION */
async function requireHarmlessLeave(
  { client, session }: AccountContext,
  group_id: string,
  copies: LossPreview,
  wait: CallSettings,
): Promise<void> {
  // Somebody who is no member only withdraws a request, or gets the command's own error.
  const members = await client.listAll('list_members', { group_id }, wait).catch(nullOn('NOT_MEMBER', 'NO_SUCH_GROUP'));
  if (members === null) return;
  if (members.length === 1) throw unconfirmedError(lastMemberSentence(group_id));

  // The trackers refuse an owner who has no successor, and `yes` would not change that.
  const isOwner = members.some(({ owner, user_id }) => owner && user_id === session.userId);
  if (isOwner && members.every(({ owner, reader, guest }) => owner || reader || guest)) return;
  requireNoLoss(copies);
}

/** Refuses a departure about which `mt` would ask. @throws MtError NEEDS_ATTENTION */
export function requireNoLoss(preview: LossPreview): void {
  const losses = lossSections(preview).map(({ text }) => asSentence(text));
  if (losses.length > 0) throw unconfirmedError(losses.join(' '));
}

/**
 * Lists the last copies, then sends the command on the condition that this list is still complete. Retries if it is
 * not.
 * @throws MtError
 */
export async function endMembership<R, P extends LossPreview & Pick<OnlyCopies, 'only_copies'>>(
  list: () => Promise<P>,
  send: (condition: { last_copies?: LastCopies }, preview: P) => Promise<R>,
): Promise<R & P> {
  for (let attempt = 1; ; attempt++) {
    const copies = await list();
    const last_copies = lastCopiesCondition(copies.only_copies, copies.unnamed);
    const isConditional = attempt <= CONDITIONAL_ATTEMPTS_MAX;
    try {
      return { ...(await send(isConditional ? { last_copies } : {}, copies)), ...copies };
    } catch (error) {
      if (!isConditional || !isMtError(error, 'VERSION_CONFLICT')) throw error;
    }
  }
}

/**
 * Lists the files that only the leaving computers have. A refusal yields an empty list, because the command that
 * follows then fails, or only withdraws a request.
 * @throws MtError if they do not respond.
 */
async function lastCopies(context: AccountContext, leavers: Leavers, wait: CallSettings): Promise<OnlyCopies> {
  try {
    return await listTogether(context, leavers, wait);
  } catch (error) {
    if (isUnanswered(error) || !isMtError(error) || error.code === 'PROTOCOL') throw error;
    return { only_copies: [] };
  }
}

/**
 * Lists the last copies of all leaving computers in one query. The caller's timeout applies only to the first page, so
 * that a member with many files can leave.
 */
async function listTogether(
  { client, session, namedMax }: AccountContext,
  leavers: Leavers,
  wait: CallSettings,
): Promise<OnlyCopies> {
  const user_id = leavers.user_id ?? session.userId;
  if (user_id === null) throw notLoggedIn();
  const fingerprint = leavers.user_id === null ? client.identity.fingerprint : null;
  const { group_id, other_user_ids } = leavers;
  const params = { group_id, user_id, fingerprint, ...(other_user_ids && { other_user_ids }) };
  const { next, ...first } = (await client.pages('list_last_copies', params, wait).next()).value;
  const rest =
    next === null ? [] : client.pages('list_last_copies', params, { ...wait, timeoutMs: LISTING_MS_MAX }, next);
  return await collectOnlyCopies(rest, namedMax, await collectOnlyCopies([first], namedMax));
}

function isUnanswered(error: unknown): boolean {
  return isMtError(error) && (EXIT_OF[error.code] === EXIT_OF.NO_QUORUM || error.code === 'PROTOCOL_VERSION');
}

function unlessUnanswered(error: unknown): null {
  if (isUnanswered(error)) return null;
  throw error;
}
