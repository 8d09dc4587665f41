// mt-trackerd sso: sets the cluster's OpenID Connect provider, and shows and checks the accounts' standing with it. It
// needs the cluster key.

import { buffer } from 'node:stream/consumers';
import * as v from 'valibot';
import { type AdminApi, adminApi, type ProviderStatus } from '../../codec/cluster/admin-api.ts';
import type { Refusal } from '../../codec/cluster/sign-on-checks.ts';
import { printable, requireId } from '../../codec/ids.ts';
import { decodePassword } from '../../codec/text/typed-text.ts';
import { MINUTE_MS } from '../../codec/time.ts';
import {
  type LapseReason,
  REQUIREMENTS_MAX,
  type Requirement,
  requirementText,
  type SignOnStatus,
  scopeSchema,
} from '../../codec/tracker/sign-on-api.ts';
import { parseDisplayName } from '../../codec/tracker/typed-names.ts';
import type { Params } from '../../codec/wire/rpc.ts';
import { parseOptions, usage } from '../process/arguments.ts';
import { utcTextOf } from '../state/model/clock.ts';
import { type AdminConnection, CLUSTER_OPTIONS, CLUSTER_USAGE, listUsers, withCluster } from './connect.ts';
import { formatColumns } from './format-columns.ts';
import { readRoute } from './sso-env.ts';
import { printResult, type Subcommand } from './subcommand.ts';

const SET_OPTIONS = {
  issuer: { type: 'string' },
  'client-id': { type: 'string' },
  'secret-stdin': { type: 'boolean' },
  label: { type: 'string' },
  require: { type: 'string', multiple: true },
  scope: { type: 'string', multiple: true },
  group: { type: 'string', multiple: true },
  env: { type: 'string' },
  'same-subjects': { type: 'boolean' },
} as const;
const OPTIONS = { ...CLUSTER_OPTIONS, ...SET_OPTIONS, off: { type: 'boolean' } } as const;
const CALL = { timeoutMs: 40_000 };
/** `set` and `check` wait for several requests to the provider, and a refresh may take minutes. */
const PROVIDER_CALL = { timeoutMs: 10 * MINUTE_MS };
const WITHOUT_OFFLINE_ACCESS =
  'Without offline_access, most providers give no lasting refresh token, so people must sign on every week or sooner. Allow that scope for the client, and run: mt trackerd sso set';

const LAPSES: Readonly<Record<LapseReason, string>> = {
  refused: 'the provider refuses it',
  not_admitted: 'it lacks a required claim',
  expired: 'no sign-on in time',
  not_linked: 'not linked in time',
};

type Flags = ReturnType<typeof parseOptions<typeof OPTIONS>>['values'];
type Output = readonly [json: object, lines: readonly string[]];
type Action = (cluster: AdminConnection) => Promise<Output>;

export const sso: Subcommand = {
  usage: CLUSTER_USAGE,
  summary: "let people sign on with their firm's account, at an OpenID Connect provider",
  verbs: {
    set: {
      usage:
        '--issuer URL --client-id ID --secret-stdin [--label TEXT] [--require CLAIM=VALUE]… [--scope NAME]… [--group GROUP=CLAIM=VALUE]… [--env FILE] [--same-subjects]',
      summary:
        'Tests the settings at the provider, and stores them. Omitted options stay. --label names the provider on the page. --require admits only people who have that claim; if it is repeated, all must hold. --scope requests a further scope. --env names a file with HTTPS_PROXY, NO_PROXY, or a private authority as RESTIC_CACERT. "" removes any of these three. --group makes a group follow a value of a required claim: whoever has the value is a member, and leaves with it. GROUP= stops that, and the people stay. With linked accounts, another issuer or client needs --same-subjects: your word that everybody keeps their subject.',
    },
    status: {
      usage: '',
      summary: "Shows the settings, any problem, each account's state and deadline, and the last refusals.",
    },
    check: { usage: 'USER', summary: 'Asks the provider about an account now: confirmed, lapsed or unknown.' },
    exempt: {
      usage: 'USER [--off]',
      summary: 'Lets an account keep its password and never lapse, as for a keeper or a script. --off ends that.',
    },
    off: { usage: '', summary: 'Removes the provider. It is refused while an account is linked or has lapsed.' },
  },
  async run(argv, env) {
    const { values, positionals } = parseOptions(argv, OPTIONS);
    const action = await chooseAction(positionals, values);
    const [json, lines] = await withCluster(values, env, action);
    printResult(values, json, lines.join('\n'));
  },
};

async function chooseAction([verb, name, ...more]: readonly string[], flags: Flags): Promise<Action> {
  const ofSet = Object.keys(SET_OPTIONS).find((flag) => flag in flags);
  if (ofSet && verb !== 'set') throw usage(`--${ofSet} is only for: sso set`);
  if (flags.off && verb !== 'exempt') throw usage('--off is only for: sso exempt');

  if (name === undefined) {
    if (verb === 'set') return set(await readSettings(flags));
    if (verb === 'status') return status;
    if (verb === 'off') return turnOff;
  } else if (more.length === 0) {
    if (verb === 'check') return check(requireId('user', name));
    if (verb === 'exempt') return exempt(requireId('user', name), { on: !flags.off });
  }
  throw usage('Say what to do: sso set, sso status, sso check USER, sso exempt USER or sso off');
}

async function readSettings(flags: Flags): Promise<Params<AdminApi, 'sso_set'>> {
  const given = {
    // Providers' consoles show the discovery document's address, and a pasted secret often has spaces around it.
    issuer: flags.issuer?.replace(/\/\.well-known\/openid-configuration$/, ''),
    client_id: flags['client-id'],
    secret: flags['secret-stdin'] && decodePassword(await buffer(process.stdin)).trim(),
    label: flags.label === undefined ? undefined : parseDisplayName(flags.label),
    requirements: flags.require && parseRequirements(flags.require),
    added_scopes: flags.scope && parseScopes(flags.scope),
    groups: flags.group?.map(parseGroup),
    route: flags.env === '' ? {} : flags.env && readRoute(flags.env),
    same_subjects: flags['same-subjects'] === true,
  };

  const present = Object.entries(given).filter(([, setting]) => setting !== undefined);
  const parsed = v.safeParse(adminApi.sso_set.params, Object.fromEntries(present));
  if (parsed.success) return parsed.output;
  // The issue's own message could quote the secret.
  const name = String(parsed.issues[0].path!.at(-1)!.key);
  throw usage(`The ${name.replace('_id', ' ID')} is empty or too long`);
}

function parseRequirements(options: readonly string[]): Requirement[] {
  if (options.length === 1 && options[0] === '') return [];
  if (options.length > REQUIREMENTS_MAX) throw usage(`--require can be given at most ${REQUIREMENTS_MAX} times`);
  return [...new Set(options)].map((option) => {
    // The value may contain "=", as a directory's name for a group does.
    const [, claim, value] = /^([^=]+)=(.+)$/.exec(option) ?? [];
    if (claim === undefined || value === undefined) throw usage('--require takes CLAIM=VALUE, such as groups=staff');
    return { claim, value };
  });
}

function parseGroup(option: string): { group_id: string; value: Requirement | null } {
  const [, group, claim, value] = /^([^=]+)=(?:([^=]+)=(.+))?$/.exec(option) ?? [];
  if (group === undefined)
    throw usage('--group takes GROUP=CLAIM=VALUE, such as sales=groups=sales, or GROUP= to stop');
  return { group_id: requireId('group', group), value: claim && value ? { claim, value } : null };
}

/** Providers' manuals list scopes with spaces or commas, so one option may have several. */
function parseScopes(options: readonly string[]): string[] {
  const scopes = [...new Set(options.flatMap((option) => option.match(/[^\s,]+/g) ?? []))];
  if (scopes.length > REQUIREMENTS_MAX) throw usage(`--scope takes at most ${REQUIREMENTS_MAX} scopes`);
  if (!scopes.every((scope) => v.is(scopeSchema, scope)))
    throw usage('--scope takes the name of a scope, such as roles');
  return scopes;
}

function set(settings: Params<AdminApi, 'sso_set'>): Action {
  return async (cluster) => {
    const { refused_scopes } = await cluster.call('sso_set', settings, PROVIDER_CALL);
    const [json, lines] = await status(cluster);
    const notes = [
      '',
      "An unlinked account must link by its deadline, on the server's page. For a keeper or a script: mt trackerd sso exempt <user_id>",
      'A sign-on satisfies --second-factor required, so require a second factor at the provider.',
    ];
    if (refused_scopes.length > 0)
      notes.push(`The provider refuses these scopes, so they are not requested: ${refused_scopes.join(' ')}`);
    if (refused_scopes.includes('offline_access')) notes.push(WITHOUT_OFFLINE_ACCESS);
    return [{ ...json, refused_scopes }, ['Single sign-on is set up.', ...lines, ...notes]];
  };
}

async function status(cluster: AdminConnection): Promise<Output> {
  const { provider } = await cluster.call('sso_settings', {}, CALL);
  const users = provider ? await listUsers(cluster) : [];
  const accounts = users.flatMap(({ user_id, sign_on }) => (sign_on ? { user_id, ...sign_on } : []));
  const inState = (wanted: SignOnStatus['state']) =>
    accounts.flatMap(({ state, ...account }) => (state === wanted ? account : []));
  const json = {
    ...(provider ?? { issuer: null, problem: null }),
    linked: inState('linked'),
    unlinked: inState('unlinked'),
    exempt: inState('exempt'),
    lapsed: inState('lapsed'),
  };
  if (!provider) return [json, ['There is no single sign-on. To set it up: mt help sign-on']];

  const lines = describeSettings(provider);
  const problems = new Map(provider.unconfirmed.map(({ user_id, problem }) => [user_id, problem]));
  const rows = accounts.map((account) => [
    account.user_id,
    account.state,
    account.identity ?? '',
    ...describeStanding(account, problems.get(account.user_id)),
  ]);
  if (rows.length > 0) lines.push('', formatColumns(['user', 'state', 'linked to', 'deadline', 'note'], rows));
  if (provider.groups.length > 0)
    lines.push('', formatColumns(['group', 'follows', 'people', 'note'], provider.groups.map(describeGroup)));
  if (provider.refusals.length > 0)
    lines.push(
      '',
      'The last refusals:',
      formatColumns(['time', 'during', 'user', 'cause'], provider.refusals.map(describeRefusal)),
    );
  return [json, lines];
}

function describeSettings(provider: ProviderStatus): string[] {
  const { issuer, client_id, label, requirements, scopes, redirect, proxy, problem, refusals } = provider;
  const lines = [
    `Issuer:            ${issuer}`,
    `Client ID:         ${client_id}`,
    `Redirect address:  ${redirect ?? 'none, since the cluster has no gateway'}`,
    `Label:             ${label}`,
    `Admitted:          ${requirements.map(requirementText).join(' and ') || 'everybody whom the provider signs on'}`,
  ];
  if (scopes) lines.push(`Scopes:            ${scopes.join(' ')}`);
  if (provider.has_authority) lines.push('Authority:         a private one, beside the usual ones');
  if (proxy) lines.push(`Proxy:             ${proxy}`);
  lines.push(`Problem:           ${problem ?? (refusals.length > 0 ? 'see the last refusals below' : 'none')}`);
  return lines;
}

/** @param problem why the account's token is unconfirmed, if it has one. */
function describeStanding(standing: SignOnStatus, problem = 'no refresh token'): [deadline: string, note: string] {
  const { state, deadline, is_checked, lapse } = standing;
  if (lapse) return ['', `since ${utcTextOf(lapse.at)}: ${LAPSES[lapse.reason]}`];
  const note = state === 'linked' && !is_checked ? `not checked: ${problem}` : '';
  return [deadline === null ? 'none' : utcTextOf(deadline), note];
}

function describeGroup({ group_id, value, people, missing, unlinked }: ProviderStatus['groups'][number]): string[] {
  const notes: string[] = [];
  if (missing.length > 0) notes.push(`stay without the value: ${missing.join(', ')}`);
  if (unlinked.length > 0) notes.push(`unlinked, so not checked: ${unlinked.join(', ')}`);
  return [group_id, printable(value), `${people}`, notes.join('; ')];
}

function describeRefusal({ at, during, user_id, problem }: Refusal): string[] {
  return [utcTextOf(at), during === 'check' ? 'check' : 'sign-on', user_id ?? '', problem];
}

function check(user_id: string): Action {
  return async (cluster) => {
    const { result, problem } = await cluster.call('sso_check', { user_id }, PROVIDER_CALL);
    const meaning = {
      confirmed: 'The provider has renewed its token',
      lapsed: 'It is logged out everywhere until it signs on again',
      unknown: problem,
    };
    return [{ user_id, result, problem }, [`${user_id}: ${result}. ${meaning[result]}.`]];
  };
}

function exempt(user_id: string, { on }: { on: boolean }): Action {
  return async (cluster) => {
    await cluster.call('sso_exempt', { user_id, on }, CALL);
    const text = on
      ? 'keeps its password, and never lapses.'
      : 'is not exempt now. For its deadline: mt trackerd sso status';
    return [{ user_id, exempt: on }, [`${user_id} ${text}`]];
  };
}

async function turnOff(cluster: AdminConnection): Promise<Output> {
  await cluster.call('sso_off', {}, CALL);
  return [{ issuer: null }, ['Single sign-on is off. You can delete its client at the provider.']];
}
