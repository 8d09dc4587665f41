// The allow-list of control methods about accounts, groups and their settings that the page may call at a gateway.
// They are the daemon's own handlers under the browser's session, so the trackers authorise each call.

import { operatorApi } from '../../../codec/control/operator-api.ts';
import { computerHandlers } from '../../control/accounts/computers.ts';
import { followingHandlers } from '../../control/accounts/following.ts';
import { groupHandlers } from '../../control/accounts/groups.ts';
import { invitingHandlers } from '../../control/accounts/invitations.ts';
import { membershipHandlers } from '../../control/accounts/leaving.ts';
import { operatorHandlers } from '../../control/accounts/operator.ts';
import { secondFactorHandlers } from '../../control/accounts/second-factor.ts';
import { commandHandlers } from '../../control/base/commands.ts';
import type { ControlHandlers } from '../../control/base/context.ts';
import type { Browser } from '../access/browser.ts';
import { TIMEOUTS } from './limits.ts';

/** The maximum number of last copies in a response. The page shows ten, and one computer may have a million files. */
const COPIES_LISTED_MAX = 100;

const METHODS = [
  'password_status',
  'count_copies',
  'create_app_password',
  ...(['list_computers', 'list_only_copies', 'forget_computer', 'forget_stolen_computer'] as const),
  ...(['invite', 'invite_guest', 'preview_guest', 'list_invitations', 'revoke_invitation'] as const),
  ...(['resume_link', 'extend_link', 'set_link_hidden', 'allow_links', 'remove_snapshot'] as const),
  ...(['list_groups', 'list_members', 'join_group', 'list_requests', 'accept_request', 'reject_request'] as const),
  ...(['change_role', 'make_admin', 'transfer_ownership', 'allow_edits', 'store_group', 'archive_group'] as const),
  ...([
    'create_group',
    'add_member',
    'add_members',
    'list_colleagues',
    'find_next_owner',
    'find_display_name',
    'set_display_name',
  ] as const),
  ...(['follow_group', 'unfollow_group', 'keep_member'] as const),
  ...(['list_last_copies', 'plan_store_off', 'remove_member', 'leave_group'] as const),
  ...(['second_factor_status', 'new_second_factor', 'login_code', 'sso_status'] as const),
  ...(Object.keys(operatorApi) as (keyof typeof operatorApi)[]),
] as const;

type AccountHandlers = ControlHandlers<(typeof METHODS)[number]>;

/** Returns the allowed handlers for a browser's session. @param url the gateway's URL. */
export function accountHandlers({ client, userId }: Browser, url: string): AccountHandlers {
  const parts = { client, session: { userId }, namedMax: COPIES_LISTED_MAX, gatewayUrl: url };
  const all = {
    ...commandHandlers(parts),
    ...groupHandlers(parts),
    ...followingHandlers(parts),
    ...computerHandlers(parts),
    ...membershipHandlers(parts),
    ...invitingHandlers(parts),
    password_status: () => client.read('password_status', {}, { timeoutMs: TIMEOUTS.trackersMs }),
    count_copies: ({ group_id }: { group_id: string }) =>
      client.read('directory_totals', { group_id, path: '' }, { timeoutMs: TIMEOUTS.trackersMs }),
    ...secondFactorHandlers(parts),
    ...operatorHandlers(parts),
  };

  return Object.fromEntries(METHODS.map((name) => [name, all[name]])) as AccountHandlers;
}
