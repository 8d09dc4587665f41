// The daemons' methods that concern the server's store. The secret of its code is hashed here; the log gets only the
// hash.

import { hashInvitationSecret } from '../../../codec/auth/invitation.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { VERSION_RETENTION_MS } from '../../../codec/limits.ts';
import { UNDO_DAYS_MIN } from '../../../codec/undo-period.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { findSession } from '../../state/access/guards.ts';
import { toHex } from '../../state/base/bytes.ts';
import { mayUseGroup } from '../../state/lookups.ts';
import type { Group } from '../../state/model/records.ts';
import { storeCopiesIn } from '../../state/queries/computer-queries.ts';
import { hasVersionBefore } from '../../state/queries/trash.ts';
import { invalidStoreCode, storeWithCode } from '../../state/rules/groups/store.ts';
import { randomToken } from '../base/tokens.ts';
import { hasStoredReply, proposeAs, requireRules } from './commands.ts';
import type { Handler, ServerContext } from './context.ts';

const storeLogin: Handler<'store_login'> = async (context, { fingerprint }, params, { timeoutMs }) => {
  const { request, invitation_id, secret, address } = params;
  await requireRules(context, RULES_SINCE.store, 'The store', timeoutMs);
  await context.engine.readBarrier(timeoutMs);
  const secret_hash = hashInvitationSecret({ id: invitation_id, secret });
  // A stranger's guesses stay out of the log.
  if (!hasStoredReply(context, request) && !storeWithCode(context.state(), invitation_id, toHex(secret_hash)))
    throw invalidStoreCode();
  const payload = { invitation_id, secret_hash, session: randomToken(), address };
  return proposeAs(context.engine, { request, session: null, fingerprint }, 'store_login', payload, { timeoutMs });
};

/** Logs `store_group`. The names of the store's only copies are added here, to keep them out of the stored reply. */
const storeGroup: Handler<'store_group'> = async (context, { fingerprint }, params, { timeoutMs }) => {
  const { request, session, ...payload } = params;
  await requireRules(context, RULES_SINCE.store, 'The store', timeoutMs);
  await context.engine.readBarrier(timeoutMs);
  const state = context.state();
  const requester = { request, session, fingerprint };
  const isEnding = !payload.on && mayUseGroup(state, payload.group_id, requester);
  const group = isEnding ? state.groups.get(payload.group_id)! : null;
  const copies = group ? storeCopiesIn(state, [group]) : {};
  const isOwner = group !== null && group.owner === findSession(state, requester)?.daemon.user;
  if (isOwner && !payload.force && !hasStoredReply(context, request)) requireNoLongTermVersions(context, [group]);
  return { ...(await proposeAs(context.engine, requester, 'store_group', payload, { timeoutMs })), ...copies };
};

/**
 * Refuses to stop storing groups whose undo reaches beyond the default period, because the trackers forget such
 * versions once nobody holds them. This is the one guard of `mt store GROUP off`, `--store off` and `retire_store`.
 * It ignores who holds them now: the store's disk may be unmounted, or not yet verified after a restore.
 * @throws MtError NEEDS_ATTENTION
 */
export function requireNoLongTermVersions(context: ServerContext, groups: readonly Group[]): void {
  // Only the store of `mt server` can have a longer period.
  if ((context.server?.undoDays ?? UNDO_DAYS_MIN) === UNDO_DAYS_MIN) return;

  const state = context.state();
  const startMs = context.medianClock.nowMs() - VERSION_RETENTION_MS;
  const group = groups.find((stored) => stored.storeMember !== null && hasVersionBefore(state, stored, startMs));
  if (group === undefined) return;

  const where = groups.length > 1 ? `its groups, such as ${group.id},` : group.id;
  const current = storeCopiesIn(state, groups).only_copies ? ', and the only copy of some current files' : '';
  throw new MtError(
    'NEEDS_ATTENTION',
    `The server's store has versions of files in ${where} that are over ${UNDO_DAYS_MIN} days old${current}`,
    withCommand('To give them up, add ', '--yes', '. Storing again may not bring the old versions back.'),
  );
}

/** The RPC handlers that log in the server's store, and turn storing a group on or off. */
export const storeHandlers = { store_login: storeLogin, store_group: storeGroup };
