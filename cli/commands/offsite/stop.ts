import { OffsiteCommand } from '../../common/offsite-command.ts';
import { readIntactDocument, removeDocument, writeDocument } from '../../server/files.ts';
import { ownSeries } from '../../server/offsite/record.ts';
import { offsiteStatus } from '../../server/offsite/status.ts';

export default class OffsiteStop extends OffsiteCommand<'offsite stop'> {
  static override description = 'Stops the daily copies. Those that exist stay.';
  static override examples = ['mt offsite stop'];
  static override errors = ['DAEMON_UNREACHABLE', 'DISK_FULL', 'PERMISSION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(OffsiteStop);
    ownSeries();
    const settings = readIntactDocument('offsite');
    const stopped = Boolean(settings?.started_at);
    if (settings) {
      writeDocument('offsite', { ...settings, started_at: null });
      // The last backup has the former settings.
      writeDocument('backup-due', {});
    }
    removeDocument('offsite-restored');
    const sentence = stopped
      ? 'The server makes no more off-site copies. Those that exist stay.'
      : 'This server makes no off-site copies.';
    this.done({ ...offsiteStatus(), stopped }, sentence);
  }
}
