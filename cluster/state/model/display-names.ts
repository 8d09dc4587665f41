// The display names of users, groups and the server. Invariant: a group's name is neither the name nor the id of
// another group, ignoring case.

import type { NameSubject } from '../../../codec/tracker/people-api.ts';
import type { Row } from '../storage/content-hash.ts';
import { type RecordStorage, StateRecord } from '../storage/record-storage.ts';
import { TABLE } from './records.ts';

export class DisplayName extends StateRecord {
  readonly of: NameSubject;
  readonly name: string;

  constructor(of: NameSubject, name: string) {
    super();
    this.of = of;
    this.name = name;
  }

  row(): Row {
    return [TABLE.displayName, this.of.kind, 'id' in this.of ? this.of.id : '', this.name];
  }
}

export class DisplayNames {
  readonly #records: RecordStorage;
  readonly #byKey = new Map<string, DisplayName>();
  /** Group ids by folded name. */
  readonly #groups = new Map<string, string>();

  constructor(records: RecordStorage) {
    this.#records = records;
  }

  get(of: NameSubject): string | null {
    return this.#byKey.get(keyOf(of))?.name ?? null;
  }

  /** Returns the `display_name` field for a listing's row. It is omitted if no name is set. */
  field(kind: 'user' | 'group', id: string): { display_name?: string } {
    const name = this.get({ kind, id });
    return name === null ? {} : { display_name: name };
  }

  /** Returns the id of the group with this display name, ignoring case. */
  groupNamed(name: string): string | undefined {
    return this.#groups.get(fold(name));
  }

  /** Sets a display name, replacing any earlier name. */
  add(record: DisplayName): void {
    const { of, name } = record;
    this.delete(of);
    this.#byKey.set(keyOf(of), record);
    if (of.kind === 'group') this.#groups.set(fold(name), of.id);
    this.#records.insert(record);
  }

  delete(of: NameSubject): void {
    const record = this.#byKey.get(keyOf(of));
    if (record === undefined) return;
    this.#byKey.delete(keyOf(of));
    if (of.kind === 'group') this.#groups.delete(fold(record.name));
    this.#records.delete(record);
  }
}

function keyOf(of: NameSubject): string {
  return 'id' in of ? `${of.kind}/${of.id}` : of.kind;
}

/** Reports whether two display names are equal, ignoring case. */
export function isSameName(a: string, b: string): boolean {
  return fold(a) === fold(b);
}

/** Folds case via upper case, so that "Straße" equals "STRASSE". */
function fold(name: string): string {
  return name.toLowerCase().toUpperCase().normalize('NFC');
}
