// Guards the contents that a current file or a snapshot needs, when a download removes a copy. `--delete` evicts:
//
//   needed? ──▶ fresh proof ──▶ stop confirming ──▶ log ──▶ delete ──▶ confirm again
//
// Of two daemons that rely on each other, the log refuses the second if the first confirmed before its eviction, and
// the first confirms nothing from then until its file is gone. An update replaces its copy in any case, and only warns.

import { prefixReason } from '../../../codec/causes/causes.ts';
import { isMtError, MtError, nullOn } from '../../../codec/errors.ts';
import { CONFIRM_INODES_MAX } from '../../../codec/tracker/proof.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { PROTOCOL_SINCE } from '../../../codec/versions.ts';
import type { FileIdentity } from '../../base/system/file-identity.ts';
import { shortInodeOf } from '../../storage/local-content/holder.ts';
import { gatherProof, type NoProofReason, type Proof } from '../../transfers/proof/gather.ts';
import { proofPortsOf } from '../../transfers/proof/ports.ts';
import type { DownloadPorts } from '../base/ports.ts';
import type { Found } from '../base/scan-tree.ts';
import { listed } from '../base/write-subtree.ts';
import { hashesAmong, type Plan, type Signature } from '../core/download-plan.ts';
import { bytesOf, findHeldElsewhere } from '../plan/known-versions.ts';

/** The log refuses a proof whose confirmer has evicted anything since, as when several mirrors update at once. */
const FRUITLESS_ATTEMPTS_MAX = 3;

/** By hash, why a content may not be deleted. */
export type Kept = Map<string, NoProofReason>;

/** By hash, the files that are to be deleted. */
export type Evictions = ReadonlyMap<string, readonly FileIdentity[]>;

/** A copy that an update replaces or removes. */
export interface Replaced {
  /** As the warning names it. */
  readonly path: string;
  readonly absolute: string;
  readonly hash: string;
}

/** Calls `remove` for each content that the group does not need, or of which another daemon has confirmed a copy. */
export async function evictContents(
  evictions: Evictions,
  ports: DownloadPorts,
  remove: (hash: string) => Promise<void>,
): Promise<Kept> {
  const kept: Kept = new Map();
  for (let pending of batchesOf([...evictions.keys()])) {
    for (let fruitlessCount = 0; pending.length > 0 && fruitlessCount < FRUITLESS_ATTEMPTS_MAX; ) {
      const proof = await prove(pending, evictions, ports, kept);
      const proven = pending.filter((hash) => !kept.has(hash));
      pending = await evictProven(proven, proof, ports, remove);
      if (pending.length === proven.length) fruitlessCount++;
    }
    for (const hash of pending) kept.set(hash, 'unconfirmed');
  }
  return kept;
}

/** Returns the contents that `evictContents` would keep now. It changes nothing. */
export async function findUnproven(evictions: Evictions, ports: DownloadPorts): Promise<Kept> {
  const kept: Kept = new Map();
  for (const batch of batchesOf([...evictions.keys()])) await prove(batch, evictions, ports, kept);
  return kept;
}

/** Gathers proof for those of these contents that the group needs. @param kept receives the ones without proof. */
async function prove(
  hashes: readonly string[],
  evictions: Evictions,
  ports: DownloadPorts,
  kept: Kept,
): Promise<Proof | null> {
  const needed = await findNeeded(hashes, ports);
  if (needed.length === 0) return null;
  const { client, transfers, groupId, signal } = ports;
  const proofPorts = proofPortsOf(client, transfers, groupId, signal, { isForDownload: true });
  const inodesOf = (hash: string): number[] => evictions.get(hash)!.slice(0, CONFIRM_INODES_MAX).map(shortInodeOf);
  const proof = await gatherProof(
    proofPorts,
    needed.map((hash) => ({ hash, paths: [null], others: 1, inodes: [inodesOf(hash)] })),
  );
  for (const [hash, verdict] of proof.verdicts) if (typeof verdict === 'string') kept.set(hash, verdict);
  return proof;
}

/** Removes the contents whose eviction the log accepts. @returns the others, and those whose proof has expired. */
async function evictProven(
  hashes: readonly string[],
  proof: Proof | null,
  ports: DownloadPorts,
  remove: (hash: string) => Promise<void>,
): Promise<string[]> {
  if (hashes.length === 0) return [];
  using _withheld = ports.copies.withhold(ports.groupId, hashes);
  const refused = await logEvictions(hashes, proof, ports);

  const remaining: string[] = [];
  for (const [index, hash] of hashes.entries()) {
    const isExpired = proof?.verdicts.has(hash) && !proof.isFresh();
    if (refused.has(index) || isExpired) remaining.push(hash);
    else await remove(hash);
  }
  return remaining;
}

/** Logs unneeded contents too, because a restore may need one by now. @returns the indexes of the refused ones. */
async function logEvictions(
  hashes: readonly string[],
  proof: Proof | null,
  { client, groupId, wait }: DownloadPorts,
): Promise<Set<number>> {
  const evict = hashes.map((hash) => ({ hash: bytesOf(hash), by: (proof?.verdicts.get(hash) ?? []) as number[] }));
  const params = { group_id: groupId, evict, proof: proof?.commit ?? { asked_at: 0, confirmers: [] } };
  const isKnown = (client.connection?.version ?? Number.POSITIVE_INFINITY) >= PROTOCOL_SINCE.downloadEvictions;
  const result = isKnown
    ? await client.command('evict_downloads', params, wait).catch(nullOn('PROTOCOL', 'PROTOCOL_VERSION'))
    : null;
  // Older trackers order nothing, so only unneeded contents may go.
  return new Set(result?.kept ?? evict.flatMap(({ by }, index) => (by.length > 0 ? index : [])));
}

/** Returns the last copies among the files that a plan replaces or removes. */
export function findLastCopiesIn(
  { removals }: Plan<Found>,
  wanted: ReadonlyMap<string, Signature>,
  ports: DownloadPorts,
): Promise<Replaced[]> {
  const staying = removals.size > 0 ? hashesAmong(wanted) : new Set();
  const copies = [...removals.values()]
    .flat()
    .flatMap(({ entry: { path, content }, isChanged }) =>
      content && !isChanged && !staying.has(content.hash) ? { path, absolute: content.path, hash: content.hash } : [],
    );
  return findLastCopies(copies, ports);
}

/** Returns those of these copies whose content the group needs, and of which it counts no other. */
export async function findLastCopies(copies: readonly Replaced[], ports: DownloadPorts): Promise<Replaced[]> {
  const { groupId } = ports;
  const places = new Set(copies.map(({ absolute }) => absolute));
  const isElsewhereHere = (hash: string): boolean =>
    [...ports.copies.find({ groupId, manifestHash: bytesOf(hash) }, 'peer')].some(({ path }) => !places.has(path));

  const needed = await findNeeded([...new Set(copies.map(({ hash }) => hash))], ports);
  const held = await findHeldElsewhere(needed, ports);
  const last = new Set(needed.filter((hash) => !held.has(hash) && !isElsewhereHere(hash)));
  return copies.filter(({ hash }) => last.has(hash));
}

/** Returns the warning and the result's field for the last copies that an update replaces. */
export function reportReplaced(copies: readonly Replaced[]): {
  warning: string | null;
  fields: { last_copies_replaced?: number };
} {
  if (copies.length === 0) return { warning: null, fields: {} };
  const paths = listed(copies.map(({ path }) => path).sort());
  const need = 'A snapshot or a current file of the group has that content, and no other computer is known to have it.';
  return {
    warning: `This download replaces the last known copy of ${paths}. ${need}`,
    fields: { last_copies_replaced: copies.length },
  };
}

/** Adds that warning to the error that ends a run, because the run that succeeds finds those copies gone. */
export function withReplaced(error: unknown, copies: readonly Replaced[]): unknown {
  const { warning } = reportReplaced(copies);
  if (warning === null || !isMtError(error)) return error;
  return new MtError(error.code, prefixReason(`${warning} `, error.reason), error.advice);
}

/** Returns the contents that a current file, at any path, or a snapshot has. */
async function findNeeded(hashes: readonly string[], { client, groupId, wait }: DownloadPorts): Promise<string[]> {
  const needed: string[] = [];
  for (const batch of batchesOf(hashes)) {
    // Trackers that lack this query have neither moves nor snapshots.
    const status = await client
      .read('check_contents', { group_id: groupId, hashes: batch.map(bytesOf) }, wait)
      .catch(nullOn('PROTOCOL', 'PROTOCOL_VERSION'));
    needed.push(...batch.filter((_, index) => status?.retired_at[index] === null || status?.pinned[index]));
  }
  return needed;
}

function* batchesOf(hashes: readonly string[]): Generator<string[]> {
  for (let start = 0; start < hashes.length; start += BATCH_ITEMS_MAX)
    yield hashes.slice(start, start + BATCH_ITEMS_MAX);
}
