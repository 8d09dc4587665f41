import * as Flags from '@oclif/core/flags';
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import { MtError, withCommand } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { countLines } from '../../codec/tracker/departure-text.ts';
import { BaseCommand } from '../common/base-command.ts';
import { chooseComputer, computersTable } from '../common/computers.ts';
import { MANAGER_ERRORS, MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { onlyCopiesLines, unpublishedHere, unpublishedWarnings } from '../common/only-copies.ts';
import { otherLoggedInComputers } from '../common/still-logged-in.ts';
import { retiredLinkLines } from '../common/suspended-links.ts';
import { optionalArg } from '../input/arguments.ts';
import {
  computerLabelOf,
  otherGroupsSentence,
  returnConditionText,
  revokedAppPasswordLines,
  THEFT_TEXT,
} from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';

const LATE_THEFT_HINT = 'If it is already retired or logged out, run: mt computers --stolen';
const THEFT_HINT = 'If that computer is lost or stolen, answer n and add --stolen.';

export default class Computers extends BaseCommand<'computers'> {
  static override description = `Lists your computers, or a group's, and retires one that is lost or gone.

The list includes browsers and app passwords.

Once a computer is retired, no command waits for it, and its copies no longer count. Retiring changes no file in the group, and erases nothing from the computer's disk. The command names the files whose newest version only that computer had. A new login on the computer undoes the retirement.

If you retire a computer of your own, it is also logged out.

The owner and admins can retire another member's computer from their group. That computer can then no longer read this group, but it keeps the member's other groups and their app passwords. To retire it from all groups, an operator runs mt operator forget.`;
  static override examples = [
    'mt computers',
    { description: 'Your laptop was reinstalled:', command: 'mt computers --forget old-laptop' },
    { description: 'It was lost or stolen:', command: 'mt computers --forget old-laptop --stolen' },
    { description: 'It was stolen, and is already retired:', command: 'mt computers --stolen' },
    { description: "Another member's, by its id:", command: 'mt computers lab --forget 3f9a01c2b7de' },
  ];
  static override args = {
    group_id: optionalArg('The computers of all members of this group'),
  };
  static override flags = {
    forget: Flags.string({ description: 'Retire the computer with this id or name', helpValue: 'COMPUTER' }),
    stolen: Flags.boolean({
      description:
        'For your own: also end your browser sessions, the invitations that you made or used, and what a thief may have made',
    }),
    yes: Flags.boolean({ description: 'Do not ask first' }),
  };
  static override errors = [...MEMBER_CHANGE_ERRORS, ...MANAGER_ERRORS, 'NO_SUCH_COMPUTER'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Computers);
    if (flags.stolen && flags.forget === undefined) return await this.#reportLateTheft(args.group_id, flags);

    const group_id = args.group_id === undefined ? null : requireId('group', args.group_id);
    const { computers } = await this.rpc('list_computers', { group_id });
    if (flags.forget === undefined)
      return this.printResult({ computers }, () =>
        computersTable(computers, { withUser: group_id !== null, withFolder: group_id !== null }),
      );

    const own = group_id === null ? computers : (await this.rpc('list_computers', { group_id: null })).computers;
    const listCommand = group_id === null ? 'mt computers' : `mt computers ${group_id}`;
    const hint = group_id === null ? "For another member's computer, name the group. " : '';
    const computer = chooseComputer(flags.forget, {
      listed: computers,
      own,
      listCommand,
      forgetCommand: `${listCommand} --forget`,
      hint,
      ifUnlisted: flags.stolen ? [LATE_THEFT_HINT] : [],
    });

    const { computer_id, user_id, name } = computer;
    const isOwn = own.some((row) => row.computer_id === computer_id);
    const shown = `${escapeForTerminal(computerLabelOf(computer))}${isOwn ? '' : ` of ${user_id}`}`;
    if (flags.stolen && !isOwn) throw notOwnComputerError(computer);

    if (computer.app_password && !flags.stolen) {
      const result = await this.rpc('forget_computer', { group_id, computer_id });
      return this.done({ computer_id, user_id, name, ...result }, `The app password ${shown} has ended.`);
    }

    const unpublished = (computer.this_computer && (await unpublishedHere(this.rpc))) || {};
    let previewed: readonly string[] = [];
    if (this.canAsk && !flags.yes && !computer.app_password) {
      const preview = await this.rpc('list_only_copies', { group_id, computer_id }, { unbounded: true });
      const inUse = computer.online ? [`${shown} is ${computer.this_computer ? 'this computer' : 'online now'}.`] : [];
      previewed = onlyCopiesLines(preview, computer);
      const effects = flags.stolen ? [THEFT_TEXT] : [];
      if (isOwn && !flags.stolen) effects.push(THEFT_HINT);
      await this.doubleCheck([...inUse, ...effects, ...unpublishedWarnings(unpublished), ...previewed], 'Retire it?');
    }

    const theft = flags.stolen ? await this.rpc('forget_stolen_computer', { computer_id }, { unbounded: true }) : null;
    const result = theft ?? (await this.rpc('forget_computer', { group_id, computer_id }, { unbounded: true }));

    const sentence = result.logged_out
      ? `Retired ${shown}, and logged it out. The files on its disk stay there.`
      : `Retired ${shown} from ${group_id}. It cannot read the group until ${returnConditionText(computer, `${user_id} logs in on it again`)}. The files on its disk stay there.`;
    const named = onlyCopiesLines(result, computer);
    const wasPreviewed = named.join() === previewed.join();
    const lines = wasPreviewed ? [sentence] : [sentence, ...named];
    if (!result.logged_out) lines.push(otherGroupsSentence(user_id, result.still_in));
    lines.push(...revokedAppPasswordLines(result.ended_app_passwords), ...retiredLinkLines(result.suspended_links));
    if (theft) lines.push(...theftLines(theft));
    this.done({ computer_id, user_id, name, still_in: [], ...result, ...unpublished }, lines.join('\n'));
    for (const warning of unpublishedWarnings(unpublished)) this.warning(warning, { isUrgent: true });
  }

  /**
   * Reports the theft of a computer that is no longer listed. It takes no name, because a mistyped one would look like
   * a retired computer's, and leave the thief logged in.
   */
  async #reportLateTheft(argument: string | undefined, { yes }: { yes?: boolean }): Promise<void> {
    const retireCommand = 'mt computers --forget NAME --stolen';
    if (argument !== undefined)
      throw new MtError('USAGE', 'Without --forget, --stolen takes no name', withCommand('Run: ', retireCommand));
    if (this.canAsk && !yes) await this.doubleCheck([THEFT_TEXT], 'Report the theft?');

    const result = await this.rpc('report_theft', {});
    const still_logged_in = (await otherLoggedInComputers(this.rpc))?.filter((row) => !row.app_password) ?? null;

    const lines = [
      'Reported the theft. No computer was retired.',
      ...revokedAppPasswordLines(result.ended_app_passwords),
      ...retiredLinkLines(result.suspended_links),
      ...theftLines(result),
    ];
    if (still_logged_in === null) {
      lines.push('Your computers could not be listed. Check that the stolen one is not logged in: mt computers');
    } else if (still_logged_in.length > 0) {
      lines.push(`These are still logged in. If the stolen one is among them, run: ${retireCommand}`);
      lines.push(computersTable(still_logged_in, { withUser: false, withFolder: false }));
    }
    this.done({ ...result, still_logged_in }, lines.join('\n'));
  }
}

function theftLines(theft: { ended_browsers: number; ended_invitations: number }): string[] {
  return [
    ...countLines([
      ['Browsers that are logged out', theft.ended_browsers],
      ['Invitations that have ended', theft.ended_invitations],
    ]),
    'Now change your password, because a login with it undoes the retirement: mt change_password',
  ];
}

function notOwnComputerError({ user_id, computer_id }: ComputerRow): MtError {
  return new MtError(
    'FORBIDDEN',
    `Only ${user_id} or an operator can report that computer as stolen`,
    withCommand(
      'Leave out --stolen to retire it from this group. Or an operator runs: ',
      `mt operator forget ${user_id} ${computer_id} --stolen`,
    ),
  );
}
