// Sets and describes the sign-on provider, for the cluster admin (admin-server.ts).

import * as v from 'valibot';
import type { AdminApi, ProviderStatus } from '../../../codec/cluster/admin-api.ts';
import type { SignOnHealth } from '../../../codec/cluster/sign-on-checks.ts';
import { MtError } from '../../../codec/errors.ts';
import { parseProxy } from '../../../codec/system/network/proxy.ts';
import { PEOPLE_LISTED_MAX } from '../../../codec/tracker/following-api.ts';
import {
  type ProviderSettings,
  providerSchema,
  requirementsOf,
  requirementText,
} from '../../../codec/tracker/sign-on-api.ts';
import type { Params } from '../../../codec/wire/rpc.ts';
import { membersWithoutValue } from '../../state/access/departments.ts';
import { requireGroup } from '../../state/access/guards.ts';
import { missingValuesWarningOf, refusedTokensWarningOf } from '../../state/access/sign-on.ts';
import type { User } from '../../state/model/records.ts';
import type { State } from '../../state/model/state.ts';
import { requireFollowableValue } from '../../state/rules/cluster/provider-values.ts';
import { proposeForCluster } from '../replication/cluster-commands.ts';
import { redirectOf, tokensIn } from '../sign-on/checks.ts';
import type { ProviderError } from '../sign-on/provider-error.ts';
import { isSecure } from '../sign-on/provider-fetch.ts';
import { completeSettings } from '../sign-on/provider-setup.ts';
import { whyTooOpen } from '../sign-on/vendors.ts';
import type { ServerContext } from './context.ts';

type Changes = Omit<Params<AdminApi, 'sso_set'>, 'same_subjects' | 'groups'>;

/** Tests the settings at the provider, and logs them. @throws MtError USAGE, INVALID_ARGUMENT, FORBIDDEN */
export async function setProvider(context: ServerContext, params: Params<AdminApi, 'sso_set'>, timeoutMs: number) {
  const { same_subjects, groups = [], ...given } = params;
  const merged = mergeSettings(context, given);
  for (const { group_id, value } of groups) {
    const group = requireGroup(context.state(), group_id);
    if (value) requireFollowableValue(context.state(), merged, group, value);
  }
  const logGroups = async (some: typeof groups): Promise<void> => {
    for (const payload of some) await proposeForCluster(context, 'sso_group', payload, timeoutMs);
  };
  // A group can stop following while the provider is down.
  if (groups.length > 0 && Object.keys(given).length === 0) {
    await logGroups(groups);
    return { refused_scopes: [] };
  }

  const redirect = redirectOf(context.state());
  const { settings, refusedScopes } = await completeSettings(merged, redirect).catch(({ message }: ProviderError) => {
    throw new MtError('INVALID_ARGUMENT', message, `Nothing was changed. The redirect address is ${redirect}`);
  });
  // In this order, every followed claim is required at all times.
  await logGroups(groups.filter(({ value }) => value === null));
  await proposeForCluster(context, 'sso_set', { ...settings, same_subjects }, timeoutMs);
  await logGroups(groups.filter(({ value }) => value !== null));
  return { refused_scopes: refusedScopes };
}

/** Applies the given options to the current settings. @throws MtError USAGE, INVALID_ARGUMENT */
function mergeSettings({ state }: ServerContext, given: Changes): ProviderSettings {
  const current = state().signOn.provider?.settings;
  const settings = applyChanges({ label: 'your firm’s account', require: null, ...current }, given);
  if (!v.is(providerSchema, settings))
    throw new MtError('USAGE', 'The first "sso set" needs --issuer, --client-id and --secret-stdin');

  const url = URL.parse(settings.issuer);
  if (url === null || !isSecure(url) || url.href !== url.origin + url.pathname || url.href.includes('/.well-known/')) {
    const example = 'Example: https://login.example.com/realms/firm';
    throw new MtError(
      'INVALID_ARGUMENT',
      "The issuer must be the provider's HTTPS address, with at most a path",
      example,
    );
  }
  // Another spelling, such as a slash after the host, is no change of the issuer, which would lose every token.
  if (current && url.href === new URL(current.issuer).href) settings.issuer = current.issuer;
  // Otherwise a mistyped issuer would receive the secret of the present one.
  if (current && url.origin !== new URL(current.issuer).origin && given.secret === undefined)
    throw new MtError('USAGE', 'An issuer on another host needs the client secret again: --secret-stdin');
  const tooOpen = whyTooOpen(settings);
  if (tooOpen) throw new MtError('INVALID_ARGUMENT', tooOpen);
  return settings;
}

function applyChanges(
  current: Partial<ProviderSettings>,
  { requirements, added_scopes, route, ...plain }: Changes,
): unknown {
  const settings: Record<string, unknown> = { ...current, ...plain };
  if (requirements) Object.assign(settings, { require: requirements[0] ?? null, also_require: requirements.slice(1) });
  if (added_scopes) settings.added_scopes = added_scopes;
  if (route) Object.assign(settings, { authority: route.authority, proxy: route.proxy, no_proxy: route.no_proxy });

  const isPresent = (value: unknown) => (Array.isArray(value) ? value.length > 0 : value !== undefined);
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => isPresent(value)));
}

/** Returns the settings without their secrets, what keeps accounts from being checked, and the last refusals. */
export async function describeProvider({ state, signOn }: ServerContext): Promise<ProviderStatus | null> {
  const healths = await signOn.clusterHealth();
  const settings = state().signOn.provider?.settings;
  if (!settings) return null;

  const proxy = parseProxy(settings.proxy ?? '');
  const standings = state().signOn.all();
  return {
    issuer: settings.issuer,
    client_id: settings.client_id,
    label: settings.label,
    require: settings.require,
    requirements: requirementsOf(settings),
    scopes: settings.scopes ?? null,
    auth_method: settings.auth_method ?? null,
    has_authority: settings.authority !== undefined,
    proxy: proxy instanceof URL ? proxy.origin : null,
    redirect: state().gateway.url && redirectOf(state()),
    problem: problemOf(state(), healths),
    unconfirmed: standings.flatMap(({ user, token }) =>
      token?.unconfirmed ? { user_id: user.id, ...token.unconfirmed } : [],
    ),
    groups: followingGroupsOf(state()),
    refusals: healths.flatMap(({ refusals }) => refusals).sort((a, b) => b.at - a.at),
  };
}

function followingGroupsOf(state: State): ProviderStatus['groups'] {
  const idsOf = (users: readonly User[]): string[] => users.slice(0, PEOPLE_LISTED_MAX).map(({ id }) => id);
  return state.followings.from(null).map(({ group, value }) => {
    const people = state.followings.peopleWithValue(group);
    return {
      group_id: group.id,
      value: requirementText(value!),
      people: people.length,
      missing: idsOf(membersWithoutValue(state, group)),
      unlinked: idsOf(people.filter(({ isLinked }) => !isLinked)),
    };
  });
}

/** Returns the gravest reason why accounts go unchecked, or null. */
function problemOf(state: State, healths: readonly SignOnHealth[]): string | null {
  const general = state.signOn.provider!.outage?.problem ?? refusedTokensWarningOf(state);
  if (general !== null) return general;

  const tokens = tokensIn(state);
  for (const keeper of new Set(tokens.map(({ tracker }) => tracker))) {
    const health = healths.find(({ number }) => number === keeper);
    const problem = health ? health.problem : 'It does not respond';
    if (problem !== null) return `The accounts of tracker ${keeper} go unchecked: ${problem}`;
  }

  const failing = tokens.find(({ mark }) => mark === 'failed');
  return failing
    ? `The checks of some accounts fail while others succeed, such as those of ${failing.userId}`
    : missingValuesWarningOf(state);
}
