import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, pathArg, userArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class ChangePublisher extends BaseCommand<'change_publisher'> {
  static override description =
    'Hands a file over to another member. They can then publish new versions of it, restore and remove it. The owner, admins and the present publisher can do this.';
  static override examples = ['mt change_publisher lab node.tar bob'];
  static override args = { group_id: groupArg, file_name: pathArg, user_id: userArg };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_FILE',
    'NO_SUCH_MEMBER',
    'NOT_MEMBER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'FILES' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(ChangePublisher);
    const group_id = requireId('group', args.group_id);
    const { path, fileName: file_name } = await this.readPath(group_id, args.file_name);
    const user_id = requireId('user', args.user_id);
    await this.rpc('change_publisher', { group_id, file_name, user_id });
    this.done(
      { group_id, file_name, user_id },
      `${user_id} is now the publisher of ${escapeForTerminal(path)} in ${group_id}.`,
    );
  }
}
