// Provides `mt join` with a daemon of the invitation's cluster: the running one, the one that ran last, or a new one
// with a tracker info file made from the code. An unused daemon of another cluster is switched to this one.

import { once } from 'node:events';
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import type { Invitation } from '../../codec/auth/invitation.ts';
import { parseTrackerInfo } from '../../codec/auth/tracker-info.ts';
import { isMtError, MtError, withCommand } from '../../codec/errors.ts';
import { formatAddress } from '../../codec/ids.ts';
import { orNull } from '../../codec/or-null.ts';
import { defaultPeerDir, defaultTrackerInfoPath, stateDir } from '../../codec/system/base/default-paths.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import { withFileError } from '../../codec/system/files/file-error.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import { decodeText } from '../../codec/text/typed-text.ts';
import type { ControlResult } from './control-client.ts';
import { startDaemon } from './daemon-process.ts';
import type { DaemonRpc } from './folders.ts';

const OWN_TRACKER_MS_MAX = 1_000;

/** Where the trackers are, and the fingerprint of their key: a part of each invitation. */
export type Cluster = Pick<Invitation, 'trackers' | 'fingerprint'>;

/**
 * Starts the daemon that ran last, or else a new one.
 * @param cluster from the code; null for the cluster that this computer knows.
 * @param dataDir an absolute path, if the user has chosen one.
 * @throws MtError mt-peerd's error.
 */
export async function startDaemonFor(
  cluster: Cluster | null,
  { socket, dataDir }: { socket: string; dataDir?: string | undefined },
): Promise<void> {
  const words = ['--socket', socket];
  if (dataDir !== undefined) words.push('--data-dir', dataDir);
  const trackers = cluster === null ? undefined : writeTrackerInfo(cluster, process.env, dataDir);
  try {
    await startDaemon(words, trackers);
  } catch (error) {
    if (trackers === undefined) throw isMtError(error, 'USAGE', 'INVALID_TRACKER_INFO') ? codeNeeded() : error;
    // The tracker info file of the daemon's last start is gone.
    if (!isMtError(error, 'INVALID_TRACKER_INFO')) throw error;
    await startDaemon([trackers, ...words]);
  }
}

/** Whether this user may create a file at the path, with its missing directories. */
export function canCreate(path: string): boolean {
  const parent = dirname(path);
  if (!existsSync(parent)) return parent !== path && canCreate(parent);
  return orNull(() => accessSync(parent, constants.W_OK)) !== null;
}

/** Returns the cluster of the tracker that runs on this computer without arguments; null if none is running. */
export async function ownCluster(env: NodeJS.ProcessEnv): Promise<Cluster | null> {
  try {
    const path = defaultTrackerInfoPath(env);
    const { addresses, keyFingerprints } = parseTrackerInfo(decodeText(readFileSync(path), path));
    // The last address is on loopback (cluster/process/own-cluster.ts).
    const socket = connect({ ...addresses.at(-1)!, timeout: OWN_TRACKER_MS_MAX });
    socket.once('timeout', () => socket.destroy(new Error('no answer')));
    await once(socket, 'connect').finally(() => socket.destroy());
    return { trackers: addresses, fingerprint: keyFingerprints[0]! };
  } catch {
    return null;
  }
}

/** Whether the tracker that runs here is of the daemon's cluster. */
export async function isOnServer(rpc: DaemonRpc): Promise<boolean> {
  const own = await ownCluster(process.env);
  return own !== null && (await rpc('status', {})).cluster_keys?.includes(own.fingerprint) === true;
}

/** Whether the daemon belongs to another cluster, and can switch without losing anything. */
export function shouldSwitchCluster(
  { can_move, cluster_keys = [] }: ControlResult<'status'>,
  { fingerprint }: Cluster,
): boolean {
  return can_move && cluster_keys.length > 0 && !cluster_keys.includes(fingerprint);
}

/** Restarts a stopped daemon in the code's cluster. */
export async function restartInCluster(cluster: Cluster, { data_dir, socket }: ControlResult<'status'>): Promise<void> {
  await startDaemon([writeTrackerInfo(cluster, process.env, data_dir), '--data-dir', data_dir, '--socket', socket]);
}

function codeNeeded(): MtError {
  return new MtError(
    'USAGE',
    'An invitation code is needed, because this computer knows no server yet',
    withCommand('Ask a member for one (they run ', 'mt invite', '), or start a server of your own: mt server start'),
  );
}

/**
 * Writes a cluster's tracker info file, named after its key, and returns the path. If a tracker of that cluster runs
 * here, its own file is used. A data directory that the user has chosen gets the file, so that it is self-contained.
 */
function writeTrackerInfo(
  { trackers, fingerprint }: Cluster,
  env: NodeJS.ProcessEnv,
  dataDir = defaultPeerDir(env),
): string {
  if (isIn(defaultTrackerInfoPath(env), fingerprint)) return defaultTrackerInfoPath(env);
  const folder = dataDir === defaultPeerDir(env) ? stateDir(env) : dataDir;
  const path = join(folder, `trackers-${fingerprint.slice(0, 8)}.txt`);
  const lines = [
    '# The addresses of the trackers, written by mt join.',
    ...trackers.map(formatAddress),
    `key ${fingerprint}`,
  ];
  withFileError(`The tracker file ${path} cannot be written`, () => {
    makePrivateDirectory(folder);
    replaceFileSync(path, `${lines.join('\n')}\n`);
  });
  return path;
}

function isIn(path: string, fingerprint: string): boolean {
  return orNull(() => decodeText(readFileSync(path), path))?.includes(fingerprint) ?? false;
}
