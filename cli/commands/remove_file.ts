import { requireId } from '../../codec/ids.ts';
import { fileArgument } from '../../codec/system/shell-word.ts';
import { explicitGroupArg, pathArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class RemoveFile extends BaseCommand {
  static override description =
    'Removes a file from a group for everyone. The owner of the group and the publisher of the file can do this. It leaves the folders of those who keep or sync the group, and other copies stay on their disks. mt restore_file brings it back while somebody has one.';
  static override examples = ['mt remove_file lab node.tar'];
  static override args = { group_id: explicitGroupArg, file_name: pathArg };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_FILE',
    'NOT_MEMBER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(RemoveFile);
    const group_id = requireId('group', args.group_id);
    const { path, fileName: file_name } = await this.readPath(group_id, args.file_name);
    await this.ask('remove_file', { group_id, file_name });
    this.done(
      { group_id, file_name },
      `Removed ${escapeForTerminal(path)} from ${group_id} for everyone. To bring it back: mt restore_file ${group_id} ${fileArgument(path)}`,
    );
  }
}
