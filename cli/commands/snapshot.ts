import * as Flags from '@oclif/core/flags';
import { requireSecured } from '../../codec/control/snapshot-text.ts';
import { MtError } from '../../codec/errors.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, requiredArg } from '../input/arguments.ts';
import { REVISION_OR_AGE, requireSnapshotName } from '../input/moment.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { snapshotNotes, snapshotWarnings } from '../render/snapshot-gaps.ts';
import { formatSize, plural } from '../render/units.ts';

export default class Snapshot extends BaseCommand<'snapshot'> {
  static override description =
    `Gives a name to the group's files as they are now. The members' computers keep these versions for as long as the snapshot exists.

The command first publishes what was saved in this computer's folder. It waits up to 10 seconds for that, or for a longer --timeout. It then names the files that are still unpublished, and those that are ignored.

If only this computer has a file, editing it would destroy the snapshot's version. So such a file is copied to the folder's version archive. If that is not possible, the command waits as long again for another computer to fetch the file.

The snapshot is always taken. The exit number is 9 if one edit could still destroy a file of it.`;
  static override examples = ['mt snapshot lab submitted'];
  static override args = {
    group_id: groupArg,
    name: requiredArg('A name for the snapshot'),
  };
  static override flags = {
    yes: Flags.boolean({ description: 'Succeed even if one edit would destroy a file of it' }),
  };
  static override errors = [...MEMBER_CHANGE_ERRORS, 'FORBIDDEN', 'SNAPSHOT_EXISTS', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Snapshot);
    const { group_id } = args;
    const name = requireSnapshotName(args.name);
    if (REVISION_OR_AGE.test(name)) {
      throw new MtError(
        'INVALID_NAME',
        `mt rewind would read "${name}" as a revision or an age`,
        'Choose another name.',
      );
    }
    // The daemon's refusal would leave out what else the snapshot lacks.
    const request = { group_id, name, yes: true, timeout_ms: this.timeoutMs };
    const row = await this.rpc('snapshot', request, { unbounded: true });
    if (row.unsecured && !flags.yes) {
      for (const line of snapshotWarnings({ ...row, unsecured: undefined })) this.warning(escapeForTerminal(line));
      requireSecured(group_id, row);
    }

    const contents = `${plural(row.files, 'file')}, ${formatSize(row.size)}, ${plural(row.copies, 'complete copy', 'complete copies')}`;
    this.done(row, `Took the snapshot ${name} of ${group_id} at r${row.revision}: ${contents}.`);
    for (const line of snapshotWarnings(row)) this.warning(escapeForTerminal(line));
    for (const line of snapshotNotes(row)) this.note(escapeForTerminal(line));
  }
}
