import { DAEMON_ERRORS } from '../../common/error-sets.ts';
import { DesktopCommand } from '../../desktop/desktop-command.ts';

export default class DesktopUninstall extends DesktopCommand<'desktop uninstall'> {
  static override description = 'Stops and removes the program. Your files and your account stay.';
  static override examples = ['mt desktop uninstall'];
  static override errors = [...DAEMON_ERRORS, 'NEEDS_ATTENTION', 'DISK_FULL', 'PERMISSION'] as const;

  override async run(): Promise<void> {
    await this.parseLine(DesktopUninstall);
    const { uninstall } = await import('../../desktop/install/install.ts');
    const { removed, kept } = await uninstall(this.context);
    const list = (title: string, paths: string[]): string[] =>
      paths.length === 0 ? [] : [title, ...paths.map((path) => `  ${path}`)];
    const lines = [
      'This computer no longer syncs. Your files stay.',
      ...list('Removed:', removed),
      ...list('Kept:', kept),
    ];
    this.done({ removed, kept }, lines.join('\n'));
  }
}
