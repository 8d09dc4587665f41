import * as Flags from '@oclif/core/flags';
import { LIMIT_SCOPES } from '../../codec/limits.ts';
import { parseRate } from '../../codec/text/typed-size.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import { formatLimit } from '../render/units.ts';

export default class Limits extends BaseCommand<'limits'> {
  static override description = `Shows or sets how fast this computer may send and receive.

A new limit applies at once, also to running transfers, and stays after a restart. If mt-peerd has a limit in its flags or its configuration file, that limit applies again at its next start.

M means 1,048,576 bytes per second, so 20M is 20,971,520. Mbit means 1,000,000 bits per second. 0 means no limit.

Without an upload limit, uploads over the internet slow down by themselves when they delay other traffic, such as calls.`;
  static override examples = [
    'mt limits',
    { description: 'Send at most 2 MB/s, receive without a limit:', command: 'mt limits --up 2M --down 0' },
    { description: 'Leave the local network unlimited:', command: 'mt limits --up 500K --scope internet' },
  ];
  static override flags = {
    up: Flags.string({ description: 'Upload limit per second, such as 64K or 20M; 0 for none', helpValue: 'RATE' }),
    down: Flags.string({ description: 'Download limit per second, such as 64K or 20M; 0 for none', helpValue: 'RATE' }),
    scope: Flags.option({
      description: 'Limit all transfers, or only those that leave the local network',
      options: LIMIT_SCOPES,
    })(),
    yield: Flags.option({
      description: 'Whether uploads slow down for other traffic; on by default',
      options: ['on', 'off'] as const,
    })(),
  };
  static override errors = [...DAEMON_ERRORS, 'INVALID_ARGUMENT'] as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(Limits);
    const warn = (sentence: string) => this.warning(sentence);
    const up = flags.up === undefined ? null : parseRate('--up', flags.up, warn);
    const down = flags.down === undefined ? null : parseRate('--down', flags.down, warn);
    const { scope } = flags;

    const limits = await this.rpc('limits', {
      up,
      down,
      ...(scope && { scope }),
      ...(flags.yield && { yield: flags.yield === 'on' }),
    });
    const lines = [`up    ${formatLimit(limits.up)}`, `down  ${formatLimit(limits.down)}`];
    if (limits.yield && limits.up === 0) lines.push('Uploads over the internet yield to other traffic.');
    if (limits.yield === false) lines.push('Uploads do not yield to other traffic.');
    if (limits.scope === 'internet') lines.push('The limits do not apply on the local network.');
    if (limits.scope === 'all' && (up || down || scope))
      lines.push('The limits apply on the local network too.', 'To exempt it, run: mt limits --scope internet');
    this.printResult(limits, () => lines.join('\n'));
  }
}
