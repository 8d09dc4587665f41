import { BaseCommand } from '../../common/base-command.ts';

export default class DesktopStatus extends BaseCommand<'desktop status'> {
  static override description = `Says whether this computer syncs, as the status icon does.

It exits with 0 in every state, so that a status bar can run it. With --json, the field state is the first of these that applies: stopped, logged_out, attention, held, offline, paused, syncing, up_to_date, no_folder. Sending counts as syncing. The wording of the field text may change.`;
  static override examples = [
    'mt desktop status',
    { description: 'For a status bar:', command: 'mt desktop status --json' },
  ];
  static override errors = [] as const;

  override async run(): Promise<void> {
    await this.parseLine(DesktopStatus);
    const { reportStatus } = await import('../../desktop/report.ts');
    const report = await reportStatus(this.rpc, this.socket!);
    this.printVerbatim(report, report.text);
  }
}
