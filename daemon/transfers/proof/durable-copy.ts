// Fresh proof (codec/tracker/proof.ts) that a content would survive the loss of one laptop, or one edit: the store or a
// keeper confirms it, or two computers do. A purge of a file's earlier versions needs that of the current one.

import { setTimeout as sleep } from 'node:timers/promises';
import type { ProofContext } from './find-copies.ts';
import { gatherProof, type ProofPorts } from './gather.ts';
import { proofPortsOf } from './ports.ts';

/** A folder confirms a file that it has just received only after hashing it again. */
const ATTEMPTS_MAX = 4;
const RETRY_MS = 500;

export interface DurableCopyQuery {
  readonly groupId: string;
  readonly hash: string;
  /** The fingerprints of the store and the keepers. */
  readonly keepers: readonly string[];
  /** This computer is one of them. */
  readonly isKeeper: boolean;
}

/** Reports whether the store, a keeper or two computers confirm the content now. @throws MtError */
export async function hasDurableCopy(
  context: ProofContext,
  query: DurableCopyQuery,
  signal: AbortSignal,
): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    const outcome = await requestConfirmations(context, query, signal);
    if (outcome !== 'declined' || attempt === ATTEMPTS_MAX) return outcome === 'confirmed';
    await sleep(RETRY_MS, null, { signal });
  }
}

/** @returns `declined` if a holder has responded without confirming, so that it may confirm soon. */
async function requestConfirmations(
  { client, dataPlane, copies }: ProofContext,
  { groupId, hash, keepers, isKeeper }: DurableCopyQuery,
  signal: AbortSignal,
): Promise<'confirmed' | 'declined' | 'missing'> {
  const [isKept] = isKeeper ? ((await copies?.confirm(groupId, [{ hash, path: null }])) ?? []) : [];
  if (isKept) return 'confirmed';
  const [isHere] = (await copies?.confirm(groupId, [{ hash, path: null, isForDownload: true }])) ?? [];

  const ports = proofPortsOf(client, dataPlane, groupId, signal, { isForDownload: true });
  let hasKeeperConfirmed = false;
  let hasDeclined = false;
  const confirm: ProofPorts['confirm'] = async (holder) => {
    if (hasKeeperConfirmed) return [];
    // `gatherProof` would ask a synced folder only for its archive, if a snapshot has the content.
    const answers = await ports.confirm(holder, [{ hash, path: null }]);
    hasKeeperConfirmed = answers[0] === true && keepers.includes(holder.peer.fingerprint);
    hasDeclined ||= answers[0] === false;
    return answers;
  };
  const { verdicts } = await gatherProof({ ...ports, confirm }, [{ hash, paths: [null], others: isHere ? 1 : 2 }]);

  if (hasKeeperConfirmed || typeof verdicts.get(hash) !== 'string') return 'confirmed';
  return hasDeclined ? 'declined' : 'missing';
}
