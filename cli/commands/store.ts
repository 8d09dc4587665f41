import * as Flags from '@oclif/core/flags';
import { MtError, nullOn } from '../../codec/errors.ts';
import { storeFilesSentence } from '../../codec/tracker/loss-text.ts';
import type { GroupStoreStatus, StoreProblem } from '../../codec/tracker/store-api.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { previewLines } from '../common/only-copies.ts';
import { groupArg, optionalArg } from '../input/arguments.ts';
import { retiredCopySentence } from '../render/purges.ts';
import { describeStoreProblem } from '../render/store-problems.ts';

export default class Store extends BaseCommand<'store'> {
  static override description = `Shows or sets whether the server stores a team group.

A stored group's files and earlier versions are available while the members' computers are off. They are also in the server's off-site copy. Only the owner can change the setting.

You cannot turn it off while only the server has a current file, a file of a snapshot or a file in the Trash. You also cannot turn it off if one edit on a member's computer could then destroy a file of a snapshot. A download or a single share on another computer does not count as a copy.

When you turn it off, the command asks whether to delete the server's copy too, because later purges would not reach that copy. Before the copy is deleted, computers that are online must confirm that they have every current file and every snapshot. Without a terminal, --delete needs --yes, which does not skip that check.`;
  static override examples = ['mt store lab', { description: 'Keep it off the server:', command: 'mt store lab off' }];
  static override args = {
    group_id: groupArg,
    choice: optionalArg('Whether the server stores it', { options: ['on', 'off'] }),
  };
  static override flags = {
    delete: Flags.boolean({
      description: 'Have the server delete the copy that its store has left, with its earlier versions',
    }),
    yes: Flags.boolean({
      description:
        'Turn it off also if that puts files, snapshots or old versions at risk, and do not ask before --delete',
    }),
  };
  static override errors = [
    ...MEMBER_CHANGE_ERRORS,
    'INVALID_ARGUMENT',
    'NOT_OWNER',
    'NEEDS_ATTENTION',
    'VERSION_CONFLICT',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Store);
    const { group_id } = args;
    const isDeleting = flags.delete && (await this.#confirmDeletion(group_id, args.choice));
    const changed =
      args.choice && (await this.rpc('store_group', { group_id, on: args.choice === 'on', force: flags.yes }));

    const { stored, store_problem, was_stored } = await this.rpc('list_members', { group_id });
    if (stored === undefined)
      return this.printResult(
        { group_id, stored: 'off' },
        () => `${group_id} is no team group, so the server does not store it.`,
      );

    const lines = [storedSentence(group_id, stored, store_problem)];
    if (was_stored && stored === 'waiting') {
      if (flags.delete) throw new MtError('NEEDS_ATTENTION', 'Nothing was deleted', retiredCopySentence(group_id));
      lines.push(retiredCopySentence(group_id));
    } else if (was_stored && (isDeleting || (args.choice === 'off' && (await this.#offerDeletion(group_id))))) {
      await this.rpc('delete_leftover', { group_id }, { unbounded: true });
      lines.push(
        `The server deletes its earlier copy as soon as its store runs, unless that is in a former bucket or a missing directory: then mt server status tells its operator what to do. To check: mt store ${group_id}`,
      );
    } else if (was_stored) {
      lines.push(`The server has an earlier copy, which no purge reaches. To delete it: mt store ${group_id} --delete`);
    }
    if (changed) lines.push(...previewLines(changed, storeFilesSentence));
    this.printResult({ group_id, ...changed, stored, ...(!changed && store_problem && { store_problem }) }, () =>
      lines.join('\n'),
    );
    if (args.choice === 'off') await this.#warnOfSnapshots(group_id);
  }

  /**
   * Has the other copies confirmed, and asks. Both come first, so that a refusal leaves storing as it was.
   * @returns false if there is no copy that could be deleted.
   */
  async #confirmDeletion(group_id: string, choice: string | undefined): Promise<boolean> {
    if (choice === 'on') throw new MtError('USAGE', '--delete cannot be combined with on', 'Leave one of them out.');
    const { stored, was_stored } = await this.rpc('list_members', { group_id });
    const isEnding = choice === 'off' && stored !== undefined && stored !== 'off';
    if (!isEnding && (!was_stored || stored === 'waiting')) return false;

    await this.rpc('check_leftover', { group_id, without_store: isEnding }, { unbounded: true });
    await this.confirm([deletionSentence(group_id)], 'Delete that copy for good?');
    return true;
  }

  async #offerDeletion(group_id: string): Promise<boolean> {
    if (!this.canAsk) return false;
    const check = this.rpc('check_leftover', { group_id, without_store: true }, { unbounded: true });
    if ((await check.catch(nullOn('NEEDS_ATTENTION'))) === null) return false;

    this.note(`The server still has its copy, which no purge reaches. ${deletionSentence(group_id)}`);
    return await this.agrees('Delete that copy for good?', 'n');
  }

  /** Warns that snapshots are at risk: a synced folder counts as a copy of their files, but only until an edit. */
  async #warnOfSnapshots(group_id: string): Promise<void> {
    const snapshots = await this.rpc('list_snapshot_names', { group_id }).catch(nullOnFailure);
    if (!snapshots?.names.length) return;
    this.warning(
      `The snapshots of ${group_id} now depend on members' computers. If only one has a file, an edit there can destroy the snapshot's version. Unless the group has a keeper, start one on another computer: mt keep ${group_id} <directory>`,
    );
  }
}

function deletionSentence(groupId: string): string {
  return `Other computers have confirmed the current files and the snapshots of ${groupId}. But the server's copy may have the only earlier versions, and the only copies of files in the Trash.`;
}

/** Describes whether the server stores a group. */
function storedSentence(groupId: string, stored: GroupStoreStatus, problem?: StoreProblem): string {
  if (problem) return `Storing is turned on for ${groupId}. ${describeStoreProblem(problem).text}`;
  if (stored === 'on') return `The server stores ${groupId}.`;
  if (stored === 'off') return `The server does not store ${groupId}: its owner has turned that off.`;
  return `The server does not store ${groupId} yet. Its operator can change that; mt server status says how.`;
}
