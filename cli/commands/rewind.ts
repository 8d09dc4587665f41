import * as Flags from '@oclif/core/flags';
import * as v from 'valibot';
import { MtError } from '../../codec/errors.ts';
import { idSchema, requireId } from '../../codec/ids.ts';
import type { Rewound } from '../../codec/rewind-api.ts';
import type { Moment } from '../../codec/rewind-rpc.ts';
import { groupArg, optionalPathArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { parseMoment } from '../moment.ts';
import { askLine } from '../passwords.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { print } from '../render/screen.ts';
import { plural } from '../render/units.ts';

/** Paths of each kind in the text. --json has all that are left alone. */
const NAMED_MAX = 20;

export default class Rewind extends BaseCommand {
  static override description =
    `Returns a group's files, or one directory, to an earlier moment. It undoes edits, deletions, renames and new files, for every member.

It shows what it will do and asks first. It adds new versions and erases no history, so you can undo it. A file stays as it is if no computer has its earlier content. If it is interrupted, run it again.`;
  static override examples = [
    { description: 'See what would change:', command: 'mt rewind lab --to 2h --dry-run' },
    { description: 'Return one directory to a snapshot:', command: 'mt rewind lab data --to submitted' },
    { description: "Undo only bob's changes:", command: 'mt rewind lab --to 1d --by bob --yes' },
  ];
  static override args = {
    group_id: groupArg,
    path: optionalPathArg('A file or directory in the group (default: all)'),
  };
  static override flags = {
    to: Flags.string({
      description: 'A snapshot, a revision (r8123), an age (2h) or a local time (2026-03-04 14:30)',
      helpValue: 'WHEN',
    }),
    by: Flags.string({ description: "Undo only this user's changes", helpValue: 'USER_ID' }),
    'dry-run': Flags.boolean({ description: 'Only show what would change' }),
    yes: Flags.boolean({ description: 'Do not ask; required without a terminal' }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_FILE',
    'NO_SUCH_MEMBER',
    'NO_SUCH_SNAPSHOT',
    'NOT_MEMBER',
    'FORBIDDEN',
    'LOCKED',
  ] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Rewind);
    const group_id = requireId('group', args.group_id);
    if (flags.to === undefined)
      throw new MtError('USAGE', '--to is missing', `For example: mt rewind ${group_id} --to 2h`);
    const by = flags.by === undefined ? null : requireId('user', flags.by);
    const to = await this.#momentOf(group_id, flags.to);
    const request = { group_id, path: await this.#pathOf(group_id, args.path), to, by, timeout_ms: this.timeoutMs };
    const ask = (dry_run: boolean, until: number | null) =>
      this.ask('rewind', { ...request, dry_run, until }, { unbounded: true });
    if (flags['dry-run']) return this.#report(group_id, await ask(true, null), true);
    if (flags.yes) return this.#report(group_id, await ask(false, null), false);

    const preview = await ask(true, null);
    if (flags['no-input'] || !process.stdin.isTTY || !process.stderr.isTTY) {
      throw new MtError(
        'USAGE',
        `This would ${effectOf(preview)}`,
        'Add --yes to do it, or --dry-run to see the files.',
      );
    }
    if (isEmpty(preview)) return this.#report(group_id, preview, false);
    print(process.stderr, describe(group_id, preview, true));
    if (!/^y(es)?$/i.test(await askLine('Rewind for every member? (y/n)', 'n', this.signal))) {
      throw new MtError('INTERRUPTED', 'Nothing was changed');
    }
    this.#report(group_id, await ask(false, preview.undo), false);
  }

  /** A snapshot's name takes precedence over a date that is spelled the same. */
  async #momentOf(group_id: string, text: string): Promise<Moment> {
    if (/^\d[\d.-]+$/.test(text) && v.is(idSchema, text)) {
      const { snapshots } = await this.ask('list_snapshots', { group_id }, { unbounded: true });
      if (snapshots.some(({ name }) => name === text)) return { snapshot: text };
    }
    return parseMoment(text, Date.now());
  }

  async #pathOf(groupId: string, typed: string | undefined): Promise<string | null> {
    if (typed === undefined) return null;
    return (await this.readPath(groupId, typed, { allowTop: true, includeRemoved: true })).path || null;
  }

  #report(group_id: string, result: Rewound, dry_run: boolean): void {
    const { examples, undo, ...counts } = result;
    const json = { group_id, ...counts, undo: `r${undo}`, dry_run, ...(dry_run && { examples }) };
    const text = describe(group_id, result, dry_run);
    if (dry_run || result.unavailable.length + result.skipped.length > 0) this.answer(json, () => text);
    else this.done(json, text);
  }
}

function isEmpty({ restored, removed, directories }: Rewound): boolean {
  return restored + removed + directories === 0;
}

function effectOf({ restored, removed, directories }: Rewound): string {
  const ofDirectories = directories > 0 ? `, and change ${plural(directories, 'directory', 'directories')}` : '';
  return `restore ${plural(restored, 'file')} and remove ${removed}${ofDirectories}`;
}

function describe(groupId: string, result: Rewound, isPreview: boolean): string {
  const { revision, restored, removed, undo } = result;
  const section = (title: string, lines: readonly string[], count = lines.length): string[] => {
    const more = count > NAMED_MAX ? [`  and ${count - NAMED_MAX} more`] : [];
    return count === 0
      ? []
      : [title, ...lines.slice(0, NAMED_MAX).map((line) => `  ${escapeForTerminal(line)}`), ...more];
  };
  const changes = result.examples.map(
    ({ action, path, from }) => `${action.padEnd(7)} ${path}${from ? ` (now ${from})` : ''}`,
  );
  const head = isEmpty(result)
    ? [`Nothing to change in ${groupId}.`]
    : isPreview
      ? [
          `Rewinding ${groupId} to r${revision} will ${effectOf(result)}.`,
          ...section('', changes, restored + removed).slice(1),
        ]
      : [`Rewound ${groupId} to r${revision}: ${plural(restored, 'file')} restored, ${removed} removed.`];
  return [
    ...head,
    ...section('Unavailable, since no computer has the earlier content:', result.unavailable),
    ...section('Left alone, since they were changed later:', result.skipped),
    ...section('The exact version was thinned out, so these get an older one:', result.thinned),
    ...(isPreview || isEmpty(result) ? [] : [`To undo it: mt rewind ${groupId} --to r${undo}`]),
  ].join('\n');
}
