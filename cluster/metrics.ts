// A tracker's Prometheus metrics: its role in the cluster, its disk, its connections, and the health of its
// `mt server`. They never name a user or a group.
import { statfs } from 'node:fs/promises';
import { createMetrics, type Metrics } from '../codec/service/gauges.ts';
import { type Monitor, startMonitor } from '../codec/service/monitor.ts';
import { blockBytesOf, freeBytes } from '../codec/system/files/disks.ts';
import type { BucketStatus } from '../codec/tracker/bucket-status.ts';
import type { Health, LogArchive } from '../codec/tracker/health.ts';
import type { EngineStatus } from './node/replication/engine.ts';
import type { ServerHealth } from './node/server/server-health.ts';
import { copyMetrics } from './state/queries/copy-queries.ts';
import type { Supervisor } from './supervisor.ts';
import { VERSION } from './usage.ts';

const ROLES: readonly EngineStatus['role'][] = ['leader', 'follower', 'candidate', 'learner', 'removed'];
/** In seconds, from a fast SSD to a failing disk. */
const COMMIT_BUCKETS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5];

interface Monitored {
  readonly supervisor: Supervisor;
  readonly dataDir: string;
  /** Only under `mt server`. */
  readonly health: ServerHealth | undefined;
}

/**
 * Starts the metrics and health server, which responds even before the cluster has formed.
 * @throws MtError ADDRESS_IN_USE
 */
export async function monitorTracker(port: number, { supervisor, dataDir, health }: Monitored): Promise<Monitor> {
  const metrics = await createMetrics(VERSION);
  describeTracker(metrics, supervisor);
  describeDisk(metrics, dataDir);
  if (health) describeServer(metrics, health);
  return startMonitor({ port, registry: metrics.registry, whyNotReady: () => whyNotReady(supervisor) });
}

/** Returns why the tracker cannot serve commands and reads, or null if it can. That needs a cluster with a leader. */
function whyNotReady({ tracker }: Supervisor): string | null {
  const engine = tracker?.engine;
  if (!engine) return tracker?.waitingFor || 'starting';
  const { leader, role } = engine.status();
  if (role === 'removed') return 'removed from the cluster';
  return leader === null ? 'no leader is known' : null;
}

export function describeTracker({ gauge, gaugeBy, histogram }: Metrics, supervisor: Supervisor): void {
  const status = () => supervisor.tracker?.engine?.status() ?? null;
  const number = (name: string, help: string, of: (status: EngineStatus) => number) =>
    gauge(name, help, () => {
      const now = status();
      return now ? of(now) : 0;
    });

  gaugeBy('role', 'mt_tracker_role', `1 for the role that this tracker has: ${ROLES.join(', ')}`, () => {
    const role = status()?.role;
    return role ? Object.fromEntries(ROLES.map((name) => [name, Number(name === role)])) : null;
  });
  number('mt_tracker_has_leader', '1 while this tracker knows who leads', ({ leader }) => Number(leader !== null));
  number('mt_tracker_term', 'Raft term', ({ term }) => term);
  number('mt_tracker_last_index', 'Last entry of the log', ({ lastIndex }) => lastIndex);
  number('mt_tracker_commit_index', 'Last committed entry', ({ commitIndex }) => commitIndex);
  number('mt_tracker_applied_index', 'Last entry that is in the state', ({ appliedIndex }) => appliedIndex);
  number('mt_tracker_commit_lag', 'Entries that are not committed yet', (s) => s.lastIndex - s.commitIndex);
  number(
    'mt_tracker_voters',
    'Trackers that vote',
    ({ members }) => members.filter(({ standing }) => standing === 'voter').length,
  );

  gaugeBy('with', 'mt_tracker_connections', 'Open connections with a daemon or a tracker', () => {
    const { daemons = 0, trackers = 0 } = supervisor.tracker?.connections ?? {};
    return { daemon: daemons, tracker: trackers };
  });
  const engine = () => supervisor.tracker?.engine;
  gauge('mt_tracker_pending_commands', 'Commands that have no answer yet', () => engine()?.pendingCount ?? 0);
  gauge(
    'mt_tracker_frozen_wal_bytes',
    "Size of the state's WAL while the state is being sent to another tracker",
    () => engine()?.driver.stateFile.frozenWalSize ?? 0,
  );

  const numbers = () => {
    const state = engine()?.state;
    return state ? copyMetrics(state) : { files: null, keepers: null };
  };
  gaugeBy('copies', 'mt_tracker_files', 'Files by their number of complete copies', () => numbers().files);
  gaugeBy('link', 'mt_tracker_keepers', 'Keepers that are online or offline', () => numbers().keepers);

  const commits = histogram('mt_tracker_commit_seconds', 'Time until a batch is durable (fsync)', COMMIT_BUCKETS);
  supervisor.onCommit = (elapsedMs) => commits.observe(elapsedMs / 1000);
}

export function describeDisk({ gauge }: Metrics, dataDir: string): void {
  gauge('mt_tracker_disk_free_bytes', "Free space on the data directory's disk", () =>
    statfs(dataDir).then(freeBytes, () => null),
  );
  gauge('mt_tracker_disk_size_bytes', "Size of the data directory's disk", async () => {
    const stats = await statfs(dataDir).catch(() => null);
    return stats?.blocks ? stats.blocks * blockBytesOf(stats) : null;
  });
}

export function describeServer({ gauge, gaugeBy }: Metrics, cache: ServerHealth): void {
  gaugeBy('code', 'mt_server_warnings', 'Number of warnings of mt server status with that code', async () => {
    // One sample always exists, so that a server without warnings differs from one that is not scraped.
    const counts: Record<string, number> = { HEALTH_UNKNOWN: 0 };
    for (const { code } of (await cache.getForScrape()).warnings) counts[code] = (counts[code] ?? 0) + 1;
    return counts;
  });
  gaugeBy(
    'file',
    'mt_server_earlier_backup',
    '1 while the server has started empty beside this backup of an earlier one',
    async () => {
      const { earlier_backup } = await cache.getForScrape();
      return earlier_backup ? { [earlier_backup]: 1 } : null;
    },
  );

  const add = (name: string, help: string, of: (health: Health) => number | null): void =>
    gauge(name, help, async () => {
      const health = await cache.getForScrape();
      const isKnown = health.version !== null;
      return isKnown ? of(health) : null;
    });
  add(
    'mt_server_disk_free_bytes',
    "Free space on the store's disk, or on the tracker's without a store",
    ({ disk_free }) => disk_free,
  );
  add('mt_server_disk_size_bytes', "Size of the store's disk", ({ disk_size }) => disk_size);
  add(
    'mt_server_last_backup_timestamp_seconds',
    'Unix time of the last backup; 0: none',
    ({ last_backup_at }) => (last_backup_at ?? 0) / 1000,
  );
  add(
    'mt_server_last_offsite_timestamp_seconds',
    'Unix time of the last complete off-site copy; 0: none',
    ({ offsite }) => (offsite.last_complete_at ?? 0) / 1000,
  );

  const addOfLog = (name: string, help: string, of: (archive: LogArchive) => number): void =>
    gaugeBy('place', `mt_server_log_${name}`, help, async () => {
      const { log_archives = [] } = await cache.getForScrape();
      return Object.fromEntries(log_archives.map((archive) => [archive.place, of(archive)]));
    });
  addOfLog(
    'archived_timestamp_seconds',
    "Unix time of the log archive's last segment; 0: none",
    ({ archived_at }) => (archived_at ?? 0) / 1000,
  );
  addOfLog(
    'behind_timestamp_seconds',
    'Unix time since which a change has waited for the log archive; 0: none waits',
    ({ behind_since }) => (behind_since ?? 0) / 1000,
  );
  addOfLog('has_base', '1 while the log archive continues a backup or an off-site copy', ({ has_base }) =>
    Number(has_base),
  );
  addOfLog('up', '1 while the log archive has no problem', ({ problem }) => Number(problem === null));

  const addOfBucket = (name: string, help: string, of: (bucket: BucketStatus) => number): void =>
    add(`mt_server_bucket_${name}`, help, ({ store }) => (store?.bucket ? of(store.bucket) : null));
  addOfBucket('up', "1 while requests to the store's bucket succeed", ({ problem }) => Number(problem === null));
  addOfBucket('is_owner', '1 while this server owns the bucket', ({ is_owner }) => Number(is_owner));
  addOfBucket('contents', 'Files and versions in the bucket', ({ contents }) => contents);
  addOfBucket('size_bytes', 'The size of their objects, with each shared part counted once', ({ size }) => size);
  addOfBucket('pending', 'Files and versions that are still to be stored', ({ pending }) => pending);
  addOfBucket('unlisted', 'Files in the bucket that no group lists', ({ unlisted }) => unlisted);
  addOfBucket('only_here', 'Current files that only the bucket has', ({ only_here }) => only_here);
  addOfBucket('damaged', 'Files and versions with a missing or corrupt object', ({ damaged }) => damaged);
  addOfBucket(
    'last_check_timestamp_seconds',
    'Unix time of the last check of the bucket; 0: none',
    ({ checked_at }) => (checked_at ?? 0) / 1000,
  );
}
