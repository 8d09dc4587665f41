import * as Flags from '@oclif/core/flags';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { qrCodeOf } from '../render/qr-code.ts';
import { formatTime } from '../render/units.ts';

export default class LoginCode extends BaseCommand<'login_code'> {
  static override description = `Prints a code with which you log in on another computer, or in a browser.

On the other computer, type mt join <code>, or open the code's web address in a browser. You then give your password, but need no authenticator app. The login code works once, for one hour, and only for your account. It ends when you log out here or change your password.`;
  static override examples = ['mt login_code', { description: 'For a phone:', command: 'mt login_code --qr' }];
  static override flags = {
    qr: Flags.boolean({ description: 'Also print a QR code of the web address, or else of the code' }),
  };
  static override errors = [...CHANGE_ERRORS, 'PROTOCOL_VERSION'] as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(LoginCode);
    const made = await this.rpc('login_code', {});
    const { code, url, expires_at } = made;
    // Scripts read the code from stdout, so the address goes to stderr.
    this.printVerbatim(made, code);
    if (flags.qr && !flags.json) process.stdout.write(await qrCodeOf(url ?? code));
    this.note(`It works once, until ${formatTime(expires_at)}. On the other computer, type: mt join <code>`);
    if (url === null) return;
    this.note('Or open this in a browser:');
    this.noteVerbatim(url);
  }
}
