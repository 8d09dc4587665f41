import * as Flags from '@oclif/core/flags';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { readPasswordChange, tryPassword } from '../passwords.ts';

export default class ChangePassword extends BaseCommand {
  static override description = `Changes your password.

You are asked for the present password once and for the new one twice. The terminal does not show what you type.`;
  static override examples = [
    'mt change_password',
    {
      description: 'From a script:',
      command: `printf '%s\\n' "$OLD" "$NEW" | mt change_password --password-stdin`,
    },
  ];
  static override flags = {
    'password-stdin': Flags.boolean({
      description: 'Read two lines from stdin, for scripts: the present password, then the new one',
    }),
  };
  static override errors = [...CHANGE_ERRORS, 'INVALID_ARGUMENT', 'BAD_CREDENTIALS', 'TOO_MANY_ATTEMPTS'] as const;
  static override subject = 'ACCOUNT' as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(ChangePassword);
    const { oldPassword, newPassword } = await readPasswordChange({
      fromStdin: flags['password-stdin'],
      noInput: flags['no-input'],
      signal: this.signal,
      beforeAsking: () => this.client(),
    });
    await tryPassword(oldPassword, (old_password) =>
      this.ask('change_password', { old_password, new_password: newPassword.text }),
    );
    this.done({}, 'Password changed.');
  }
}
