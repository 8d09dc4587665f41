import type { ListCursor } from '../../codec/content/file-tree.ts';
import type { SizeRow } from '../../codec/control/space-api.ts';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { pagesOf } from '../../codec/pages.ts';
import { BaseCommand } from '../common/base-command.ts';
import { optionalArg } from '../input/arguments.ts';
import { withPathSuggestion } from '../input/near-paths.ts';
import { formatSize } from '../render/numbers.ts';
import { lastNameOf } from '../render/paths.ts';
import { type ListColumn, listTable } from '../render/table.ts';
import ListFiles, { howToAddFiles } from './list_files.ts';
import ListGroups from './list_groups.ts';

const COLUMNS: readonly ListColumn<SizeRow>[] = [
  { left: 'name', cell: ({ path, kind }) => lastNameOf(path) + { file: '', directory: '/', link: ' (link)' }[kind] },
  { right: 'size', cell: ({ kind, size }) => (kind === 'link' ? '' : formatSize(size)) },
  { right: 'files', spare: 1, cell: ({ kind, files }) => (kind === 'directory' ? (files ?? '-') : '') },
  { left: 'here', whole: true, cell: presenceOf },
  { right: 'copies', cell: ({ copies }) => copies ?? '-' },
];

export default class Ls extends BaseCommand<'ls'> {
  static override description = `Lists all groups, or one directory of a group with sizes and copies.

The copies of a file are the computers that have it, online or not. For a directory, the size and the number of files are totals. Its number of copies is the lowest of any file below it.

Without a group, this command is short for mt list_groups. With a group and no path, it shows the group's top directory at a terminal. In a pipe or with --json, it is then short for mt list_files.`;
  static override examples = [
    'mt ls',
    'mt ls lab',
    { description: 'What takes the space there, and what is on this computer:', command: 'mt ls lab Photos' },
  ];
  static override args = {
    group_id: optionalArg('The group'),
    path: optionalArg('A directory or a file; / is the top'),
  };
  static override flags = ListFiles.flags;
  static override errors = [...ListFiles.errors, 'INVALID_ARGUMENT', 'NO_SUCH_FILE', 'NO_SEEDERS'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Ls);
    if (args.path !== undefined) {
      if (flags.removed) throw new MtError('USAGE', '--removed takes no path', 'For example: mt ls lab --removed');
      return await this.#listDirectory(requireId('group', args.group_id!), args.path);
    }
    // Only a terminal gets the directory view: scripts rely on the released listing of all files.
    if (args.group_id !== undefined && process.stdout.isTTY && !flags.json && !flags.removed)
      return await this.#listDirectory(requireId('group', args.group_id), '/');
    const command = args.group_id === undefined ? ListGroups : ListFiles;
    const meant = new command(this.argv, this.config);
    meant.signal = this.signal;
    await meant.execute();
  }

  async #listDirectory(group_id: string, typed: string): Promise<void> {
    const { path } = await this.readPath(group_id, typed, { allowTop: true });
    const entries: SizeRow[] = [];
    const read = (cursor: ListCursor | null) =>
      this.rpc('list_sizes', { group_id, path, cursor }).catch(withPathSuggestion(this.rpc, group_id, [path]));
    for await (const page of pagesOf(read)) for (const entry of page.entries) entries.push(entry);
    if (entries.length === 0) this.note(path === '' ? howToAddFiles(group_id) : 'It is empty.');
    this.printResult({ entries }, () => listTable(entries, COLUMNS));
  }
}

function presenceOf({ here, files_here, files }: SizeRow): string {
  if (here) return 'yes';
  return files_here ? `${files_here} of ${files}` : 'no';
}
