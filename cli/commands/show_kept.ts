import { pathOfFileName } from '../../codec/group-path.ts';
import type { ControlResult } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { listTable } from '../render/table.ts';
import { formatSize } from '../render/units.ts';

type Kept = ControlResult<'show_kept'>['kept'][number];

export default class ShowKept extends BaseCommand<'show_kept'> {
  static override description =
    `Lists the groups that this computer keeps, and their state. With --json it lists the synced folders too.

complete: Every file is on this computer.

fetching: Files are being transferred.

full: There is no room for the remaining files.

waiting: The folder is blocked, and the lines below the table say why.`;
  static override examples = ['mt show_kept', 'mt show_kept --json'];
  static override errors = [...DAEMON_ERRORS, 'NOT_LOGGED_IN'] as const;

  override async run(): Promise<void> {
    await this.parseLine(ShowKept);
    const { kept: all } = await this.rpc('show_kept', {});
    const synced = (await this.folders()).flatMap(({ group_id, mode }) => (mode === 'two-way' ? group_id : []));
    const kept = all.filter(({ group_id }) => !synced.includes(group_id));
    if (all.length === 0) this.note('No group is kept here. Start with: mt keep <group_id> <directory>');
    if (synced.length > 0)
      this.note(`For the synced ${synced.length === 1 ? 'folder' : 'folders'} of ${synced.join(', ')}, see: mt sync`);
    const listing = listTable(kept, [
      { left: 'group', cell: (group) => group.group_id },
      { left: 'state', whole: true, cell: (group) => group.state },
      { right: 'files', cell: (group) => group.files },
      { right: 'missing', cell: (group) => group.missing },
      { right: 'room', cell: formatUsage },
      { left: 'directory', spare: 1, cell: (group) => group.directory },
    ]);
    this.printResult({ kept: all }, () => [listing, ...kept.flatMap(remarksOn)].join('\n'));
  }
}

/** Formats the used quota, with a common unit shown once: `12.3 of 500.0 GB`. */
function formatUsage({ used, room }: Kept): string {
  if (room === null) return formatSize(used);
  const taken = formatSize(used);
  const all = formatSize(room);
  const unit = all.slice(all.indexOf(' '));
  return `${taken.endsWith(unit) ? taken.slice(0, -unit.length) : taken} of ${all}`;
}

function remarksOn({ group_id, reason, troubles }: Kept): string[] {
  return [
    ...(reason === null ? [] : [`${group_id}: ${escapeForTerminal(reason)}.`.replace(/\.\.$/, '.')]),
    ...troubles.map(
      ({ file_name, message }) =>
        `${group_id}, ${escapeForTerminal(pathOfFileName(file_name))}: ${escapeForTerminal(message)}`,
    ),
  ];
}
