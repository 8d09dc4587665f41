// Per-caller records: stored replies, and failed login counts.

import type { LruNode } from '../base/lru-list.ts';
import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-storage.ts';
import { TABLE } from './records.ts';

/** How the reply to a refused commit begins. Its refusals have messages, as errors do. */
const REFUSED_COMMIT = '{"ok":true,"result":{"outcome":"refused"';

/** An exactly-once client: the replies that it has not acknowledged yet. */
export class Client extends StateRecord implements LruNode<Client> {
  readonly id: string;
  readonly fingerprint: string;
  /** Replies below it have arrived and are forgotten. */
  acked = 0;
  /** Log index and `State.elapsed` of its last request; the index orders the queue. */
  usedIndex: number;
  usedAt: number;

  /** Derived: by sequence. */
  readonly replies = new Map<number, StoredReply>();
  older: Client | null = null;
  newer: Client | null = null;

  constructor(id: string, fingerprint: string, usedIndex: number, usedAt: number) {
    super();
    this.id = id;
    this.fingerprint = fingerprint;
    this.usedIndex = usedIndex;
    this.usedAt = usedAt;
  }

  row(): Row {
    return [TABLE.client, this.id, this.fingerprint, this.acked, this.usedIndex, this.usedAt];
  }
}

/** A command's reply, kept until its client acknowledges it so that a retry gets the same reply. */
export class StoredReply extends StateRecord {
  readonly client: Client;
  readonly seq: number;
  /** The Reply as JSON: small, flat, and given back as it was. */
  readonly json: string;

  constructor(client: Client, seq: number, json: string) {
    super();
    this.client = client;
    this.seq = seq;
    this.json = json;
  }

  row(): Row {
    return [TABLE.reply, this.client.id, this.seq, this.json];
  }

  /**
   * Omits the messages of errors and refusals, so that releases that phrase them differently have the same state hash.
   */
  override hashedRow(): Row {
    const { client, seq, json } = this;
    if (json.startsWith(REFUSED_COMMIT)) return [TABLE.reply, client.id, seq, REFUSED_COMMIT];
    const end = json.startsWith('{"ok":false') ? json.indexOf(',"message"') : -1;
    return end < 0 ? this.row() : [TABLE.reply, client.id, seq, json.slice(0, end)];
  }
}

/**
 * The kinds of failed-login counter: by account, by address, by unknown user name and by known device (attempts.ts).
 */
export const FAILURE_KINDS = ['user', 'address', 'nobody', 'device'] as const;

/** The count of failed logins under one key, such as an account or an address, for throttling. */
export class FailureCounter extends StateRecord implements LruNode<FailureCounter> {
  readonly kind: (typeof FAILURE_KINDS)[number];
  readonly key: string;
  count: number;
  /** `State.elapsed` and log index of the last failure. */
  lastAt: number;
  lastIndex: number;

  older: FailureCounter | null = null;
  newer: FailureCounter | null = null;

  constructor(kind: FailureCounter['kind'], key: string, lastAt: number, lastIndex: number) {
    super();
    this.kind = kind;
    this.key = key;
    this.count = 0;
    this.lastAt = lastAt;
    this.lastIndex = lastIndex;
  }

  row(): Row {
    return [TABLE.failures, this.kind, this.key, this.count, this.lastAt, this.lastIndex];
  }
}
