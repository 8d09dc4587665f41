import * as Flags from '@oclif/core/flags';
import { requireId } from '../../codec/ids.ts';
import { fileOrDirectoryArg, groupArg, isDiskPath } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { groupPathOf } from '../group-paths.ts';
import { harmless } from '../render/harmless.ts';
import { hasFlag } from '../run.ts';

export default class Unlock extends BaseCommand {
  static override description = 'Publishes your last edit of a locked file, then ends the lock.';
  static override examples = ['mt unlock lab budget.ods'];
  static override args = { group_id: groupArg, path: fileOrDirectoryArg };
  static override flags = {
    force: Flags.boolean({ description: "End it without waiting for edits. The owner can end anybody's lock" }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'TIMEOUT',
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_FILE',
    'NOT_MEMBER',
    'FORBIDDEN',
    'LOCKED',
    'NEEDS_ATTENTION',
    'NOT_OWNER',
  ] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Unlock);
    const group_id = requireId('group', args.group_id);
    const typed = (isDiskPath(args.path) && (await this.pathInGroup(group_id, args.path))) || args.path;
    const path = groupPathOf(typed, [], (local) => this.absolutePath(local));
    const unbounded = !hasFlag(this.argv, '--timeout');
    const timeout_ms = unbounded ? undefined : this.timeoutMs;
    const ended = await this.ask('unlock', { group_id, path, force: flags.force, timeout_ms }, { unbounded });
    this.done(ended, `${harmless(path)} ${ended.user_id === null ? 'was not locked' : 'is unlocked'}.`);
  }
}
