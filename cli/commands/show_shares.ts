import * as Flags from '@oclif/core/flags';
import { pathOfFileName } from '../../codec/group-path.ts';
import { withoutSyncedFiles } from '../client/folders.ts';
import { BaseCommand } from '../common/base-command.ts';
import { READ_ERRORS } from '../common/error-sets.ts';
import { withGroupPath } from '../input/group-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { withSlashes } from '../render/paths.ts';
import { table } from '../render/table.ts';

export default class ShowShares extends BaseCommand<'show_shares'> {
  static override description = `Lists the single files that you share from this computer, and their state.

The files of a synced folder are listed only if they are damaged, or if you add --only-here or --json.

shared: Other members can fetch the file.

pending: The trackers do not know about the file yet.

missing, changed: The file on the disk was moved, deleted or edited, so nobody can fetch it from you.

damaged: Some pieces are damaged. The other pieces are still shared.

not_shared: Nobody is logged in.`;
  static override examples = [
    'mt show_shares',
    { description: 'Files that only this computer has:', command: 'mt show_shares --only-here' },
  ];
  static override flags = {
    'only-here': Flags.boolean({ description: 'Only files without a complete copy on another computer' }),
  };
  static override errors = READ_ERRORS;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(ShowShares);
    const isPart = flags['only-here'];
    const { shares } = await this.rpc('show_shares', { ...(isPart && { only_here: true }) });
    const listed = isPart ? shares : withoutSyncedFiles(shares, await this.folders());
    const none = 'You share no files from here. Share one with: mt upload_file <path> <group_id>';
    if (shares.length === 0) this.note(isPart ? 'Somebody else has each of your files.' : none);
    if (listed.length < shares.length) this.note('For the files of synced folders, see: mt sync');
    const rows = listed.map((share) => [share.group_id, pathOfFileName(share.file_name), share.state, share.path]);
    const notes = listed.flatMap(({ file_name, note }) =>
      note === undefined ? [] : [escapeForTerminal(`${pathOfFileName(file_name)}: ${withSlashes(note)}`)],
    );
    this.printResult({ shares: shares.map(withGroupPath) }, () =>
      [table(['group', 'file', { left: 'state', whole: true }, { left: 'path', spare: 1 }], rows), ...notes].join('\n'),
    );
  }
}
