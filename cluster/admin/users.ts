// mt-trackerd users: lists the accounts and their sizes, adds or removes one, or helps a user to log in again. It needs the cluster key.

import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { AdminApi, IssuedCode } from '../../codec/cluster/admin-api.ts';
import { requireId, requirePassword } from '../../codec/ids.ts';
import { decodePassword } from '../../codec/text/typed-text.ts';
import type { Result } from '../../codec/wire/rpc.ts';
import { parseOptions, usage } from '../process/arguments.ts';
import { ADMIN_MS, CLUSTER_OPTIONS, CLUSTER_USAGE, listUsers, requireSecondFactors, withCluster } from './connect.ts';
import { inColumns } from './in-columns.ts';
import { storeCopiesText } from './store.ts';
import type { Subcommand } from './subcommand.ts';

/** 16 letters and digits: nobody guesses it, and it can be read out on the phone. */
const PASSWORD_BYTES = 10;

export const users: Subcommand = {
  usage: `list | add USER [--password-stdin] | remove USER | reset_password USER [--password-stdin] | reset_second_factor USER | login_code USER   ${CLUSTER_USAGE}`,
  summary: 'show all accounts, add one, remove one with all that is its own, or help its user to log in again',
  async run(argv, env) {
    const own = { 'password-stdin': { type: 'boolean' } } as const;
    const { values, positionals } = parseOptions(argv, { ...CLUSTER_OPTIONS, ...own });
    const [verb, name, ...more] = positionals;
    const json = values.json === true;
    const say = (answer: object, sentence: string) =>
      process.stdout.write(json ? `${JSON.stringify(answer)}\n` : `${sentence}\n`);
    const options = { timeoutMs: ADMIN_MS };
    if (more.length === 0 && verb === 'list' && name === undefined) {
      const rows = await withCluster(values, env, listUsers);
      return void say({ users: rows }, inColumns(HEAD, rows.map(inWords)));
    }
    if (more.length > 0 || name === undefined)
      throw usage(
        'Say what to do: users list, add USER, remove USER, reset_password USER, reset_second_factor USER, or login_code USER',
      );
    const user_id = requireId('user', name);
    if (verb === 'remove') {
      const copies = await withCluster(values, env, (cluster) => cluster.call('remove_user', { user_id }, options));
      return void say(
        { user_id, ...copies },
        `Removed ${user_id}. Sessions, shares, memberships and invitations have ended.${storeCopiesText(copies)}`,
      );
    }
    if (verb === 'reset_second_factor' || verb === 'login_code') {
      const issued = await withCluster(values, env, (cluster) => {
        requireSecondFactors(cluster);
        return cluster.call(verb, { user_id }, options);
      });
      const done =
        verb === 'login_code' ? '' : `${user_id} has no authenticator app now, and is logged out everywhere.\n`;
      return void say({ user_id, login_code: issued.code }, `${done}${user_id} logs in ${withCode(issued)}`);
    }
    if (verb !== 'add' && verb !== 'reset_password') throw usage(`users ${verb}: there is no such thing`);
    const isGiven = values['password-stdin'] === true;
    const password = isGiven
      ? requirePassword(decodePassword(await buffer(process.stdin)))
      : randomBytes(PASSWORD_BYTES).toString('hex').slice(0, 16);
    const method = verb === 'add' ? 'add_user' : verb;
    const params = { user_id, password, is_drawn: !isGiven };
    const { login_code, ...ended }: Ended = await withCluster(values, env, (cluster) =>
      cluster.call(method, params, options),
    );
    const next = `${user_id} ${verb === 'add' ? 'has an account now, and logs in' : 'is logged out everywhere, and logs in again'} ${login_code ? withCode(login_code) : `with: mt login ${user_id}`}`;
    say(
      { user_id, ...(!isGiven && { password }), ...ended, login_code: login_code?.code },
      [
        isGiven ? `The password of ${user_id} is set. ${next}` : `New password of ${user_id}: ${password}\n${next}`,
        ...describeEnded(ended),
      ].join('\n'),
    );
  },
};

type Ended = Result<AdminApi, 'reset_password'>;

function describeEnded({ ended_invitations, suspended_links }: Ended): string[] {
  return [
    ...(ended_invitations ? [`Invitations that have ended: ${ended_invitations}.`] : []),
    ...(suspended_links
      ? [`Links that are suspended: ${suspended_links}. mt link <group_id> lists them, and --resume resumes one.`]
      : []),
  ];
}

function withCode({ code, url }: IssuedCode): string {
  const inBrowser = url === null ? '' : `\nOr in a browser:\n  ${url}`;
  return `with the password and this login code, which works once, for a day:\n  mt join ${code}${inBrowser}`;
}

const HEAD = ['user', 'groups', 'files', 'metadata', 'last seen'];

function inWords(row: {
  user_id: string;
  groups: number;
  files: number;
  metadata_bytes: number;
  last_seen: number | null;
}) {
  const seen = row.last_seen === null ? 'never' : new Date(row.last_seen).toISOString().slice(0, 16).replace('T', ' ');
  return [row.user_id, `${row.groups}`, `${row.files}`, `${Math.ceil(row.metadata_bytes / 1024)} KiB`, seen];
}
