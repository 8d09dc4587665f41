import * as Flags from '@oclif/core/flags';
import type { ControlParams, ControlResult } from '../../codec/control/control-api.ts';
import type { PurgeResult, VersionPurgeResult } from '../../codec/control/purge-api.ts';
import { EXIT_OF } from '../../codec/errors.ts';
import type { KeptContent } from '../../codec/tracker/purge-rpc.ts';
import type { EarlierVersion } from '../../codec/tracker/version-purge-rpc.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { BaseCommand } from '../common/base-command.ts';
import { PATH_MANAGER_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg, pathArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { listSection } from '../render/lists.ts';
import { withRemovedMark } from '../render/people.ts';
import { describeItemVersion, earlierVersionName, retiredCopySentence, whyVersionStays } from '../render/purges.ts';
import { isFullOutput } from '../render/screen.ts';
import { formatSize, formatTime, plural } from '../render/units.ts';
import { hasDocument, readDocument } from '../server/files.ts';

const LISTED_MAX = 10;

/** What decides which copies a purge reaches, apart from its own result. */
interface Setting {
  readonly groupId: string;
  /** The ignore rule that covers the path. */
  readonly rule: string | null;
  readonly stored: ControlResult<'list_members'>['stored'] | undefined;
}

export default class Purge extends BaseCommand<'purge'> {
  static override description =
    `Deletes a removed file or directory for good, or only a file's earlier versions. Only the group's owner can do this.

A removed path: First remove the path with mt remove_file, and remove every snapshot that contains it. After the purge, nobody can list or restore its versions. Every computer deletes them from its version archive and its cache. A computer that is offline deletes them when it comes online again.

Earlier versions: With --earlier-versions, the file and its current version stay. The purge is refused unless the server's store, a keeper or two computers confirm that they have the current version. An earlier version stays if a snapshot has it.

Items: The path may have been inside a directory that was shared as one item. The purge then also deletes that item's earlier versions that contain the path. Such a version stays if it cannot be read, has the only copy of another file, or is in a snapshot. In the first two cases, --with-item purges it anyway.

The exit number is 9 if a snapshot or an item's version still has the content. It is also 9 while the server has an old copy of the group that no purge reaches, as after mt store GROUP off.

What stays: If another path has the same content, that content stays, and the command names the path. A purge does not reach copies outside the synced folders, ignored files, earlier off-site copies, or the disks of former members. The history keeps names and hashes. If the file had a secret that others have received, change that secret.`;
  static override examples = [
    'mt purge lab config/keys.env',
    {
      description: 'Keep the file and its last two versions:',
      command: 'mt purge lab model.ckpt --earlier-versions --keep 2',
    },
    { description: 'From a script:', command: 'mt purge lab old-payroll/ --yes' },
  ];
  static override args = { group_id: explicitGroupArg, path: pathArg };
  static override flags = {
    yes: Flags.boolean({ description: 'Do not ask first. Needed without a terminal' }),
    'earlier-versions': Flags.boolean({ description: 'Keep the file, and purge only its earlier versions' }),
    keep: Flags.integer({
      description: 'With --earlier-versions: also keep the N versions before the current one',
      helpValue: 'N',
      min: 0,
      max: 1_000_000,
      dependsOn: ['earlier-versions'],
    }),
    'with-item': Flags.boolean({
      description: "Also purge an item's version that is unreadable, or has another file's only copy",
    }),
  };
  static override errors = [
    ...PATH_MANAGER_ERRORS,
    'FILE_EXISTS',
    'SNAPSHOT_EXISTS',
    'VERSION_CONFLICT',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Purge);
    const { group_id } = args;
    const { path, isDirectory } = await this.readPath(group_id, args.path, { includeRemoved: true });
    const request = { group_id, path, with_item: flags['with-item'], timeout_ms: this.timeoutMs };
    // A rule for directories matches only a path below a directory that no longer exists.
    const { rule } = await this.rpc('explain_ignore', { group_id, path: isDirectory ? `${path}/-` : path });
    const about = await this.rpc('list_members', { group_id }).catch(nullOnFailure);
    const setting = { groupId: group_id, rule, stored: about?.stored };

    const { purged, lines } = flags['earlier-versions']
      ? await this.#purgeVersions({ ...request, keep: flags.keep }, setting, flags.yes)
      : await this.#purgePath(request, setting, flags.yes);
    const text = [
      ...lines,
      ...(about?.stored === 'on' ? aboutBucket() : []),
      `To wait until the computers that sync the group have deleted their copies, run on one of them: mt wait ${group_id} --everyone`,
      // Only the server knows whether there are any.
      `${hasDocument('offsite') ? 'The off-site copies' : 'If the server makes off-site copies, they'} keep it until they expire. To delete it there now, run on the server: mt offsite run, then mt offsite forget --before now`,
    ].join('\n');

    // What remains is printed even with --quiet.
    if (!purged.is_complete) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    const isComplete = purged.is_complete && purged.kept.length === 0 && rule === null;
    const json = { group_id, path, ...purged, ignored_by: rule };
    if (isComplete) this.done(json, text);
    else this.printResult(json, () => text);
  }

  async #purgePath(request: ControlParams<'preview_purge'>, setting: Setting, isConfirmed: boolean) {
    const target = `${escapeForTerminal(request.path)} from ${request.group_id}`;
    let shown: readonly string[] = [];
    if (!isConfirmed) {
      const preview = await this.rpc('preview_purge', request, { unbounded: true });
      const effect = `Purging ${target} deletes ${amountOf(preview)} from every computer's version archive, and cannot be undone`;
      shown = remainsOfPath(preview, setting);
      await this.confirm([`${effect}.`, ...shown], 'Purge it?');
    }

    const purged = await this.rpc('purge', request, { unbounded: true });
    const remains = remainsOfPath(purged, setting);
    const summary = `${purged.is_complete ? 'Purged' : 'Only partly purged'} ${target}: ${amountOf(purged)}.`;
    return { purged, lines: [summary, ...(remains.join() === shown.join() ? [] : remains)] };
  }

  async #purgeVersions(request: ControlParams<'preview_purge_versions'>, setting: Setting, isConfirmed: boolean) {
    const amountIn = ({ versions }: VersionPurgeResult): string =>
      `${versions === 0 ? 'none of the listed versions' : plural(versions, 'earlier version')} of ${escapeForTerminal(request.path)}`;
    const preview = isConfirmed ? null : await this.rpc('preview_purge_versions', request, { unbounded: true });
    const shown = preview ? effectsOnVersions(preview, setting) : [];
    if (preview) {
      const effect =
        preview.versions === 0
          ? `This deletes ${amountIn(preview)}. It deletes only older ones that a version archive may still have.`
          : `This deletes ${amountIn(preview)} from every computer, and cannot be undone.`;
      await this.confirm([effect, ...shown], 'Purge them?');
    }

    const expected = preview && { expect: { revision: preview.revision, versions: preview.versions } };
    const purged = await this.rpc('purge_versions', { ...request, ...expected, yes: true }, { unbounded: true });
    const effects = effectsOnVersions(purged, setting);
    const summary = `Purged ${amountIn(purged)}${purged.is_complete ? '' : '. Some earlier content stays'}.`;
    return { purged, lines: [summary, ...(effects.join() === shown.join() ? [] : effects)] };
  }
}

/**
 * Says that a versioned bucket keeps the bytes. Only the server knows whether it has a bucket. Versioning may have been
 * turned on since the probe, so only its presence is relied on.
 */
function aboutBucket(): string[] {
  const options = readDocument('options');
  if (options !== null && typeof options.store !== 'object') return [];
  const subject =
    options !== null && readDocument('bucket')?.is_versioned
      ? "The server's bucket has versioning, so it"
      : "If the server's store is in a bucket with versioning, that";
  return [`${subject} keeps the encrypted bytes until its lifecycle rule deletes them.`];
}

function amountOf({ files, versions }: PurgeResult): string {
  return `${plural(files, 'file')}${versions > 0 ? ` with ${plural(versions, 'version')}` : ''}`;
}

function remainsOfPath(result: PurgeResult, setting: Setting): string[] {
  return [
    ...ignoredSection(setting),
    ...section(
      'This content stays, because another path uses it. Remove and purge that one too:',
      result.kept.map((twin) => `${twin.path}: ${describeTwin(twin)}`),
    ),
    ...managedCopiesOf(result, setting),
    ...section('These computers are offline or paused, and delete their copies when they sync again:', namesOf(result)),
  ];
}

function effectsOnVersions(result: VersionPurgeResult, setting: Setting): string[] {
  const { current, earlier, kept, ended_links } = result;
  const detailsOf = ({ size, user_id, user_removed, at }: typeof current): string =>
    `${formatSize(size)}, by ${withRemovedMark(user_id, user_removed)}, ${formatTime(at)}`;
  const stayingFor = (reason: EarlierVersion['stays_for']): string[] =>
    earlier
      .filter(({ stays_for }) => stays_for === reason)
      .map((row) => `${earlierVersionName(row)}: ${detailsOf(row)}`);
  const spared = earlier.filter((row) => whyVersionStays(row) !== null);

  return [
    ...section('Versions that go:', stayingFor(null)),
    ...section('Versions that stay:', [
      `version ${current.version} (current): ${detailsOf(current)}`,
      ...stayingFor('keep'),
    ]),
    ...section(
      'These versions stay too:',
      spared.map((row) => `${earlierVersionName(row)}: ${whyVersionStays(row)}`),
    ),
    ...ignoredSection(setting),
    ...section(
      'This content stays, because another path uses it. Purge it there too:',
      kept.map((twin) => `version ${twin.version}: ${describeTwin(twin)}`),
    ),
    ...managedCopiesOf(result, setting),
    ...section(
      'These links show a purged version, and end:',
      ended_links.map(({ link_id, user_id }) => `${link_id} of ${user_id}`),
    ),
    ...section(
      'These computers are offline or paused. They delete their copies when they sync again, and an edit of an earlier version there becomes a conflict copy:',
      namesOf(result),
    ),
  ];
}

function describeTwin({ used_by, current }: Pick<KeptContent, 'used_by' | 'current'>): string {
  return `${current ? 'also at' : 'an earlier or removed version of'} ${used_by}`;
}

function namesOf({ waiting }: Pick<PurgeResult, 'waiting'>): string[] {
  return waiting.map(({ user_id, name }) => (name ? `${name} of ${user_id}` : user_id));
}

function ignoredSection({ rule }: Setting): string[] {
  const title = "This rule ignores it, so its files stay in the members' folders. Have them deleted there:";
  return section(title, rule === null ? [] : [rule]);
}

/** Describes what becomes of the copies in items' versions, and in a directory that the store has left. */
function managedCopiesOf(
  { item_versions, has_leftover }: Pick<PurgeResult, 'item_versions' | 'has_leftover'>,
  { groupId, stored }: Setting,
): string[] {
  const { staying = [], going = [] } = Object.groupBy(item_versions, ({ stays }) => (stays ? 'staying' : 'going'));
  const isStoreOff = stored === 'waiting';
  return [
    ...section("These items' versions go with it:", going.map(describeItemVersion)),
    ...section(
      "These items' versions stay, and members can read it there. Remove any snapshot, or add --with-item:",
      staying.map(describeItemVersion),
    ),
    ...section(
      `The server's store has left a copy of ${groupId}, which no purge reaches. mt server status names it, and what the operator must do. If it is in a directory that still exists, this deletes it:`,
      has_leftover && !isStoreOff ? [`mt store ${groupId} --delete`] : [],
    ),
    ...(has_leftover && isStoreOff ? [retiredCopySentence(groupId)] : []),
  ];
}

function section(title: string, lines: readonly string[]): string[] {
  const shown = isFullOutput() ? lines : lines.slice(0, LISTED_MAX);
  return listSection(title, shown.map(escapeForTerminal), lines.length);
}
