// Finds the data directory of a subcommand: the one of --data-dir, the default one of a tracker number, or the only one
// there is.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { ownTrackerDir } from '../../codec/system/base/default-paths.ts';
import { resolveTypedPath } from '../../codec/system/base/typed-path.ts';
import { DATABASE_FILE } from '../persistence/tracker-database.ts';
import { parseTrackerNumber } from '../process/arguments.ts';
import { defaultDataDir } from '../process/paths.ts';

/** The highest tracker number whose default directory is tried. */
const NUMBERS_TRIED = 16;

/** Returns the data directory to use. @throws MtError PATH_NOT_FOUND, INVALID_ARGUMENT */
export function chooseDataDir(option: string | undefined, number: string | undefined, env: NodeJS.ProcessEnv): string {
  if (option !== undefined) return resolveTypedPath(option, env);
  if (number !== undefined) return defaultDataDir(env, parseTrackerNumber(number));
  for (let tried = 1; tried <= NUMBERS_TRIED; tried++) {
    const dataDir = defaultDataDir(env, tried);
    if (existsSync(join(dataDir, DATABASE_FILE))) return dataDir;
  }
  const own = ownTrackerDir(env);
  if (existsSync(join(own, DATABASE_FILE))) return own;
  throw new MtError('PATH_NOT_FOUND', 'No data of a tracker was found', 'Name its directory: --data-dir DIR');
}
