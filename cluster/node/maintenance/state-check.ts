// Compares the states of the trackers while they work. Every tracker remembers the hash of its state at certain
// entries, and once a second the leader asks all voters for the same one. A tracker that differs from the majority,
// even the leader, cannot trust its state: it sets the state aside and builds it again. This finds bad memory,
// and an `apply` that is not deterministic, before a second tracker is affected.

import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { toMtError } from '../../../codec/errors.ts';
import type { NodeId } from '../../raft/types.ts';
import { hasOldRules } from '../../state/base/limits.ts';
import { stateHash } from '../../state/model/state.ts';
import { StateDamageError } from '../../state/storage/database.ts';
import { sha256 } from '../base/digest.ts';
import type { RaftEngine } from '../replication/raft-engine.ts';
import type { Channels } from '../transport/channels.ts';

/** A hash takes some 2 µs. */
const EVERY_ENTRIES = 16;
/** The number of hashes kept. The leader asks about one that is a second old. */
const KEPT = 4_096;
const ASK_MS = 1_000;

export interface StateCheckOptions {
  readonly engine: RaftEngine;
  readonly channels: Channels;
  readonly log: Logger;
  /** This tracker's state is not that of the majority. */
  readonly onDiverged: (error: StateDamageError) => void;
}

export class StateCheck {
  readonly #options: StateCheckOptions;
  /** Copied, because slices of Node's buffer pool would keep their whole blocks alive, about 80 MiB in all. */
  readonly #hashes = new LRUCache<number, Uint8Array>({ max: KEPT });
  #newest = 0;
  /** The newest index of the previous round, which the others have reached by now. */
  #due = 0;
  #compared = 0;
  #busy = false;

  constructor(options: StateCheckOptions) {
    this.#options = options;
    options.engine.watch((applied) => {
      if (!applied) this.#hashes.clear();
      else if (applied.index % EVERY_ENTRIES === 0) this.#remember(applied.index);
    });
  }

  /** Null if it is unknown: not applied yet, too old, or before a Raft snapshot. */
  hashAt(index: number): Uint8Array | null {
    return this.#hashes.get(index) ?? null;
  }

  /** Most voters had this hash. */
  onMajority(index: number, hash: Uint8Array): void {
    const own = this.hashAt(index);
    if (own === null || Buffer.compare(own, hash) === 0) return;
    this.#options.onDiverged(new StateDamageError(`the state at ${index} is not the one of most trackers`));
  }

  /** Called once a second. */
  async poll(): Promise<void> {
    const due = this.#due;
    this.#due = this.#newest;
    if (this.#busy || due <= this.#compared || !this.#options.engine.isLeader) return;
    this.#busy = true;
    try {
      if (await this.#compare(due)) this.#compared = due;
    } finally {
      this.#busy = false;
    }
  }

  /** Under rules 1 to 3, a tracker of an earlier release may be a member. Its hash has another form. */
  #remember(index: number): void {
    if (hasOldRules(this.#options.engine.state)) return;
    this.#newest = index;
    this.#hashes.set(index, Uint8Array.from(stateHash(this.#options.engine.state, sha256)));
  }

  /** @returns false: a voter that is connected did not answer in time, and is asked again. */
  async #compare(index: number): Promise<boolean> {
    const { engine, log } = this.#options;
    const { voters } = engine.membership;
    const answers = await Promise.all(
      voters.map(async (node): Promise<[NodeId, string | null | undefined]> => [node, await this.#ask(node, index)]),
    );
    const isWhole = answers.every(([, hash]) => hash !== undefined);
    const counts = new Map<string, number>();
    for (const [, hash] of answers) if (hash) counts.set(hash, (counts.get(hash) ?? 0) + 1);
    if (counts.size < 2) return isWhole;
    const majority = [...counts].find(([, count]) => 2 * count > voters.length)?.[0];
    if (majority === undefined) {
      log.error(
        { index },
        'the trackers have different states, and none is that of a majority: see mt trackerd verify',
      );
      return isWhole;
    }
    const hash = Buffer.from(majority, 'hex');
    for (const [node, other] of answers) {
      if (!other || other === majority) continue;
      log.error({ index, tracker: engine.membership.info[node]?.number }, 'a tracker has another state than most');
      if (node === engine.id) this.onMajority(index, hash);
      else void this.#tell(node, index, hash);
    }
    return isWhole;
  }

  /** Tells a diverged tracker the majority's hash. It closes its connections at once. */
  async #tell(node: NodeId, index: number, hash: Uint8Array): Promise<void> {
    const { channels, log } = this.#options;
    try {
      await channels.byNode(node)?.rpc?.call('majority_hash', { index, hash }, { timeoutMs: ASK_MS });
    } catch (error) {
      log.debug({ error: toMtError(error).message }, 'told a tracker that its state is wrong');
    }
  }

  /** null: it does not know, or is not connected; undefined: no answer. */
  async #ask(node: NodeId, index: number): Promise<string | null | undefined> {
    const { engine, channels, log } = this.#options;
    if (node === engine.id) return hex(this.hashAt(index));
    try {
      const answer = await channels.byNode(node)?.rpc?.call('state_hash_at', { index }, { timeoutMs: ASK_MS });
      return hex(answer?.hash ?? null);
    } catch (error) {
      log.debug({ error: toMtError(error).message }, 'a state was not compared');
      return undefined;
    }
  }
}

function hex(hash: Uint8Array | null): string | null {
  return hash && Buffer.from(hash).toString('hex');
}
