import { basename, dirname } from 'node:path';
import * as Flags from '@oclif/core/flags';
import { EXIT_OF, MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { ownTrackerDir } from '../../../codec/system/base/default-paths.ts';
import { inUseElsewhereError } from '../../../codec/system/process/directory-claim.ts';
import { BaseCommand } from '../../common/base-command.ts';
import { NO_AT_LOGIN } from '../../common/server-command.ts';
import { fullStatus } from '../../common/server-status.ts';
import { bucketFacts, healthFacts, warningFacts } from '../../render/health.ts';
import { keyValueTable } from '../../render/table.ts';
import { formatSize, formatTime, plural } from '../../render/units.ts';
import { serverStartsAtLogin } from '../../server/at-login.ts';
import { furtherWarnings } from '../../server/current-status.ts';
import { readDocument, serverDir, storedOptions } from '../../server/files.ts';
import { fingerprintLines, flagsOf } from '../../server/messages.ts';
import { withHost } from '../../server/network.ts';
import {
  errorSentenceOf,
  type FullStatus,
  type ProgramStatus,
  RESTART_COMMANDS,
  type StoreStatus,
} from '../../server/status.ts';

export default class ShowServerStatus extends BaseCommand<'server status'> {
  static override description = `Shows the server's address, programs, store, backups and warnings.

The exit number is 3 if no server runs, and 9 if a program has failed and is not restarted.`;
  static override examples = ['mt server status'];
  static override flags = {
    ...NO_AT_LOGIN,
    'no-packages': Flags.boolean({ description: 'Do not verify the downloads of --packages, which reads all of them' }),
  };
  static override errors = ['DAEMON_UNREACHABLE', 'TIMEOUT', 'PERMISSION', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(ShowServerStatus);
    const status = await fullStatus({
      signal: this.signal,
      connect: () => this.client(),
      checksPackages: !flags['no-packages'],
    });
    if (status === null) {
      const elsewhere = inUseElsewhereError(ownTrackerDir(process.env));
      if (elsewhere) throw new MtError('DAEMON_UNREACHABLE', elsewhere.reason, elsewhere.advice);
      const failure = readDocument('failure');
      const why = failure ? `. Its last start failed: ${errorSentenceOf(failure)}` : '';
      throw new MtError('DAEMON_UNREACHABLE', `No server is running${why}`, 'Start it with: mt server start');
    }

    const hasFailed = status.programs.some(({ state }) => state === 'failed');
    if (hasFailed) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;

    this.printResult(
      status,
      () => `${statusText(status)}${hasFailed ? '\nOnce it is repaired: mt server stop, then mt server start' : ''}`,
    );
  }
}

function statusText(status: FullStatus): string {
  const { url, pid, programs, last_backup_at, backup_dir } = status;
  const line = ({ state, pid, restarts, message, version }: ProgramStatus): string =>
    [state, version && `version ${version}`, pid && `process ${pid}`, restarts && plural(restarts, 'restart')]
      .filter(Boolean)
      .join(', ') + (message ? `. ${message}` : '');
  const last = last_backup_at === null ? 'none yet' : formatTime(last_backup_at);
  const schedule = backup_dir === null ? 'not automatic without --backup DIR' : `daily into ${backup_dir}`;
  const options = flagsOf(orNull(storedOptions) ?? {}).map(({ text }) => text);
  return keyValueTable([
    ['server', `${url ?? 'starting'}, process ${pid}`],
    ...addressFacts(status),
    ...programs.map((program) => [program.name, line(program)] as const),
    ['store', storeText(status.store)],
    ...bucketFacts(status.store?.bucket),
    ['backup', `${last}; ${schedule}`],
    ...healthFacts(status),
    ...selfSignedFacts(status),
    ['options', options.join(' ') || 'none'],
    ['at login', serverStartsAtLogin() ? 'starts' : 'does not start (mt server start --at-login)'],
    ['logs', `${serverDir()}, or stderr with --foreground`],
    ...furtherWarnings(status).flatMap(warningFacts),
  ]);
}

function addressFacts({ url, other_addresses: others = [] }: FullStatus): (readonly [string, string])[] {
  if (url === null || others.length === 0) return [];
  return [
    ['also at', others.join(', ')],
    ['', `to use one: ${RESTART_COMMANDS} --url ${withHost(url, others[0]!)}`],
  ];
}

function selfSignedFacts({ self_signed }: FullStatus): (readonly [string, string])[] {
  if (!self_signed) return [];
  const { file, fingerprint } = self_signed;
  const [first, second] = fingerprintLines(fingerprint);
  return [
    // As one word, the path would be shortened at 80 columns.
    ['certificate', file ? `${basename(file)} (for curl --cacert) in ${dirname(file)}` : 'self-signed'],
    ['fingerprint', first!],
    ['', second!],
  ];
}

function storeText(store: StoreStatus | null): string {
  if (store === null) return 'none without --store DIR';
  const { path, state, size, pid, restarts, last_end } = store;
  const place = size === null ? path : `${formatSize(size)} in ${path}`;
  const parts = [
    store.is_silent ? 'waiting for its disk' : state,
    place,
    pid && `process ${pid}`,
    restarts && plural(restarts, 'restart'),
  ];
  return parts.filter(Boolean).join(', ') + (state === 'running' && last_end ? `. Before that: ${last_end}` : '');
}
