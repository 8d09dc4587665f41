import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { MtError, toMtError } from '../../codec/errors.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import type { Context } from '../desktop/install/running.ts';

export default class Desktop extends BaseCommand {
  static override description = `Says whether this computer syncs, or installs the program.

status gives the state that the status icon shows, and exits with 0 in every state, so that a status bar can run it.

install copies the program into your home directory, adds it to the menus, and replaces an earlier version that runs. uninstall stops and removes it. Both leave your files and your account alone.

show opens a file of a synced folder on the page, with its link, versions and lock.`;
  static override examples = [
    'mt desktop',
    { description: 'For a status bar:', command: 'mt desktop status --json' },
    'mt desktop install',
    'mt desktop show ~/lab/plan.txt',
  ];
  static override args = {
    action: Args.string({
      ignoreStdin: true,
      options: ['status', 'install', 'uninstall', 'show'],
      description: 'status (the default), install, uninstall or show',
    }),
    path: Args.string({ ignoreStdin: true, description: 'For show: a file or directory on this computer' }),
  };
  static override flags = {
    open: Flags.boolean({ description: 'For install: then open the page in your browser' }),
  };
  static override errors = [
    ...DAEMON_ERRORS,
    'NOT_LOGGED_IN',
    'PATH_NOT_FOUND',
    'NO_SUCH_SHARE',
    'VERSION_CONFLICT',
    'NEEDS_ATTENTION',
    'INTEGRITY',
    'DISK_FULL',
    'PERMISSION',
  ] as const;
  static override subject = 'STATE' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Desktop);
    const { action = 'status', path: file } = args;
    if ((action === 'show') !== (file !== undefined)) {
      const problem = `mt desktop ${action} ${action === 'show' ? 'needs a' : 'takes no'} path`;
      throw new MtError('USAGE', problem, 'See: mt desktop --help');
    }
    if (flags.open && action !== 'install') throw new MtError('USAGE', '--open is only for mt desktop install');
    if (action === 'status') return await this.#status();
    if (action === 'uninstall') return await this.#uninstall();
    try {
      await (file === undefined ? this.#install(flags.open) : this.#show(file));
    } catch (error) {
      // A file manager or a menu runs these two.
      if ((flags.open || action === 'show') && !flags.json && !process.stderr.isTTY) {
        await (await import('../desktop/error-notice.ts')).showErrorNotice(toMtError(error));
      }
      throw error;
    }
  }

  async #install(opens: boolean): Promise<void> {
    const { install, installAndOpen } = await import('../desktop/install/install.ts');
    const installed = await (opens ? installAndOpen : install)(this.#context());
    const { version, path, replaced } = installed;
    const before = replaced === null || replaced === version ? '' : `\nIt replaces version ${replaced}.`;
    this.done(installed, `mini-torrent ${version} is installed: ${path}${before}`);
  }

  async #uninstall(): Promise<void> {
    const { uninstall } = await import('../desktop/install/install.ts');
    const { removed, kept } = await uninstall(this.#context());
    const list = (title: string, paths: string[]): string[] =>
      paths.length === 0 ? [] : [title, ...paths.map((path) => `  ${path}`)];
    const lines = [
      'This computer no longer syncs. Your files stay.',
      ...list('Removed:', removed),
      ...list('Kept:', kept),
    ];
    this.done({ removed, kept }, lines.join('\n'));
  }

  async #show(file: string): Promise<void> {
    const { showOnPage } = await import('../desktop/show.ts');
    const shown = await showOnPage(this.absolutePath(file), this.ask.bind(this), this.socket!);
    this.done(shown, `Opened it on the page of ${shown.group_id}.`);
  }

  #context(): Context {
    return { socket: this.socket!, signal: this.signal, timeoutMs: this.timeoutMs, warn: this.warning.bind(this) };
  }

  async #status(): Promise<void> {
    const { reportStatus } = await import('../desktop/report.ts');
    const report = await reportStatus(this.ask.bind(this), this.socket!);
    this.answerWhole(report, report.text);
  }
}
