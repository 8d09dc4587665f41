// mt-trackerd users: lists the accounts, adds, suspends or removes one, helps a user to log in again, and gives the
// operator's role. It needs the cluster key.

import { buffer } from 'node:stream/consumers';
import { generatePassword } from '../../codec/auth/generated-password.ts';
import type { AdminApi, IssuedLoginCode } from '../../codec/cluster/admin-api.ts';
import { MtError } from '../../codec/errors.ts';
import { printable, requireId, requirePassword } from '../../codec/ids.ts';
import { decodePassword } from '../../codec/text/typed-text.ts';
import { authenticatorReminder, removalLines, suspensionLines } from '../../codec/tracker/departure-text.ts';
import { alsoLines } from '../../codec/tracker/following-text.ts';
import { guestChangeLine, guestNames, withGuestMark } from '../../codec/tracker/guest-text.ts';
import { lossLines } from '../../codec/tracker/loss-text.ts';
import type { Params, Result } from '../../codec/wire/rpc.ts';
import { parseOptions, usage } from '../process/arguments.ts';
import { utcTextOf } from '../state/model/clock.ts';
import { CLUSTER_OPTIONS, CLUSTER_USAGE, callCluster, listUsers, withCluster } from './connect.ts';
import { formatColumns } from './format-columns.ts';
import { confirmNewValue } from './guessed-action.ts';
import { confirm } from './questions.ts';
import { storeCopiesText } from './store.ts';
import { printResult, type Subcommand } from './subcommand.ts';

const OWN = {
  'password-stdin': { type: 'boolean' },
  successor: { type: 'string' },
  'dry-run': { type: 'boolean' },
  off: { type: 'boolean' },
  yes: { type: 'boolean' },
} as const;
/** The verbs to which each flag belongs. If other verbs ignored it, `suspend --dry-run` would really suspend. */
const VERBS_OF_FLAG = { successor: ['remove'], 'dry-run': ['remove'], yes: ['remove'], off: ['operator', 'guest'] };

interface Request {
  readonly user_id: string;
  readonly flags: {
    readonly [F in keyof typeof OWN | 'json']?: (F extends 'successor' ? string : boolean) | undefined;
  };
  readonly call: <M extends keyof AdminApi>(method: M, params: Params<AdminApi, M>) => Promise<Result<AdminApi, M>>;
}

/** A verb's output: its JSON fields besides `user_id`, and its text lines. */
type VerbOutput = readonly [json: object, lines: readonly string[]];

const VERBS: Readonly<Record<string, (request: Request) => Promise<VerbOutput>>> = {
  add: (request) => setPassword(request, 'add_user'),
  reset_password: (request) => setPassword(request, 'reset_password'),

  async reset_second_factor({ user_id, call }) {
    const issued = await call('reset_second_factor', { user_id });
    const done = `${user_id} has no authenticator app now, and is logged out everywhere.`;
    return [{ login_code: issued.code }, [done, `${user_id} logs in ${howToLogIn(user_id, issued)}`]];
  },

  async login_code({ user_id, call }) {
    const issued = await call('login_code', { user_id });
    return [{ login_code: issued.code }, [`${user_id} logs in ${howToLogIn(user_id, issued)}`]];
  },

  async operator({ user_id, flags, call }) {
    const { app, login_code: issued } = await call('set_operator', { user_id, on: !flags.off });
    if (issued === undefined) return [{ operator: false }, [`${user_id} is no operator now.`]];
    const next = app
      ? `Its authenticator app counts. On a new computer, ${user_id} can log in`
      : `The role needs an authenticator app. To set one up, ${user_id} first logs out if logged in (mt logout, or on the page), and then logs in`;
    return [
      { operator: true, app, login_code: issued.code, url: issued.url },
      [`${user_id} is an operator.`, `${next} ${howToLogIn(user_id, issued)}`],
    ];
  },

  async guest({ user_id, flags, call }) {
    const plan = await call('set_guest', { user_id, on: !flags.off });
    return [
      { guest: !flags.off, ...plan },
      [guestChangeLine(user_id, !flags.off), ...alsoLines(plan), ...lossLines(plan)],
    ];
  },

  async suspend({ user_id, call }) {
    const plan = await call('suspend_user', { user_id });
    const ofServer = plan.logs_out_server
      ? ["The server's own daemon was among them, so its folders have stopped."]
      : [];
    return [plan, [`Suspended ${user_id}.`, ...suspensionLines(plan), ...ofServer]];
  },

  async resume({ user_id, call }) {
    const { login_code, signs_on } = await call('resume_user', { user_id });
    if (signs_on) return [{}, [`${user_id} logs in again by signing on at the server's page.`]];
    return [{ login_code: login_code?.code }, [`${user_id} logs in again ${howToLogIn(user_id, login_code)}`]];
  },

  async remove({ user_id, flags, call }) {
    const removal = {
      user_id,
      ...(flags.successor !== undefined && { successor: requireId('user', flags.successor) }),
    };
    const plan = await call('remove_user', { ...removal, dry_run: true });
    if (flags['dry-run']) return [plan, [`If ${user_id} is removed:`, ...removalLines(user_id, plan)]];

    const ending = (plan.groups ?? []).filter(({ ends }) => ends);
    if (ending.length > 0) await confirm(describeEndingGroups(user_id, ending), { text: `Remove ${user_id}?` }, flags);
    const result = await call('remove_user', { ...removal, ...((flags.yes || ending.length > 0) && { yes: true }) });
    const lines = removalLines(user_id, result);
    const done = `Removed ${user_id}. Sessions, shares, memberships and invitations have ended.`;
    return [result, [done + storeCopiesText({ ...result, losses: undefined }), ...lines]];
  },
};

export const users: Subcommand = {
  usage: CLUSTER_USAGE,
  summary: "show, add, suspend or remove accounts, help a user to log in again, or give the operator's role",
  verbs: {
    list: { usage: '', summary: 'Lists all accounts.' },
    add: {
      usage: 'USER [--password-stdin]',
      summary:
        'Creates an account without an invitation. Without --password-stdin, it prints a generated password once.',
    },
    suspend: {
      usage: 'USER',
      summary:
        "Stops the account's logins, transfers, app passwords, invitations and links. It stays in its groups, and no file is deleted.",
    },
    resume: { usage: 'USER', summary: 'Lets a suspended account log in again.' },
    remove: {
      usage: 'USER [--successor USER] [--dry-run] [--yes]',
      summary:
        'Removes an account for good. The successor gets the groups that it owns. --dry-run only shows what would end. If a group would end, it asks. Without a terminal, that needs --yes.',
    },
    reset_password: {
      usage: 'USER [--password-stdin]',
      summary:
        'Sets a new password, and logs the account out everywhere. It ends its app passwords and invitations, and suspends its links that show later content or take uploads. Its authenticator app stays.',
    },
    reset_second_factor: {
      usage: 'USER',
      summary:
        'Removes the app, the recovery codes and the app passwords, logs the account out everywhere, and prints a login code. The password stays.',
    },
    login_code: { usage: 'USER', summary: "Prints a code that replaces the app's code at one login. It ends nothing." },
    operator: {
      usage: 'USER [--off]',
      summary: "Gives the operator's role, and prints a login code. --off takes the role away.",
    },
    guest: { usage: 'USER [--off]', summary: 'Limits the account to its own groups. --off gives it a full account.' },
  },
  async run(argv, env) {
    const { values, positionals } = parseOptions(argv, { ...CLUSTER_OPTIONS, ...OWN });
    const [verb = '', name, ...more] = positionals;
    for (const [flag, verbs] of Object.entries(VERBS_OF_FLAG)) {
      if (flag in values && !verbs.includes(verb))
        throw usage(`--${flag} is only for: users ${verbs.join(', users ')}`);
    }

    if (verb === 'list' && name === undefined) {
      const rows = await withCluster(values, env, listUsers);
      return printResult(values, { users: rows }, formatColumns(HEAD, rows.map(formatUserRow)));
    }

    if (verb !== '' && verb !== 'list' && !Object.hasOwn(VERBS, verb)) throw unknownVerb(verb);
    if (more.length > 0 || name === undefined || !Object.hasOwn(VERBS, verb))
      throw usage(`Say what to do: users list, or one of these with a user's name: ${Object.keys(VERBS).join(', ')}`);
    const user_id = requireId('user', name);
    if (verb === 'add') {
      await confirmNewValue(name, {
        subcommand: 'users add',
        meaning: 'the name of a new account',
        query: 'mt trackerd users list',
        json: values.json,
      });
    }

    const call: Request['call'] = (method, params) => callCluster(values, env, method, params);
    const [json, lines] = await VERBS[verb]!({ user_id, flags: values, call });
    printResult(values, { user_id, ...json }, lines.join('\n'));
  },
};

function describeEndingGroups(
  userId: string,
  groups: readonly { readonly group_id: string; readonly guests?: readonly string[] | undefined }[],
): string {
  const names = groups.map(({ group_id }) => group_id).join(', ');
  const guests = [...new Set(groups.flatMap((group) => group.guests ?? []))];
  const sentences = [`Removing ${userId} ends these groups, with their Trash and history: ${names}.`];
  if (guests.length > 0) sentences.push(`Guests who lose access: ${guestNames(guests)}.`);
  sentences.push('To keep the groups, name a new owner with --successor USER.');
  return sentences.join(' ');
}

function unknownVerb(word: string): MtError {
  const all = ['list', ...Object.keys(VERBS)];
  const near = all.filter((verb) => verb.split('_')[0] === word.split(/[-_]/)[0]);
  const choice = (near.length > 0 ? near : all).join(', ');
  return new MtError('USAGE', `users has no action "${printable(word)}"`, `Choose one of: ${choice}`);
}

async function setPassword(
  { user_id, flags, call }: Request,
  method: 'add_user' | 'reset_password',
): Promise<VerbOutput> {
  const is_drawn = flags['password-stdin'] !== true;
  const password = is_drawn ? generatePassword() : requirePassword(decodePassword(await buffer(process.stdin)));
  const result: Result<AdminApi, 'reset_password'> = await call(method, { user_id, password, is_drawn });
  const { login_code, ...ended } = result;

  const state =
    method === 'add_user' ? 'has an account now, and logs in' : 'is logged out everywhere, and logs in again';
  const next = `${user_id} ${state} ${howToLogIn(user_id, login_code)}`;
  const lines = [
    is_drawn
      ? `New password of ${user_id}: ${password}\nIt works for a week. ${next}`
      : `The password of ${user_id} is set. ${next}`,
  ];
  if (method === 'reset_password' && !login_code)
    lines.push(authenticatorReminder(`mt trackerd users reset_second_factor ${user_id}`));
  if (ended.unlinked) lines.push(`${user_id} is no longer linked to the sign-on provider.`);
  if (ended.link_by) lines.push(`The account lapses unless it is linked by ${utcTextOf(ended.link_by)}.`);
  if (ended.ended_invitations) lines.push(`Invitations that have ended: ${ended.ended_invitations}.`);
  if (ended.suspended_links)
    lines.push(
      `Links that are suspended: ${ended.suspended_links}. mt link <group_id> lists them, and --resume resumes one.`,
    );
  return [{ ...(is_drawn && { password }), ...ended, login_code: login_code?.code }, lines];
}

function howToLogIn(userId: string, issued: IssuedLoginCode | undefined): string {
  if (issued === undefined) return `with: mt login ${userId}`;
  if (issued.signs_on)
    return `by opening this login code in a browser, and signing on. It works once, for a day:\n  ${issued.url ?? issued.code}`;
  const inBrowser = issued.url === null ? '' : `\nOr in a browser:\n  ${issued.url}`;
  return `with the password and this login code, which works once, for a day:\n  mt join ${issued.code}${inBrowser}`;
}

const HEAD = ['user', 'groups owned', 'files', 'metadata', 'last seen'];

function formatUserRow(row: Result<AdminApi, 'users'>['users'][number]): string[] {
  const seen = row.last_seen === null ? 'never' : new Date(row.last_seen).toISOString().slice(0, 16).replace('T', ' ');
  return [
    withGuestMark(row.user_id, row.guest) + (row.suspended_at ? ' (suspended)' : ''),
    `${row.groups}`,
    `${row.files}`,
    `${Math.ceil(row.metadata_bytes / 1024)} KiB`,
    seen,
  ];
}
