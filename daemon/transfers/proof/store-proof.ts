// Requests fresh proof from the server's store alone.

import { gatherProof, type ProofPorts } from './gather.ts';

/**
 * Returns the contents that the store confirms.
 * @param hashes at most BATCH_ITEMS_MAX.
 * @throws MtError if the trackers cannot be queried.
 */
export async function confirmInStore(ports: ProofPorts, hashes: readonly string[]): Promise<Set<string>> {
  const locate: ProofPorts['locate'] = async (asked) => {
    const located = await ports.locate(asked);
    return { ...located, holders: located.holders.filter(({ store }) => store) };
  };
  const needs = [...new Set(hashes)].map((hash) => ({ hash, paths: [null], others: 1 }));
  const { verdicts } = await gatherProof({ ...ports, locate }, needs);
  return new Set(verdicts.keys().filter((hash) => Array.isArray(verdicts.get(hash))));
}
