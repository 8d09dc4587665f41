import { toMtError } from '../../codec/errors.ts';
import { BaseCommand } from '../common/base-command.ts';

/** What the actions of `mt desktop` share. */
export abstract class DesktopCommand extends BaseCommand {
  /** What installing and uninstalling need of the command. */
  protected get context() {
    return { socket: this.socket!, signal: this.signal, timeoutMs: this.timeoutMs, warn: this.warning.bind(this) };
  }

  /** For work that a file manager or a menu starts: without a terminal, its error also becomes a notification. */
  protected async withErrorNotice<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!this.globals.json && !process.stderr.isTTY)
        await (await import('./error-notice.ts')).showErrorNotice(toMtError(error));
      throw error;
    }
  }
}
