// The checks of `mt doctor` on how files travel: whether some wait for a holder that is online and cannot be reached,
// and the tunnel.

import { hasCause } from '../../codec/causes/causes.ts';
import { MTU_ADVICE, MTU_DIAGNOSIS } from '../../codec/causes/unreached.ts';
import { type DaemonRpc, listFolders } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { bad, type Finding, good, howToStartRelay, type PortCheck, warn } from './checks.ts';

/** The most files whose holders are looked up. */
const LOOKUPS_MAX = 10;

interface Waiting {
  readonly group_id: string;
  readonly file_name: string;
  readonly cause?: string | undefined;
}

/** Checks the tunnel, and the reachability of holders. @param port null if the tracker could not be queried. */
export async function checkTransfers(rpc: DaemonRpc, port: PortCheck | null): Promise<Finding[]> {
  return [...checkTunnel(port?.tunnel), ...(await checkHolders(rpc, port))];
}

function checkTunnel(tunnel: PortCheck['tunnel']): Finding[] {
  if (!tunnel) return [];
  if (tunnel.problem === null) return [good('tunnel', `the tracker answers through ${tunnel.url}`)];
  return [
    warn('tunnel', 'TRACKER_UNREACHABLE', tunnel.problem, "Until then, members must reach the tracker's own port."),
  ];
}

async function checkHolders(rpc: DaemonRpc, port: PortCheck | null): Promise<Finding[]> {
  for (const waiting of (await waitingFiles(rpc)).slice(0, LOOKUPS_MAX)) {
    const { group_id, file_name } = waiting;
    // The holder may have gone offline since the last attempt.
    const answer = await rpc('list_seeders', { group_id, file_name }).catch(nullOnFailure);
    const holder = answer?.seeders.find(({ complete }) => complete);
    if (!holder) continue;
    const [cause, advice] = diagnose(waiting, port);
    const detail = `${file_name} in ${group_id} waits for ${holder.user_id}'s computer, which is online and cannot be reached: ${cause}`;
    return [bad('transfers', 'NO_SEEDERS', detail, advice)];
  }
  return [];
}

async function waitingFiles(rpc: DaemonRpc): Promise<Waiting[]> {
  const folders = (await listFolders(rpc).catch(nullOnFailure)) ?? [];
  const downloads = (await rpc('show_downloads', {}).catch(nullOnFailure))?.downloads ?? [];
  return [
    ...folders.flatMap(({ group_id, troubles }) =>
      troubles.flatMap(({ file, cause }) => (file === null ? [] : { group_id, file_name: file, cause })),
    ),
    ...downloads,
  ].filter((waiting) => hasCause(waiting, 'unreached', 'all_unreached', 'large_packets'));
}

function diagnose(waiting: Waiting, port: PortCheck | null): [cause: string, advice: string] {
  if (hasCause(waiting, 'large_packets')) return [MTU_DIAGNOSIS, MTU_ADVICE];
  if (port?.relays === 0) return ['no direct connection succeeds, and there is no relay', howToStartRelay(port)];
  return [
    'neither a direct connection nor a relay has worked',
    'It may just have gone to sleep. Otherwise run mt doctor there.',
  ];
}
