// A store in a bucket, as a daemon in the test's own process.
import { join } from 'node:path';
import pino from 'pino';
import { encodeInvitation, generateInvitation, hashInvitationSecret } from '../../../codec/auth/invitation.ts';
import { parseAddress } from '../../../codec/auth/tracker-info.ts';
import type { BucketAccess, LogPorts } from '../../../codec/control/bucket.ts';
import { LogClient } from '../../../codec/system/network/log-client.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { parseArguments } from '../../../daemon/base/process/arguments.ts';
import { startDaemon } from '../../../daemon/daemon.ts';
import { until } from '../../harness/until.ts';
import { LocalMember, type LocalTeam } from '../local-team.ts';

/** Returns the log of a server whose operator has stopped the off-site copies. */
export function logPortsOf({ cluster }: LocalTeam): LogPorts {
  return {
    source: new LogClient(cluster.dataDir(1)),
    bases: async () => ({ bases: [], is_base_needed: false }),
    onStatus: () => {},
  };
}

/**
 * Starts and logs in a store, which the test closes. Another `name` is another server, with an empty disk.
 * @param access null for a store without a bucket.
 * @param beside the fingerprint of a daemon on the same computer.
 */
export async function startBucketStore(
  team: LocalTeam,
  access: BucketAccess | null,
  { name = 'store', cacheSize = 2 ** 30, beside = '' } = {},
): Promise<LocalMember> {
  const dataDir = join(team.dir, `${name}-data`);
  const flags = ['127.0.0.1:0', join(team.dir, 'trackers.txt'), '--data-dir', dataDir, '--socket', join(dataDir, 's')];
  const storeBucket = access
    ? { ...access, is_versioned: false, cache_size: cacheSize, former_directory: null, logPorts: logPortsOf(team) }
    : undefined;
  const log = pino({ level: process.env.MT_TEST_LOG ?? 'silent' });
  const store = new LocalMember(team, name, await startDaemon({ ...parseArguments(flags, {}), storeBucket }, log));

  const invitation = generateInvitation();
  const payload = { invitation_id: invitation.id, secret_hash: hashInvitationSecret(invitation), life_ms: HOUR_MS };
  await team.cluster.administer({ type: 'store_code', payload: { ...payload, ...(beside && { beside }) } });
  const fingerprint = await until(
    'it knows the cluster',
    async () => (await store.call('status', {})).cluster_keys?.[0],
  );
  const trackers = [parseAddress(team.cluster.address(1))!];
  await store.call('join_as_store', { code: encodeInvitation({ ...invitation, trackers, fingerprint }) });
  return store;
}
