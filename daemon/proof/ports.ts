// Connects the gathering of fresh proof to the trackers and the data plane.

import { isMtError } from '../../codec/errors.ts';
import { PROOF_PROTOCOL } from '../../codec/tracker/proof.ts';
import type { TrackerClient } from '../trackers/client.ts';
import type { ProofTransfers } from '../transfer/folder-ports.ts';
import type { ProofPorts } from './gather.ts';

const LOCATE_MS_MAX = 10_000;

export function proofPortsOf(
  client: TrackerClient,
  transfers: ProofTransfers,
  groupId: string,
  signal: AbortSignal,
): ProofPorts {
  return {
    nowMs: Date.now,
    async locate(hashes) {
      if ((client.connection?.version ?? PROOF_PROTOCOL) < PROOF_PROTOCOL) return null;
      try {
        const params = { group_id: groupId, hashes: hashes.map((hash) => Buffer.from(hash, 'hex')) };
        return await client.read('locate_holders', params, { signal, timeoutMs: LOCATE_MS_MAX });
      } catch (error) {
        if (isMtError(error, 'PROTOCOL_VERSION')) return null;
        throw error;
      }
    },
    ask: (holder, copies) => transfers.askForProof(groupId, holder, copies, signal),
  };
}
