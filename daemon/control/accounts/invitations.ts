// Control methods about invitations. The daemon generates the secret and puts it into the code. The trackers get only
// its hash until the invitation is used.

import { join } from 'node:path';
import { fingerprintOf } from '../../../codec/auth/identity.ts';
import {
  decodeInvitation,
  encodeInvitation,
  gatewayUrlIn,
  generateInvitation,
  hashInvitationSecret,
  type Invitation,
  invitationUrlOf,
  refuseServerCode,
} from '../../../codec/auth/invitation.ts';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';
import { withCause } from '../../../codec/causes/causes.ts';
import type { ControlParams, ControlResult } from '../../../codec/control/control-api.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import { shellWord } from '../../../codec/system/base/shell-word.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import { probeTracker } from '../../network/trackers/dial-tracker.ts';
import { readGatewayUrl } from '../../network/trackers/gateway-url.ts';
import { rowsIn } from '../../network/trackers/listing.ts';
import { type AccountContext, type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { spellAsLoggedIn } from './accounts.ts';

/** Timeout of the reachability probe: enough for TLS and hello with a tracker on another continent. */
const PROBE_MS_MAX = 2_500;
/** Timeout for reading the gateway's URL. `mt` waits 3 s beyond its --timeout, and must get the code by then. */
const GATEWAY_URL_MS_MAX = 2_500;

type Method =
  'join_as_store' | 'invite' | 'invite_guest' | 'open_invitation' | 'join' | 'join_group' | 'list_invitations';

export function invitationHandlers(context: ControlContext): ControlHandlers<Method> {
  const { client } = context;
  return {
    ...invitingHandlers(context),
    open_invitation: ({ code, ...rest }, { signal }) =>
      client.read('open_invitation', secretOf(context, code), callOptions(rest, signal)),
    join_as_store: ({ code, ...rest }) => joinAsStore(context, code, callOptions(rest)),
    join: (params) => redeem(context, params),
    join_group: ({ group_id, ...rest }) => client.command('join_group', { group_id }, callOptions(rest)),
  };
}

/** Accepts an invitation or a login code, and logs its user in if necessary. @throws MtError */
async function redeem(
  context: ControlContext,
  { code, user, ...rest }: ControlParams<'join'>,
): Promise<ControlResult<'join'>> {
  const { client, session } = context;
  const invitation = secretOf(context, code);
  const here = session.userId;
  if (here !== null && (user === null || (await spellAsLoggedIn(context, user.user_id)) === here)) {
    return { user_id: here, ...(await client.command('accept_invitation', invitation, callOptions(rest))) };
  }
  if (user === null) throw new MtError('NOT_LOGGED_IN', 'Nobody is logged in at this daemon, so a user name is needed');
  let groups: Omit<ControlResult<'join'>, 'user_id'> = { group_id: null };
  await session.begin(user.user_id, async (address) => {
    const { group_id, group_ids, ...made } = await client.command(
      'join',
      { ...invitation, ...user, address, any_case: true },
      callOptions(rest),
    );
    groups = { group_id, ...(group_ids && { group_ids }) };
    return made;
  });
  return { user_id: session.userId ?? user.user_id, ...groups };
}

/** Logs in with a code of `mt-trackerd store_code`. @throws MtError INVALID_INVITATION, ALREADY_LOGGED_IN */
export async function joinAsStore(
  context: ControlContext,
  code: string,
  wait: CallSettings,
): Promise<{ user_id: string }> {
  const { client, session } = context;
  const secret = secretOf(context, code);
  const { user_id, store } = await client.read('open_invitation', secret, wait);
  if (!store) throw new MtError('INVALID_INVITATION', "This code is a person's invitation, not the store's code");
  await session.begin(user_id, async (address) => ({
    ...(await client.command('store_login', { ...secret, address }, wait)),
    isStore: true,
  }));
  return { user_id };
}

/** Returns the handlers that create and list invitations, which a gateway offers too. */
export function invitingHandlers(
  context: AccountContext,
): ControlHandlers<'invite' | 'invite_guest' | 'list_invitations'> {
  return {
    invite: (params) => makeInvitation(context, 'invite', params),
    invite_guest: (params) => makeInvitation(context, 'invite_guest', params),
    list_invitations: async ({ group_id, ...rest }, { signal }) => {
      const pages = await Array.fromAsync(
        context.client.pages('list_invitations', { group_id }, callOptions(rest, signal)),
      );
      const { department_invitations } = pages[0]!;
      return {
        invitations: pages.flatMap((page) => rowsIn(page)),
        ...(department_invitations !== undefined && { department_invitations }),
      };
    },
  };
}

/** Generates an invitation's secret, registers its hash with the trackers, and returns the code. */
export async function makeInvitation(
  context: AccountContext,
  method: 'invite' | 'operator_invite' | 'invite_guest' | 'operator_invite_guest',
  { group_id, uses, life_ms, role, further_groups = [], ...rest }: ControlParams<'invite'>,
): Promise<ControlResult<'invite'>> {
  const { client } = context;
  const group_ids = [...new Set(group_id === null ? further_groups : [group_id, ...further_groups])];
  const isSeveral = group_ids.length > 1;
  const isForGuest = method === 'invite_guest' || method === 'operator_invite_guest';
  if (isForGuest && group_ids.length === 0)
    throw new MtError('INVALID_ARGUMENT', "A guest's invitation needs a group", 'Choose at least one.');

  const generated = generateCode(client);
  const { id, secret_hash } = generated.hashed;
  const payload = {
    invitation_id: id,
    secret_hash,
    group_id: group_ids[0] ?? null,
    ...(isSeveral && { further_groups: group_ids.slice(1) }),
    uses,
    life_ms,
    ...(role === 'reader' && { reader: true as const }),
  };
  const { expires_at, followed_by } = await client.command(method, payload, callOptions(rest));

  // The inviter is warned if another computer could not reach the trackers that the code names.
  const outer = ownCluster(client).trackers.filter(({ host }) => !isLoopback(host));
  const [gateway, isReachable] = await Promise.all([findGateway(context), isAnyReachable(client, outer)]);
  const made = {
    ...generated.format(gateway),
    invitation_id: id,
    group_id: payload.group_id,
    ...(isSeveral && { group_ids }),
    ...(isForGuest && { guest: true as const }),
    uses,
    expires_at,
    ...(followed_by && { followed_by }),
  };
  if (outer.length === 0) return { ...made, here_only: true };
  return { ...made, ...(!isReachable && { unanswered: outer.map(formatAddress) }) };
}

/**
 * Generates an invitation or login code. Returns its hash for the trackers, and a function that formats it for people.
 */
export function generateCode(client: TrackerClient) {
  const generated = generateInvitation();
  return {
    hashed: { id: generated.id, secret_hash: hashInvitationSecret(generated) },
    format: (gatewayUrl: string | null) => {
      const code = encodeInvitation({ ...ownCluster(client), ...generated });
      return { code, url: gatewayUrl && invitationUrlOf(gatewayUrl, code) };
    },
  };
}

/** Returns the gateway's URL, or null if there is no gateway or the trackers do not respond in time. */
export async function findGateway({ client, gatewayUrl }: AccountContext): Promise<string | null> {
  return gatewayUrl ?? (await readGatewayUrl(client, { timeoutMs: GATEWAY_URL_MS_MAX }))?.url ?? null;
}

/** Returns the trackers' addresses, with loopback ones last, and the fingerprint of the cluster key. */
export function ownCluster(client: TrackerClient): Pick<Invitation, 'trackers' | 'fingerprint'> {
  const trackers = client.members().map(({ address }) => address);
  const rank = ({ host }: { host: string }) => (isLoopback(host) ? 1 : 0);
  return { trackers: trackers.sort((a, b) => rank(a) - rank(b)), fingerprint: fingerprintOf(client.trust.keys[0]!) };
}

/**
 * Reports whether a tracker of this cluster is reachable at one of these addresses, or through a tunnel on one of their
 * hosts. This daemon itself may use another address, such as loopback.
 */
async function isAnyReachable(client: TrackerClient, addresses: readonly Address[]): Promise<boolean> {
  const connected = client.tracker && formatAddress(client.tracker.address);
  if (addresses.some((address) => formatAddress(address) === connected)) return true;
  const options = { identity: client.identity, trust: client.trust, signal: AbortSignal.timeout(PROBE_MS_MAX) };
  const tunnels = client.tunnels.routes().filter(({ host }) => addresses.some((address) => address.host === host));
  return probeTracker([...addresses, ...tunnels], options).then(
    () => true,
    () => false,
  );
}

/**
 * Decodes an invitation code, and passes its tracker addresses to the client.
 * @throws MtError INVALID_INVITATION; UNTRUSTED_CLUSTER if the code belongs to another cluster.
 */
function secretOf(
  { trust, client, about }: ControlContext,
  code: string,
): { invitation_id: string; secret: Uint8Array<ArrayBuffer> } {
  const { id, secret, fingerprint, trackers } = decodeInvitation(code);
  if (trust.isOtherCluster(fingerprint)) {
    const other = `${about.dataDir}-2`;
    const places = `--data-dir ${shellWord(other)} --socket ${shellWord(join(other, 'peerd.sock'))}`;
    throw new MtError(
      'UNTRUSTED_CLUSTER',
      withCause('This invitation belongs to a different network than this daemon', 'other_network'),
      withCommand('A second daemon can belong to it: ', `mt join <code> ${places}`),
    );
  }
  client.onInvitation(trackers, gatewayUrlIn(code));
  refuseServerCode({ id, secret });
  return { invitation_id: id, secret };
}
