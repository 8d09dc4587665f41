import * as Args from '@oclif/core/args';
import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg } from '../input/arguments.ts';
import { requireSnapshotName } from '../input/moment.ts';

export default class RemoveSnapshot extends BaseCommand<'remove_snapshot'> {
  static override description =
    'Removes a snapshot, so that its earlier versions expire like any others. Its maker, the owner and admins can do this.';
  static override examples = ['mt remove_snapshot lab submitted'];
  static override args = {
    group_id: explicitGroupArg,
    name: Args.string({ required: true, ignoreStdin: true, description: 'The snapshot' }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_SNAPSHOT',
    'NOT_MEMBER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(RemoveSnapshot);
    const params = { group_id: requireId('group', args.group_id), name: requireSnapshotName(args.name) };
    await this.rpc('remove_snapshot', params);
    this.done(params, `Removed the snapshot ${params.name} of ${params.group_id}.`);
  }
}
