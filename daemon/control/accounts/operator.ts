// Control methods of an operator, which a gateway offers too. The trackers check the role at every call. Passwords and
// login codes are generated here, so that no response of the trackers contains one.

import { generatePassword } from '../../../codec/auth/generated-password.ts';
import type { AuditEvent } from '../../../codec/control/audit-api.ts';
import type { operatorApi } from '../../../codec/control/operator-api.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { PAGE_ITEMS_MAX } from '../../../codec/limits.ts';
import type { AuditRow } from '../../../codec/tracker/audit-rpc.ts';
import type { GuestPlan } from '../../../codec/tracker/following-rpc.ts';
import { guestNames } from '../../../codec/tracker/guest-text.ts';
import { countOnlyCopies, type LossPreview } from '../../../codec/tracker/losses.ts';
import { unconfirmedError } from '../../../codec/unconfirmed.ts';
import type { CommandMethod, CommandParams } from '../../network/trackers/client.ts';
import { type AccountContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { computerIdOf, computerRowOf } from './computers.ts';
import { findGateway, generateCode, makeInvitation } from './invitations.ts';

interface ConfirmationParams {
  readonly timeout_ms?: number | undefined;
  readonly otp?: string | undefined;
  readonly yes?: boolean | undefined;
}

const limit = PAGE_ITEMS_MAX;

/** Returns the operator's handlers. */
export function operatorHandlers(deps: AccountContext): ControlHandlers<keyof typeof operatorApi> {
  const { client } = deps;
  /**
   * Performs step-up authentication. Call it just before the command, so that a refusal for another reason does not
   * spend the code.
   */
  const confirm = async ({ otp, ...rest }: ConfirmationParams): Promise<void> => {
    if (otp !== undefined) await client.command('operator_confirm', { otp }, callOptions(rest));
  };
  const sendConfirmed = async <M extends CommandMethod>(
    method: M,
    params: CommandParams<M>,
    request: ConfirmationParams,
  ) => {
    await confirm(request);
    return await client.command(method, params, callOptions(request));
  };
  /** Checks a reset against the plan of a suspension, which logs out the same computers. */
  const requireResetAccepted = async (user_id: string, request: ConfirmationParams): Promise<void> =>
    requireAccepted(request, await client.read('plan_suspension', { user_id }, callOptions(request)));
  const written = async (generated: ReturnType<typeof generateCode>) => {
    const { code, url } = generated.format(await findGateway(deps));
    return { login_code: code, url };
  };
  return {
    operator_role: (params, { signal }) => client.read('operator_role', {}, callOptions(params, signal)),
    operator_status: async (params, { signal }) => {
      const wait = callOptions(params, signal);
      const { server } = await client.read('operator_health', {}, wait);
      return { ...(await client.read('tracker_status', {}, wait)), server };
    },
    operator_people: ({ after, part, ...rest }, { signal }) =>
      client.read('operator_people', { after, limit, part }, callOptions(rest, signal)),
    operator_groups: ({ after, part, ...rest }, { signal }) =>
      client.read('operator_groups', { after, limit, part }, callOptions(rest, signal)),
    operator_usage: ({ after, ...rest }, { signal }) =>
      client.read('operator_usage', { after, limit }, callOptions(rest, signal)),
    operator_access: ({ timeout_ms, ...params }, { signal }) =>
      client.read('operator_access', { ...params, limit }, callOptions({ timeout_ms }, signal)),
    operator_changes: ({ after, since, ...rest }, { signal }) =>
      client.read('operator_changes', { after, limit, since }, callOptions(rest, signal)),
    operator_links: ({ after, user_id, ...rest }, { signal }) =>
      client.read('operator_links', { after, limit, user_id }, callOptions(rest, signal)),
    operator_audit: async ({ timeout_ms, ...params }, { signal }) => {
      const page = await client.read('operator_audit', { ...params, limit }, callOptions({ timeout_ms }, signal));
      return { ...page, events: page.events.map(auditEventOf) };
    },
    operator_computers: async ({ after, user_id, ...rest }, { signal }) => {
      const page = await client.read('operator_computers', { after, limit, user_id }, callOptions(rest, signal));
      return { computers: page.computers.map((computer) => computerRowOf(deps, computer)), next: page.next };
    },

    operator_suspend: async ({ user_id, dry_run, ...request }) => {
      const plan = await client.read('plan_suspension', { user_id }, callOptions(request));
      if (dry_run) return plan;
      requireAccepted(request, plan);
      await client.command('operator_suspend', { user_id }, callOptions(request));
      return plan;
    },
    operator_forget: async ({ user_id, computer_id, stolen, dry_run, ...request }) => {
      const all = await client.listAll('operator_computers', { user_id }, callOptions(request));
      const { fingerprint } = all.find((computer) => computerIdOf(computer) === computer_id) ?? {};
      if (fingerprint === undefined) {
        const advice = withCommand('List them with: ', `mt operator computers ${user_id}`);
        throw new MtError('NO_SUCH_COMPUTER', `${user_id} has no computer ${computer_id}`, advice);
      }
      const plan = await client.read('plan_forgetting', { user_id, fingerprint, stolen }, callOptions(request));
      if (dry_run) return plan;
      requireAccepted(request, plan);
      await client.command('operator_forget', { user_id, fingerprint, stolen }, callOptions(request));
      return plan;
    },
    operator_logo: ({ logo, ...rest }) => client.command('operator_logo', { logo }, callOptions(rest)),
    operator_revoke_link: ({ link_id, ...rest }) =>
      client.command('operator_revoke_link', { link_id }, callOptions(rest)),
    operator_remove_member: async ({ group_id, user_id, dry_run, ...request }) => {
      const plan = await client.read('plan_leaving', { group_id, user_id }, callOptions(request));
      if (dry_run) return plan;
      const further = losingGroupsOf(plan);
      const unnamed = further.reduce((count, group) => count - group.unnamed, countOnlyCopies(plan));
      requireAccepted(request, { groups: [{ group_id, ends: false, unnamed, losses: plan.losses }, ...further] });
      await sendConfirmed('operator_remove_member', { group_id, user_id, yes: request.yes === true }, request);
      return plan;
    },

    operator_add_member: async ({ group_id, user_id, role, ...request }) => {
      const added = await sendConfirmed('operator_add_member', { group_id, user_id, role: role ?? null }, request);
      return { group_id, user_id, role: role ?? 'member', ...added };
    },
    operator_add_members: ({ group_id, user_ids, role, ...request }) =>
      sendConfirmed('operator_add_members', { group_id, user_ids, role }, request),
    operator_keep_member: ({ group_id, user_id, role, ...request }) =>
      sendConfirmed('operator_keep_member', { group_id, user_id, role }, request),
    operator_invite: async ({ otp, ...params }) => {
      await confirm({ otp, timeout_ms: params.timeout_ms });
      return makeInvitation(deps, 'operator_invite', params);
    },
    operator_invite_guest: async ({ otp, ...params }) => {
      await confirm({ otp, timeout_ms: params.timeout_ms });
      return makeInvitation(deps, 'operator_invite_guest', params);
    },
    operator_guest: async ({ user_id, on, dry_run, ...request }) => {
      const plan = on ? await client.read('plan_guest', { user_id }, callOptions(request)) : {};
      if (dry_run) return { user_id, guest: on, ...plan };
      requireAccepted(request, { groups: losingGroupsOf(plan) });
      await sendConfirmed('operator_guest', { user_id, on }, request);
      return { user_id, guest: on, ...plan };
    },
    operator_store: async ({ group_id, ...request }) => ({
      group_id,
      ...(await sendConfirmed('operator_store', { group_id }, request)),
    }),
    operator_archive_group: ({ group_id, on, force, ...request }) =>
      sendConfirmed('operator_archive_group', { group_id, on, force }, request),
    operator_resume: async ({ user_id, ...request }) => {
      const generated = generateCode(client);
      const { has_code } = await sendConfirmed('operator_resume', { user_id, login_code: generated.hashed }, request);
      return { user_id, ...(has_code && (await written(generated))) };
    },
    operator_remove: async ({ user_id, successor, dry_run, ...request }) => {
      const plan = await client.read('plan_removal', { user_id, successor }, callOptions(request));
      if (dry_run) return plan;
      requireAccepted(request, plan);
      await sendConfirmed('operator_remove', { user_id, successor, yes: request.yes === true }, request);
      return plan;
    },
    operator_reset_password: async ({ user_id, password: given, ...request }) => {
      await requireResetAccepted(user_id, request);
      const generated = generateCode(client);
      const password = given ?? generatePassword();
      const is_drawn = given === undefined;
      const params = { user_id, password, is_drawn, login_code: generated.hashed };
      const { has_code, ...ended } = await sendConfirmed('operator_reset_password', params, request);
      return { user_id, ...(is_drawn && { password }), ...(has_code && (await written(generated))), ...ended };
    },
    operator_login_code: async ({ user_id, ...request }) => {
      const generated = generateCode(client);
      await sendConfirmed('operator_login_code', { user_id, login_code: generated.hashed }, request);
      return { user_id, ...(await written(generated)) };
    },
    operator_reset_second_factor: async ({ user_id, ...request }) => {
      await requireResetAccepted(user_id, request);
      const generated = generateCode(client);
      await sendConfirmed('operator_reset_second_factor', { user_id, login_code: generated.hashed }, request);
      return { user_id, ...(await written(generated)) };
    },
  };
}

interface Consequences {
  readonly logs_out_server?: boolean;
  readonly groups?: readonly (LossPreview & {
    readonly group_id: string;
    readonly ends: boolean;
    readonly guests?: readonly string[] | undefined;
  })[];
}

/** Returns the following groups of a departure, each with the number of files that it loses. */
function losingGroupsOf({ also = [] }: GuestPlan) {
  return also.map(({ group_id, lost_files }) => ({ group_id, ends: false, unnamed: lost_files }));
}

/** The maximum number of groups listed in an error message, whose length is limited. */
const GROUPS_LISTED_MAX = 10;

/**
 * Requires `yes` if a group would be deleted, files would be lost, or the server's folders would stop.
 * @throws MtError NEEDS_ATTENTION
 */
function requireAccepted({ yes }: ConfirmationParams, { logs_out_server, groups = [] }: Consequences): void {
  const named = (what: string, some: typeof groups): string[] => {
    const ids = some.slice(0, GROUPS_LISTED_MAX).map(({ group_id }) => group_id);
    return ids.length === 0 ? [] : [`${what} ${ids.join(', ')}${some.length > ids.length ? ' and others' : ''}`];
  };

  const guests = [...new Set(groups.flatMap((group) => group.guests ?? []))];
  const ending = groups.filter(({ ends }) => ends);
  // Snapshots, the Trash and files on offline computers are reported, but never delay a removal.
  const losing = groups.filter((group) => countOnlyCopies(group) > (group.losses?.downloaded_files ?? 0));
  const effects = [...named('end', ending), ...named('lose the only copy of files in', losing)];
  if (guests.length > 0) effects.push(`end the access of the guests ${guestNames(guests)}`);
  if (logs_out_server) effects.push("log out the server's own daemon, whose folders then stop");

  if (yes || effects.length === 0) return;
  throw unconfirmedError(`This would ${effects.join(', and ')}`);
}

/** Converts an audit row for clients. Key fingerprints become computer ids, which are what users see. */
function auditEventOf({ index, at, by, fingerprint, detail: all, ...rest }: AuditRow): AuditEvent {
  const idOf = (user_id: string | null, key: unknown) =>
    user_id !== null && typeof key === 'string' ? computerIdOf({ user_id, fingerprint: key }) : null;
  const { fingerprint: concerned, ...detail } = all;
  const computer_id = idOf(rest.user_id, concerned);
  return {
    index,
    at,
    by,
    computer: idOf(by, fingerprint),
    ...rest,
    detail: { ...detail, ...(computer_id && { computer_id }) },
  };
}
