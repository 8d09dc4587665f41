// The default places of a tracker's files. Changes nothing on the disk.
import { join } from 'node:path';
import { stateDir } from '../../codec/system/base/default-paths.ts';
import { resolveTypedPath } from '../../codec/system/base/typed-path.ts';

export function defaultDataDir(env: NodeJS.ProcessEnv, number: number): string {
  return join(stateDir(env), `tracker-${number}`);
}

/**
 * Returns the key's path: --cluster-key, else MT_CLUSTER_KEY, else `cluster.key` in the state directory, which is
 * beside the data directories.
 */
export function clusterKeyPath(flag: string | undefined, env: NodeJS.ProcessEnv): string {
  return resolveTypedPath(flag ?? (env.MT_CLUSTER_KEY || join(stateDir(env), 'cluster.key')), env);
}
