import * as Flags from '@oclif/core/flags';
import { EXIT_OF, isMtError, MtError } from '../../codec/errors.ts';
import { fileNameOfPath, isBelow, pathOfFileName } from '../../codec/group-path.ts';
import type { Answer } from '../answers/answer-types.ts';
import { BaseCommand } from '../common/base-command.ts';
import { FILE_CHANGE_ERRORS } from '../common/error-sets.ts';
import { suspendedLinksAround } from '../common/suspended-links.ts';
import { groupArg, pathArg } from '../input/arguments.ts';
import type { GroupPath } from '../input/group-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { parseVersion, plural } from '../render/units.ts';

type Target = Pick<GroupPath, 'path' | 'isDirectory'>;

export default class RestoreFile extends BaseCommand<'restore_file'> {
  static override description = `Brings back an earlier version of a file, or a removed file or directory.

For a directory, it brings back all files, links and empty directories that were removed from it. A slash alone stands for the whole group. Inside a synced folder, you can also give the path on the disk.

The file's publisher, the owner and admins can do this. In a group that lets everyone edit, every member except a reader can. A computer that has the content must be online.

The restored content becomes the file's newest version. Synced and kept folders receive it by themselves. A copy that was downloaded elsewhere does not change.

If a part of a directory does not come back, the command fails. The exit number is 7 if no computer has or confirms a file's content, and 9 for any other reason.`;
  static override examples = [
    { description: 'Bring back what was removed:', command: 'mt restore_file lab report.pdf' },
    { description: 'Bring back a deleted directory:', command: 'mt restore_file lab notes/' },
    { description: 'Undo later changes:', command: 'mt restore_file lab report.pdf --version 3' },
  ];
  static override args = { group_id: groupArg, file_name: pathArg };
  static override flags = {
    version: Flags.string({ description: 'Which one (default: the one before the last change)', helpValue: 'NUMBER' }),
  };
  static override errors = [
    ...FILE_CHANGE_ERRORS,
    'INVALID_ARGUMENT',
    'NO_SEEDERS',
    'FILE_EXISTS',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(RestoreFile);
    const { group_id } = args;
    const version = flags.version === undefined ? null : parseVersion(flags.version);
    const options = { allowTop: true, includeRemoved: true, outsideCode: 'NO_SUCH_FILE' } as const;
    await this.#restore(group_id, await this.readPath(group_id, args.file_name, options), version);
  }

  async #restore(group_id: string, target: Target, version: number | null): Promise<void> {
    const { path, isDirectory } = target;
    if (isDirectory) {
      if (version !== null) throw noVersions();
      if (await this.#restoreAll(group_id, target)) return;
      const how = `See what can be brought back: mt list_files ${group_id} --removed`;
      throw new MtError(
        'NO_SUCH_FILE',
        `Nothing that was removed from ${placeOf(group_id, path)} can be brought back`,
        how,
      );
    }
    try {
      await this.#restoreOne(group_id, path, version);
    } catch (error) {
      if (!isMtError(error, 'NO_SUCH_FILE')) throw error;
      if (version === null && (await this.#restoreAll(group_id, target))) return;
      const { files } = version === null ? { files: [] } : await this.rpc('list_files', { group_id, removed: true });
      throw files.some(({ file_name }) => isBelow(pathOfFileName(file_name), path)) ? noVersions() : error;
    }
  }

  async #restoreOne(group_id: string, path: string, wanted: number | null): Promise<void> {
    const file_name = fileNameOfPath(path);
    const { version } = await this.rpc('restore_file', { group_id, file_name, version: wanted });
    const isSame = version === wanted; // it may have been the newest already
    const shown = escapeForTerminal(path);
    const text = isSame
      ? `Version ${version} of ${shown} is the newest`
      : `Restored ${shown}: it is version ${version}`;
    await this.#report({ group_id, file_name, version }, path, `${text} in ${group_id} now.`);
  }

  /**
   * Restores everything that was deleted below a path, and prints the result.
   * @returns false if there was nothing to restore.
   */
  async #restoreAll(group_id: string, { path, isDirectory }: Target): Promise<boolean> {
    const request = { group_id, path, timeout_ms: this.timeoutMs };
    const answer = await this.rpc('restore_directory', request, { unbounded: true });
    const { files, links, directories, refused, moved_to } = answer;
    if (moved_to !== undefined) {
      this.note(`After a rename, ${escapeForTerminal(path)} is ${escapeForTerminal(moved_to)}.`);
      await this.#restore(group_id, { path: moved_to, isDirectory }, null);
      return true;
    }

    const counts: string[] = [];
    if (files.length > 0) counts.push(plural(files.length, 'file'));
    if (links.length > 0) counts.push(plural(links.length, 'link'));
    if (directories.length > 0) counts.push(plural(directories.length, 'empty directory', 'empty directories'));
    if (counts.length === 0) return false;

    if (refused) {
      const names = refused.paths.map((left) => `\n  ${escapeForTerminal(left)}`).join('');
      this.warning(
        `${plural(refused.count, 'file')} did not come back. The first reason: ${refused.first_reason}${names}`,
        { isUrgent: true },
      );
      this.exitNumber = answer.unconfirmed ? EXIT_OF.NO_SEEDERS : EXIT_OF.NEEDS_ATTENTION;
    }
    const what = links.includes(path)
      ? `the link ${escapeForTerminal(path)} in ${group_id}`
      : `${new Intl.ListFormat('en-GB').format(counts)} of ${placeOf(group_id, path)}`;
    await this.#report(
      { group_id, restored: files.map(fileNameOfPath), links, directories, ...(refused && { refused: refused.paths }) },
      path,
      `Restored ${what}.`,
    );
    return true;
  }

  async #report(json: Answer<'restore_file'>, path: string, sentence: string): Promise<void> {
    const suspended = await suspendedLinksAround(this.rpc, json.group_id, path);
    this.done({ ...json, ...suspended.json }, [sentence, ...suspended.lines].join('\n'));
  }
}

function placeOf(groupId: string, directory: string): string {
  return directory === '' ? groupId : `${escapeForTerminal(directory)}/ in ${groupId}`;
}

function noVersions(): MtError {
  return new MtError('INVALID_ARGUMENT', 'A directory has no versions', 'Leave out --version, or name one file.');
}
