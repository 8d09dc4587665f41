import * as Flags from '@oclif/core/flags';
import * as v from 'valibot';
import { MtError, withCommand } from '../../codec/errors.ts';
import { idSchema, requireId } from '../../codec/ids.ts';
import { displayNameProblem, normalizeDisplayName } from '../../codec/text/display-name.ts';
import { proposedId } from '../../codec/text/proposed-id.ts';
import { followWarnings } from '../../codec/tracker/following-text.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { followedLines, readFollow } from '../common/following.ts';
import { nextFolderLines } from '../common/next-folder.ts';
import { requiredArg } from '../input/arguments.ts';
import { additionLines } from '../render/additions.ts';
import { quoteForShell } from '../render/quoted.ts';

export default class CreateGroup extends BaseCommand<'create_group'> {
  static override description = `Creates a group. You become its owner and its first member.

With --team, the group is set up for a shared folder: every member may edit every file, and hidden files sync too. The server stores it, unless you add --no-store. Without --team, only a file's publisher, the owner and admins may change the file.`;
  static override examples = [
    'mt create_group lab',
    { description: 'For a shared folder:', command: 'mt create_group lab --team' },
  ];
  static override args = { group_id: requiredArg('The group') };
  static override flags = {
    team: Flags.boolean({ description: 'Let every member edit, and sync hidden files' }),
    'no-store': Flags.boolean({ description: 'Keep a team group off the server' }),
    from: Flags.string({
      description: 'Start with the people of this group, as mt add_member --from adds them',
      helpValue: 'GROUP',
    }),
    follow: Flags.boolean({ description: 'With --from: follow that group, as mt add_member --follow does' }),
    yes: Flags.boolean({ description: 'With --follow: do not ask' }),
  };
  static override errors = [
    ...MEMBER_CHANGE_ERRORS,
    'GROUP_EXISTS',
    'FORBIDDEN',
    'TOO_LARGE',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(CreateGroup);
    const group_id = requireNewId(args.group_id);
    const following = readFollow(group_id, [], flags);
    if (following) {
      const plan = await this.rpc('follow_group', { ...following, dry_run: true, is_new: true });
      // Whether the server stores the group is known only once it exists.
      await this.confirm(followWarnings({ ...plan, is_stored: true }, following), `Create ${group_id}?`);
    }

    const { people } = await this.rpc('create_group', {
      group_id,
      ...(flags.team && { team: true }),
      ...(flags['no-store'] && { store: false }),
      ...(flags.from !== undefined && !following && { from: requireId('group', flags.from) }),
    });
    const followed = following && (await this.rpc('follow_group', { ...following, yes: true }));
    const next = flags.team ? await nextFolderLines(flags.json ? null : this.rpc, [group_id]) : [];
    const lines = [
      `Created ${flags.team ? 'team ' : ''}group ${group_id}.`,
      ...(people ? additionLines(people) : []),
      ...(followed ? followedLines(following, followed) : []),
      ...next,
    ];
    this.done({ group_id, ...(people && { people }), ...(followed && { following: followed }) }, lines.join('\n'));
    if (followed?.is_stored === false) this.warning(followWarnings(followed, following!).at(-1)!);
  }
}

/**
 * Validates a new group's id.
 * @throws MtError INVALID_NAME, which for a text like "Human Resources" explains how to set it as the display name.
 */
function requireNewId(typed: string): string {
  const name = normalizeDisplayName(typed);
  if (v.is(idSchema, typed) || !/[ \P{ASCII}]/u.test(name) || displayNameProblem(name) !== null)
    return requireId('group', typed);
  const id = proposedId(name, []);
  throw new MtError(
    'INVALID_NAME',
    `"${name}" cannot be the id of a group`,
    withCommand(
      `Create it as ${id}, and then give it that name: `,
      `mt display_name ${quoteForShell(name)} --group ${id}`,
    ),
  );
}
