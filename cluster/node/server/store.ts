// The daemons' methods that concern the server's store. The secret of its code is hashed here; the log gets only the
// hash.

import { hashInvitationSecret } from '../../../codec/auth/invitation.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { toHex } from '../../state/base/bytes.ts';
import { mayUseGroup } from '../../state/lookups.ts';
import { storeCopiesIn } from '../../state/queries/computer-queries.ts';
import { invalidStoreCode, storeWithCode } from '../../state/rules/groups/store.ts';
import { randomToken } from '../base/tokens.ts';
import { hasStoredReply, proposeAs, requireRules } from './commands.ts';
import type { Handler } from './context.ts';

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
  const copies = isEnding ? storeCopiesIn(state, [state.groups.get(payload.group_id)!]) : {};
  return { ...(await proposeAs(context.engine, requester, 'store_group', payload, { timeoutMs })), ...copies };
};

/** The RPC handlers that log in the server's store, and turn storing a group on or off. */
export const storeHandlers = { store_login: storeLogin, store_group: storeGroup };
