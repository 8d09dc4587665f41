// Builds a download's row for listings.

import { pickCause } from '../../../../codec/causes/causes.ts';
import type { DownloadRow } from '../../../../codec/control/control-api.ts';
import type { SourceTally } from '../../../network/flow/source-tally.ts';
import type { DownloadRecord } from '../../../storage/database/download-table.ts';
import type { StallReason } from '../reasons.ts';
import type { OpenDownload } from './open-download.ts';

/** What a download knows beyond its record. */
interface LiveState {
  readonly open: OpenDownload | null;
  /** The verified bytes while it is not open. */
  readonly bytesKnown: number;
  /** Why it is stalled; null if it is not. */
  readonly reason: StallReason | null;
  readonly newerVersion: number | null;
  readonly tally: SourceTally;
}

type Listed = Pick<DownloadRecord, 'groupId' | 'fileName' | 'destination' | 'phase' | 'sizeBytes'>;

export function downloadRow(record: Listed, { open, bytesKnown, reason, newerVersion, tally }: LiveState): DownloadRow {
  const { groupId, fileName, destination, phase, sizeBytes } = record;
  const isRunning = phase === 'downloading' || phase === 'finishing';
  const { peers = 0, via = null } = isRunning && open ? open.sourcesNow : {};
  const sources = tally.rows().map((source) => (isRunning ? source : { ...source, rate: 0 }));
  return {
    group_id: groupId,
    file_name: fileName,
    state: phase === 'finishing' ? 'downloading' : phase,
    bytes_done: phase === 'complete' ? sizeBytes : (open?.swarm.stats.bytesVerified ?? bytesKnown),
    size: sizeBytes,
    rate: isRunning && open ? open.swarm.meter.rate() : 0,
    peers,
    destination,
    newer_version: newerVersion,
    reason: reason?.message ?? null,
    reason_code: reason?.code ?? null,
    ...(reason && pickCause(reason)),
    via,
    ...(sources.length > 0 && { sources }),
  };
}
