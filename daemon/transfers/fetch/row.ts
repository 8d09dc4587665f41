// Builds a download's row for listings. A pure function.

import { pickCause } from '../../../codec/causes/causes.ts';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import type { StallReason } from './reasons.ts';

/** A download's live figures: bytes on disk, bytes per second, and active sources. */
export interface DownloadProgress {
  readonly bytesVerified: number;
  readonly rate: number;
  readonly peers: number;
  readonly via: 'direct' | 'relay' | null;
  /** Why it is stalled; null if it is not. */
  readonly reason: StallReason | null;
  readonly newerVersion: number | null;
  readonly tally: SourceTally;
}

type Listed = Pick<DownloadRecord, 'groupId' | 'fileName' | 'destination' | 'phase' | 'sizeBytes'>;

export function downloadRow(record: Listed, seen: DownloadProgress): DownloadRow {
  const { groupId, fileName, destination, phase, sizeBytes } = record;
  const isRunning = phase === 'downloading' || phase === 'finishing';
  const sources = seen.tally.rows().map((source) => (isRunning ? source : { ...source, rate: 0 }));
  return {
    group_id: groupId,
    file_name: fileName,
    state: phase === 'finishing' ? 'downloading' : phase,
    bytes_done: phase === 'complete' ? sizeBytes : seen.bytesVerified,
    size: sizeBytes,
    rate: isRunning ? seen.rate : 0,
    peers: isRunning ? seen.peers : 0,
    destination,
    newer_version: seen.newerVersion,
    reason: seen.reason?.message ?? null,
    reason_code: seen.reason?.code ?? null,
    ...(seen.reason && pickCause(seen.reason)),
    via: isRunning ? seen.via : null,
    ...(sources.length > 0 && { sources }),
  };
}
