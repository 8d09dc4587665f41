import { setTimeout as sleep } from 'node:timers/promises';
import * as Flags from '@oclif/core/flags';
import type { ControlApi } from '../../codec/control-api.ts';
import { requireId } from '../../codec/ids.ts';
import { TEAMS_SINCE } from '../../codec/limits.ts';
import type { Result } from '../../codec/rpc.ts';
import { groupArg, optionalPathArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { READ_ERRORS } from '../error-sets.ts';
import { withPath } from '../group-paths.ts';
import { type Burst, burstsOf, describeBurst } from '../render/bursts.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { formatTime } from '../render/units.ts';

const FOLLOW_MS = 1_000;

export default class History extends BaseCommand {
  static override description = `Shows the history of a group, oldest first. Only members can see it.

It tells who published, replaced, renamed, restored, removed or fetched a file, and who joined or left. A burst of changes is one line, which ends with the revision before it; --json lists every event. The trackers keep the last few thousand events of each group.`;
  static override examples = [
    'mt history lab',
    { description: 'Of one file:', command: 'mt history lab report.pdf' },
    { description: 'And what comes, until Ctrl-C:', command: 'mt history lab --follow' },
  ];
  static override args = {
    group_id: groupArg,
    file_name: optionalPathArg('Only what happened to this file'),
  };
  static override flags = {
    follow: Flags.boolean({ description: 'Go on with what happens from now on; with --json one document a line' }),
  };
  static override errors = [...READ_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP', 'NOT_MEMBER'] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(History);
    const group_id = requireId('group', args.group_id);
    const file_name =
      args.file_name === undefined
        ? null
        : (await this.readPath(group_id, args.file_name, { includeRemoved: true })).fileName;
    const wantsRevisions = !this.globals.json && (await this.client()).protocolVersion >= TEAMS_SINCE;
    let after: string | null = null;
    do {
      const { events, cursor }: Result<ControlApi, 'history'> = await this.ask('history', {
        group_id,
        file_name,
        after,
        ...(wantsRevisions && { revisions: true }),
      });
      if (!flags.follow) {
        if (events.length === 0) this.note('Nothing has happened yet.');
        return this.answer({ events: events.map(withPath) }, () => burstsOf(events).map(lineOf).join('\n'));
      }
      const lines = this.globals.json
        ? events.map((event) => JSON.stringify(withPath(event)))
        : burstsOf(events).map(lineOf);
      if (lines.length > 0) process.stdout.write(`${lines.join('\n')}\n`);
      after = cursor;
      await sleep(FOLLOW_MS);
    } while (flags.follow);
  }
}

function lineOf(burst: Burst): string {
  const before = burst.rewindTo === null ? '' : `  [before: r${burst.rewindTo}]`;
  return `${formatTime(burst.at)}  ${burst.user_id} ${escapeForTerminal(describeBurst(burst))}${burst.count > 1 ? before : ''}`;
}
