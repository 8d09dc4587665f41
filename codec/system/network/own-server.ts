// What a daemon needs to know about a server that its user runs on the same computer. It reads the server's files,
// because a daemon may have been started before the server.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { orNull } from '../../or-null.ts';
import { ownServerDir, ownTrackerDir } from '../base/default-paths.ts';

const lastStartSchema = v.object({ gateway_dir: v.string() });
const RESERVE_SHARE = 1 / 10;
const RESERVE_BYTES_MAX = 5 * 2 ** 30;

/** Whether `mt server`, or `mt trackerd` without arguments, has run here. */
export function hasOwnTracker(env: NodeJS.ProcessEnv): boolean {
  return existsSync(ownTrackerDir(env));
}

/**
 * The bytes that a folder at this path leaves free for the tracker and for uploads; 0 unless `mt server` stores those
 * on its disk.
 */
export function serverReserveAt(path: string, capacityBytes: number, env: NodeJS.ProcessEnv): number {
  const lastStart = join(ownServerDir(env), 'last-start.json');
  if (!existsSync(lastStart)) return 0;
  const gatewayDir = orNull(() => v.parse(lastStartSchema, JSON.parse(readFileSync(lastStart, 'utf8'))).gateway_dir);
  const isShared = [ownTrackerDir(env), gatewayDir].some(
    (dir) => dir && orNull(() => statSync(dir).dev === statSync(path).dev),
  );
  return isShared ? Math.floor(Math.min(RESERVE_BYTES_MAX, capacityBytes * RESERVE_SHARE)) : 0;
}
