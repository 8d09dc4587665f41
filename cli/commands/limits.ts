import * as Flags from '@oclif/core/flags';
import { parseRate } from '../../codec/text/typed-size.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import { formatLimit } from '../render/units.ts';

export default class Limits extends BaseCommand<'limits'> {
  static override description = `Shows or sets how fast this computer may send and receive.

A new limit applies at once, also to running transfers, and stays after a restart. M means 1,048,576 bytes per second, so 20M is 20,971,520; Mbit means 1,000,000 bits per second. 0 means no limit. Flags and the configuration file of mt-peerd take precedence at its next start.`;
  static override examples = [
    'mt limits',
    { description: 'Send at most 2 MB/s, receive without a limit:', command: 'mt limits --up 2M --down 0' },
  ];
  static override flags = {
    up: Flags.string({ description: 'Upload limit per second, such as 64K or 20M; 0 for none', helpValue: 'RATE' }),
    down: Flags.string({ description: 'Download limit per second, such as 64K or 20M; 0 for none', helpValue: 'RATE' }),
  };
  static override errors = [...DAEMON_ERRORS, 'INVALID_ARGUMENT'] as const;
  static override subject = 'STATE' as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(Limits);
    const warn = (sentence: string) => this.warning(sentence);
    const limits = await this.rpc('limits', {
      up: flags.up === undefined ? null : parseRate('--up', flags.up, warn),
      down: flags.down === undefined ? null : parseRate('--down', flags.down, warn),
    });
    this.printResult(limits, () => `up    ${formatLimit(limits.up)}\ndown  ${formatLimit(limits.down)}`);
  }
}
