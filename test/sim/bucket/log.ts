// One timeline of a server's log. An entry stands for a command, and a restore takes the state that was saved with it.
import { CHAIN_START, chainRow, KIND_CODE } from '../../../codec/archive/checksum.ts';
import type { ArchiveEnd, LogHead } from '../../../codec/archive/ports.ts';
import {
  decodeSegment,
  type EncodedSegment,
  encodeSegment,
  type SegmentEntry,
} from '../../../codec/archive/segment.ts';
import { readPlainLog } from '../../daemon/bucket/objects/plain-reader.ts';
import { STORE_KEY } from './provider.ts';

interface Entry extends SegmentEntry {
  readonly chain: Uint8Array;
  /** On the simulator's monotonic clock. */
  readonly atMs: number;
  /** False for an `expire` of an idle tracker. */
  readonly isChange: boolean;
}

export class Log {
  readonly clusterId: string;
  readonly entries: Entry[];
  state: LogHead['state'] = 'starting';

  constructor(clusterId: string, entries: readonly Entry[] = []) {
    this.clusterId = clusterId;
    this.entries = [...entries];
  }

  get head(): LogHead {
    const index = this.entries.length;
    const change_index = this.entries.findLastIndex(({ isChange }) => isChange) + 1;
    return { cluster_id: this.clusterId, index, change_index, state: this.state };
  }

  /** Adds entries up to an index. @param author tells the histories of one timeline apart. */
  extend(index: number, author: string, atMs: number, isChange: boolean): void {
    while (this.entries.length < index) {
      const row = { index: this.entries.length + 1, term: 1, kind: KIND_CODE.command, data: Buffer.from(author) };
      const chain = chainRow({ ...row, manifestHash: null }, this.#chainAt(row.index - 1)!);
      this.entries.push({ ...row, attachment: null, chain, atMs, isChange });
    }
  }

  read(after: number, through: number): EncodedSegment {
    return encodeSegment(this.clusterId, this.#chainAt(after)!, this.entries.slice(after, through));
  }

  has({ index, chain }: ArchiveEnd): boolean {
    return Buffer.from(chain).equals(this.#chainAt(index) ?? Buffer.alloc(0));
  }

  /** Returns the last entry to which a bucket's segments of this history lead from `from`, without a gap. */
  reachIn(objects: ReadonlyMap<string, Buffer>, from: number): number {
    let reach = from;
    for (const { first, last, lastChain } of this.#segmentsIn(objects))
      if (first <= reach + 1 && this.has({ index: last, chain: lastChain })) reach = Math.max(reach, last);
    return reach;
  }

  /** Returns the last entry of this history that a bucket has. */
  endIn(objects: ReadonlyMap<string, Buffer>): number {
    const own = this.#segmentsIn(objects).filter(({ last, lastChain }) => this.has({ index: last, chain: lastChain }));
    return Math.max(0, ...own.map(({ last }) => last));
  }

  isBehind(objects: ReadonlyMap<string, Buffer>): boolean {
    return this.#segmentsIn(objects).some(({ last }) => last > this.entries.length);
  }

  #segmentsIn(objects: ReadonlyMap<string, Buffer>) {
    const segments = [...readPlainLog(STORE_KEY, objects, this.clusterId)];
    return segments.map(([name, bytes]) => decodeSegment(name, bytes)).sort((a, b) => a.first - b.first);
  }

  #chainAt(index: number): Uint8Array | undefined {
    return index === 0 ? CHAIN_START : this.entries[index - 1]?.chain;
  }
}
