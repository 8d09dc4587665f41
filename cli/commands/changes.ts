import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import * as Flags from '@oclif/core/flags';
import { closing } from '../../codec/closing.ts';
import type { ChangeRow, Changes as JoinedChanges } from '../../codec/control/changes-api.ts';
import { EXIT_OF, isMtError } from '../../codec/errors.ts';
import { joinChanges } from '../client/changes.ts';
import { DaemonClient } from '../client/daemon-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_READ_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

const RETRY_MS = 1_000;

export default class Changes extends BaseCommand<'changes'> {
  static override description = `Lists the paths that have changed since a cursor, for programs.

Each row is a path's present state, so several edits may be one row. A listed file may not be on this computer yet; mt wait waits for it.

Without a cursor, the answer is a reset, which lists the whole group. You also get a reset if the trackers can no longer continue from your cursor.`;
  static override examples = [
    'mt changes lab --json',
    { description: 'Keep printing changes, until Ctrl-C:', command: 'mt changes lab --follow' },
  ];
  static override args = { group_id: groupArg };
  static override flags = {
    after: Flags.string({ description: 'The cursor of an earlier answer', helpValue: 'CURSOR' }),
    follow: Flags.boolean({ description: 'Wait for further changes, and reconnect; with --json one document a line' }),
  };
  static override errors = [...MEMBER_READ_ERRORS, 'INVALID_ARGUMENT', 'PROTOCOL_VERSION'] as const;

  override readonly onlyStreams = true;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Changes);
    const { group_id } = args;
    const { signal } = this;
    using daemon = closing(new DaemonClient(this.socket!, this.timeoutMs));
    const readPage = (after: string | null, { wait = false } = {}) =>
      daemon.rpc('changes', { group_id, after, wait }, { signal, unbounded: wait });

    let answer = await joinChanges(await readPage(flags.after ?? null), readPage);
    this.#print(answer);
    if (!flags.follow) return this.noteVerbatim(`Continue with: mt changes ${group_id} --after ${answer.cursor}`);

    for (;;) {
      // For a slow reader, changes merge at the trackers instead of queueing here. The next call reports an abort.
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal }).catch(() => {});
      const { cursor } = answer;
      answer = await this.#retrying(async () => joinChanges(await readPage(cursor, { wait: true }), readPage));
      this.#print(answer);
    }
  }

  /** Repeats a read while the daemon or the trackers are unavailable, and warns once. */
  async #retrying(read: () => Promise<JoinedChanges>): Promise<JoinedChanges> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await read();
      } catch (error) {
        const isOutage = isMtError(error) && (error.code === 'DAEMON_UNREACHABLE' || error.exit === EXIT_OF.TIMEOUT);
        if (!isOutage) throw error;
        if (attempt === 1) this.warning(`${error.message}. Retrying until it works again.`);
      }
      await sleep(RETRY_MS);
    }
  }

  #print(answer: JoinedChanges): void {
    if (answer.reset) this.note('Reset: this is the whole group.');
    else if (answer.changes.length === 0) this.note('Nothing has changed.');
    this.printResult(answer, () => answer.changes.map(lineOf).join('\n'));
  }
}

function lineOf({ kind, path, target, executable, locked_by }: ChangeRow): string {
  const words = [kind.padEnd('directory'.length), path];
  if (target !== null) words.push(`-> ${target}`);
  if (executable) words.push('(executable)');
  if (locked_by !== null) words.push(`(locked by ${locked_by})`);
  return escapeForTerminal(words.join(' '));
}
