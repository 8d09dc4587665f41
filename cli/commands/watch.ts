import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DIRECTORY_ERRORS } from '../common/error-sets.ts';
import { returnWarnings } from '../common/returns.ts';
import { optionalArg, requireNotHomeOrRoot, requirePathBeforeGroup } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { quoteForShell } from '../render/quoted.ts';
import { watchAdvice, watchLines } from '../render/returns.ts';
import { listTable } from '../render/table.ts';

export default class Watch extends BaseCommand<'watch'> {
  static override description =
    `Publishes every file in a directory and its subdirectories to a group, and keeps doing so. Without arguments, it lists the watched directories.

A new or edited file is published once it has not changed for 2 s. A rename is published too, but a deletion is not. Nothing is fetched, and nothing is written into the directory. Hidden and temporary files are ignored, and mt ignore lists the rules.

If you repeat the command, it lists the files that wait for confirmation, and asks whether to publish them.

An earlier watch of yours in this group may have kept files private, for example with a local rule. In that case, a new watch first lists the files that it would publish, and asks.

Watching continues across restarts until mt unwatch. To sync in both directions, use mt sync.`;
  static override examples = [
    'mt watch ~/outbox lab',
    { description: 'Only the files at its top:', command: 'mt watch ~/outbox lab --no-subdirectories' },
    { description: 'See what is watched, and which files could not be shared:', command: 'mt watch' },
  ];
  static override args = {
    path: optionalArg('The directory'),
    group_id: optionalArg('The group'),
  };
  static override flags = {
    subdirectories: Flags.boolean({ description: 'Share what is in its subdirectories', default: true, allowNo: true }),
    yes: Flags.boolean({ description: 'Do not ask before publishing files that wait or may be private' }),
  };
  static override errors = [...DIRECTORY_ERRORS, 'TOO_LARGE', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Watch);
    if (args.path === undefined) return await this.#list();
    if (args.group_id === undefined) {
      throw new MtError('USAGE', 'watch needs <group_id>', `For example: mt watch ${quoteForShell(args.path)} lab`);
    }
    requirePathBeforeGroup('watch', [args.path, args.group_id]);
    const params = { path: this.absolutePath(args.path), group_id: requireId('group', args.group_id) };
    const { subdirectories } = flags;
    if (subdirectories) await requireNotHomeOrRoot(params.path);

    // The daemon reads the directory for both requests, which takes a while on a slow disk.
    const preview = await this.rpc('preview_watch', { ...params, subdirectories }, { unbounded: true });
    const lines = watchLines(params.group_id, preview);
    if (lines.length > 0 && flags.yes) this.warning(lines.join('\n'), { isUrgent: true });
    else if (lines.length > 0) await this.confirm([...lines, watchAdvice(params.group_id, preview)], 'Publish?');

    const isListWhole = preview.waiting.length === preview.waiting_count;
    const consent = {
      yes: flags.yes || preview.unpublished_count > 0,
      ...(preview.waiting.length > 0 && { confirm: isListWhole ? preview.waiting : ('all' as const) }),
    };
    const listed = flags.yes || isListWhole ? undefined : preview.digest;
    const request = { ...params, subdirectories, ...consent, ...(listed && { listed }) };
    const watch = await this.rpc('watch', request, { unbounded: true });
    const how = watch.new_watch ? 'Watching' : 'Already watching';
    const what = `${escapeForTerminal(watch.path)}${withSubdirectories(watch.subdirectories)}`;
    this.done(watch, `${how} ${what} for ${watch.group_id}. See its state with: mt watch`);
    // An ended watch that starts again may have files from an absence.
    if (watch.new_watch) for (const warning of await returnWarnings(this.rpc, watch.path)) this.warning(warning);
  }

  async #list(): Promise<void> {
    const { watches } = await this.rpc('list_watches', {});
    if (watches.length === 0) this.note('No directory is watched. Start with: mt watch <path> <group_id>');
    const listing = listTable(watches, [
      { left: 'group', cell: (watch) => watch.group_id },
      { right: 'shared', cell: (watch) => watch.shared },
      { right: 'waiting', cell: (watch) => watch.waiting },
      { right: 'failed', cell: (watch) => watch.failed.length },
      { left: 'directory', cell: (watch) => watch.path },
    ]);
    const problems = watches.flatMap(({ path, subdirectories, problem, failed, notes = [] }) => [
      ...(subdirectories === false ? [`${escapeForTerminal(path)}: without its subdirectories`] : []),
      ...(problem === null ? [] : [`${escapeForTerminal(path)}: ${escapeForTerminal(problem)}`]),
      ...notes.map((note) => `${escapeForTerminal(path)}: ${escapeForTerminal(note)}`),
      ...failed.map(({ file, message }) => `${escapeForTerminal(file)}: ${escapeForTerminal(message)}`),
    ]);
    this.printResult({ watches }, () => [listing, ...problems].join('\n'));
  }
}

function withSubdirectories(count: number | null = 0): string {
  if (count === null) return ' without its subdirectories';
  if (count === 0) return '';
  return count === 1 ? ' and its subdirectory' : ` and its ${count} subdirectories`;
}
