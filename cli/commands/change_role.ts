import * as Args from '@oclif/core/args';
import { requireId } from '../../codec/ids.ts';
import { groupArg, userArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';

export default class ChangeRole extends BaseCommand {
  static override description = `Makes a member a reader, or a reader a member. Only the owner can do this.

A reader lists, fetches and seeds the group's files, and changes nothing. What a reader edits in a folder stays on that computer.`;
  static override examples = ['mt change_role lab bob reader'];
  static override args = {
    group_id: groupArg,
    user_id: userArg,
    role: Args.string({
      required: true,
      ignoreStdin: true,
      options: ['reader', 'member'],
      description: 'The new role',
    }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_MEMBER',
    'NOT_OWNER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'GROUPS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(ChangeRole);
    const group_id = requireId('group', args.group_id);
    const user_id = requireId('user', args.user_id);
    const role = args.role === 'reader' ? 'reader' : 'member';
    await this.ask('change_role', { group_id, user_id, role });
    this.done({ group_id, user_id, role }, `${user_id} is now a ${role} of ${group_id}.`);
  }
}
