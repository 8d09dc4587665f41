// Connects the gathering of fresh proof to the trackers and the data plane.

import { nullOn } from '../../../codec/errors.ts';
import { PROTOCOL_SINCE } from '../../../codec/versions.ts';
import type { ProofTransfers } from '../../network/flow/folder-ports.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { ProofPorts } from './gather.ts';

const LOCATE_MS_MAX = 10_000;

export function proofPortsOf(
  client: TrackerClient,
  transfers: ProofTransfers,
  groupId: string,
  signal: AbortSignal,
  { isForDownload = false } = {},
): ProofPorts {
  const since = isForDownload ? PROTOCOL_SINCE.downloadEvictions : PROTOCOL_SINCE.freshProof;
  return {
    nowMs: Date.now,
    async locate(hashes) {
      if ((client.connection?.version ?? since) < since) return null;
      const params = {
        group_id: groupId,
        hashes: hashes.map((hash) => Buffer.from(hash, 'hex')),
        ...(isForDownload && { for_download: true }),
      };
      const located = client.read('locate_holders', params, { signal, timeoutMs: LOCATE_MS_MAX });
      return await located.catch(nullOn('PROTOCOL_VERSION'));
    },
    confirm: (holder, copies) =>
      transfers.requestProof(
        groupId,
        holder,
        copies.map((claim) => ({ ...claim, isForDownload })),
        signal,
      ),
  };
}
