// One group's families in the index, and their members. A family is the set of versions that may share parts.

import type { StoredContent } from '../objects/format.ts';
import { NEVER, PAGE_ROWS, type Sql } from './contents.ts';

type Flag = 0 | 1;

export interface Family {
  /** `FAMILY` in the objects' keys. */
  readonly name: string;
  /** Known once a head of the family was read or written. */
  readonly isCoarse: Flag;
  /** The bytes of its parts, and the number of its parts and markers, as last listed or written. */
  readonly size: number;
  readonly objectCount: number;

  /** Until these times, an earlier PUT or DELETE may still arrive. They are on the monotonic clock. */
  readonly putsEndAtMs: number;
  readonly deletesEndAtMs: number;

  readonly isSweepDue: Flag;
  /** The time of the next attempt to sweep, on the monotonic clock. */
  readonly dueAtMs: number;
  readonly failureCount: number;
  /** The hash of the member whose unreadable head has stopped the last sweep. */
  readonly stoppedBy: string | null;
  /** Unix ms. */
  readonly sweptAtMs: number;
}

/** A content that may use a family's parts. After a restore, one content may be a member of several families. */
export interface Member extends StoredContent {
  readonly family: string;
  /** Set while this index has an unfinished upload of the content in the family. */
  readonly salt: string | null;
  /** 0 only while this index knows that the content has no head in the family. */
  readonly needsHead: Flag;
}

/** The columns have the names and meanings of `Family` and `Member`. */
export const FAMILIES_SCHEMA = `
  CREATE TABLE families (
    grp INTEGER NOT NULL, name TEXT NOT NULL, isCoarse INTEGER NOT NULL DEFAULT 0,
    size INTEGER NOT NULL DEFAULT 0, objectCount INTEGER NOT NULL DEFAULT 0,
    putsEndAtMs REAL NOT NULL DEFAULT 0, deletesEndAtMs REAL NOT NULL DEFAULT 0,
    isSweepDue INTEGER NOT NULL DEFAULT 0, dueAtMs REAL NOT NULL DEFAULT 0, failureCount INTEGER NOT NULL DEFAULT 0,
    stoppedBy TEXT, sweptAtMs REAL NOT NULL DEFAULT 0,
    PRIMARY KEY (grp, name)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX sweeps ON families (grp, max(dueAtMs, putsEndAtMs)) WHERE isSweepDue = 1;
  CREATE INDEX stopped ON families (grp, stoppedBy) WHERE stoppedBy IS NOT NULL;

  ALTER TABLE groups ADD COLUMN partsSize INTEGER NOT NULL DEFAULT 0; -- the sum of its families' sizes
  CREATE TRIGGER resized AFTER UPDATE OF size ON families BEGIN
    UPDATE groups SET partsSize = partsSize + new.size - old.size WHERE id = new.grp; END;
  CREATE TRIGGER emptied AFTER DELETE ON families BEGIN
    UPDATE groups SET partsSize = partsSize - old.size WHERE id = old.grp; END;

  CREATE TABLE members (
    grp INTEGER NOT NULL, family TEXT NOT NULL, hash TEXT NOT NULL, size INTEGER NOT NULL,
    salt TEXT, needsHead INTEGER NOT NULL,
    PRIMARY KEY (grp, family, hash)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX members_by_hash ON members (grp, hash);`;

export class Families {
  readonly #sql: Sql;
  readonly #group: number;

  constructor(sql: Sql, group: number) {
    this.#sql = sql;
    this.#group = group;
  }

  /** Begins every wait again after a start, since the monotonic clock of the last run means nothing now. */
  static resume(sql: Sql, endAtMs: number): void {
    sql(`UPDATE families SET dueAtMs = 0, putsEndAtMs = iif(putsEndAtMs > 0, ?, 0),
         deletesEndAtMs = iif(deletesEndAtMs > 0, ?, 0) WHERE max(dueAtMs, putsEndAtMs, deletesEndAtMs) > 0`).run(
      endAtMs,
      endAtMs,
    );
  }

  /**
   * Forgets the unfinished uploads and the deleted heads after a restore, because another run of the store may have
   * written those heads since.
   */
  static forgetUploads(sql: Sql): void {
    sql('UPDATE members SET salt = NULL, needsHead = 1 WHERE salt IS NOT NULL OR needsHead = 0').run();
  }

  get(name: string): Family | undefined {
    return this.#sql('SELECT * FROM families WHERE grp = ? AND name = ?').get(this.#group, name) as Family | undefined;
  }

  /** Changes a family's row, and creates it if necessary. */
  put(name: string, change: Partial<Omit<Family, 'name'>> = {}): void {
    this.#sql('INSERT OR IGNORE INTO families (grp, name) VALUES (?, ?)').run(this.#group, name);
    const assignments = Object.keys(change).map((column) => `${column} = ?`);
    if (assignments.length === 0) return;
    const statement = this.#sql(`UPDATE families SET ${assignments} WHERE grp = ? AND name = ?`);
    statement.run(...Object.values(change), this.#group, name);
  }

  remove(name: string): void {
    this.#sql('DELETE FROM families WHERE grp = ? AND name = ?').run(this.#group, name);
  }

  /** The bytes of all parts. */
  get size(): number {
    return this.#sql('SELECT partsSize FROM groups WHERE id = ?').pluck().get(this.#group) as number;
  }

  /** Returns the families whose sweep may begin by a time, the earliest first. */
  due(untilMs: number, limit = PAGE_ROWS): Family[] {
    return this.#sql(`SELECT * FROM families INDEXED BY sweeps
      WHERE grp = ? AND isSweepDue = 1 AND max(dueAtMs, putsEndAtMs) <= ?
      ORDER BY max(dueAtMs, putsEndAtMs) LIMIT ?`).all(this.#group, untilMs, limit) as Family[];
  }

  /** Returns the time at which the next sweep may begin. */
  nextDueMs(): number {
    const [first] = this.due(NEVER, 1);
    return first ? Math.max(first.dueAtMs, first.putsEndAtMs) : NEVER;
  }

  /** Returns the hashes of the members that have stopped a sweep. */
  stoppers(limit: number): string[] {
    const statement = this.#sql(`SELECT DISTINCT stoppedBy FROM families INDEXED BY stopped
                                 WHERE grp = ? AND stoppedBy IS NOT NULL LIMIT ?`);
    return statement.pluck().all(this.#group, limit) as string[];
  }

  /** Ends the backoff of the sweeps that this content has stopped. */
  retryStoppedBy({ hash }: StoredContent): void {
    this.#sql('UPDATE families SET dueAtMs = 0, stoppedBy = NULL WHERE grp = ? AND stoppedBy = ?').run(
      this.#group,
      hash,
    );
  }

  membersOf(family: string): Member[] {
    return this.#sql('SELECT * FROM members WHERE grp = ? AND family = ?').all(this.#group, family) as Member[];
  }

  membershipsOf({ hash }: StoredContent): Member[] {
    const statement = this.#sql('SELECT * FROM members INDEXED BY members_by_hash WHERE grp = ? AND hash = ?');
    return statement.all(this.#group, hash) as Member[];
  }

  /** Adds a member, unless the family has it already. */
  join(family: string, { hash, size }: StoredContent, needsHead: Flag): void {
    this.put(family);
    this.#sql('INSERT OR IGNORE INTO members VALUES (?, ?, ?, ?, NULL, ?)').run(
      this.#group,
      family,
      hash,
      size,
      needsHead,
    );
  }

  updateMember(family: string, { hash }: StoredContent, change: Partial<Pick<Member, 'salt' | 'needsHead'>>): void {
    const assignments = Object.keys(change).map((column) => `${column} = ?`);
    const statement = this.#sql(`UPDATE members SET ${assignments} WHERE grp = ? AND family = ? AND hash = ?`);
    statement.run(...Object.values(change), this.#group, family, hash);
  }

  /** Gives up a content's salt for good, so that no later upload writes a name that a sweep may have deleted. */
  endUpload({ hash }: StoredContent): void {
    this.#sql('UPDATE members INDEXED BY members_by_hash SET salt = NULL WHERE grp = ? AND hash = ?').run(
      this.#group,
      hash,
    );
  }

  leave(family: string, { hash }: StoredContent): void {
    this.#sql('DELETE FROM members WHERE grp = ? AND family = ? AND hash = ?').run(this.#group, family, hash);
  }
}
