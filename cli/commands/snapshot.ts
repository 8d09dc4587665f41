import * as Args from '@oclif/core/args';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { REVISION_OR_AGE, requireSnapshotName } from '../input/moment.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { snapshotNotes, snapshotWarnings } from '../render/snapshot-gaps.ts';
import { formatSize, plural } from '../render/units.ts';

export default class Snapshot extends BaseCommand<'snapshot'> {
  static override description =
    `Names the group's files as they are now. The members' computers retain these versions for as long as the snapshot exists.

It first publishes what was saved in this computer's folder, for up to 10 seconds or a longer --timeout. It names what is still unpublished or ignored. An edit in place destroys the editor's own copy of a version: another computer must have received it.`;
  static override examples = ['mt snapshot lab submitted'];
  static override args = {
    group_id: groupArg,
    name: Args.string({ required: true, ignoreStdin: true, description: 'A name for the snapshot' }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NOT_MEMBER',
    'FORBIDDEN',
    'SNAPSHOT_EXISTS',
  ] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Snapshot);
    const group_id = requireId('group', args.group_id);
    const name = requireSnapshotName(args.name);
    if (REVISION_OR_AGE.test(name)) {
      throw new MtError(
        'INVALID_NAME',
        `mt rewind would read "${name}" as a revision or an age`,
        'Choose another name.',
      );
    }
    const row = await this.rpc('snapshot', { group_id, name, timeout_ms: this.timeoutMs }, { unbounded: true });
    const contents = `${plural(row.files, 'file')}, ${formatSize(row.size)}, ${plural(row.copies, 'complete copy', 'complete copies')}`;
    this.done(row, `Took the snapshot ${name} of ${group_id} at r${row.revision}: ${contents}.`);
    for (const line of snapshotWarnings(row)) this.warning(escapeForTerminal(line));
    for (const line of snapshotNotes(row)) this.note(escapeForTerminal(line));
    if (row.files > 0 && row.copies < 2) {
      this.note('Until a second computer has these files, editing one in place destroys its version in the snapshot.');
    }
  }
}
