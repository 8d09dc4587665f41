// Reads the committed log for its archives, and compares their ends with it. It reads the stored rows, which include
// the history, so nothing is queued for an archive and nothing waits for one.
import { EventEmitter, once } from 'node:events';
import { KIND_CODE } from '../../../codec/archive/checksum.ts';
import type { ArchiveEnd, LogHead, LogSource } from '../../../codec/archive/ports.ts';
import {
  type EncodedSegment,
  encodeSegment,
  SEGMENT_BYTES_TARGET,
  type SegmentEntry,
  segmentEntrySize,
} from '../../../codec/archive/segment.ts';
import { isDamage } from '../../persistence/database.ts';
import type { EventLog } from '../../persistence/event-log.ts';
import { isEncodedAs } from '../../state/log/commands.ts';
import { COMMAND_MS_DEFAULT } from '../base/settings.ts';
import type { RaftEngine } from '../replication/raft-engine.ts';

type Engine = Pick<RaftEngine, 'watch' | 'readBarrier'> & { readonly state: { readonly index: number } };

export class ArchiveReader implements LogSource {
  readonly #engine: Engine;
  readonly #log: EventLog;
  readonly #clusterId: string;
  /** Emits `change` when the head may have changed. */
  readonly #events = new EventEmitter().setMaxListeners(0);
  #state: LogHead['state'] = 'open';
  /** Invariant: the entries after #changeIndex through #scannedIndex are `expire`s. */
  #changeIndex = 0;
  #scannedIndex = 0;

  constructor(engine: Engine, log: EventLog, clusterId: string) {
    this.#engine = engine;
    this.#log = log;
    this.#clusterId = clusterId;
    engine.watch(() => this.#events.emit('change'));
  }

  /** Applies the supervisor's view of all archives. Only a new timeline ends `ahead`. */
  setState(state: LogHead['state']): void {
    if (this.#state !== 'ahead') this.#state = state;
    this.#events.emit('change');
  }

  async head(): Promise<LogHead> {
    await this.#engine.readBarrier(COMMAND_MS_DEFAULT);
    return this.#appliedHead();
  }

  async changed(known: LogHead, signal: AbortSignal): Promise<LogHead> {
    for (;;) {
      const head = this.#appliedHead();
      if (head.change_index !== known.change_index || head.state !== known.state) return head;
      // An AbortError would be logged as a failed request.
      await once(this.#events, 'change', { signal }).catch(() => signal.throwIfAborted());
    }
  }

  async read(after: number, through: number): Promise<EncodedSegment | null> {
    const previousChain = this.#chainAt(after);
    if (previousChain === null) return null;
    const entries: SegmentEntry[] = [];
    let size = 0;
    for (const row of this.#log.rows(after + 1, Math.min(through, this.#engine.state.index) + 1)) {
      const { log_index: index, term, kind, data } = row;
      const attachment = this.#log.attachmentOf(row);
      // A restore could not apply an entry without its manifests.
      if (index !== after + entries.length + 1 || (attachment === null && row.manifest_hash !== null)) break;
      const entry = { index, term, kind, data, attachment };
      entries.push(entry);
      size += segmentEntrySize(entry);
      if (size > SEGMENT_BYTES_TARGET) break;
    }
    return entries.length > 0 ? encodeSegment(this.#clusterId, previousChain, entries) : null;
  }

  async listed(end: ArchiveEnd | null): Promise<boolean> {
    if (end === null) return false;
    const { index } = await this.head();
    // An end that is older than the history cannot be compared.
    const isAhead = end.index > index || Buffer.compare(this.#chainAt(end.index) ?? end.chain, end.chain) !== 0;
    if (isAhead) this.setState('ahead');
    return isAhead;
  }

  #appliedHead(): LogHead {
    const { index } = this.#engine.state;
    let last = index;
    while (last > this.#scannedIndex && this.#isExpire(last)) last--;
    if (last > this.#scannedIndex) this.#changeIndex = last;
    this.#scannedIndex = index;
    return { cluster_id: this.#clusterId, index, change_index: this.#changeIndex, state: this.#state };
  }

  #isExpire(index: number): boolean {
    const [row] = this.#log.rows(index, index + 1);
    return row?.kind === KIND_CODE.command && isEncodedAs(row.data, 'expire');
  }

  /** Returns null if the history lacks that entry. */
  #chainAt(index: number): Uint8Array | null {
    try {
      return this.#log.chainAt(index);
    } catch (error) {
      if (isDamage(error)) return null;
      throw error;
    }
  }
}
