import { BaseCommand } from '../../common/base-command.ts';
import { DAEMON_ERRORS } from '../../common/error-sets.ts';

export default class SecondFactorNew extends BaseCommand<'second_factor new'> {
  static override description = `Prints a new secret for an app, for scripts.

It stores nothing: mt second_factor on --password-stdin takes the secret. The second line is the address for a QR code.`;
  static override examples = ['mt second_factor new'];
  static override errors = [...DAEMON_ERRORS, 'NOT_LOGGED_IN'] as const;

  override async run(): Promise<void> {
    await this.parseLine(SecondFactorNew);
    const made = await this.rpc('new_second_factor', {});
    this.printVerbatim(made, `${made.secret}\n${made.uri}`);
  }
}
