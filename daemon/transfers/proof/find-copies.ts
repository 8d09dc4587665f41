// Finds the contents that have a copy right now, for a restore or a snapshot. Nothing is deleted on the result, so it
// needs no entry in the log.

import { setTimeout as sleep } from 'node:timers/promises';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { diskAnswers } from '../../base/system/network-disks.ts';
import type { ProofTransfers } from '../../network/flow/folder-ports.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { compareShare } from '../../storage/disk/tree/tree-index.ts';
import type { LocalCopies } from '../../storage/local-content/copies.ts';
import { gatherProof, type ProofPorts, type ProofRequirement } from './gather.ts';
import { proofPortsOf } from './ports.ts';

/** A folder confirms a file that it has just archived only after hashing it again. */
const ATTEMPTS_MAX = 4;
const RETRY_MS = 500;

/** What a daemon, or a gateway for one session, needs to have copies confirmed. */
export interface ProofContext {
  readonly client: TrackerClient;
  readonly dataPlane: ProofTransfers;
  /** A gateway has none. */
  readonly copies?: LocalCopies;
}

export class CopyFinder {
  readonly #context: ProofContext;
  readonly #groupId: string;
  readonly #signal: AbortSignal;

  constructor(context: ProofContext, groupId: string, signal: AbortSignal = new AbortController().signal) {
    this.#context = context;
    this.#groupId = groupId;
    this.#signal = signal;
  }

  /** Returns the contents that neither this computer has nor another confirms. @throws MtError */
  async missing(hashes: Iterable<string>): Promise<Set<string>> {
    const missing = new Set<string>();
    for (const hash of hashes) if (!(await this.#isHere(hash))) missing.add(hash);

    for (let attempt = 1; missing.size > 0; attempt++) {
      const { confirmed, hasOnlineHolder } = await this.#elsewhere(needsOf(missing), true);
      for (const hash of confirmed) missing.delete(hash);
      if (missing.size === 0 || !hasOnlineHolder || attempt === ATTEMPTS_MAX) break;
      await sleep(RETRY_MS);
    }
    return missing;
  }

  /** Returns the contents that two computers confirm, of which this may be one. @throws MtError */
  async onTwoComputers(hashes: readonly string[]): Promise<Set<string>> {
    const needs: ProofRequirement[] = [];
    for (const need of needsOf(hashes)) needs.push({ ...need, others: (await this.#isHere(need.hash)) ? 1 : 2 });
    return (await this.#elsewhere(needs, true)).confirmed;
  }

  /** Returns the snapshot's contents that another computer confirms in a keeper or an archive. @throws MtError */
  async archivedOrKept(hashes: readonly string[]): Promise<Set<string>> {
    return (await this.#elsewhere(needsOf(hashes), false)).confirmed;
  }

  /** Returns the contents that this computer's receiving folder confirms. */
  async inOwnFolder(hashes: readonly string[]): Promise<Set<string>> {
    const claims = hashes.map((hash) => ({ hash, path: null }));
    const answers = await this.#context.copies?.confirm(this.#groupId, claims);
    return new Set(hashes.filter((_, index) => answers?.[index]));
  }

  /** @param isAnyCopy downloads count too, and so do files that their users may edit. */
  async #elsewhere(needs: readonly ProofRequirement[], isAnyCopy: boolean) {
    const { client, dataPlane } = this.#context;
    const ports = proofPortsOf(client, dataPlane, this.#groupId, this.#signal, { isForDownload: isAnyCopy });
    let hasOnlineHolder = false;
    const confirm: ProofPorts['confirm'] = (holder, claims) => {
      hasOnlineHolder = true;
      const forReading = claims.map(({ hash, path }) => ({ hash, path: isAnyCopy ? null : path, isForReading: true }));
      return ports.confirm(holder, forReading);
    };

    const confirmed = new Set<string>();
    for (let start = 0; start < needs.length; start += BATCH_ITEMS_MAX) {
      const { verdicts } = await gatherProof({ ...ports, confirm }, needs.slice(start, start + BATCH_ITEMS_MAX));
      for (const [hash, verdict] of verdicts) if (typeof verdict !== 'string') confirmed.add(hash);
    }
    return { confirmed, hasOnlineHolder };
  }

  async #isHere(hash: string): Promise<boolean> {
    const content = { groupId: this.#groupId, manifestHash: Buffer.from(hash, 'hex') };
    for (const copy of this.#context.copies?.find(content, 'own') ?? [])
      if (!copy.corrupt && (await diskAnswers(copy.path)) && (await compareShare(copy)) === 'intact') return true;
    return false;
  }
}

function needsOf(hashes: Iterable<string>): ProofRequirement[] {
  return [...new Set(hashes)].map((hash) => ({ hash, paths: [null], others: 1 }));
}
