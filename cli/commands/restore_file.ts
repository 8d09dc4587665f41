import * as Flags from '@oclif/core/flags';
import * as fastq from 'fastq';
import type { ControlApi } from '../../codec/control-api.ts';
import { isMtError, MtError, toMtError } from '../../codec/errors.ts';
import { fileNameOfPath, pathOfFileName } from '../../codec/group-path.ts';
import { requireId } from '../../codec/ids.ts';
import type { Result } from '../../codec/rpc-types.ts';
import { groupArg, pathArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { parseVersion, plural } from '../render/units.ts';

type Row = Result<ControlApi, 'list_files'>['files'][number];

/** Each restore waits for the trackers, which commit concurrent commands together. */
const RESTORED_AT_ONCE = 8;
/** A removal this soon after the same content appeared under another name counts as a rename. */
const RENAMED_MS_MAX = 3_000;

export default class RestoreFile extends BaseCommand {
  static override description =
    `Brings back an earlier version of a file, or a removed file. For a directory, it brings back all files that were removed from it, and for a slash alone all of the group. In a synced folder you can also give the path on disk.

The publisher of the file, the owner and admins can do this, as long as somebody still has the content. It becomes the newest version, which members fetch as usual. Only in synced and kept directories does a file on a disk change.`;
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
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_FILE',
    'NO_SEEDERS',
    'FILE_EXISTS',
    'NOT_MEMBER',
    'FORBIDDEN',
  ] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(RestoreFile);
    const group_id = requireId('group', args.group_id);
    const version = flags.version === undefined ? null : parseVersion(flags.version);
    const options = { allowTop: true, includeRemoved: true, outsideCode: 'NO_SUCH_FILE' } as const;
    const { path, isDirectory } = await this.readPath(group_id, args.file_name, options);
    await this.#restore(group_id, isDirectory ? `${path}/` : path, version);
  }

  /** @param path of a file in the group, else of a directory. With a trailing slash it is always a directory. */
  async #restore(group_id: string, path: string, version: number | null): Promise<void> {
    if (path.endsWith('/')) {
      if (version === null) return await this.#restoreAll(group_id, path.replace(/^\/$/, ''));
      throw new MtError('INVALID_ARGUMENT', 'A directory has no versions', 'Leave out --version, or name one file.');
    }
    try {
      await this.#restoreOne(group_id, path, version);
    } catch (error) {
      if (!isMtError(error, 'NO_SUCH_FILE')) throw error;
      const { files } = await this.ask('list_files', { group_id, removed: true });
      if (!files.some((file) => placeOf(file).startsWith(`${path}/`))) throw error;
      await this.#restore(group_id, `${path}/`, version);
    }
  }

  async #restoreOne(group_id: string, path: string, wanted: number | null): Promise<void> {
    const file_name = fileNameOfPath(path);
    const { version } = await this.ask('restore_file', { group_id, file_name, version: wanted });
    const isSame = version === wanted; // it may have been the newest already
    const shown = escapeForTerminal(path);
    const text = isSame
      ? `Version ${version} of ${shown} is the newest`
      : `Restored ${shown}: it is version ${version}`;
    this.done({ group_id, file_name, version }, `${text} in ${group_id} now.`);
  }

  /** @param directory with a trailing slash; '' is the whole group. */
  async #restoreAll(group_id: string, directory: string): Promise<void> {
    const [removed, listed] = await Promise.all([
      this.ask('list_files', { group_id, removed: true }),
      this.ask('list_files', { group_id }),
    ]);
    // The old name of a renamed file must not be restored beside the new one.
    const isOldName = async (file: Row) => {
      const after = [...listed.files, ...removed.files].flatMap(({ sha1, changed_at }) =>
        sha1 === file.sha1 && (changed_at ?? 0) > (file.changed_at ?? 0) ? changed_at! : [],
      );
      if (after.length === 0) return false;
      const { events } = await this.ask('history', { group_id, file_name: file.file_name, after: null });
      const removedAt = events.findLast(({ type }) => type === 'removed')?.at ?? Number.POSITIVE_INFINITY;
      return after.some((at) => removedAt >= at && removedAt - at < RENAMED_MS_MAX);
    };
    const restored: string[] = [];
    const errors: MtError[] = [];
    const files = removed.files.filter((file) => placeOf(file).startsWith(directory));
    const queue = fastq.promise(async (file: Row): Promise<void> => {
      const { file_name } = file;
      try {
        if (await isOldName(file)) return;
        await this.ask('restore_file', { group_id, file_name, version: null });
        restored.push(file_name);
      } catch (error) {
        errors.push(toMtError(error));
      }
    }, RESTORED_AT_ONCE);
    await Promise.all(files.map((file) => queue.push(file)));
    const where = directory === '' ? group_id : `${escapeForTerminal(directory)} in ${group_id}`;
    const [first] = errors;
    if (first && (restored.length === 0 || this.signal.aborted)) throw first;
    if (restored.length === 0) {
      const how = `See what can be brought back: mt list_files ${group_id} --removed`;
      throw new MtError('NO_SUCH_FILE', `Nothing that was removed from ${where} can be brought back`, how);
    }
    if (first) this.warning(`${plural(errors.length, 'file')} did not come back. The first reason: ${first.message}`);
    this.done({ group_id, restored }, `Restored ${plural(restored.length, 'file')} of ${where}.`);
  }
}

/** Its path below the group's directory. A directory that is shared as one item ends with a slash. */
function placeOf({ file_name, kind }: Row): string {
  return `${pathOfFileName(file_name)}${kind === 'directory' ? '/' : ''}`;
}
