// The cluster admin's methods for users and groups (codec/cluster/admin-api.ts): `mt-trackerd users`, `groups`,
// `limits` and `sso`. Any tracker serves them.

import type { AdminApi, Registration, UserLimits, UserLimitsChange } from '../../../codec/cluster/admin-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { CallContext, Handlers, Params } from '../../../codec/wire/rpc.ts';
import { requireGroup } from '../../state/access/guards.ts';
import { isLastFullMember } from '../../state/access/guest-rights.ts';
import { hasOperatorAuthenticator } from '../../state/access/operator.ts';
import { needsLoginCode } from '../../state/access/second-factor.ts';
import { requireProvider } from '../../state/access/sign-on.ts';
import type { CommandType, Payloads } from '../../state/log/types.ts';
import type { Group } from '../../state/model/records.ts';
import type { State } from '../../state/model/state.ts';
import { listGroupsForAdmin, listUsersForAdmin } from '../../state/queries/admin-queries.ts';
import { storeCopiesIn } from '../../state/queries/computer-queries.ts';
import { planGuest } from '../../state/queries/following-plans.ts';
import { planRemoval, planSuspension, requireSuccessor } from '../../state/queries/offboarding.ts';
import { storeStatusOf } from '../../state/queries/store-queries.ts';
import { requireUser } from '../../state/rules/cluster/admin.ts';
import { proposeForCluster } from '../replication/cluster-commands.ts';
import { waitForMinimumRules, waitForRules } from '../replication/rules.ts';
import { requireDistinctName } from './accounts.ts';
import { lossViewer, planViewer } from './console.ts';
import type { ServerContext } from './context.ts';
import { generateLoginCode } from './login-codes.ts';
import { describeProvider, setProvider } from './sign-on-admin.ts';
import { requireStoreUnneeded } from './store.ts';
import { withUserNames } from './typed-names.ts';

type Log = Pick<ServerContext, 'engine' | 'state'>;
type Call = Pick<CallContext, 'timeoutMs'>;

/** The cluster admin's lane in the password hashing queue, which otherwise has a lane per address. */
const ADMIN_LANE = 'operator';
const STORE_CODE_TTL_MS = 3_600_000;

type AdminHandlers = Omit<Handlers<AdminApi>, 'members' | 'offer_relay' | 'administer'>;

/** Returns the handlers. All but `add_user` accept an account's name in any case. */
export function adminHandlers(context: () => ServerContext): AdminHandlers {
  const exact = exactHandlers(context);
  const lenient = Object.entries(exact).map(([method, handler]) => [
    method,
    async (params: object, call: Call) =>
      handler((await withUserNames(context(), params, call.timeoutMs)) as never, call as never),
  ]);
  return { ...Object.fromEntries(lenient), add_user: exact.add_user };
}

function exactHandlers(context: () => ServerContext): AdminHandlers {
  const read = async <T>({ timeoutMs }: Call, query: (from: ServerContext) => T | Promise<T>): Promise<T> => {
    await context().engine.readBarrier(timeoutMs);
    return query(context());
  };
  const change = <T extends CommandType>(type: T, payload: Payloads[T], { timeoutMs }: Call) =>
    proposeForCluster(context(), type, payload, timeoutMs);
  const storeCopies = (call: Call, groupsIn: (state: State) => Iterable<Group>) =>
    read(call, ({ state }) => storeCopiesIn(state(), groupsIn(state()), lossViewer(context())));
  const signsOnField = (userId: string) => {
    const user = context().state().users.get(userId);
    return user?.isLinked || user?.isLapsed ? { signs_on: true as const } : {};
  };
  const withNewCode = async (type: 'issue_login_code' | 'reset_second_factor', user_id: string, call: Call) => {
    const { hashed, issued } = generateLoginCode(context());
    await change(type, { user_id, login_code: hashed }, call);
    return { ...issued, ...signsOnField(user_id) };
  };
  /**
   * Issues a login code if the account needs a second factor and has no authenticator, so that it can log in at all.
   */
  const admit = async (user_id: string, call: Call) => {
    const needsCode = await read(call, ({ state }) => {
      const user = state().users.get(user_id);
      return user !== undefined && needsLoginCode(state(), user);
    });
    return needsCode ? { login_code: await withNewCode('issue_login_code', user_id, call) } : signsOnField(user_id);
  };

  /** The cluster admin may see every path. */
  const viewer = () => planViewer(context(), () => true);

  return {
    set_operator: async ({ user_id, on }, call) => {
      await change('set_operator', { user_id, on }, call);
      const app = await read(call, ({ state }) => hasOperatorAuthenticator(state(), requireUser(state(), user_id)));
      return { app, ...(on && { login_code: await withNewCode('issue_login_code', user_id, call) }) };
    },
    set_guest: async ({ user_id, on }, call) => {
      const plan = on
        ? await read(call, ({ state }) => planGuest(state(), requireUser(state(), user_id), viewer()))
        : {};
      await change('set_guest', { user_id, on }, call);
      return plan;
    },
    suspend_user: async ({ user_id }, call) => {
      const plan = await read(call, ({ state }) => planSuspension(state(), requireUser(state(), user_id), viewer()));
      await change('suspend_user', { user_id }, call);
      return plan;
    },
    resume_user: async ({ user_id }, call) => {
      await change('resume_user', { user_id }, call);
      return admit(user_id, call);
    },
    reset_second_factor: ({ user_id }, call) => withNewCode('reset_second_factor', user_id, call),
    login_code: ({ user_id }, call) => withNewCode('issue_login_code', user_id, call),
    users: (page, call) => read(call, ({ state }) => listUsersForAdmin(state(), page, Date.now())),
    groups: (page, call) => read(call, ({ state }) => listGroupsForAdmin(state(), page)),
    add_user: async (params, call) => {
      // The payload depends on the rules, and a cluster that has just formed may still be raising them.
      await waitForMinimumRules(context().state, call.timeoutMs);
      await requireDistinctName(context(), params.user_id, call.timeoutMs);
      await change('add_user', await withHash(context(), params), call);
      return admit(params.user_id, call);
    },
    remove_user: async ({ dry_run, yes, ...payload }, call) => {
      const { logs_out_server: _, ...plan } = await read(call, ({ state }) => {
        const user = requireUser(state(), payload.user_id);
        return planRemoval(state(), user, requireSuccessor(state(), user, payload.successor), viewer());
      });
      const copies = await storeCopies(call, ({ users }) =>
        [...(users.get(payload.user_id)?.groups ?? [])].filter(
          (group) => isLastFullMember(group, users.get(payload.user_id)!) && !payload.successor,
        ),
      );

      const endsGuests = yes && plan.groups.some(({ guests }) => guests);
      if (!dry_run) await change('remove_user', { ...payload, ...(endsGuests && { yes }) }, call);
      return { ...copies, ...plan };
    },
    remove_group: async (payload, call) => {
      const copies = await storeCopies(call, ({ groups }) => [groups.get(payload.group_id) ?? []].flat());
      return { ...(await change('remove_group', payload, call)), ...copies };
    },
    store_code: async (params, call) => {
      await change('store_code', { ...params, life_ms: STORE_CODE_TTL_MS }, call);
      return read(call, ({ state }) => ({ user_id: state().store!.user.id }));
    },
    admit_group: async (payload, call) => {
      await change('admit_group', payload, call);
      return read(call, ({ state }) => {
        const group = requireGroup(state(), payload.group_id);
        return { stored: storeStatusOf(state(), group) ?? 'off' };
      });
    },
    retire_store: async (payload, call) => {
      // A server's first start after an upgrade may still be raising the rules.
      if (payload.former) await waitForRules(context().state, RULES_SINCE.completePurges, 'A move', call.timeoutMs);
      const losing = ({ store }: State): Group[] => (payload.former ? [] : [...(store?.user.groups ?? [])]);
      const copies = await storeCopies(call, losing);
      if (!payload.force) requireStoreUnneeded(context(), losing(context().state()), copies);
      return { ...(await change('retire_store', payload, call)), ...copies };
    },
    grant_membership: (payload, call) => change('grant_membership', payload, call),
    assign_display_name: (payload, call) => change('assign_display_name', payload, call),
    reset_password: async (params, call) => {
      const ended = await change('reset_password', await withHash(context(), params), call);
      return { ...ended, ...(await admit(params.user_id, call)) };
    },
    sso_settings: async (_params, call) => ({ provider: await read(call, describeProvider) }),
    sso_set: (params, call) => read(call, (from) => setProvider(from, params, call.timeoutMs)),
    sso_off: (payload, call) => change('sso_off', payload, call),
    sso_exempt: (payload, call) => change('sso_exempt', payload, call),
    sso_check: ({ user_id }, call) =>
      read(call, ({ state, signOn }) => {
        requireProvider(state());
        return signOn.checkAnywhere(requireUser(state(), user_id), call.timeoutMs);
      }),
    limits: async ({ gateway_url, gateway_key: key, ...wanted }, call) => {
      if (gateway_url !== undefined)
        await change('set_gateway_url', { url: gateway_url || null, ...(key && { key }) }, call);
      const now = await read(call, limitsNow);
      if (Object.values(wanted).every((value) => value === null || value === undefined)) return now;
      return setLimits(context(), wanted, now, call.timeoutMs);
    },
  };
}

async function withHash(
  { passwords }: ServerContext,
  { user_id, password, is_drawn }: Params<AdminApi, 'reset_password'>,
): Promise<Payloads['reset_password']> {
  const hash = await passwords.hash(password, { lane: ADMIN_LANE, subject: user_id });
  return { user_id, password: hash, ...(is_drawn && { is_drawn }) };
}

/**
 * Sets the registration policy. Logs nothing if it is unchanged, so that a tracker with `--registration` starts on a
 * full disk.
 */
export async function setRegistration(context: Log, registration: Registration, timeoutMs: number): Promise<void> {
  await context.engine.readBarrier(timeoutMs);
  // The upgrade of a new cluster sets its default quotas, which the command would otherwise replace with those of rules
  // 1.
  await waitForMinimumRules(context.state, timeoutMs);
  const now = limitsNow(context);
  if (now.registration !== registration)
    await setLimits(context, { groups_per_user: null, files_per_user: null, registration }, now, timeoutMs);
}

function limitsNow({ state }: Log): UserLimits {
  const { limits, policy, gateway } = state();
  const now: UserLimits = {
    groups_per_user: limits.groupsPerUser,
    files_per_user: limits.filesPerUser,
    metadata_per_user: policy.metadataPerUser,
    registration: policy.byInvitation ? 'invited' : 'open',
    second_factor: policy.requiresSecondFactor ? 'required' : 'optional',
  };
  if (policy.entriesTotal > 0) now.entries_total = policy.entriesTotal;
  now.history_per_group = policy.historyPerGroup;
  now.audit_days = policy.auditDays;
  if (gateway.url !== null) now.gateway_url = gateway.url;
  return now;
}

async function setLimits(
  context: Log,
  wanted: UserLimitsChange,
  now: UserLimits,
  timeoutMs: number,
): Promise<UserLimits> {
  const given = Object.entries(wanted).filter(([, value]) => value !== null && value !== undefined);
  const set: UserLimits = { ...now, ...Object.fromEntries(given) };

  // The other fields need newer log rules, so they are logged only if the caller sets them.
  const { metadata_per_user = null, registration = null, entries_total, history_per_group, audit_days } = wanted;
  const payload: Payloads['set_limits'] = { groups_per_user: set.groups_per_user, files_per_user: set.files_per_user };
  if (metadata_per_user !== null || registration !== null) {
    payload.metadata_per_user = set.metadata_per_user;
    payload.by_invitation = set.registration === 'invited';
  }
  if (entries_total !== undefined) payload.entries_total = entries_total;
  if (history_per_group !== undefined) payload.history_per_group = history_per_group;
  if (wanted.second_factor !== undefined) payload.requires_second_factor = wanted.second_factor === 'required';
  if (audit_days !== undefined) payload.audit_days = audit_days;

  await proposeForCluster(context, 'set_limits', payload, timeoutMs);
  return set;
}
