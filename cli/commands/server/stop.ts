import * as Flags from '@oclif/core/flags';
import { ownTrackerDir } from '../../../codec/system/base/default-paths.ts';
import { inUseElsewhereError } from '../../../codec/system/process/directory-claim.ts';
import { BaseCommand } from '../../common/base-command.ts';
import { disableServerAutostart } from '../../server/at-login.ts';
import { readDocument } from '../../server/files.ts';
import { querySupervisor } from '../../server/socket.ts';
import { PROGRAM_NAMES } from '../../server/status.ts';
import { stopUnit } from '../../server/systemd.ts';

export default class ServerStop extends BaseCommand<'server stop'> {
  static override description = 'Stops the tracker, your daemon, the gateway and the store.';
  static override examples = [
    'mt server stop',
    { description: 'And no longer start it at login:', command: 'mt server stop --at-login' },
  ];
  static override flags = {
    'at-login': Flags.boolean({ description: 'No longer start it when you log in', allowNo: true }),
  };
  static override errors = ['TIMEOUT', 'PERMISSION'] as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(ServerStop);
    const atLogin = flags['at-login'] !== undefined ? `\n${disableServerAutostart()}` : '';
    const before = await querySupervisor('stop');
    stopUnit();
    const elsewhere = before === null && inUseElsewhereError(ownTrackerDir(process.env));
    if (elsewhere) this.warning(`${elsewhere.message}. Stop it there.`);
    const stopped = { state: 'stopped', pid: null, message: null, version: null } as const;
    const programs = PROGRAM_NAMES.map((name, at) => ({
      name,
      restarts: before?.programs[at]?.restarts ?? 0,
      ...stopped,
    }));
    const last_backup_at = readDocument('last-backup')?.at ?? null;
    this.done(
      { url: before?.url ?? null, pid: null, programs, warnings: [], last_backup_at, stopped: before?.pid ?? null },
      `${before ? `Stopped the server (process ${before.pid}).` : 'No server is running.'}${atLogin}`,
    );
  }
}
