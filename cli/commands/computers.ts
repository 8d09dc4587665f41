import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import { MtError } from '../../codec/errors.ts';
import { printable, requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { onlyCopiesLines } from '../common/only-copies.ts';
import { retiredLinkLines } from '../common/suspended-links.ts';
import { describeAppPassword, endedAppPasswordLines, nameOf, presenceOf, untilReturn } from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { table } from '../render/table.ts';
import { formatTime } from '../render/units.ts';

export default class Computers extends BaseCommand {
  static override description = `Lists your computers, or a group's, and retires one that is lost or gone.

Browsers and app passwords are listed too. Nobody waits for a retired computer or counts its copies. No file changes or leaves the group because of that, and the files whose newest version only that computer had are named. A new login on it undoes the retirement.

Your own computer is also logged out. The owner and admins can retire another member's computer from their group, which it then cannot read. Nothing is erased from its disk.`;
  static override examples = [
    'mt computers',
    { description: 'Your laptop was lost or reinstalled:', command: 'mt computers --forget old-laptop' },
    { description: "Another member's, by its id:", command: 'mt computers lab --forget 3f9a01c2b7de' },
  ];
  static override args = {
    group_id: Args.string({ ignoreStdin: true, description: 'The computers of all members of this group' }),
  };
  static override flags = {
    forget: Flags.string({ description: 'Retire the computer with this id or name', helpValue: 'COMPUTER' }),
    yes: Flags.boolean({ description: 'Do not ask first' }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_COMPUTER',
    'NOT_MEMBER',
    'NOT_OWNER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'ACCOUNT' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Computers);
    const group_id = args.group_id === undefined ? null : requireId('group', args.group_id);
    const { computers } = await this.ask('list_computers', { group_id });
    if (flags.forget === undefined) return this.answer({ computers }, () => tableOf(computers, group_id !== null));
    const own = group_id === null ? computers : (await this.ask('list_computers', { group_id: null })).computers;
    const computer = choose(flags.forget, group_id, computers, own);
    const { computer_id, user_id, name } = computer;
    const isOwn = own.some((one) => one.computer_id === computer_id);
    const shown = `${escapeForTerminal(nameOf(computer))}${isOwn ? '' : ` of ${user_id}`}`;
    if (computer.app_password) {
      const result = await this.ask('forget_computer', { group_id, computer_id });
      return this.done({ computer_id, user_id, name, ...result }, `The app password ${shown} has ended.`);
    }
    let previewed: readonly string[] = [];
    if (this.isAtTerminal && !flags.yes) {
      const { only_copies } = await this.ask('list_only_copies', { group_id, computer_id }, { unbounded: true });
      const inUse = computer.online ? [`${shown} is ${computer.this_computer ? 'this computer' : 'online now'}.`] : [];
      previewed = onlyCopiesLines(only_copies, computer);
      await this.confirm([...inUse, ...previewed], 'Retire it?', { mayAsk: true });
    }
    const result = await this.ask('forget_computer', { group_id, computer_id }, { unbounded: true });
    const sentence = result.logged_out
      ? `Retired ${shown}, and logged it out. The files on its disk stay there.`
      : `Retired ${shown} from ${group_id}. It cannot read the group until ${untilReturn(computer, `${user_id} logs in on it again`)}. The files on its disk stay there.`;
    const named = onlyCopiesLines(result.only_copies, computer);
    const lines = [
      sentence,
      ...(named.join() === previewed.join() ? [] : named),
      ...endedAppPasswordLines(result.ended_app_passwords),
      ...retiredLinkLines(result.suspended_links),
    ];
    this.done({ computer_id, user_id, name, ...result }, lines.join('\n'));
  }
}

function tableOf(computers: readonly ComputerRow[], isOfGroup: boolean): string {
  const hasApps = computers.some(({ app_password }) => app_password);
  const rows = computers.map((one) => [
    one.computer_id,
    ...(isOfGroup ? [one.store ? '(the server)' : one.user_id] : []),
    one.name || '-',
    one.this_computer ? 'this one' : presenceOf(one),
    ...(isOfGroup ? [one.status?.replaceAll('_', ' ') ?? '-'] : []),
    one.online || one.last_seen === 0 ? '-' : formatTime(one.last_seen),
    ...(hasApps ? [accessOf(one)] : []),
  ]);
  const columns = [
    { left: 'computer', whole: true },
    ...(isOfGroup ? ['user'] : []),
    'name',
    { left: 'state', whole: true },
    ...(isOfGroup ? [{ left: 'folder', whole: true, spare: 1 }] : []),
    { left: 'last seen', whole: true, spare: 2 },
    ...(hasApps ? ['access'] : []),
  ];
  return table(columns, rows);
}

function accessOf(computer: ComputerRow): string {
  const end = computer.app_password?.expires_at;
  return `${describeAppPassword(computer) || '-'}${end ? ` until ${formatTime(end)}` : ''}`;
}

/** Ids go before names, since a computer chooses its own name. @throws MtError NO_SUCH_COMPUTER, INVALID_ARGUMENT */
function choose(
  typed: string,
  groupId: string | null,
  listed: readonly ComputerRow[],
  own: readonly ComputerRow[],
): ComputerRow {
  const wanted = typed.trim().normalize().toLowerCase();
  const byId = [...listed, ...own].find(({ computer_id }) => computer_id === wanted);
  const named = listed.filter(({ name }) => name !== '' && name.normalize().toLowerCase() === wanted);
  if (byId || named.length === 1) return byId ?? named[0]!;
  const command = groupId === null ? 'mt computers' : `mt computers ${groupId}`;
  if (named.length === 0) {
    const others = groupId === null ? "For another member's computer, name the group. " : '';
    throw new MtError(
      'NO_SUCH_COMPUTER',
      `No computer has the id or name "${printable(typed)}"`,
      `${others}List them with: ${command}`,
    );
  }
  const choices = named.map((one) => {
    const seen = one.this_computer ? 'this computer' : one.online ? 'online' : `last seen ${formatTime(one.last_seen)}`;
    return `  ${command} --forget ${one.computer_id}  # ${one.user_id}, ${seen}`;
  });
  throw new MtError(
    'INVALID_ARGUMENT',
    `${named.length} computers have the name "${printable(typed)}"`,
    ['Name one by its id:', ...choices].join('\n'),
  );
}
