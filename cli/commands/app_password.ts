import * as Flags from '@oclif/core/flags';
import { urlReachability } from '../../codec/auth/link-secret.ts';
import { MtError } from '../../codec/errors.ts';
import { APP_NAME_LENGTH_MAX, APP_PASSWORD_TTL_MS_MAX } from '../../codec/limits.ts';
import { parseDays } from '../../codec/text/typed-size.ts';
import { BaseCommand } from '../common/base-command.ts';
import { FILE_CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { describeAppRights } from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { isLoopback } from '../render/links.ts';
import { formatTime } from '../render/units.ts';

export default class AppPassword extends BaseCommand<'app_password'> {
  static override description = `Makes a password for one WebDAV app or CI job.

The password opens one group, or one directory of a group, through the gateway (mt gateway). It never allows more than you may do yourself. It is printed only once.

The password ends when you change your own password, or when this computer is retired. mt computers lists it, and mt computers --forget ends it.`;
  static override examples = [
    'mt app_password lab',
    { description: "For a phone's photos:", command: 'mt app_password lab --path Photos/ann --add --name phone' },
    { description: 'For a file manager:', command: 'mt app_password lab --write --name laptop' },
    { description: 'For a CI job:', command: 'mt app_password lab --snapshots --name ci --days 90' },
  ];
  static override args = { group_id: groupArg };
  static override flags = {
    path: Flags.string({ description: 'Only this directory, wherever it moves', helpValue: 'DIR' }),
    add: Flags.boolean({ description: 'Let the app add files, but never change or delete one' }),
    write: Flags.boolean({ description: 'Let the app add, change and delete files' }),
    snapshots: Flags.boolean({ description: "Also read the group's snapshots, with curl or rclone" }),
    name: Flags.string({ description: 'Its name in mt computers', helpValue: 'NAME' }),
    days: Flags.string({ description: 'Days until it expires, such as 0.5 (default: no end)', helpValue: 'N' }),
  };
  static override errors = [...FILE_CHANGE_ERRORS, 'INVALID_ARGUMENT'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(AppPassword);
    const { group_id } = args;
    const { add, write, snapshots } = flags;
    if (add && write) {
      const advice = 'Use --add for a camera, or --write for an app that also changes and deletes files.';
      throw new MtError('USAGE', '--add cannot be combined with --write', advice);
    }
    if (snapshots && (add || write || flags.path !== undefined)) {
      const advice = 'Such a password reads the whole group, and never writes. Make a second one for other uses.';
      throw new MtError('USAGE', '--snapshots cannot be combined with --path, --add or --write', advice);
    }
    const name = flags.name?.trim().normalize() ?? '';
    if (name.length > APP_NAME_LENGTH_MAX || /\p{Cc}/u.test(name)) {
      throw new MtError('INVALID_ARGUMENT', `--name takes one line of at most ${APP_NAME_LENGTH_MAX} characters`);
    }
    // An unset variable in a script must not open the whole group.
    if (flags.path?.trim() === '') {
      throw new MtError(
        'INVALID_ARGUMENT',
        '--path is empty',
        'Name a directory, or leave it out for the whole group.',
      );
    }
    const life_ms = flags.days === undefined ? null : parseDays('--days', flags.days, APP_PASSWORD_TTL_MS_MAX);
    const { path } = flags.path ? await this.readPath(group_id, flags.path, { allowTop: true }) : { path: '' };

    const made = await this.rpc('create_app_password', {
      group_id,
      path,
      write,
      name,
      life_ms,
      ...(add && { add }),
      ...(snapshots && { snapshots }),
    });

    const { url, user_id, password, expires_at, computer_id, snapshots_url } = made;
    this.printVerbatim(made, `Address:  ${url}\nUser:     ${user_id}\nPassword: ${password}`);
    const what = path === '' ? `all of ${group_id}` : escapeForTerminal(path);
    const until = expires_at === null ? '' : ` until ${formatTime(expires_at)}`;
    this.note(`The password is not shown again. It can ${describeAppRights({ add, write })} ${what}${until}.`);
    if (snapshots_url) {
      this.note('It also reads every snapshot, including files that were deleted since. With the password in MT_KEY:');
      this.noteVerbatim(`  curl -fu ":$MT_KEY" ${snapshots_url}NAME/ -o NAME.zip`);
    }
    if (isLoopback(url)) this.note("The address works only on the gateway's own computer.");
    else if (urlReachability(url) === 'private') this.note('The address works only in the local network or a VPN.');
    this.note(`To end it: mt computers --forget ${computer_id}`);
  }
}
