import { BaseCommand } from '../common/base-command.ts';
import { describeOnlyHere, describePendingRequests } from '../render/units.ts';

export default class Shell extends BaseCommand<'shell'> {
  static override description = `Opens a prompt at which you type several commands in a row, without the mt before each.

The prompt names the user who is logged in. Tab completes commands, groups and file names. quit or Ctrl-D leaves the prompt. The history is in a file that only you can read, and never contains a password.

Commands can also come from a file or a pipe. The exit number is then that of the last command. Lines that begin with # are comments.

A line may end with a lone q, which is ignored unless the command needs it as an argument. To mean a file or group with that name, write 'q' in quotes. The form upload_file <group_id> <file_name> <size> q is accepted too, and shares that file.`;
  static override examples = ['mt shell', { description: 'Commands from a file:', command: 'mt shell < commands.txt' }];

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(Shell);
    const inherited = this.typedTimeoutMs === undefined ? [] : [['--timeout', flags.timeout]];
    if (flags.socket !== undefined) inherited.push(['--socket', flags.socket]);
    for (const name of ['json', 'quiet', 'no-input'] as const) if (flags[name]) inherited.push([`--${name}`]);
    const { runShell } = await import('../shell/prompt.ts');
    if (process.stdin.isTTY && !flags.quiet) await this.#greet();
    this.exitNumber = await runShell({ socket: this.socket!, inherited, greet: !flags.quiet });
  }

  /**
   * Prints reminders about last copies and join requests. It ignores errors, so the prompt opens even without a daemon.
   */
  async #greet(): Promise<void> {
    const status = await this.rpc('status', {}).catch(() => null);
    if (status === null) return;
    const alone = describeOnlyHere(status);
    if (alone !== null) this.note(alone);
    if (status.requests > 0) this.note(describePendingRequests(status.requests));
  }
}
