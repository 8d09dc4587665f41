import * as Args from '@oclif/core/args';
import { BaseCommand } from '../base-command.ts';
import ListFiles from './list_files.ts';
import ListGroups from './list_groups.ts';

export default class Ls extends BaseCommand {
  static override description =
    'Lists all groups or the files of one group. Short for mt list_groups and mt list_files.';
  static override examples = ['mt ls', 'mt ls lab'];
  static override args = { group_id: Args.string({ ignoreStdin: true, description: 'The group' }) };
  static override flags = ListFiles.flags;
  static override errors = ListFiles.errors;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Ls);
    const command = args.group_id === undefined ? ListGroups : ListFiles;
    const meant = new command(this.argv, this.config);
    meant.signal = this.signal;
    await meant.execute();
  }
}
