import { EXIT_OF } from '../../../codec/errors.ts';
import { OffsiteCommand } from '../../common/offsite-command.ts';
import { isOverdue, offsiteStatus, statusText } from '../../server/offsite/status.ts';

export default class OffsiteStatus extends OffsiteCommand<'offsite status'> {
  static override description = `Shows when the last copy was made, and what it lacks.

The exit number is 9 if there is no complete copy of the last 48 hours.`;
  static override examples = ['mt offsite status'];
  static override errors = ['DAEMON_UNREACHABLE', 'DAEMON_VERSION', 'TIMEOUT', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(OffsiteStatus);
    await this.requireServer();
    const status = offsiteStatus();
    if (isOverdue(status) || status.damaged) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    this.printResult(status, () => statusText(status));
  }
}
