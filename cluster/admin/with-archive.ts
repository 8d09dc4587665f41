// Opens a data directory for a subcommand and closes it in any case. Damage in it becomes an error that people
// understand.

import { closing } from '../../codec/closing.ts';
import { MtError } from '../../codec/errors.ts';
import { type Archive, openArchive } from '../persistence/archive.ts';
import { isDamage } from '../persistence/database.ts';

/**
 * Runs `read` on the opened archive, and returns its result.
 * @param dataDir a data directory or a backup file.
 * @throws MtError PATH_NOT_FOUND; INTEGRITY if the data is damaged.
 */
export async function withArchive<T>(dataDir: string, read: (archive: Archive) => T | Promise<T>): Promise<T> {
  try {
    using archive = closing(openArchive(dataDir));
    return await read(archive);
  } catch (error) {
    throw explainDamage(dataDir, error);
  }
}

/**
 * Converts corruption errors to INTEGRITY and a running tracker's exclusive lock to DATA_DIR_LOCKED. Other errors are
 * unchanged.
 */
export function explainDamage(dataDir: string, error: unknown): unknown {
  if ((error as { code?: string }).code === 'SQLITE_BUSY') {
    return new MtError(
      'DATA_DIR_LOCKED',
      `The data in ${dataDir} is locked: on this file system it cannot be read while its tracker runs`,
      'Stop the tracker first, or move its data directory to a local disk.',
    );
  }
  if (!isDamage(error)) return error;
  return new MtError(
    'INTEGRITY',
    `${dataDir}: ${error.message}`,
    'Start the tracker: it repairs itself from its log or from the other trackers. If it cannot, use a backup.',
    { cause: error },
  );
}
