// The daemon's Prometheus metrics: transfers, rates, peers and queues. They never name a user, group or file.

import { totalBacklog } from '../../../codec/control/backlog.ts';
import type { Backlog, FolderTransferFields } from '../../../codec/control/folder-api.ts';
import { createMetrics, type Metrics } from '../../../codec/service/gauges.ts';
import { type Monitor, startMonitor } from '../../../codec/service/monitor.ts';
import type { Folder } from '../../folder/service/folder.ts';
import type { ControlContext } from '../base/context.ts';
import { countShares } from './status.ts';

/** Starts the monitoring server with the daemon's metrics. @throws MtError ADDRESS_IN_USE */
export async function monitorDaemon(port: number, context: ControlContext): Promise<Monitor> {
  const metrics = await createMetrics(context.about.version);
  describeDaemon(metrics, context);
  return startMonitor({
    port,
    registry: metrics.registry,
    whyNotReady: () =>
      context.client.tracker ? null : (context.client.connectionError?.message ?? 'no tracker answers'),
  });
}

export function describeDaemon(metrics: Metrics, context: ControlContext): void {
  const { gauge, gaugeBy } = metrics;
  const { client, session, outbox, uploads, dataPlane } = context;

  gauge('mt_peer_tracker_connected', '1 while the daemon has a link to a tracker', () =>
    Number(client.tracker !== null),
  );
  gauge('mt_peer_logged_in', '1 while somebody is logged in', () => Number(session.userId !== null));
  gauge('mt_peer_shares', 'Files that are shared', () => countShares(context).shared);
  gaugeBy('state', 'mt_peer_downloads', 'Downloads by state: downloading, complete, failed, paused', () => {
    const counts = { downloading: 0, complete: 0, failed: 0, paused: 0 };
    for (const { state } of dataPlane.list()) counts[state] += 1;
    return counts;
  });

  gauge('mt_peer_sources', 'Peers that pieces come from now, over all downloads', () =>
    sum(dataPlane.list().map(({ peers }) => peers)),
  );
  gaugeBy('direction', 'mt_peer_transfer_bytes_per_second', 'Current rate of content, up or down', () => {
    const { upload, download } = dataPlane.rates();
    return { up: upload, down: download };
  });
  gaugeBy('direction', 'mt_peer_transfer_bytes_total', 'Content transferred since the daemon started', () => {
    const { bytesUploaded, bytesDownloaded } = dataPlane.rates();
    return { up: bytesUploaded, down: bytesDownloaded };
  });
  gaugeBy('direction', 'mt_peer_limit_bytes_per_second', 'Transfer limits; 0: none', () => {
    const { up, down } = dataPlane.limits({ up: null, down: null });
    return { up, down };
  });

  describeShares(metrics, context);
  describeKeeps(metrics, context);
  describeBacklogs(metrics, context);
  gaugeBy(
    'queue',
    'mt_peer_queue_depth',
    'Commands that wait for the trackers (outbox), and files being published (uploads)',
    () => ({
      outbox: outbox.size + context.shares.reports.pendingCount,
      uploads: uploads.underWay,
    }),
  );
}

function describeKeeps({ gauge }: Metrics, { folders }: ControlContext): void {
  const kept = (): Folder[] => folders.all.filter(({ record }) => record.isActive && record.mode !== 'send');
  gauge('mt_peer_kept_thin_files', 'Files of kept groups with fewer copies than --copies', async () =>
    sum(await Promise.all(kept().map(({ thinFiles, record }) => thinFiles.count(record.keep.copies)))),
  );
  gauge('mt_peer_kept_missing_files', 'Files of kept groups that are not here', () =>
    sum(kept().map((folder) => folder.view.keptTotals(folder.engine.status(0)).missing)),
  );
  gauge(
    'mt_peer_kept_room_bytes',
    'Room left in the fullest of the kept groups that have a limit; +Inf: none has one',
    () => {
      const left = kept().flatMap(({ record: { keep }, engine, view }) =>
        keep.roomBytes === null ? [] : Math.max(0, keep.roomBytes - view.keptTotals(engine.status(0)).used),
      );
      return Math.min(...left);
    },
  );
}

function describeBacklogs({ gauge }: Metrics, context: ControlContext): void {
  const awake = (): Folder[] =>
    context.folders.all.filter(({ record, engine }) => record.isActive && !engine.isResting);
  const read = async (): Promise<FolderTransferFields[]> => {
    if (context.client.tracker) await Promise.all(awake().map(({ transferStatus }) => transferStatus.refresh()));
    return awake().map(({ transferStatus, engine }) => transferStatus.fields(engine.status(0)));
  };
  // The gauges of one scrape share a reading.
  let reading: ReturnType<typeof read> | null = null;

  for (const [direction, verb] of [
    ['sending', 'send'],
    ['receiving', 'receive'],
  ] as const) {
    const totalOf = (field: keyof Backlog) => async (): Promise<number> => {
      reading ??= read().finally(() => {
        reading = null;
      });
      const total = totalBacklog((await reading).map((fields) => fields[direction]));
      return total === null ? 0 : (total[field] ?? Number.POSITIVE_INFINITY);
    };
    gauge(`mt_peer_${direction}_files`, `Files that folders have yet to ${verb}`, totalOf('files'));
    gauge(`mt_peer_${direction}_bytes`, `Bytes that folders have yet to ${verb}`, totalOf('bytes'));
    gauge(
      `mt_peer_${direction}_left_seconds`,
      `Estimated time to ${verb} them; +Inf: no rate is known`,
      totalOf('seconds_left'),
    );
  }
}

function describeShares({ gauge, gaugeBy }: Metrics, { scrubber, shares }: ControlContext): void {
  gauge(
    'mt_peer_shares_lost',
    'Shared files that are missing, changed or damaged',
    () => shares.shortfalls({ includesAway: true }).length,
  );
  gauge('mt_peer_scrub_bytes_total', 'Content that the scrub has verified', () => scrubber.counters().bytes_checked);
  gaugeBy(
    'what',
    'mt_peer_scrub_pieces_total',
    'Pieces that the scrub found damaged, and that were repaired from the group',
    () => {
      const { pieces_damaged, pieces_repaired } = scrubber.counters();
      return { damaged: pieces_damaged, repaired: pieces_repaired };
    },
  );
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}
