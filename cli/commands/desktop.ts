import * as Args from '@oclif/core/args';
import { BaseCommand } from '../common/base-command.ts';

export default class Desktop extends BaseCommand {
  static override description = `Says in one line whether this computer syncs.

status gives the state that the status icon shows, and exits with 0 in every state, so that a status bar can run it.`;
  static override examples = ['mt desktop', { description: 'For a status bar:', command: 'mt desktop status --json' }];
  static override args = {
    action: Args.string({ ignoreStdin: true, options: ['status'], description: 'status (the default)' }),
  };
  static override errors = [] as const;
  static override subject = 'STATE' as const;

  override async run(): Promise<void> {
    await this.parseLine(Desktop);
    await this.#status();
  }

  async #status(): Promise<void> {
    const { reportStatus } = await import('../desktop/report.ts');
    const report = await reportStatus(this.ask.bind(this), this.socket!);
    this.answerWhole(report, report.text);
  }
}
