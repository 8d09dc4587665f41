import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { meansNoLimit, parseSize } from '../../codec/text/typed-size.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { topFolderText } from '../render/top-folder.ts';

export default class TopFolder extends BaseCommand {
  static override description =
    `Lets your team groups appear in one directory. Each gets a synced folder there, also those that you join later. Without arguments, it shows the top folder and the groups that wait.

A group waits if it is larger than 1 GiB, if it does not fit on the disk, or if somebody added you who may edit none of your other groups. mt sync with a directory accepts it.

A group that has or had a folder on this computer is left alone. Files in the top folder itself do not sync. If you move the top folder, run the command again with the new path.`;
  static override examples = [
    'mt top_folder ~/Acme',
    { description: 'Show the groups that wait:', command: 'mt top_folder' },
    { description: 'Let larger groups arrive unasked:', command: 'mt top_folder --ask-above 20G' },
  ];
  static override args = {
    directory: Args.string({ ignoreStdin: true, description: 'The directory; it is created if missing' }),
  };
  static override flags = {
    'ask-above': Flags.string({ description: 'Larger groups wait; "none" for no limit', helpValue: 'SIZE' }),
    off: Flags.boolean({ description: 'No more groups appear. The folders keep syncing' }),
  };
  static override errors = [...CHANGE_ERRORS, 'PATH_NOT_FOUND', 'PERMISSION', 'DISK_FULL'] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(TopFolder);
    const limit = flags['ask-above'];
    if (flags.off && (args.directory !== undefined || limit !== undefined))
      throw new MtError('USAGE', '--off takes neither a directory nor --ask-above');
    const change = {
      ...(flags.off && { path: null }),
      ...(args.directory !== undefined && { path: this.absolutePath(args.directory) }),
      ...(limit !== undefined && { ask_above: meansNoLimit(limit) ? null : parseSize('--ask-above', limit) }),
    };
    if (Object.keys(change).length === 0) {
      const shown = await this.rpc('show_top_folder', { is_current: true });
      return this.printResult(shown, () => topFolderText(shown));
    }
    const top = await this.rpc('set_top_folder', change, { unbounded: true });
    this.done(top, flags.off ? 'No more groups appear by themselves. Your folders keep syncing.' : topFolderText(top));
  }
}
