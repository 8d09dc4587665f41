import { BaseCommand } from '../../common/base-command.ts';
import { NO_AT_LOGIN } from '../../common/server-command.ts';
import { formatTime } from '../../render/units.ts';
import { renewCertificate } from '../../server/renew.ts';

export default class ServerRenew extends BaseCommand<'server renew'> {
  static override description = 'Orders a new certificate for --domain now.';
  static override examples = ['mt server renew'];
  static override flags = NO_AT_LOGIN;
  static override errors = ['INVALID_ARGUMENT', 'DAEMON_UNREACHABLE', 'TIMEOUT', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(ServerRenew);
    const renewed = await renewCertificate(this.signal);
    this.done(renewed, `${renewed.domain} has a new certificate, valid until ${formatTime(renewed.valid_until)}.`);
  }
}
