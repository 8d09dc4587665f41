import { basename } from 'node:path';
import * as Flags from '@oclif/core/flags';
import type { ShareCopyCounts } from '../../codec/control/control-api.ts';
import { isMtError } from '../../codec/errors.ts';
import { pathOfFileName } from '../../codec/group-path.ts';
import { requireFileName, requireId } from '../../codec/ids.ts';
import { parseCount } from '../../codec/text/typed-size.ts';
import type { ControlResult } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { requiredArg, requirePathBeforeGroup } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { describeOtherCopies, formatSize, shortHash } from '../render/units.ts';
import { isServerRunning } from '../server/socket.ts';

type Shared = ControlResult<'upload_file'>;

/** Enough for a keeper to be notified of a small file and to fetch it. */
const KEEPERS_MS_MAX = 2_500;

export default class UploadFile extends BaseCommand<'upload_file'> {
  static override description =
    `Shares a file or a directory with a group. It stays where it is, and members fetch it from your computer.

The trackers get the file's name, size and checksums, but never its content. The command says how many other computers have a complete copy, so you know when you can turn this computer off. Members can go on fetching the file while this computer is on. A computer that keeps the group's files (mt keep) fetches it by itself.

A directory is shared as one item, with everything in it. OS metadata such as .DS_Store is left out. A directory that contains a symbolic link or a special file is refused.

If the group already has the same file, you become one more source for it. If the group has a different file of this name, yours is refused.

To publish a new version, add --replace. Members who have the old version then fetch only the differences. The member who first shared the file, the owner and admins may replace it. In a group that lets everyone edit, every member may. If somebody has published a version that you have not had yet, you also need --force.`;
  static override examples = [
    'mt upload_file ./node.tar lab',
    "mt upload_file 'holiday photos.zip' family",
    { description: 'A directory with everything in it:', command: 'mt upload_file ./photos family' },
    {
      description: 'Wait up to an hour until two other computers have it:',
      command: 'mt upload_file ./film.mkv lab --copies 2 --timeout 3600',
    },
    { description: 'After you changed it:', command: 'mt upload_file ./report.pdf lab --replace' },
  ];
  static override aliases = ['put'];
  static override args = {
    path: requiredArg('The file or directory'),
    group_id: requiredArg('The group'),
  };
  static override flags = {
    replace: Flags.boolean({ description: 'Publish it as the new version of the file that the group has' }),
    force: Flags.boolean({ description: 'Replace even a version that this computer never had' }),
    copies: Flags.string({
      description: 'Wait until N other computers have a complete copy, or until --timeout',
      helpValue: 'N',
    }),
  };
  static override errors = [
    'FORBIDDEN',
    'PATH_NOT_FOUND',
    ...MEMBER_CHANGE_ERRORS,
    'VERSION_CONFLICT',
    'INVALID_ARGUMENT',
    'TOO_LARGE',
    'PERMISSION',
    'FILE_EXISTS',
    'ALREADY_SHARED',
    'INTEGRITY',
    'NO_SUCH_SHARE',
    'TIMEOUT',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(UploadFile);
    requirePathBeforeGroup('upload_file', [args.path, args.group_id]);
    const path = this.absolutePath(args.path);
    requireFileName(basename(path));
    const group_id = requireId('group', args.group_id);
    const copies = flags.copies === undefined ? null : parseCount('--copies', flags.copies);

    const isNewer = flags.replace || flags.force;
    const shared = await this.rpcWithProgress(`Reading ${basename(path)}`, 'upload_file', {
      path,
      group_id,
      ...(isNewer && { replace: true, force: flags.force }),
      // Lets the user repeat the same command after a timeout.
      ...(copies !== null && { or_known: true }),
    });

    if (this.globals.json) {
      const found = copies === null ? {} : { copies: (await this.#wait(shared, copies, this.timeoutMs)).copies };
      return this.printResult({ ...shared, ...found }, () => '');
    }
    this.done(shared, sentenceOf(shared, isNewer));
    if (copies !== null) this.done(shared, await describeCopies(await this.#wait(shared, copies, this.timeoutMs)));
    else if (!this.globals.quiet) await this.#printCopies(shared);
  }

  /** Prints who else has the file, after a short wait for keepers. Prints nothing if the daemon does not respond. */
  async #printCopies(shared: Shared): Promise<void> {
    const found = await this.#wait(shared, null, Math.min(this.timeoutMs, KEEPERS_MS_MAX)).catch((error: unknown) => {
      if (isMtError(error, 'INTERRUPTED')) throw error;
      return null;
    });
    if (found) this.done(shared, await describeCopies(found));
  }

  #wait({ group_id, file_name }: Shared, copies: number | null, timeout_ms: number): Promise<ShareCopyCounts> {
    return this.rpc('wait_for_copies', { group_id, file_name, copies, timeout_ms }, { unbounded: true });
  }
}

/** Describes the other copies. The trackers count a server's store as another computer, even for that server. */
async function describeCopies(counts: ShareCopyCounts): Promise<string> {
  return describeOtherCopies(counts, { isServer: counts.kept > 0 && (await isServerRunning()) });
}

function sentenceOf(shared: Shared, isNewer: boolean): string {
  const { group_id, version = 1 } = shared;
  const name = `${escapeForTerminal(pathOfFileName(shared.file_name))}${shared.kind === 'directory' ? '/' : ''}`;
  const details = `${formatSize(shared.content_size ?? shared.size)}, SHA-1 ${shortHash(shared.sha1)}`;
  if (shared.new_file) return `Shared ${name} in ${group_id} (${details}).`;
  if (isNewer && version > 1) return `Shared ${name} in ${group_id} as version ${version} (${details}).`;
  return `${group_id} already has ${name} (${details}). Now members can fetch it from you too.`;
}
