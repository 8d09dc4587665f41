import * as Flags from '@oclif/core/flags';
import type { TopFolderStatus } from '../../codec/control/top-folder-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { meansNoLimit, parseSize } from '../../codec/text/typed-size.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { optionalArg } from '../input/arguments.ts';
import { describeFinding, firstSyncWarnings } from '../render/first-sync.ts';
import { topFolderText } from '../render/top-folder.ts';

export default class TopFolder extends BaseCommand<'top_folder'> {
  static override description =
    `Lets your team groups appear in one directory, the top folder. Without arguments, it shows the top folder and the groups that wait.

Each team group gets a synced folder there, including the groups that you join later. You can rename those folders. A group that has or had a folder on this computer is left alone. Files directly in the top folder do not sync.

Some groups wait until you accept them, with mt sync and a directory. A group waits if it is larger than 1 GiB, or if it does not fit on the disk. It waits if the person who added you may edit none of your other groups. It also waits if the top folder already has a directory with its name, or a copy of its folder.

To move the top folder, use --move. If you move it to another disk by hand, its files can be deleted for everybody.`;
  static override examples = [
    'mt top_folder ~/Acme',
    { description: 'Show the groups that wait:', command: 'mt top_folder' },
    { description: 'Move it with its folders:', command: 'mt top_folder /mnt/data/Acme --move' },
    { description: 'Let larger groups arrive unasked:', command: 'mt top_folder --ask-above 20G' },
  ];
  static override args = {
    directory: optionalArg('The directory; it is created if missing'),
  };
  static override flags = {
    'ask-above': Flags.string({ description: 'Larger groups wait; "none" for no limit', helpValue: 'SIZE' }),
    move: Flags.boolean({ description: "Move the groups' folders to the directory, also on another disk" }),
    off: Flags.boolean({ description: 'No more groups appear. The folders keep syncing' }),
  };
  static override errors = [...CHANGE_ERRORS, 'PATH_NOT_FOUND', 'PERMISSION', 'DISK_FULL', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(TopFolder);
    const limit = flags['ask-above'];
    if (flags.off && (args.directory !== undefined || limit !== undefined))
      throw new MtError('USAGE', '--off takes neither a directory nor --ask-above');
    if (flags.move && args.directory === undefined)
      throw new MtError('USAGE', '--move needs a directory', 'For example: mt top_folder /mnt/data/Acme --move');

    const change: { move?: true; path?: string | null; ask_above?: number | null } = {};
    if (flags.move) change.move = true;
    if (flags.off) change.path = null;
    if (args.directory !== undefined) change.path = this.absolutePath(args.directory);
    if (limit !== undefined) change.ask_above = meansNoLimit(limit) ? null : parseSize('--ask-above', limit);

    if (Object.keys(change).length === 0) {
      const shown = await this.rpc('show_top_folder', { is_current: true });
      const text = await this.#describe(shown);
      return this.printResult(shown, () => text);
    }

    const top = await this.rpc('set_top_folder', change, { unbounded: true });
    this.done(
      top,
      flags.off ? 'No more groups appear by themselves. Your folders keep syncing.' : await this.#describe(top),
    );
    if (flags.move) this.note("Files that are in no group's folder have not been moved.");
  }

  async #describe(top: TopFolderStatus): Promise<string> {
    const comparisons = new Map<string, string[]>();
    for (const { group_id, directory } of this.globals.json ? [] : top.waiting)
      if (directory) comparisons.set(group_id, await this.#compare(group_id, directory.path));
    return topFolderText(top, comparisons);
  }

  /** Returns lines that compare a directory with a group, and count what syncing it would publish. */
  async #compare(group_id: string, path: string): Promise<string[]> {
    try {
      const { first } = await this.rpc('preview_sync', { group_id, path }, { unbounded: true });
      if (!first?.files) return [`${path} has no files to publish.`];
      const comparison = await this.rpc('compare_directory', { group_id, path }, { unbounded: true });
      const counts = comparison.findings.map((finding) => describeFinding(finding, comparison).title);
      const published = comparison.findings
        .filter(({ outcome }) => outcome === 'publish')
        .flatMap((finding) => describeFinding(finding, comparison).examples);
      const lines = [
        `Your files there: ${counts.join(', ')}.`,
        ...firstSyncWarnings(group_id, path, first, comparison),
      ];
      if (published.length === 0) return lines;
      return [
        ...lines,
        `To be published: ${published.join(', ')}.`,
        "Another computer's local ignore rules do not apply here, so move private files out first.",
      ];
    } catch (error) {
      if (!isMtError(error) || error.code === 'INTERRUPTED') throw error;
      return [`${path} could not be compared with the group. ${error.message}.`];
    }
  }
}
