import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { parseCount, parseQuota, parseUndoDays } from '../../codec/text/typed-size.ts';
import { UNDO_DAYS_MIN } from '../../codec/undo-period.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DIRECTORY_ERRORS } from '../common/error-sets.ts';
import { groupArg, requiredArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { replacedFolderLines } from '../render/top-folder.ts';
import { formatSize } from '../render/units.ts';

const COUNT_MAX = 999_999;

export default class Keep extends BaseCommand<'keep'> {
  static override description =
    `Keeps a copy of a group's files in a directory, so that members can fetch them while their publishers are offline.

The directory receives every file and every new version until mt unkeep. If you change a file there, your change is neither overwritten nor published.

Removed files and earlier versions move to the version archive, which is the hidden directory .mt-kept. If there is room, they stay there for 30 days, or for --undo-days. mt restore_file brings them back.

--room limits the space that the directory takes. The files with the fewest copies are fetched first. At the limit, earlier versions are deleted first, and then files that at least two other computers have. A last copy is never deleted.

To change an option, run the command again. The options that you leave out stay as they are, and the value off removes an option.

To move the folder, also to another disk, run the command with the new directory. The folder keeps its limits. If it is a synced folder, it goes on syncing in both directions.`;
  static override examples = [
    'mt keep lab /srv/lab',
    { description: 'In at most 500 GB:', command: 'mt keep lab /srv/lab --room 500G' },
    {
      description: 'Only files that fewer than 2 others keep, with 3 earlier versions:',
      command: 'mt keep lab /srv/lab --copies 2 --versions 3',
    },
  ];
  static override args = {
    group_id: groupArg,
    directory: requiredArg('The directory; it is created if missing'),
  };
  static override flags = {
    room: Flags.string({ description: 'Use at most this much disk space, such as 500G', helpValue: 'SIZE' }),
    copies: Flags.string({
      description: 'Only files that fewer than this many other keepers have',
      helpValue: 'NUMBER',
    }),
    versions: Flags.string({
      description: 'Keep this many earlier versions without a time limit',
      helpValue: 'NUMBER',
    }),
    'undo-days': Flags.string({
      description: 'Keep replaced and deleted files this long, from 30 to 3650 (default: as before, at first 30)',
      helpValue: 'DAYS',
    }),
    yes: Flags.boolean({ description: 'Shorten --undo-days, which deletes the older versions' }),
  };
  static override errors = [...DIRECTORY_ERRORS, 'DISK_FULL', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Keep);
    const kept = await this.rpc('keep', {
      group_id: args.group_id,
      path: this.absolutePath(args.directory),
      room: optionOf(flags.room, null, quotaOf),
      copies: optionOf(flags.copies, null, (text) => parseCount('--copies', text, { max: COUNT_MAX })),
      versions: optionOf(flags.versions, 0, (text) => parseCount('--versions', text, { min: 0, max: COUNT_MAX })),
      undo_days: optionOf(flags['undo-days'], UNDO_DAYS_MIN, parseUndoDays),
      yes: flags.yes,
    });

    const undo = kept.undo_days ? `, with undo for ${kept.undo_days} days` : '';
    const room = kept.room === null ? '' : `, in at most ${formatSize(kept.room)}`;
    const what = `${kept.group_id} in ${escapeForTerminal(kept.directory)}${room}${undo}`;
    const text = (await this.syncedFolderOf(kept.group_id))
      ? `Syncing ${what}. The folder stays two-way. See its status: mt sync ${kept.group_id}`
      : `Keeping ${what}. See its status: mt show_kept`;
    this.done(kept, [text, ...replacedFolderLines(kept.ended)].join('\n'));
  }
}

/** Parses a flag. @returns undefined if it was left out, so that the option stays as it is. */
function optionOf<T>(text: string | undefined, off: T, parse: (text: string) => T): T | undefined {
  if (text === undefined) return undefined;
  return text === 'off' ? off : parse(text);
}

function quotaOf(text: string): number {
  const room = parseQuota('--room', text);
  if (room > 0) return room;
  throw new MtError('INVALID_ARGUMENT', 'With no room, nothing can be kept', 'For no limit, use --room off.');
}
