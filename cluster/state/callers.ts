// The state's per-caller tables, and the recording of every change: in the content hash, and for a snapshot in
// progress.
import { type Client, FAILURE_KINDS, type Failures, type StoredReply } from './caller-records.ts';
import { ContentHash } from './content-hash.ts';
import type { Ordered } from './ordered.ts';
import { Recency } from './recency.ts';
import type { File, Member, Request, StateRecord } from './records.ts';

/** The lists that a snapshot reads as it goes; the others it copies when it begins. */
export type List = Ordered<Member, string> | Ordered<Request, string> | Ordered<File, string>;

/**
 * A snapshot in progress. It is notified just before a record changes or is deleted, and before a list gains or loses
 * an item.
 */
export interface Witness {
  changing(record: StateRecord): void;
  listChanging(list: List): void;
  /** The version's sharers change, or the name or `retired` under which they are stored. */
  sharersChanging(file: File): void;
}

/** The part of State below the product's own tables. */
export abstract class Callers {
  /** The last log entry applied; 0 before the first. */
  index = 0;
  /** Unix ms of the log, for people: clock.ts. */
  now = 0;
  /** Ms of the log, for whatever waits, expires or is forgotten: it never goes back, nor far ahead at once. */
  elapsed = 0;
  /** The rules in force: codec/logged-commands.ts. */
  version = 1;
  witness: Witness | null = null;
  /** Rows written since the last snapshot began or was restored. Local to this node, not content. */
  rowsWritten = 0;
  readonly hash = new ContentHash();

  readonly clients = new Map<string, Client>();
  readonly clientsByUse = new Recency<Client>();
  replyCount = 0;
  readonly failures = byKind(() => new Map<string, Failures>());
  readonly failuresByTime = byKind(() => new Recency<Failures>());

  addClient(client: Client): void {
    this.clients.set(client.id, client);
    this.clientsByUse.add(client);
    this.came(client);
  }

  /** A request of this client: it is the most recently used now. Replies below `acked` are forgotten. */
  useClient(client: Client, acked: number): void {
    this.changing(client);
    client.usedIndex = this.index;
    client.usedAt = this.elapsed;
    this.clientsByUse.touch(client);
    const before = client.acked;
    if (acked > before) client.acked = acked;
    this.came(client);
    if (acked - before <= client.replies.size) {
      for (let seq = before; seq < acked; seq++) this.#removeReply(client.replies.get(seq));
    } else {
      for (const reply of client.replies.values()) if (reply.seq < acked) this.#removeReply(reply);
    }
  }

  removeClient(client: Client): void {
    for (const reply of client.replies.values()) this.#removeReply(reply);
    this.changing(client);
    this.clients.delete(client.id);
    this.clientsByUse.remove(client);
  }

  addReply(reply: StoredReply): void {
    reply.client.replies.set(reply.seq, reply);
    this.replyCount++;
    this.hash.add(reply.hashedRow(this.version));
  }

  addFailures(failures: Failures): void {
    this.failures[failures.kind].set(failures.key, failures);
    this.failuresByTime[failures.kind].add(failures);
    this.came(failures);
  }

  countFailure(failures: Failures): void {
    this.changing(failures);
    failures.count++;
    failures.lastAt = this.elapsed;
    failures.lastIndex = this.index;
    this.failuresByTime[failures.kind].touch(failures);
    this.came(failures);
  }

  removeFailures(failures: Failures): void {
    this.changing(failures);
    this.failures[failures.kind].delete(failures.key);
    this.failuresByTime[failures.kind].remove(failures);
  }

  #removeReply(reply: StoredReply | undefined): void {
    if (reply === undefined) return;
    this.hash.subtract(reply.hashedRow(this.version));
    this.witness?.changing(reply);
    reply.client.replies.delete(reply.seq);
    this.replyCount--;
  }

  /**
   * The content hash as it is kept since rules 2: without what errors say. Under rules 1 it has their sentences, since release 0.1.0
   * checks it in snapshots, but two releases may word them in two ways.
   */
  hashWithoutSentences(): ContentHash {
    const hash = new ContentHash();
    hash.a = this.hash.a;
    hash.b = this.hash.b;
    for (const { replies } of this.clients.values()) {
      for (const reply of replies.values()) {
        hash.subtract(reply.hashedRow(1));
        hash.add(reply.hashedRow(2));
      }
    }
    return hash;
  }

  came(record: StateRecord): void {
    this.hash.add(record.row());
    this.rowsWritten++;
  }

  /** Before a record changes, and before it goes. */
  changing(record: StateRecord): void {
    this.hash.subtract(record.row());
    this.witness?.changing(record);
  }
}

function byKind<T>(make: () => T): Readonly<Record<Failures['kind'], T>> {
  return Object.fromEntries(FAILURE_KINDS.map((kind) => [kind, make()])) as Record<Failures['kind'], T>;
}
