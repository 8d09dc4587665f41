import * as Args from '@oclif/core/args';
import { NO_AT_LOGIN, ServerCommand } from '../../common/server-command.ts';
import { restoreServer } from '../../server/backup.ts';

export default class ServerRestore extends ServerCommand<'server restore'> {
  static override description = 'Replaces a lost server from a backup, on another computer.';
  static override examples = ['mt server restore lab.backup'];
  static override args = {
    file: Args.string({ required: true, ignoreStdin: true, description: 'The backup to read' }),
  };
  static override flags = NO_AT_LOGIN;
  static override errors = [
    'INVALID_ARGUMENT',
    'UNTRUSTED_CLUSTER',
    'PATH_NOT_FOUND',
    'INTEGRITY',
    'DATA_DIR_LOCKED',
    'DISK_FULL',
    'PERMISSION',
    'DESTINATION_EXISTS',
  ] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(ServerRestore);
    const { json, text } = await restoreServer(this.absolutePath(args.file), await this.daemon());
    this.printVerbatim(json, text);
  }
}
