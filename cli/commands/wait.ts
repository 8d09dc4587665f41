import * as Flags from '@oclif/core/flags';
import { hasCause } from '../../codec/causes/causes.ts';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_READ_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { transferPhrases } from '../render/backlog.ts';
import { unpublishedWarning } from '../render/guard.ts';
import { plural } from '../render/numbers.ts';

export default class Wait extends BaseCommand<'wait'> {
  static override description = `Waits until a group's folder is up to date.

The command scans the folder. It returns once this computer has published all its changes, and has received everything that the group had at that moment. Ignored and deselected paths do not count. Files that exceed a keeper's --room do not count either.

With --for or --everyone, it also waits for the changes that those computers are publishing, such as the files of a first sync.

--everyone also waits until this computer's files have a second copy, and warns of the files that no computer will fetch. A store or a folder on a write-back mount does not count as a copy, so waiting for one ends with NEEDS_ATTENTION.

After a purge, --everyone also waits until a running gateway has deleted its copies.

There is no time limit unless you give --timeout. If only a person can unblock the folder, the command fails with NEEDS_ATTENTION, and says why.

A file that was once ignored, and now waits for your confirmation, only causes a warning. But the command fails if that file keeps the group's file of the same path from being fetched.`;
  static override examples = [
    'mt wait lab',
    { description: 'Until bob has your changes too:', command: 'mt wait lab --for bob' },
    { description: 'Until every computer has them, for 10 minutes:', command: 'mt wait lab --everyone --timeout 600' },
  ];
  static override args = { group_id: groupArg };
  static override flags = {
    for: Flags.string({ description: 'Also wait for one computer of this member', helpValue: 'USER_ID' }),
    everyone: Flags.boolean({ description: 'Also wait for every computer that syncs or keeps the group' }),
  };
  static override errors = [...MEMBER_READ_ERRORS, 'NO_SUCH_MEMBER', 'NO_SUCH_SHARE', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Wait);
    const { group_id } = args;
    const { everyone } = flags;
    const user_id = flags.for === undefined ? null : requireId('user', flags.for);
    if (everyone && user_id !== null) throw new MtError('USAGE', '--for and --everyone cannot be combined');
    const params = { group_id, user_id, everyone, timeout_ms: this.typedTimeoutMs };
    const reached = await this.rpc('wait_for_folder', params, { unbounded: params.timeout_ms === undefined });
    if (reached.waiting) this.warning(unpublishedWarning(group_id, reached.waiting));

    const isOnlyHere = !everyone && user_id === null && !this.globals.json;
    const folder = isOnlyHere ? await this.rpc('show_folder', { group_id, brief: true }).catch(nullOnFailure) : null;
    const unstored = folder?.troubles.find((trouble) => hasCause(trouble, 'store_full'));
    const pending = unstored?.message ?? (folder?.sending && `This computer is still ${transferPhrases(folder)[0]}`);
    if (pending) return this.done(reached, `${group_id} is published (revision ${reached.revision}). ${pending}.`);
    const where = everyone ? 'on every computer' : user_id === null ? 'here' : `here and for ${user_id}`;
    this.done(reached, `${group_id} is up to date ${where} (revision ${reached.revision}).`);
    if (everyone && !this.globals.json) await this.#warnOfOnlyCopies(group_id);
  }

  async #warnOfOnlyCopies(group_id: string): Promise<void> {
    const copies = await this.rpc('count_copies', { group_id }).catch(nullOnFailure);
    const own = copies?.single_holders.find(({ is_caller }) => is_caller);
    if (!own) return;
    const files = plural(own.files, 'file is', 'files are');
    this.warning(`${files} still only on this computer: no other has the selection or the room to take a copy.`);
  }
}
