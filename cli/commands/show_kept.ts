import type { ControlApi } from '../../codec/control-api.ts';
import type { Result } from '../../codec/rpc.ts';
import { BaseCommand } from '../base-command.ts';
import { DAEMON_ERRORS } from '../error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { table } from '../render/table.ts';
import { formatSize } from '../render/units.ts';

type Kept = Result<ControlApi, 'show_kept'>['kept'][number];

export default class ShowKept extends BaseCommand {
  static override description = `Lists the groups that this computer keeps or syncs, and their state.

complete: everything is here. fetching: files are being transferred. full: there is no room for the rest. waiting: it is blocked, and the lines below the table say why.`;
  static override examples = ['mt show_kept', 'mt show_kept --json'];
  static override errors = [...DAEMON_ERRORS, 'NOT_LOGGED_IN'] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    await this.parseLine(ShowKept);
    const { kept } = await this.ask('show_kept', {});
    if (kept.length === 0) this.note('No group is kept here. Start with: mt keep <group_id> <directory>');
    const rows = kept.map((group) => [
      group.group_id,
      group.state,
      String(group.files),
      String(group.missing),
      roomOf(group),
      group.directory,
    ]);
    const numbers = ['files', 'missing', 'room'].map((right) => ({ right }));
    const columns = ['group', { left: 'state', whole: true }, ...numbers, { left: 'directory', spare: 1 }];
    this.answer({ kept }, () => [table(columns, rows), ...kept.flatMap(remarksOn)].join('\n'));
  }
}

/** `12.3 of 500.0 GB`: a common unit is shown once. */
function roomOf({ used, room }: Kept): string {
  if (room === null) return formatSize(used);
  const [taken, all] = [formatSize(used), formatSize(room)];
  const unit = all.slice(all.indexOf(' '));
  return `${taken.endsWith(unit) ? taken.slice(0, -unit.length) : taken} of ${all}`;
}

function remarksOn({ group_id, reason, troubles }: Kept): string[] {
  return [
    ...(reason === null ? [] : [`${group_id}: ${escapeForTerminal(reason)}.`.replace(/\.\.$/, '.')]),
    ...troubles.map(
      ({ file_name, message }) => `${group_id}, ${escapeForTerminal(file_name)}: ${escapeForTerminal(message)}`,
    ),
  ];
}
