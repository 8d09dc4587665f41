import { SelectionCommand } from '../common/selection-command.ts';
import { withPathSuggestion } from '../input/near-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { freedText } from '../render/freed.ts';

export default class Free extends SelectionCommand<'free'> {
  static override description = `Frees the space of files or directories on this computer. They stay in the group.

The command removes these paths from the folder's selection. The other paths go on syncing. mt pin brings the files back.

A file leaves this disk only after another computer that syncs or keeps the group has confirmed its copy. The command warns if only one copy then remains.

A file stays on this disk if it is the last copy, is needed by a snapshot, or is unpublished, in use or ignored. The command names each such file, with the reason. The file leaves by itself once that reason is gone.`;
  static override examples = ['mt free lab video', 'mt free lab data/2024 data/2025'];

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Free);
    const { group_id } = args;
    const { paths } = await this.readPaths(group_id, args.path);
    const result = await this.rpc('free', { group_id, paths }, { unbounded: true }).catch(
      withPathSuggestion(this.rpc, group_id, paths),
    );
    const text = freedText(result).map(escapeForTerminal).join('\n');
    if (result.kept.length === 0) this.done(result, text);
    else this.printResult(result, () => text);
  }
}
