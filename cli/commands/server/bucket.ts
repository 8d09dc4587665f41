import * as Flags from '@oclif/core/flags';
import { closing } from '../../../codec/closing.ts';
import { EXIT_OF, isMtError, MtError } from '../../../codec/errors.ts';
import { requireId } from '../../../codec/ids.ts';
import { ControlClient, type ControlResult } from '../../client/control-client.ts';
import { GROUP_ERRORS, REMOTE_ERRORS } from '../../common/error-sets.ts';
import { ServerCommand } from '../../common/server-command.ts';
import { optionalArg, requiredArg } from '../../input/arguments.ts';
import { escapeForTerminal } from '../../render/escape.ts';
import { formatSize, formatTime, plural } from '../../render/units.ts';
import { readDocument, storedOptions } from '../../server/files.ts';
import { forgetLeftPlaces } from '../../server/left-store.ts';
import { exportBucket, exportedText, unlistedText } from '../../server/offsite/bucket-export.ts';
import { bucketAddressOf, storeDirectoryOf, storeSocketOf } from '../../server/store.ts';

const ACTIONS = ['take', 'check', 'export', 'forget'] as const;
type Action = (typeof ACTIONS)[number];
const USAGES: Readonly<Record<Action, string>> = {
  take: 'take',
  check: 'check [--all]',
  export: 'export DIR [--unlisted]',
  forget: 'forget <group_id>|--unlisted|--left [--yes]',
};

export default class ServerBucket extends ServerCommand<'server bucket'> {
  static override description = `Takes over, checks, exports or cleans up the store's bucket.

take: Makes this server the only one that may write to the bucket.

check: Lists the bucket, and reads a sample of its files back. The exit number is 8 if it finds damage.

export DIR: Writes the bucket's files into DIR, decrypted and laid out as a store's directory. You can run it again.

forget: Lists what the bucket still has of a group that has ended. With --unlisted, it lists the files that belong to no group. It deletes the listed files only with --yes.`;
  static override examples = [
    'mt server bucket check --all',
    'mt server bucket export /mnt/disk/groups',
    'mt server bucket forget old-project --yes',
  ];
  static override args = {
    action: requiredArg('What to do', { options: [...ACTIONS] }),
    target: optionalArg('The directory of export, or the group of forget'),
  };
  static override flags = {
    all: Flags.boolean({ description: 'With check: read everything back' }),
    unlisted: Flags.boolean({ description: 'With export or forget: only the files that no group lists' }),
    left: Flags.boolean({
      description:
        'With forget: declare that each bucket or missing directory which the store has left is erased or lost, so that purges no longer exit with 9',
    }),
    yes: Flags.boolean({ description: 'With forget: delete what it lists' }),
  };
  static override errors = [
    'INVALID_ARGUMENT',
    ...GROUP_ERRORS,
    ...REMOTE_ERRORS,
    'DESTINATION_EXISTS',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(ServerBucket);
    const action = args.action as Action;
    const { target } = args;
    const needsTarget = action === 'export' || (action === 'forget' && !flags.unlisted && !flags.left);
    const hasForeignFlag =
      (flags.all && action !== 'check') ||
      (flags.left && (action !== 'forget' || flags.unlisted)) ||
      (flags.yes && action !== 'forget') ||
      (flags.unlisted && action !== 'forget' && action !== 'export');
    if (needsTarget !== (target !== undefined) || hasForeignFlag)
      throw new MtError(
        'USAGE',
        `These are not the arguments of ${action}`,
        `Write: mt server bucket ${USAGES[action]}`,
      );

    const options = storedOptions() ?? {};
    if (flags.left) {
      const left = forgetLeftPlaces(bucketAddressOf(options) ?? storeDirectoryOf(options));
      const effect = `Once the running store has noticed, in about 5 seconds, purges no longer count ${escapeForTerminal(left)}.`;
      return this.done({ left }, `Nothing was deleted. ${effect}`);
    }
    if (bucketAddressOf(options) === null)
      throw new MtError(
        'INVALID_ARGUMENT',
        'No server on this computer has its store in a bucket',
        'See: mt help manual bucket',
      );
    if (action === 'export') return await this.#export(this.absolutePath(target!), flags.unlisted);

    const groupId = target === undefined ? null : requireId('group', target);
    const client = await ControlClient.open(storeSocketOf(options), this.#limits).catch((error: unknown) => {
      if (!isMtError(error, 'DAEMON_UNREACHABLE')) throw error;
      throw new MtError(error.code, 'The store is not running', 'See: mt server status');
    });
    using store = closing(client);
    if (action === 'take') await this.#take(store);
    else if (action === 'check') await this.#check(store, flags.all);
    else await this.#forget(store, groupId, flags.yes);
  }

  /** The work grows with the bucket, so only the connection has a deadline. */
  get #limits(): { signal: AbortSignal; timeoutMs: number; unbounded: true } {
    return { ...this.waitOptions, unbounded: true };
  }

  async #take(store: ControlClient): Promise<void> {
    const taken = await store.call('bucket_take', {}, this.#limits);
    const lines = [taken.was_owner ? 'This server already owns the bucket.' : 'This server now owns the bucket.'];
    if (taken.confirms_at > Date.now())
      lines.push(
        `It confirms no copy until ${formatTime(taken.confirms_at)}, since the former owner may still be deleting.`,
      );
    this.done(taken, lines.join('\n'));
  }

  async #check(store: ControlClient, all: boolean): Promise<void> {
    const checked = await store.call('bucket_check', { all }, this.#limits);
    const { contents, read, read_size, damaged, files } = checked;
    const work = `Listed ${plural(contents, 'file')}, and read ${read} of them back (${formatSize(read_size)}).`;
    if (damaged === 0) return this.done(checked, `${work} Found no damage.`);

    this.exitNumber = EXIT_OF.INTEGRITY;
    const lines = [
      `${work} Damaged: ${damaged}`,
      ...linesOf(files, damaged),
      'The store repairs each while a computer that has it is online. For the others: mt help bucket/a-second-copy',
    ];
    this.printResult(checked, () => lines.join('\n'));
  }

  async #export(directory: string, isUnlistedOnly: boolean): Promise<void> {
    const roots = await this.folderPaths();
    const exported = await exportBucket({ directory, isUnlistedOnly, roots, ...this.caller });
    if (exported.missing > 0) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    this.printResult(exported, () => (isUnlistedOnly ? unlistedText : exportedText)(exported));
  }

  async #forget(store: ControlClient, group_id: string | null, isConfirmed: boolean): Promise<void> {
    const found = await store.call('bucket_forget', { group_id, dry_run: !isConfirmed }, this.#limits);
    const amount = `${plural(found.contents, 'file')} (${formatSize(found.size)})`;
    const answer = { ...found, is_deleted: isConfirmed };
    const mayBeListed = group_id === null && readDocument('bucket')?.revived !== undefined;
    const listedText = mayBeListed
      ? ' Those that a group lists in its Trash or as a version stay for the undo period.'
      : '';
    if (found.is_pending) {
      const delay = 'That waits while requests fail, and for 21 minutes after a restore or mt server bucket take.';
      return this.done(answer, `The store is deleting ${amount} from the bucket. ${delay}${listedText}`);
    }
    if (isConfirmed) return this.done(answer, `Deleted ${amount} from the bucket.${listedText}`);

    const next = `Nothing was deleted. To delete ${amount}, which cannot be undone, add --yes.`;
    const lines = [
      ...linesOf(found.files, found.contents),
      found.contents === 0 ? 'There is nothing to delete.' : next,
    ];
    this.printResult(answer, () => lines.join('\n'));
  }
}

function linesOf(files: ControlResult<'bucket_check'>['files'], total: number): string[] {
  const lines = files.map(({ group_id, path, size }) => {
    const name = escapeForTerminal(path ?? 'a file of unknown name');
    return `  ${group_id ?? 'an unknown group'}: ${name} (${formatSize(size)})`;
  });
  return total > files.length ? [...lines, `  and ${total - files.length} more`] : lines;
}
