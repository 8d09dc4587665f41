import { startsAtLogin } from '../../common/at-login.ts';
import { BaseCommand } from '../../common/base-command.ts';
import { DAEMON_ERRORS } from '../../common/error-sets.ts';
import { ignoredArgs, ignoredFlags } from '../../input/definitions.ts';
import { keyValueTable } from '../../render/table.ts';
import { formatDuration } from '../../render/units.ts';
import { serverStartsAtLogin } from '../../server/at-login.ts';
import DaemonStart from './start.ts';

export default class DaemonStatus extends BaseCommand<'daemon status'> {
  static override description = "Shows the daemon's version, process and directories, and whether it starts at login.";
  static override examples = ['mt daemon status'];
  static override args = ignoredArgs(DaemonStart.args);
  static override flags = ignoredFlags(DaemonStart.flags);
  static override errors = [...DAEMON_ERRORS] as const;

  override async run(): Promise<void> {
    await this.parseLine(DaemonStatus);
    const { pid, version, uptime_ms, socket, data_dir } = await this.rpc('status', {});
    const at_login = startsAtLogin(socket) || serverStartsAtLogin();
    this.printResult({ pid, version, uptime_ms, socket, data_dir, at_login }, () =>
      keyValueTable([
        ['daemon', `version ${version}, process ${pid}, running for ${formatDuration(uptime_ms)}`],
        ['socket', socket],
        ['data', data_dir],
        ['at login', at_login ? 'starts' : 'does not start (mt daemon start --at-login)'],
      ]),
    );
  }
}
