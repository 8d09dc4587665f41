import * as Flags from '@oclif/core/flags';
import { hasCause } from '../../codec/causes/causes.ts';
import type { RewindResult } from '../../codec/control/rewind-api.ts';
import { EXIT_OF, isMtError, MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { unconfirmedError } from '../../codec/unconfirmed.ts';
import type { ControlParams } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { FILE_CHANGE_ERRORS } from '../common/error-sets.ts';
import { suspendedLinksAround } from '../common/suspended-links.ts';
import { groupArg, optionalArg } from '../input/arguments.ts';
import { readMoment } from '../input/moment.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { listSection } from '../render/lists.ts';
import { withDetails } from '../render/multiline-error.ts';
import { formatTime, historyStartText, plural } from '../render/units.ts';

/** The most paths of each kind in the text output. --json lists all that are left alone. */
const LISTED_MAX = 20;

type Scope = Pick<ControlParams<'rewind'>, 'group_id' | 'path' | 'to'>;

export default class Rewind extends BaseCommand<'rewind'> {
  static override description =
    `Returns a group's files, or one directory, to an earlier moment. It undoes edits, deletions, renames and new files, for every member.

The command shows what it will do, and asks first. It adds new versions and erases no history, so you can undo a rewind. If it is interrupted, run it again.

A file stays as it is if no computer that is online has its earlier content. The exit number is then 7.

Otherwise the exit number is 9 if a file stays as it is because somebody has changed it later. It is also 9 if the exact version is no longer kept, so that a file gets an older one.`;
  static override examples = [
    { description: 'See what would change:', command: 'mt rewind lab --to 2h --dry-run' },
    { description: 'Return one directory to a snapshot:', command: 'mt rewind lab data --to submitted' },
    { description: "Undo only bob's changes:", command: 'mt rewind lab --to 1d --by bob --yes' },
  ];
  static override args = {
    group_id: groupArg,
    path: optionalArg('A file or directory in the group (default: all)'),
  };
  static override flags = {
    to: Flags.string({
      description: 'A snapshot, a revision (r8123), an age (1h30m) or a local time (2pm, yesterday, 2026-03-04 14:30)',
      helpValue: 'WHEN',
    }),
    by: Flags.string({ description: "Undo only this user's changes", helpValue: 'USER_ID' }),
    'dry-run': Flags.boolean({ description: 'Only show what would change' }),
    yes: Flags.boolean({ description: 'Do not ask; required without a terminal' }),
  };
  static override errors = [
    ...FILE_CHANGE_ERRORS,
    'INVALID_ARGUMENT',
    'NO_SUCH_MEMBER',
    'NO_SUCH_SNAPSHOT',
    'NO_SEEDERS',
    'LOCKED',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Rewind);
    const { group_id } = args;
    if (flags.to === undefined)
      throw new MtError('USAGE', '--to is missing', `For example: mt rewind ${group_id} --to 2h`);
    const by = flags.by === undefined ? null : requireId('user', flags.by);
    const to = await readMoment(this.rpc, group_id, flags.to);
    const request = { group_id, path: await this.#pathOf(group_id, args.path), to, by, timeout_ms: this.timeoutMs };
    const rewind = ({ dryRun, until = null }: { dryRun: boolean; until?: number | null }) =>
      this.rpc('rewind', { ...request, dry_run: dryRun, until }, { unbounded: true }).catch((error: unknown) => {
        throw 'at' in to ? withTime(error, group_id, to.at) : error;
      });

    if (flags['dry-run']) return this.#reportPreview(request, await rewind({ dryRun: true }));
    if (flags.yes) return this.#report(request, await rewind({ dryRun: false }));

    const preview = await rewind({ dryRun: true });
    if (!this.canAsk) {
      const refusal = unconfirmedError(`Rewinding ${targetOf(request, preview)} would ${effectOf(preview)}`);
      throw withDetails(refusal, ['To see the files, add --dry-run.']);
    }
    if (isEmpty(preview)) return this.#report(request, preview);

    await this.confirm([describe(request, preview, 'preview')], 'Rewind for every member?');
    // Changes that arrived while the user read the preview were not confirmed, so they are left alone.
    await this.#report(request, await rewind({ dryRun: false, until: preview.undo }));
  }

  async #pathOf(groupId: string, typed: string | undefined): Promise<string | null> {
    if (typed === undefined) return null;
    return (await this.readPath(groupId, typed, { allowTop: true, includeRemoved: true })).path || null;
  }

  #reportPreview(scope: Scope, preview: RewindResult): void {
    const json = { ...summaryOf(scope, preview), dry_run: true, examples: preview.examples };
    this.printResult(json, () => describe(scope, preview, 'preview'));
  }

  async #report(scope: Scope, result: RewindResult): Promise<void> {
    const suspended = await suspendedLinksAround(this.rpc, scope.group_id, scope.path ?? '');
    const json = { ...summaryOf(scope, result), dry_run: false, ...suspended.json };
    const text = [describe(scope, result, 'done'), ...suspended.lines].join('\n');

    // An inexact rewind fails, and is printed even with --quiet.
    const inexactCount = leftOutCountOf(result) + result.thinned.length;
    if (inexactCount === 0) return this.done(json, text);
    this.printResult(json, () => text);

    const advice = result.unconfirmed ? ' Repeat it when the computers that have those files are online.' : '';
    this.warning(`The rewind is incomplete: ${plural(inexactCount, 'file')} did not return to that moment.${advice}`);
    this.exitNumber = result.unavailable.length > 0 ? EXIT_OF.NO_SEEDERS : EXIT_OF.NEEDS_ATTENTION;
  }
}

/** Returns the --json fields that a preview and a rewind share. */
function summaryOf({ group_id, path, to }: Scope, { examples: _, undo, ...counts }: RewindResult) {
  return { group_id, path, ...('at' in to && to), ...counts, undo: `r${undo}` };
}

function isEmpty({ restored, removed, directories }: RewindResult): boolean {
  return restored + removed + directories === 0;
}

function leftOutCountOf({ unavailable, skipped }: RewindResult): number {
  return unavailable.length + skipped.length;
}

function effectOf({ restored, removed, directories }: RewindResult): string {
  const ofDirectories = directories > 0 ? `, and change ${plural(directories, 'directory', 'directories')}` : '';
  return `restore ${plural(restored, 'file')} and remove ${removed}${ofDirectories}`;
}

/** Describes a rewind's target: `docs in lab to 2026-03-04 14:30:00 (r8123)`. */
function targetOf({ group_id, path, to }: Scope, { revision }: RewindResult): string {
  const what = path === null ? group_id : `${escapeForTerminal(path)} in ${group_id}`;
  const name = 'at' in to ? formatTime(to.at) : 'snapshot' in to ? `the snapshot ${to.snapshot}` : null;
  return `${what} to ${name === null ? `r${revision}` : `${name} (r${revision})`}`;
}

function describe(scope: Scope, result: RewindResult, stage: 'preview' | 'done'): string {
  const target = targetOf(scope, result);
  const { restored, removed, undo, history_since = null } = result;
  const section = (title: string, lines: readonly string[], count = lines.length): string[] =>
    listSection(title, lines.slice(0, LISTED_MAX).map(escapeForTerminal), count);
  const changes = result.examples.map(
    ({ action, path, from }) => `${action.padEnd(7)} ${path}${from ? ` (now ${from})` : ''}`,
  );

  const lines: string[] = [];
  if (isEmpty(result) && leftOutCountOf(result) > 0) lines.push(`No file can be changed by rewinding ${target}.`);
  else if (isEmpty(result)) lines.push(`Nothing to change: rewinding ${target} has no effect.`);
  else if (stage === 'done') lines.push(`Rewound ${target}: ${plural(restored, 'file')} restored, ${removed} removed.`);
  else
    lines.push(`Rewinding ${target} will ${effectOf(result)}.`, ...section('', changes, restored + removed).slice(1));

  lines.push(
    ...section('Unavailable, since no computer that is online has the earlier content:', result.unavailable),
    ...section('Left alone, since they were changed later:', result.skipped),
    ...section('The exact version was thinned out, so these get an older one:', result.thinned),
  );
  if (history_since !== null) lines.push(historyStartText(scope.group_id, history_since));
  if (stage === 'done' && !isEmpty(result)) lines.push(`To undo it: mt rewind ${scope.group_id} --to r${undo}`);
  return lines.join('\n');
}

/**
 * Adds the local time to an error about a refused moment, to show how it was understood. The trackers do not know the
 * user's time zone.
 */
function withTime(error: unknown, groupId: string, atMs: number): unknown {
  if (!isMtError(error) || !hasCause(error.reason, 'future_moment', 'before_history')) return error;
  const what = hasCause(error.reason, 'future_moment')
    ? 'is in the future'
    : `is before the retained history of ${groupId}, which begins at ${error.reason.args?.start}`;
  return new MtError(error.code, { ...error.reason, message: `${formatTime(atMs)} ${what}` }, error.advice);
}
