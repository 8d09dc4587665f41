import type { FactorStatus } from '../../../codec/tracker/factor-rpc.ts';
import { BaseCommand } from '../../common/base-command.ts';
import { READ_ERRORS } from '../../common/error-sets.ts';
import { keyValueTable } from '../../render/table.ts';

export default class SecondFactorStatus extends BaseCommand<'second_factor status'> {
  static override description = 'Shows whether you have an app, and how many recovery codes are left.';
  static override examples = ['mt second_factor status'];
  static override errors = [...READ_ERRORS, 'PROTOCOL_VERSION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(SecondFactorStatus);
    const status = await this.rpc('second_factor_status', {});
    this.printResult(status, () =>
      keyValueTable([
        ['app', stateOf(status)],
        ...(status.app ? [['recovery codes', `${status.recovery_codes_left} left`] as const] : []),
        ['server', status.required ? 'requires a second factor' : 'does not require a second factor'],
      ]),
    );
  }
}

function stateOf({ app, blocked }: FactorStatus): string {
  if (!app) return 'none. Set one up with: mt second_factor on';
  if (!blocked) return 'on';
  return 'blocked after wrong codes. Somebody else probably has your password. Run: mt change_password';
}
