import * as Flags from '@oclif/core/flags';
import { BaseCommand } from '../base-command.ts';
import { READ_ERRORS } from '../error-sets.ts';
import { withGroupPath } from '../group-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { table } from '../render/table.ts';

export default class ShowShares extends BaseCommand {
  static override description = `Lists the files that you share from this daemon, and their state.

shared: all is well. pending: the trackers do not know about it yet. missing or changed: the file on the disk was moved, deleted or edited, so nobody can fetch it from you. damaged: some pieces are damaged; the others are still shared. not_shared: nobody is logged in.`;
  static override examples = [
    'mt show_shares',
    { description: 'Files that only this computer has:', command: 'mt show_shares --only-here' },
  ];
  static override flags = {
    'only-here': Flags.boolean({ description: 'Only files that no other computer has whole' }),
  };
  static override errors = READ_ERRORS;
  static override subject = 'FILES' as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(ShowShares);
    const isPart = flags['only-here'];
    const { shares } = await this.ask('show_shares', { ...(isPart && { only_here: true }) });
    const none = 'You share no files from here. Share one with: mt upload_file <path> <group_id>';
    if (shares.length === 0) this.note(isPart ? 'Somebody else has each of your files.' : none);
    const rows = shares.map((share) => [share.group_id, share.file_name, share.state, share.path]);
    const notes = shares.flatMap(({ file_name, note }) =>
      note === undefined ? [] : [`${escapeForTerminal(file_name)}: ${escapeForTerminal(note)}`],
    );
    this.answer({ shares: shares.map(withGroupPath) }, () =>
      [table(['group', 'file', { left: 'state', whole: true }, { left: 'path', spare: 1 }], rows), ...notes].join('\n'),
    );
  }
}
