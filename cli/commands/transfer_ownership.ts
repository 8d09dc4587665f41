import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, userArg } from '../input/arguments.ts';

export default class TransferOwnership extends BaseCommand<'transfer_ownership'> {
  static override description =
    'Makes another member the owner of a group. Only the present owner can do this, and stays a member.';
  static override examples = ['mt transfer_ownership lab bob'];
  static override args = { group_id: groupArg, user_id: userArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP', 'NO_SUCH_MEMBER', 'NOT_OWNER'] as const;
  static override subject = 'GROUPS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(TransferOwnership);
    const group_id = requireId('group', args.group_id);
    const user_id = requireId('user', args.user_id);
    await this.rpc('transfer_ownership', { group_id, user_id });
    this.done({ group_id, user_id }, `${user_id} is now the owner of ${group_id}.`);
  }
}
