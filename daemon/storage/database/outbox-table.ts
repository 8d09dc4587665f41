// The table `outbox`: commands that must reach the trackers even if this daemon is killed first.
import type { Statement } from 'better-sqlite3';
import type { Sqlite } from './database.ts';

/**
 * A tracker command that the daemon queues durably until it is accepted. `drop_copy` ends a download's partial share.
 * Only releases up to 0.10.0 have queued `record_share`.
 */
export type OutboxMethod = 'share_file' | 'record_share' | 'stop_share' | 'drop_copy' | 'logout';

export interface NewOutboxRow {
  /** The session to send the command under; '' means its user's next session. */
  readonly session: string;
  readonly method: OutboxMethod;
  readonly userId: string;
  /** null for logout. */
  readonly file: { readonly groupId: string; readonly fileName: string } | null;
  /** The content that `drop_copy` or `record_share` refers to, if it differs from the one shared under that name. */
  readonly manifestHash?: Uint8Array | null;
}
export interface OutboxRow extends NewOutboxRow {
  readonly seq: number;
}

interface Row {
  seq: number;
  session: string;
  method: OutboxMethod;
  user_id: string;
  group_id: string | null;
  file_name: string | null;
  manifest_hash: Buffer | null;
}

export class OutboxTable {
  readonly #insert: Statement<unknown[]>;
  readonly #oldest: Statement<[number], Row>;
  readonly #get: Statement<[number], Row>;
  readonly #count: Statement<[], { rows: number }>;
  readonly #parked: Statement<[string], Row>;
  readonly #delete: Statement<[number]>;

  constructor(db: Sqlite) {
    this.#insert = db.prepare(
      `INSERT INTO outbox (session, method, user_id, group_id, file_name, manifest_hash, queued_at) VALUES (?, ?, ?, ?, ?, ?, ?)`,
    );
    const columns = 'seq, session, method, user_id, group_id, file_name, manifest_hash';
    this.#oldest = db.prepare(`SELECT ${columns} FROM outbox WHERE session <> '' ORDER BY seq LIMIT ?`);
    this.#get = db.prepare(`SELECT ${columns} FROM outbox WHERE seq = ?`);
    this.#count = db.prepare(`SELECT count(*) AS rows FROM outbox WHERE session <> ''`);
    this.#parked = db.prepare(`SELECT ${columns} FROM outbox WHERE session = '' AND user_id = ? ORDER BY seq`);
    this.#delete = db.prepare('DELETE FROM outbox WHERE seq = ?');
  }

  add(row: NewOutboxRow, nowMs: number): OutboxRow {
    const { session, method, userId, file, manifestHash = null } = row;
    const { lastInsertRowid } = this.#insert.run(
      session,
      method,
      userId,
      file?.groupId ?? null,
      file?.fileName ?? null,
      manifestHash,
      nowMs,
    );
    return { ...row, seq: Number(lastInsertRowid) };
  }

  /** Returns the oldest rows, at most `count`. */
  oldest(count: number): OutboxRow[] {
    return this.#oldest.all(count).map(toRow);
  }

  get(seq: number): OutboxRow | null {
    const row = this.#get.get(seq);
    return row ? toRow(row) : null;
  }

  /** Returns the commands that wait for this user to log in. */
  parked(userId: string): OutboxRow[] {
    return this.#parked.all(userId).map(toRow);
  }

  count(): number {
    return this.#count.get()!.rows;
  }

  delete(seq: number): void {
    this.#delete.run(seq);
  }
}

function toRow(row: Row): OutboxRow {
  const file =
    row.group_id === null || row.file_name === null ? null : { groupId: row.group_id, fileName: row.file_name };
  const { seq, session, method, user_id: userId, manifest_hash: manifestHash } = row;
  return { seq, session, method, userId, file, manifestHash };
}
