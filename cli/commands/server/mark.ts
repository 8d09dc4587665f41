import { MtError } from '../../../codec/errors.ts';
import { NO_AT_LOGIN, ServerCommand } from '../../common/server-command.ts';
import { markBackupDirectory } from '../../server/backup-marker.ts';
import { storedOptions, writeDocument } from '../../server/files.ts';

export default class ServerMark extends ServerCommand<'server mark'> {
  static override description = `Accepts a new disk for the automatic backups.

The server writes backups only into a directory that it has marked, so that it notices a disk that is not mounted.`;
  static override examples = ['mt server mark'];
  static override flags = NO_AT_LOGIN;
  static override errors = ['INVALID_ARGUMENT', 'PATH_NOT_FOUND', 'DISK_FULL', 'PERMISSION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(ServerMark);
    const directory = storedOptions()?.backup;
    if (typeof directory !== 'string')
      throw new MtError(
        'INVALID_ARGUMENT',
        'The server has no backup directory',
        'Give it one: mt server start --backup DIR',
      );
    markBackupDirectory(directory, await this.folderPaths());
    writeDocument('backup-due', {});
    this.done({ backup_dir: directory }, `Marked ${directory}. Backups go to the disk that is there now.`);
  }
}
