import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as Flags from '@oclif/core/flags';
import { hasCause } from '../../codec/causes/causes.ts';
import type { FolderRow, Selection } from '../../codec/control/folder-api.ts';
import type { DirectoryComparison, FirstSyncPreview } from '../../codec/control/preview-api.ts';
import type { FirstFetchPreview } from '../../codec/control/space-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { NO_PATH } from '../../codec/group-path.ts';
import { SELECTED_PATHS_MAX } from '../../codec/limits.ts';
import { orNull } from '../../codec/or-null.ts';
import { canSaveInDrive, requireDriveSaves } from '../../codec/system/desktop/fuse.ts';
import { hiddenFoldersDir } from '../../codec/system/files/hidden-folders.ts';
import { describeOtherSync, otherSyncAt } from '../../codec/system/files/other-syncs.ts';
import { intentOf, noActionSentence } from '../../codec/text/action-words.ts';
import { meansNoLimit, parseSize } from '../../codec/text/typed-size.ts';
import type { ControlParams } from '../client/control-client.ts';
import { copiesOf, folderRoots, ignoredUploadsOf, largeDeletions, outerGitignoreWarning } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { offerAtLogin } from '../common/at-login.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DIRECTORY_ERRORS } from '../common/error-sets.ts';
import { asShown, readDrivePath } from '../drive/login/records.ts';
import { hasSavingDrive } from '../drive/saves-lock.ts';
import { explicitGroupArg, optionalArg, positionalsOf, requireNotHomeOrRoot } from '../input/arguments.ts';
import { readGroupPath } from '../input/group-paths.ts';
import { type FolderChange, type GuardAction, readSyncAction, type TypedSelection } from '../input/sync-action.ts';
import { archiveLimitNote, archiveLimitWarnings } from '../render/archive-limit.ts';
import { escapeForTerminal } from '../render/escape.ts';
import {
  comparisonJson,
  comparisonLines,
  comparisonNotes,
  describeRemarks,
  firstFetchText,
  firstSyncWarnings,
  gitignoreOffer,
  possiblyPrivateLines,
  selectionOfferText,
} from '../render/first-sync.ts';
import { folderDetails, folderList, selectionText } from '../render/folders.ts';
import { confirmWarnings, guardReport, stillWaitingText } from '../render/guard.ts';
import { deletionLines } from '../render/large-deletions.ts';
import { describeIgnoredUploads } from '../render/links.ts';
import { formatSize, plural } from '../render/numbers.ts';
import { quoteForShell } from '../render/quoted.ts';
import { narrowingCommand, selectionFlags } from '../render/selection-offer.ts';
import { replacedFolderLines } from '../render/top-folder.ts';

/** The outcome of the preview before a first sync. */
interface FirstSync {
  /** The offered selection, if the user took it. */
  readonly selection: Selection | null;
  /** The sizes, if they have not been shown. */
  readonly sizes: string | null;
  /** The user has seen what will be published, and agreed. */
  readonly isAgreed: boolean;
}

/** What --confirm releases. Without any field, that is the guard's hold. */
type Released = Pick<ControlParams<'guard'>, 'only_held' | 'only_waiting' | 'paths' | 'listed'>;

export default class Sync extends BaseCommand<'sync'> {
  static override description =
    `Syncs a folder with a group in both directions. With only a group, it shows that folder's status. Without arguments, it lists the synced folders.

Files, directories, relative links, modification times and the executable bit sync within seconds. If two members edit a file at once, both versions are kept: plan.txt and "plan (bob 2026-12-25).txt". mt restore_file brings back deleted files and earlier versions for 30 days. mt ignore lists what does not sync.

Who may edit: In a group made with --team, every member may edit every file. In other groups, a file can be edited only by its publisher, the owner and admins. mt allow_edits changes that setting.

Syncing a part: --only, --skip and --all choose which paths this computer syncs, and replace the earlier choice. To add or drop one path, use mt pin or mt free. Files that you leave out are removed from this disk, but stay in the group. A file stays on this disk if it has unpublished changes, or if it is the last copy.

Working in the drive: On Linux, --in-drive lets programs save the group's files in the drive (mt mount), so the group may be larger than this disk. Saved files go into a hidden folder, ~/.mt-drive/GROUP, and sync from there. If the group already has a folder on this computer, that folder moves there with its files. To get a visible folder again, run mt sync GROUP DIRECTORY.

The guard: The guard holds back a mass deletion or overwrite, and is on by default in a team group. It acts when this computer deletes or overwrites at least 100 files within ten minutes, and those are at least a third of the folder. --confirm then publishes the held changes. --undo fetches the group's versions instead, and moves your changed and new files to the version archive for 30 days. A reader can use --undo at any time, to give up the edits that they may not publish.

Files that wait: A file that may be private is not published until you confirm it. For example, a file waits after a git checkout has removed its line from a .gitignore. --confirm PATH… publishes the waiting files at or below those paths. At a terminal, --confirm without a path lists all waiting files, and asks. A script must name the paths: there, --confirm without a path publishes only the changes that the guard holds, even with --yes.

The first sync: If the directory already has files, the command compares them with the group's files, shows the result, and asks. --dry-run shows that comparison, and changes nothing. If the group does not fit on the disk, the command offers to sync a part of it.

Without a terminal, a first sync needs --yes to publish a file that may be private. That is a file that a .gitignore lists, a file that an earlier mt watch may have kept private, or a file that may have been purged from the group.

Syncing continues across restarts until mt unsync. If you move the folder, run the command again with the new path. For one direction only, use mt watch (send) or mt keep (receive).`;
  static override examples = [
    'mt sync lab ~/Team',
    { description: 'Compare a directory with the group first:', command: 'mt sync lab ~/Team --dry-run' },
    { description: 'List the synced folders:', command: 'mt sync' },
    { description: 'Show one folder in detail:', command: 'mt sync lab' },
    { description: 'Keep a large directory off this computer:', command: 'mt sync lab --skip video/raw' },
    { description: 'Work on a large group in the drive:', command: 'mt sync lab --in-drive' },
    { description: 'Stop transfers until --resume:', command: 'mt sync lab --pause' },
    { description: 'Take back a mass deletion that the guard has held:', command: 'mt sync lab --undo' },
    { description: 'Publish a file that waits:', command: 'mt sync lab --confirm docs/plan.txt' },
  ];
  static override args = {
    group_id: optionalArg('The group'),
    directory: optionalArg('The directory; it is created if missing'),
  };
  static override flags = {
    only: Flags.string({ description: 'Sync only these paths', multiple: true, helpValue: 'PATH' }),
    skip: Flags.string({ description: 'Do not sync these paths', multiple: true, helpValue: 'PATH' }),
    all: Flags.boolean({ description: 'Sync everything again' }),
    'in-drive': Flags.boolean({ description: 'Save in the drive, and fetch only what is opened' }),
    pause: Flags.boolean({ description: 'Stop transfers in both directions' }),
    resume: Flags.boolean({ description: 'Continue after --pause' }),
    guard: Flags.option({ description: 'Hold back mass changes', options: ['on', 'off'] as const })(),
    confirm: Flags.boolean({
      description: 'Publish the held changes, or the waiting files whose paths follow',
    }),
    undo: Flags.boolean({ description: 'Give up the held changes, and fetch the files again' }),
    'dry-run': Flags.boolean({ description: 'Compare the directory with the group, and change nothing' }),
    yes: Flags.boolean({ description: 'Do not ask before publishing files or deleting earlier versions' }),
    'archive-limit': Flags.string({
      description: 'Disk space for earlier versions, "default" (a fifth of the disk) or "none" (no limit)',
      helpValue: 'SIZE',
    }),
  };
  static override errors = [
    ...DIRECTORY_ERRORS,
    'NO_SUCH_SHARE',
    'NO_SUCH_FILE',
    'TOO_LARGE',
    'DISK_FULL',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await (takesPaths(this.argv) ? this.parseLine(CONFIRM_LINE) : this.parseLine(Sync));
    const action = readSyncAction({ ...args, ...flags });

    switch (action.kind) {
      case 'list':
        return await this.#list();
      case 'show':
        return await this.#show(action.group_id);
      case 'in-drive':
        return await this.#syncInDrive(action.group_id, flags.yes);
      case 'dry-run':
        return await this.#dryRun(action.group_id, action.directory);
      case 'archive-limit':
        return await this.#limitArchive(action.group_id, action.limit, flags.yes);
      case 'guard':
        return await this.#guard(action.group_id, action.action);
      case 'confirm':
        return await this.#confirmPublishing(action.group_id, action.paths, flags.yes);
      case 'change':
        return await this.#change(action.group_id, action, flags.yes);
    }
  }

  /** Starts a folder, or changes its directory, selection or pause. */
  async #change(group_id: string, change: FolderChange, isConfirmed: boolean): Promise<void> {
    const { directory, paused, guard } = change;
    const path = directory === null ? null : await requireNotHomeOrRoot(this.absolutePath(directory));
    const typed = change.selection && (await this.#selectionOf(change.selection, group_id, path));
    const first =
      path === null ? null : await this.#prepareFirstSync({ group_id, path, selection: typed }, isConfirmed);
    // The user may have accepted a smaller selection, which fits on the disk.
    const selection = first?.selection ?? typed;

    // If nobody was asked, the daemon refuses a first sync of files that may be private or purged.
    const yes = isConfirmed || first?.isAgreed === true;
    const synced = await this.rpc('sync', { group_id, path, selection, paused, yes }, { unbounded: true });
    const guarded = guard && (await this.rpc('guard', { group_id, action: guard }, { unbounded: true }));

    const where = escapeForTerminal(synced.path);
    const verb = synced.new_sync ? 'is now' : 'is';
    const lines: string[] = [];
    if (path !== null) lines.push(`${where} ${verb} synced with ${group_id}. See its status: mt sync ${group_id}`);
    lines.push(...replacedFolderLines(synced.ended));
    if (selection !== null) lines.push(`Selected in ${where}: ${escapeForTerminal(selectionText(selection))}.`);
    if (first?.sizes) lines.push(first.sizes);
    if (paused === true) lines.push(`${where} is paused. To continue: mt sync ${group_id} --resume`);
    if (paused === false) lines.push(`${where} is no longer paused.`);
    if (guard && guarded) lines.push(guardReport(guard, guarded));
    this.done(synced, lines.join('\n'));

    // A first sync has given this warning before its question.
    if (path !== null && first === null) await this.#warnOfOuterGitignore(group_id, null);
    if (selection !== null) await this.#warnOfUnknown(group_id, selection);
    if (first?.selection && readDrivePath(this.socket!) === null) await this.#mountDrive();
    if (path !== null) {
      await this.#explainEditRights(group_id, synced.new_sync && !isConfirmed);
      await this.#setUpBackground(isConfirmed);
    }
  }

  /** Starts the group's hidden folder, or moves its folder there, and mounts the drive if there is none. */
  async #syncInDrive(group_id: string, isConfirmed: boolean): Promise<void> {
    requireDriveSaves();
    const path = join(hiddenFoldersDir(process.env), group_id);
    // A folder that has just moved out may not have removed its private directory yet.
    const hasFiles = (orNull(() => readdirSync(path)) ?? []).some((name) => name !== '.mt-kept');
    const selection = { only: [NO_PATH], skip: [] };
    const first = hasFiles ? await this.#prepareFirstSync({ group_id, path, selection }, isConfirmed) : null;
    const yes = isConfirmed || first?.isAgreed === true;
    const synced = await this.rpc('sync_in_drive', { group_id, path, yes }, { unbounded: true });

    if (!hasSavingDrive(this.socket!)) await this.#mountDrive();
    const drive = readDrivePath(this.socket!);
    const where = drive === null ? 'the drive' : escapeForTerminal(join(drive, group_id));
    this.done(synced, `Programs can now save ${group_id}'s files in ${where}. See its status: mt sync ${group_id}`);
    await this.#explainEditRights(group_id, synced.new_sync && !isConfirmed);
    await this.#setUpBackground(isConfirmed);
  }

  /** Starts the status icon at a desktop, and offers to start the daemon at login. */
  async #setUpBackground(isConfirmed: boolean): Promise<void> {
    const { monitorIfAtDesktop } = await import('../desktop/from-terminal.ts');
    if (!this.globals.json) await monitorIfAtDesktop(this.rpc, this.socket!, (text) => this.note(text));

    if (this.canOffer && !isConfirmed) await offerAtLogin('sync', this.rpc, this.signal);
  }

  /** Turns the guard on or off, or undoes the changes that wait. */
  async #guard(group_id: string, action: GuardAction): Promise<void> {
    const guarded = await this.rpc('guard', { group_id, action }, { unbounded: true });
    const { user_id } = await this.rpc('whoami', {});
    this.done(guarded, guardReport(action, guarded, user_id));
  }

  /** Publishes the waiting entries at the typed paths, or else the held changes. */
  async #confirmPublishing(group_id: string, typed: readonly string[], isConfirmed: boolean): Promise<void> {
    const paths: string[] = [];
    for (const text of typed) paths.push((await this.readPath(group_id, text, { allowTop: true })).path);

    const scope = await this.#chooseReleased(group_id, paths, isConfirmed);
    const guarded = await this.rpc('guard', { group_id, action: 'confirm', ...scope }, { unbounded: true });
    this.done(guarded, guardReport('confirm', guarded));
    if (guarded.still_waiting && paths.length === 0)
      this.warning(stillWaitingText(group_id, guarded.still_waiting), { isUrgent: true });
  }

  async #dryRun(group_id: string, directory: string): Promise<void> {
    const path = await requireNotHomeOrRoot(this.absolutePath(directory));
    const comparison = await this.#compare({ group_id, path, whole: true });
    const lines =
      comparison.findings.length > 0
        ? [...comparisonLines(group_id, comparison), ...describeRemarks(group_id, comparison)]
        : [`There are no files to sync in ${path}.`];
    this.printResult(comparisonJson(comparison), () => lines.map(escapeForTerminal).join('\n').trimEnd());
    if (this.globals.json) for (const note of comparisonNotes(comparison)) this.warning(note);
    this.note(escapeForTerminal(`Nothing was changed. To sync: mt sync ${group_id} ${quoteForShell(path)}`));
  }

  #compare(request: { group_id: string; path: string; whole?: boolean }): Promise<DirectoryComparison> {
    let isSilent = !this.canAsk;
    const onEvent = ({ files }: { files: number }): void => {
      if (!isSilent) this.note(`Comparing ${plural(files, 'file')} …`);
      isSilent = true;
    };
    return this.rpc('compare_directory', request, { unbounded: true, onEvent });
  }

  /**
   * Decides what --confirm releases. A script must name the waiting entries: it was written for the guard, or for other
   * files than those that wait now.
   */
  async #chooseReleased(group_id: string, paths: string[], isConfirmed: boolean): Promise<Released> {
    const named = paths.length > 0 ? { paths } : null;
    if (!this.canAsk) return named ?? {};
    if (isConfirmed) return named ?? { only_held: true, paths: [''] };

    const preview = await this.rpc('preview_confirm', { group_id, ...named }, { unbounded: true });
    const held = named ? null : preview.held;
    await this.confirm(confirmWarnings(group_id, { ...preview, held }), 'Publish?');
    // One answer covers all entries, also if there are too many to list.
    const all = { paths: named?.paths ?? [''], listed: preview.digest };
    const released = preview.more > 0 ? all : { only_waiting: preview.waiting };
    return { ...(held && { only_held: true }), ...released };
  }

  /**
   * Shows whether the group fits and what will be published, and prompts for confirmation.
   * @returns null unless this is a first sync.
   */
  async #prepareFirstSync(
    request: { group_id: string; path: string; selection: Selection | null },
    isConfirmed: boolean,
  ): Promise<FirstSync | null> {
    const { group_id, path } = request;
    const mayAsk = this.canAsk && !isConfirmed;
    if (this.globals.quiet && !mayAsk) return null;
    const preview = await this.rpc('preview_sync', { group_id, path }, { unbounded: true });
    if (!preview.first) return null;

    // What this computer will fetch.
    const fetch = await this.rpc('preview_fetch', request, { unbounded: true });
    const selection = !fetch.fits ? await this.#offerSelection(group_id, path, fetch, mayAsk) : null;
    const sizes = fetch.fits && fetch.files > 0 ? firstFetchText(group_id, fetch) : null;
    if (sizes && mayAsk) this.note(sizes);

    // What it will publish.
    const first = mayAsk ? await this.#offerGitignore(group_id, path, preview.first) : preview.first;
    await this.#warnOfOuterGitignore(group_id, path);
    const otherSync = otherSyncAt(path);
    if (otherSync) this.warning(describeOtherSync(otherSync));

    const hasFiles = first !== null && first.files > 0;
    if (!isConfirmed && hasFiles) {
      // A script that fills an empty group need not wait for a second walk.
      const isAllNew = !mayAsk && request.selection === null && fetch.files === 0;
      const comparison = isAllNew ? null : await this.#compare({ group_id, path });
      const details = mayAsk && comparison ? comparisonLines(group_id, comparison) : [];
      const warnings = firstSyncWarnings(group_id, path, first, comparison);
      const remarks = [...details, ...warnings].map(escapeForTerminal);
      // The answer also stands in for the daemon's own check, so the question names what that would.
      if (mayAsk) {
        const watch = await this.rpc('preview_watch', { group_id, path, subdirectories: true }, { unbounded: true });
        remarks.push(...possiblyPrivateLines(group_id, watch).map(escapeForTerminal));
      }
      await this.doubleCheck(remarks, 'Sync it?');
    }
    return { selection, sizes: mayAsk ? null : sizes, isAgreed: mayAsk && hasFiles };
  }

  /** Offers to apply the directory's .gitignore files. @returns the first sync's preview after the user's choice. */
  async #offerGitignore(group_id: string, path: string, first: FirstSyncPreview): Promise<FirstSyncPreview | null> {
    if (!first.unused_gitignore?.may_turn_on) return first;
    this.note(escapeForTerminal(gitignoreOffer(group_id, path)));
    if (!(await this.agrees('Set --gitignore on?', 'y'))) return { ...first, unused_gitignore: undefined };
    await this.rpc('use_gitignore', { group_id, on: true });
    return (await this.rpc('preview_sync', { group_id, path }, { unbounded: true })).first;
  }

  async #offerSelection(
    group_id: string,
    path: string,
    fetch: FirstFetchPreview,
    mayAsk: boolean,
  ): Promise<Selection | null> {
    const { offer } = fetch;
    const problem = firstFetchText(group_id, fetch);
    const inDrive = canSaveInDrive()
      ? `To work on all of it in the drive instead: mt sync ${group_id} --in-drive`
      : null;
    const advice = `See the sizes with mt ls ${group_id} /, and choose with --only or --skip. ${inDrive ?? 'mt mount reads a group without syncing it.'}`;
    const fitting = offer && escapeForTerminal(selectionOfferText(offer));
    if (!mayAsk) {
      const command = offer && `mt sync ${group_id} ${quoteForShell(path)} ${selectionFlags(offer.selection)}`;
      this.warning(`${problem} ${fitting ? `${fitting} To sync that: ${command}` : advice}`);
      if (fitting && inDrive) this.warning(inDrive);
      return null;
    }
    if (!fitting) {
      await this.doubleCheck([problem, advice], 'Sync as much as fits?');
      return null;
    }

    const { defaultDrivePath } = await import('../drive/login/switch.ts');
    const drive = readDrivePath(this.socket!);
    const rest = drive ? `the drive ${drive}` : `a drive at ${defaultDrivePath()}, mounted from now on`;
    const lines = [problem, fitting, escapeForTerminal(`You see the rest in ${rest}.`)];
    await this.doubleCheck([...lines, `For another choice, answer n. ${advice}`], 'Sync that selection?');
    return offer.selection;
  }

  /** Mounts the drive in the background. The folder syncs without it, so a failure is a warning. */
  async #mountDrive(): Promise<void> {
    const { turnDriveOn } = await import('../drive/login/switch.ts');
    try {
      const folders = await folderRoots(this.rpc);
      const { path, warning } = await turnDriveOn({ socket: this.socket!, place: null, folders, signal: this.signal });
      this.note(escapeForTerminal(`All your groups are in ${path}. To end that: mt mount --off`));
      if (warning) this.warning(warning);
    } catch (error) {
      if (!isMtError(error) || error.code === 'INTERRUPTED') throw error;
      this.warning(escapeForTerminal(`The drive is not mounted. ${error.message}. ${error.suggestion ?? ''}`.trim()));
    }
  }

  /** Lists the largest directories of a folder that has outgrown its disk, with the command that leaves them out. */
  async #offerNarrowing({ group_id, path }: FolderRow): Promise<void> {
    const request = { group_id, path, selection: null };
    const offer = (await this.rpc('preview_fetch', request, { unbounded: true }).catch(nullOnFailure))?.offer;
    if (!offer) return;
    const what = offer.selection.only.length > 0 ? 'the rest' : 'that';
    const mount = readDrivePath(this.socket!) === null ? ' && mt mount --all --at-login' : '';
    this.note(escapeForTerminal(selectionOfferText(offer)));
    this.note(escapeForTerminal(`To leave ${what} in the drive: ${narrowingCommand(group_id, offer)}${mount}`));
  }

  async #limitArchive(group_id: string, typed: string, isConfirmed: boolean): Promise<void> {
    const isUnlimited = meansNoLimit(typed);
    const bytes = isUnlimited || /^default$/i.test(typed.trim()) ? null : parseSize('--archive-limit', typed);
    if (!isUnlimited && !isConfirmed) {
      const preview = await this.rpc('preview_archive', { group_id, bytes }, { unbounded: true });
      const note = archiveLimitNote(preview);
      if (note) this.note(note);
      await this.confirm(archiveLimitWarnings(group_id, typed, preview), 'Set this limit?');
    }
    await this.rpc('limit_archive', { group_id, bytes: isUnlimited ? Number.MAX_SAFE_INTEGER : bytes });
    const limit = isUnlimited
      ? 'has no limit'
      : `is limited to ${bytes === null ? 'a fifth of the disk' : formatSize(bytes)}`;
    this.done(
      { group_id, archive_limit: bytes, ...(isUnlimited && { unlimited: true }) },
      `The version archive of ${group_id} on this computer ${limit}.`,
    );
  }

  async #list(): Promise<void> {
    const folders = (await this.rpc('list_folders', {})).folders.filter(({ mode }) => mode === 'two-way');
    if (folders.length === 0) this.note('No folder is synced. Start with: mt sync <group_id> <directory>');
    const copies = this.globals.json ? [] : await Promise.all(folders.map((folder) => copiesOf(this.rpc, folder)));
    this.printResult({ synced: folders.map(syncedRow) }, () =>
      folderList(
        folders.map((folder) => asShown(folder, this.socket!)),
        copies,
      ),
    );
  }

  async #show(group_id: string): Promise<void> {
    const folder = await this.rpc('show_folder', { group_id }).catch((error: unknown) => {
      throw withGuessedAction(error, group_id);
    });
    const copies = await copiesOf(this.rpc, folder);
    const { single_copy = null, single_holders = [] } = copies ?? {};
    const ignored_uploads = copies ? await ignoredUploadsOf(this.rpc, group_id) : [];
    this.printResult(
      { ...folder, single_copy, single_holders, ...(ignored_uploads.length > 0 && { ignored_uploads }) },
      () => folderDetails(asShown(folder, this.socket!), copies, folder.in_drive && folder.path),
    );
    if (ignored_uploads.length > 0) this.warning(escapeForTerminal(describeIgnoredUploads(group_id, ignored_uploads)));
    const isFull = folder.troubles.some((trouble) => hasCause(trouble, 'no_space', 'disk_full'));
    if (isFull && copies && folder.mode === 'two-way' && !this.globals.json) await this.#offerNarrowing(folder);
    const deletions = copies && !this.globals.json ? await largeDeletions(this.rpc) : [];
    for (const line of deletions.filter((deletion) => deletion.group_id === group_id).flatMap(deletionLines))
      this.note(line);
    await this.#warnOfOuterGitignore(group_id, null);
  }

  async #warnOfOuterGitignore(group_id: string, path: string | null): Promise<void> {
    const warning = await outerGitignoreWarning(this.rpc, group_id, path);
    // Before a first sync, the user's answer covers this file too, so --quiet must not hide it.
    if (warning) this.warning(escapeForTerminal(warning), { isUrgent: path !== null });
  }

  async #selectionOf({ only, skip }: TypedSelection, group: string, path: string | null): Promise<Selection> {
    if (Math.max(only.length, skip.length) > SELECTED_PATHS_MAX) {
      throw new MtError('TOO_LARGE', `A selection has at most ${SELECTED_PATHS_MAX} paths`, 'Name their directories.');
    }
    const roots = path === null ? await this.rootsOf(group) : [path];
    const context = { groupId: group, roots, rpc: this.rpc, outsideCode: 'INVALID_ARGUMENT' } as const;
    const pathsOf = async (typed: readonly string[]): Promise<string[]> => {
      const paths = new Set<string>();
      for (const text of typed) paths.add((await readGroupPath(text, context)).path);
      return [...paths];
    };
    return { only: await pathsOf(only), skip: await pathsOf(skip) };
  }

  /**
   * Warns of selected paths that the group lacks. A path may be selected before it exists, but more often it is
   * mistyped.
   */
  async #warnOfUnknown(group_id: string, { only, skip }: Selection): Promise<void> {
    for (const paths of [only, skip].filter((list) => list.length > 0)) {
      const tree = await this.rpc('list_tree', { group_id, paths, descendants: false }).catch(nullOnFailure);
      const unknown = paths.filter((path) => tree?.entries.every((entry) => entry.path !== path));
      if (unknown.length > 0) this.warning(`${group_id} has nothing at ${escapeForTerminal(unknown.join(', '))} yet.`);
    }
  }

  async #explainEditRights(group_id: string, mayAsk: boolean): Promise<void> {
    if (this.globals.json || this.globals.quiet) return;
    const group = await this.rpc('list_members', { group_id }).catch(nullOnFailure);
    if (group === null || group.everyone_edits) return;
    const { user_id } = await this.rpc('whoami', {});
    const owner = group.members.find((member) => member.owner)?.user_id;
    const command = `mt allow_edits ${group_id} everyone`;
    const isAdmin = group.members.some((member) => member.user_id === user_id && member.role === 'admin');
    if (owner !== user_id && !isAdmin) {
      this.note(
        `In ${group_id}, you may edit only the files that you published. To change that, ask ${owner} to run: ${command}`,
      );
      return;
    }
    this.note(`In ${group_id}, other members may edit only the files that they published.`);
    if (mayAsk && this.canAsk && (await this.agrees('Let every member edit every file?', 'n'))) {
      await this.rpc('allow_edits', { group_id, everyone: true });
      this.note(`Every member of ${group_id} may now edit every file.`);
    } else this.note(`To let every member edit every file: ${command}`);
  }
}

/** The arguments of `mt sync GROUP --confirm PATH…`. */
const CONFIRM_LINE = {
  args: { group_id: explicitGroupArg, path: optionalArg('A waiting path', { multiple: true }) },
  flags: Sync.flags,
};

/**
 * Whether the line has only the group before --confirm. Otherwise `mt sync lab ~/Team --confirm` would name, and
 * publish, every waiting file.
 */
function takesPaths(argv: readonly string[]): boolean {
  const index = argv.indexOf('--confirm');
  return index !== -1 && positionalsOf(argv.slice(0, index), { ...Sync.flags, ...Sync.baseFlags }).length === 1;
}

/** Replaces the advice to sync a group whose name was probably meant as an action, as in `mt sync status`. */
function withGuessedAction(error: unknown, word: string): unknown {
  const isFlag = Object.hasOwn(Sync.flags, word);
  const intent = intentOf(word);
  if (!isMtError(error, 'NO_SUCH_SHARE') || !(isFlag || intent)) return error;

  const byIntent = { query: 'mt sync', end: 'mt unsync <group_id>', other: 'mt help sync' };
  const meant = isFlag ? `mt sync <group_id> --${word}` : byIntent[intent!];
  return new MtError(error.code, error.message, `${noActionSentence('sync', word, 'a group')} Did you mean: ${meant}`);
}

function syncedRow({ mode: _, notes, ...row }: FolderRow): Omit<FolderRow, 'mode' | 'notes'> & { notes?: string[] } {
  return notes.length === 0 ? row : { ...row, notes };
}
