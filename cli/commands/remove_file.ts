import { isMtError, MtError, withCommand } from '../../codec/errors.ts';
import { fileArgument } from '../../codec/system/base/shell-word.ts';
import { entryAt } from '../client/folders.ts';
import { BaseCommand } from '../common/base-command.ts';
import { FILE_CHANGE_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg, pathArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { plural } from '../render/units.ts';

export default class RemoveFile extends BaseCommand<'remove_file'> {
  static override description =
    `Removes a file or a directory from a group for everyone. The owner, admins and the publisher can do this.

To name a directory, end its path with a slash.

The file disappears from the folders of everybody who keeps or syncs the group. Ignored files, and copies outside those folders, stay on the members' disks.

mt restore_file brings the file back while somebody has a copy. mt purge makes that impossible.`;
  static override examples = ['mt remove_file lab node.tar', 'mt remove_file lab node_modules/'];
  static override args = { group_id: explicitGroupArg, file_name: pathArg };
  static override errors = [...FILE_CHANGE_ERRORS, 'LOCKED'] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(RemoveFile);
    const { group_id } = args;
    const { path, fileName: file_name, isDirectory } = await this.readPath(group_id, args.file_name);
    const report = (more: { path?: string; files?: number }, what: string, typed: string): void =>
      this.done(
        { group_id, file_name, ...more },
        `Removed ${escapeForTerminal(what)} from ${group_id} for everyone. To bring it back: mt restore_file ${group_id} ${fileArgument(typed)}`,
      );

    try {
      // Also with a slash: a directory that was shared as one item is a file to the group.
      await this.rpc('remove_file', { group_id, file_name });
      report({}, path, path);
    } catch (error) {
      if (!isMtError(error, 'NO_SUCH_FILE') || (await entryAt(this.rpc, group_id, path))?.kind !== 'directory')
        throw error;
      if (!isDirectory) {
        const advice = withCommand(
          'To remove it with all its files, add a slash: ',
          `mt remove_file ${group_id} ${fileArgument(`${path}/`)}`,
        );
        throw new MtError('NO_SUCH_FILE', `"${path}" is a directory in ${group_id}`, advice);
      }

      const request = { group_id, path, timeout_ms: this.timeoutMs };
      const { files } = await this.rpc('remove_directory', request, { unbounded: true });
      report({ path, files }, `${path}/ (${plural(files, 'file')})`, `${path}/`);
    }
  }
}
