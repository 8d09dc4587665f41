// The server's status as commands show it: the supervisor's response, plus warnings that the command computes itself.
// The supervisor must not block on a hung backup disk at every query.

import { MtError, nullOn } from '../../codec/errors.ts';
import { silentDiskAt } from '../../codec/system/files/silent-mounts.ts';
import { VERSION } from '../client/version.ts';
import { markerError } from './backup-marker.ts';
import { earlierBackupIn, earlierBackupWarning } from './earlier-backups.ts';
import { damageWarnings, readDocument } from './files.ts';
import { querySupervisor } from './socket.ts';
import {
  errorSentenceOf,
  type ProgramStatus,
  RESTART_COMMANDS,
  type ServerStatus,
  type ServerWarning,
} from './status.ts';
import { lacksLingering } from './systemd.ts';

const NO_LINGERING = {
  code: 'NO_LINGERING',
  message:
    'systemd starts the server only at your login, and stops it at your logout. To keep it running: loginctl enable-linger',
};

/** Returns the server's status, or null if no server runs. @throws MtError TIMEOUT */
export async function currentStatus(): Promise<ServerStatus | null> {
  const answer = await querySupervisor();
  if (answer === null) return null;
  if (!answer.version)
    throw new MtError('DAEMON_VERSION', 'The server runs an older version than mt', `Run ${RESTART_COMMANDS}`);
  const [ofStore, ofBackups] = await Promise.all(
    [answer.store?.bucket === undefined && answer.store?.path, answer.backup_dir].map((path) =>
      path ? silentDiskAt(path) : null,
    ),
  );
  return withLocalWarnings(ofStore ? withSilentStore(answer, ofStore) : answer, ofBackups);
}

/** Marks a store whose disk does not answer, so that nothing else reads that disk or queries the store. */
function withSilentStore(status: ServerStatus, mountPath: string): ServerStatus {
  const message = `The store's disk at ${mountPath} does not answer, so no change is stored. Check its server and the network. The store continues by itself once it answers.`;
  const warnings = [...status.warnings, { code: 'NOT_STORED', message }];
  return { ...status, store: { ...status.store!, is_silent: true }, warnings };
}

/**
 * Adds to the supervisor's status the warnings that the calling command computes itself.
 * @param silentBackupDisk the backup directory's mount point, if it does not answer.
 */
export function withLocalWarnings(status: ServerStatus, silentBackupDisk: string | null = null): ServerStatus {
  const unmarked = silentBackupDisk
    ? { message: `The server makes no backups while the disk at ${silentBackupDisk} does not answer` }
    : status.backup_dir && markerError(status.backup_dir);
  const backup_problem = unmarked ? errorSentenceOf(unmarked) : status.backup_problem;
  // Listing a silent disk would block this command.
  const readableDir = silentBackupDisk ? null : status.backup_dir;
  const earlier_backup = readableDir && earlierBackupIn(readableDir, readDocument('last-start')?.id);
  const warnings = [
    ...(earlier_backup ? [earlierBackupWarning(earlier_backup)] : []),
    ...status.programs.flatMap(programWarnings),
    ...status.warnings,
    ...(backup_problem
      ? [{ code: 'BACKUP', message: `${unmarked ? '' : 'The last backup has failed: '}${backup_problem}` }]
      : []),
    ...damageWarnings(),
    ...versionWarnings(status),
    ...(lacksLingering() ? [NO_LINGERING] : []),
  ];
  return { ...status, store: status.store ?? null, backup_problem, earlier_backup, warnings };
}

/** Returns the warnings that do not repeat a program's `message`. */
export function furtherWarnings({ warnings }: ServerStatus): ServerWarning[] {
  return warnings.filter(({ code }) => code !== 'NOT_RUNNING' && code !== 'CERTIFICATE');
}

/** Returns the local server's warnings that would make one of its URLs, such as a link, unreachable. */
export async function whyUnreachable(address: string): Promise<string[]> {
  const status = await querySupervisor().catch(nullOn());
  if (!status?.url || !address.startsWith(`${status.url}/`)) return [];
  const all = [...status.programs.flatMap(programWarnings), ...(status.warnings ?? [])];
  return all
    .filter(({ code }) => ['NOT_RUNNING', 'ADDRESS_GONE', 'ADDRESS_INTERNAL', 'HTTPS_PORT'].includes(code))
    .map(({ message }) => message);
}

/** Turns a program's message into a warning. A running program has a message only about its certificate. */
function programWarnings({ name, state, message }: ProgramStatus): ServerWarning[] {
  if (message === null) return [];
  if (state === 'running') return [{ code: 'CERTIFICATE', message }];
  const what =
    state === 'failed'
      ? `has failed. Repair it, and run ${RESTART_COMMANDS}`
      : 'does not run, and the server keeps trying';
  return [{ code: 'NOT_RUNNING', message: `The ${name} ${what}. ${message}` }];
}

/** Returns a warning if the server runs another version than `mt`. Upgrading the package restarts nothing. */
function versionWarnings({ programs, version }: ServerStatus): ServerWarning[] {
  const others = [...programs, { name: 'supervisor', version }].filter(
    (program) => program.version && program.version !== VERSION,
  );
  if (others.length === 0) return [];
  const names = others.map((program) => `${program.name} ${program.version}`).join(', ');
  const message = `mt has version ${VERSION}, but the server still runs: ${names}. To restart it: ${RESTART_COMMANDS}`;
  return [{ code: 'OTHER_VERSION', message }];
}
