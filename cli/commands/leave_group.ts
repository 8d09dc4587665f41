import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg } from '../input/arguments.ts';

export default class LeaveGroup extends BaseCommand {
  static override description = `Leaves a group, or withdraws your request to join it. Your shares in this group end.

If you own the group, the member who joined first becomes its owner. If you are the last member, the group ends.`;
  static override examples = ['mt leave_group lab'];
  static override args = { group_id: explicitGroupArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP', 'NOT_MEMBER'] as const;
  static override subject = 'GROUPS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(LeaveGroup);
    const group_id = requireId('group', args.group_id);
    await this.ask('leave_group', { group_id });
    this.done({ group_id }, `Left ${group_id}.`);
  }
}
