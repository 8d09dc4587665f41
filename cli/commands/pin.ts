import * as Flags from '@oclif/core/flags';
import type { FolderRoot } from '../../codec/control/folder-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { SelectionCommand } from '../common/selection-command.ts';
import { withPathSuggestion } from '../input/near-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { formatAmount, formatSize } from '../render/numbers.ts';
import { selectionFlags } from '../render/selection-offer.ts';

export default class Pin extends SelectionCommand<'pin'> {
  static override description = `Keeps files or directories on this computer.

The command adds these paths to the folder's selection, and waits until their files are in the folder. From then on they sync. If they do not fit on the disk, nothing changes.

If the group has no folder on this computer, the command starts one in the top folder (mt top_folder). That folder syncs only these paths.

--timeout limits how long the command waits for a computer that has the files. It does not limit the transfer. After a timeout or Ctrl-C, the paths stay selected, and their files arrive later.`;
  static override examples = [
    'mt pin lab video/take1.mov',
    'mt pin lab data/2026 data/README.md',
    { description: 'To edit a file that you see in the drive:', command: 'mt pin ~/Drive/lab/plan.docx' },
  ];
  static override flags = { detach: Flags.boolean({ description: 'Do not wait for the files' }) };
  static override errors = [...SelectionCommand.errors, 'NO_SEEDERS', 'DISK_FULL'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Pin);
    const { group_id } = args;
    const { paths, shown } = await this.readPaths(group_id, args.path);
    const pin = (detach: boolean) =>
      this.rpc('pin', { group_id, paths, detach }, { unbounded: true })
        .catch(withPathSuggestion(this.rpc, group_id, paths))
        .catch((error: unknown) => Promise.reject(withFolderAdvice(error, group_id, paths)));
    const hadFolder = (await this.#folderOf(group_id)) !== undefined;
    if (process.stderr.isTTY && !flags.detach) {
      const { missing } = await pin(true);
      if (missing > 0) this.note(`Fetching ${formatSize(missing)}. After Ctrl-C it continues in the background.`);
    }
    const { files, size } = await pin(flags.detach);
    const started = !hadFolder && (await this.#folderOf(group_id));
    if (started) this.note(`${group_id} now has a folder with only that: ${escapeForTerminal(started.path)}`);
    const next = flags.detach ? `To wait for the files: mt wait ${group_id}` : 'Changes there now reach this computer.';
    this.done({ group_id, paths, files, size }, `Pinned ${shown}: ${formatAmount({ files, size })}. ${next}`);
  }

  async #folderOf(groupId: string): Promise<FolderRoot | undefined> {
    const { folders } = await this.rpc('list_folder_roots', {});
    return folders.find(({ group_id, mode }) => group_id === groupId && mode !== 'send');
  }
}

/** Advises a folder with only these paths where there is no top folder: the group may be far larger than this disk. */
function withFolderAdvice(error: unknown, groupId: string, paths: string[]): unknown {
  if (!isMtError(error, 'NO_SUCH_SHARE') || paths.includes('')) return error;
  const command = `mt sync ${groupId} <directory> ${selectionFlags({ only: paths, skip: [] })}`;
  return new MtError(error.code, error.reason, `To start a folder that syncs only what you named: ${command}`);
}
