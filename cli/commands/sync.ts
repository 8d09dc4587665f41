import * as Args from '@oclif/core/args';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { requireNotEverything } from '../arguments.ts';
import { offerAtLogin } from '../at-login.ts';
import { BaseCommand } from '../base-command.ts';
import { DIRECTORY_ERRORS } from '../error-sets.ts';
import { harmless } from '../render/harmless.ts';
import { quoted } from '../render/quoted.ts';
import { table } from '../render/table.ts';
import { type Ask, type GroupFolder, listFolders, sync } from '../syncing.ts';

export default class Sync extends BaseCommand {
  static override description =
    `Makes a directory a folder of the whole group: it is the same for everybody who syncs it. Without arguments, it lists these directories, and what in them is not the same as the others'.

All files of the group come into it, except those that you watch in another directory. What you put there, edit, rename or delete reaches the others within seconds. If two people edit a file at the same moment, the second one's gets a name of its own. What was deleted can be brought back for 30 days: mt restore_file. Hidden and temporary files, links and empty directories stay on their own computer.

Whoever shared a file can change and delete it, and the owner of the group can edit it. What others delete comes back. To let everybody do all of that: mt allow_edits.

The directory is synced until mt unsync, also after a restart. mt keep and mt watch do the same with one half each: what comes, and what goes.`;
  static override examples = ['mt sync lab ~/Team', { description: 'See what is synced:', command: 'mt sync' }];
  static override args = {
    group_id: Args.string({ ignoreStdin: true, description: 'The group' }),
    directory: Args.string({ ignoreStdin: true, description: 'The directory; it is made if need be' }),
  };
  static override errors = [...DIRECTORY_ERRORS, 'TOO_LARGE', 'DISK_FULL'] as const;
  static override subject = 'FILES' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Sync);
    // The daemon counts what is in the directory: on a slow disk that takes a while.
    const ask: Ask = (method, params) => this.ask(method, params, { unbounded: true });
    if (args.group_id === undefined) return this.#list(await listFolders(ask));
    const group_id = requireId('group', args.group_id);
    if (args.directory === undefined) {
      throw new MtError('USAGE', 'sync needs <directory>', `For example: mt sync ${group_id} ~/${group_id}`);
    }
    const typed = this.absolutePath(args.directory);
    const known = (await listFolders(ask)).find((folder) => folder.group_id === group_id);
    const path = await requireNotEverything(typed);
    if (known && known.path !== path) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `The files of ${group_id} are kept in ${known.path} already`,
        `Sync that one: mt sync ${group_id} ${quoted(known.path)}. Or move them first: mt keep ${group_id} ${quoted(path)}`,
      );
    }
    const synced = { group_id, path: await sync(ask, { group_id, path }), new_sync: known?.is_synced !== true };
    const how = synced.new_sync ? 'is now' : 'is already';
    this.done(synced, `${harmless(synced.path)} ${how} the folder of ${group_id}. See how far it is: mt sync`);
    await offerAtLogin({
      after: 'sync',
      flags: this.globals,
      status: () => this.ask('status', {}),
      signal: this.signal,
    });
    if (this.globals.json || this.globals.quiet) return;
    const { everyone_edits } = await this.ask('list_members', { group_id });
    if (everyone_edits) return;
    this.note(
      `A file in it can be edited and deleted by who shared it. The group's owner can let everybody do that: mt allow_edits ${group_id} everyone`,
    );
  }

  #list(folders: readonly GroupFolder[]): void {
    const synced = folders.filter(({ is_synced }) => is_synced).map(({ is_synced: _, ...folder }) => folder);
    if (synced.length === 0) this.note('No directory is synced. Start with: mt sync <group_id> <directory>');
    const rows = synced.map(({ group_id, state, missing, path }) => [group_id, state, String(missing), path]);
    const columns = ['group', { left: 'state', whole: true }, { right: 'missing' }, 'directory'];
    const remarks = synced.flatMap(({ group_id, troubles }) =>
      troubles.map(({ file, message }) => `${harmless(file ?? group_id)}: ${harmless(message)}`),
    );
    this.answer({ synced }, () => [table(columns, rows), ...remarks].join('\n'));
  }
}
