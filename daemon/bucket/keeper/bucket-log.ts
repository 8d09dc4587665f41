// Archives the trackers' log in the bucket, and tells the keeper what a restore from there would know.
import { EventEmitter, once } from 'node:events';
import type { ArchivePlace, ArchiveStatus, LogSource } from '../../../codec/archive/ports.ts';
import { ArchiveWriter } from '../../../codec/archive/writer.ts';
import type { LogPorts } from '../../../codec/control/bucket.ts';
import { MtError } from '../../../codec/errors.ts';
import type { LogObjects } from '../objects/log-objects.ts';
import type { Ownership } from './ownership.ts';

const NOT_OWNER = 'Another store owns the bucket';

interface BucketLogDeps {
  readonly ports: LogPorts;
  readonly owner: Ownership;
  readonly open: (clusterId: string) => LogObjects;
  readonly onChange: () => void;
}

export class BucketLog {
  readonly #deps: BucketLogDeps;
  readonly #writer: ArchiveWriter;
  readonly #events = new EventEmitter().setMaxListeners(0);
  #isBaseNeeded = true;
  /** Aborted while another store owns the bucket. */
  #owning = new AbortController();

  constructor(deps: BucketLogDeps) {
    const { ports, owner } = deps;
    this.#deps = deps;
    this.#writer = new ArchiveWriter({
      source: ownersSource(ports.source, owner),
      open: (clusterId) => ownersPlace(deps.open(clusterId), owner),
      bases: async () => {
        const { bases, is_base_needed } = await ports.bases();
        this.#isBaseNeeded = is_base_needed;
        return bases;
      },
      onChange: () => this.#onChange(),
      ...(ports.clock && { clock: ports.clock }),
    });
    this.#writer.start();
  }

  /** The last archived entry; 0 until the bucket was listed, and while the archive is ahead. */
  get archivedIndex(): number {
    return this.#writer.isAhead ? 0 : this.#writer.archivedIndex;
  }

  /** Whether nothing can be archived now. */
  get isBlocked(): boolean {
    return this.#writer.isAhead || this.#status.problem !== null;
  }

  /** Writes what remains, and stops. */
  close(): Promise<void> {
    return this.#writer.stop();
  }

  onOwnerChange(): void {
    const { isOwner } = this.#deps.owner;
    if (isOwner === false) this.#owning.abort();
    else if (this.#owning.signal.aborted) this.#owning = new AbortController();
    if (isOwner) this.#writer.flush();
    this.#onChange();
  }

  /** Archives the entries through `index` without the usual delay. */
  flush(index: number): void {
    this.#writer.flush(index);
  }

  /** Archives all that is committed now. @returns false if that has failed. @throws if the tracker is down. */
  async catchUp(signal: AbortSignal): Promise<boolean> {
    const { change_index } = await this.#deps.ports.source.head(signal);
    this.flush(change_index);
    while (this.archivedIndex < change_index && !this.isBlocked) await once(this.#events, 'change', { signal });
    return this.archivedIndex >= change_index;
  }

  /** Reports whether a restore can use the archive, or the operator does without. */
  async isRestorable(signal: AbortSignal): Promise<boolean> {
    const [{ state }] = await Promise.all([this.#deps.ports.source.head(signal), this.#writer.reloadBases()]);
    return state === 'open' && !this.#writer.isAhead && (this.#writer.hasBase || !this.#isBaseNeeded);
  }

  /** Resolves once a recent listing has shown that the trackers have not gone back in time. @throws MtError */
  async requireListing(signal: AbortSignal): Promise<void> {
    const owning = this.#owning.signal;
    try {
      await this.#writer.requireListing(AbortSignal.any([signal, owning]));
    } catch (error) {
      // The writer of a former owner never opens, so its wait would not end.
      throw owning.aborted ? new MtError('NEEDS_ATTENTION', NOT_OWNER) : error;
    }
  }

  get #status(): ArchiveStatus {
    const { status } = this.#writer;
    return this.#deps.owner.isOwner === false ? { ...status, problem: NOT_OWNER } : status;
  }

  #onChange(): void {
    this.#deps.ports.onStatus(this.#status);
    this.#events.emit('change');
    this.#deps.onChange();
  }
}

/**
 * Keeps the writer of a store that is not the owner idle. It still lists its timeline, because a disk image may have
 * lost the bucket to its own later self.
 */
function ownersSource(source: LogSource, owner: Ownership): LogSource {
  return {
    head: async (signal) => {
      const head = await source.head(signal);
      return owner.isOwner === false && head.state === 'open' ? { ...head, state: 'starting' } : head;
    },
    changed: (...args) => source.changed(...args),
    read: (...args) => source.read(...args),
    listed: (...args) => source.listed(...args),
  };
}

function ownersPlace(objects: LogObjects, owner: Ownership): ArchivePlace {
  return {
    list: (...args) => objects.list(...args),
    get: (...args) => objects.get(...args),
    put: (...args) => owner.require().then(() => objects.put(...args)),
    delete: (...args) => owner.require().then(() => objects.delete(...args)),
  };
}
