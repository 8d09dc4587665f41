// The records of app passwords. Their lifecycle is in rules/gateway/app-passwords.ts.
import { type Compare, compareText, SortedList } from '../base/sorted-list.ts';
import type { Row } from '../storage/content-hash.ts';
import { type RecordStorage, StateRecord } from '../storage/record-storage.ts';
import type { Entry } from './entry.ts';
import { type Group, TABLE, type User } from './records.ts';

/** The owner, scope, rights and expiry with which an app password was created. */
export interface AppPasswordTerms {
  /** In hex. */
  readonly secretHash: string;
  readonly user: User;
  readonly group: Group;
  /** The fingerprint of the key for which its tickets are signed. */
  readonly fingerprint: string;
  /** The fingerprint of the computer or browser that made it. */
  readonly computer: string;
  readonly name: string;
  /** The entry id of its directory; 0 for the whole group. */
  readonly entry: number;
  /** The directory's path and the group's revision at creation. Only `readsSnapshots` opens anything older. */
  readonly firstPath: string;
  readonly revision: number;
  readonly isWritable: boolean;
  /** See rules/gateway/app-adding.ts. */
  readonly isAddOnly: boolean;
  /** It also reads the group's snapshots, whatever their age. Implies the whole group, and no writing. */
  readonly readsSnapshots: boolean;
  /** The expiry, by `State.elapsed` and in Unix ms for display; both 0 if it does not expire. */
  readonly endsAt: number;
  readonly expiresAt: number;
}

/** The record of a credential that gives an app access to one group or directory through the gateway. */
export class AppPassword extends StateRecord {
  readonly terms: AppPasswordTerms;
  /** The approximate time of the last use in Unix ms; 0 before the first. */
  usedAt = 0;

  constructor(terms: AppPasswordTerms) {
    super();
    this.terms = terms;
  }

  /** Its number in `Entry.writer`: 48 bits of the secret's hash, plus 1. */
  get writer(): number {
    return Number.parseInt(this.terms.secretHash.slice(0, 12), 16) + 1;
  }

  row(): Row {
    const { secretHash, user, group, fingerprint, computer, name, entry, firstPath, revision } = this.terms;
    const { isWritable, isAddOnly, readsSnapshots, endsAt, expiresAt } = this.terms;
    // Unset flags at the end are left out, so that a row keeps the hash that it has under earlier rules.
    const flags = [isAddOnly, readsSnapshots];
    return [
      ...[TABLE.appPassword, secretHash, user.id, group.id, fingerprint, computer, name, entry, firstPath, revision],
      ...[isWritable, endsAt, expiresAt, this.usedAt],
      ...flags.slice(0, flags.lastIndexOf(true) + 1),
    ];
  }
}

const byExpiry: Compare<AppPassword, AppPassword> = ({ terms: a }, { terms: b }) =>
  a.endsAt - b.endsAt || compareText(a.secretHash, b.secretHash);

/** `State.appPasswords`. Every list is ordered by the secret's hash, so that it does not depend on a restart. */
export class AppPasswords {
  /** The app passwords that have an expiry, earliest first. */
  readonly byExpiry = new SortedList<AppPassword, AppPassword>(byExpiry);
  /** The app passwords whose directory has left its path during the current command. Not stored or hashed. */
  readonly vacated = new Set<AppPassword>();
  readonly #records: RecordStorage;
  readonly #bySecretHash = new Map<string, AppPassword>();
  readonly #byUser = new Map<string, readonly AppPassword[]>();
  readonly #byGroup = new Map<string, readonly AppPassword[]>();

  constructor(records: RecordStorage) {
    this.#records = records;
  }

  get(secretHash: string): AppPassword | undefined {
    return this.#bySecretHash.get(secretHash);
  }

  all(): AppPassword[] {
    return [...this.#bySecretHash.values()].sort(bySecretHash);
  }

  of(userId: string): readonly AppPassword[] {
    return this.#byUser.get(userId) ?? [];
  }

  in(groupId: string): readonly AppPassword[] {
    return this.#byGroup.get(groupId) ?? [];
  }

  withKey(userId: string, fingerprint: string): AppPassword[] {
    return this.of(userId).filter(({ terms }) => terms.fingerprint === fingerprint);
  }

  noteVacated({ group, id, kind }: Entry): void {
    if (kind !== 'directory') return;
    for (const app of this.in(group.id)) if (app.terms.entry === id) this.vacated.add(app);
  }

  add(app: AppPassword): void {
    const { secretHash, user, group, endsAt } = app.terms;
    this.#bySecretHash.set(secretHash, app);
    this.#byUser.set(user.id, [...this.of(user.id), app].sort(bySecretHash));
    this.#byGroup.set(group.id, [...this.in(group.id), app].sort(bySecretHash));
    if (endsAt > 0) this.byExpiry.insert(app, app);
    this.#records.insert(app);
  }

  remove(app: AppPassword): void {
    const { secretHash, user, group, endsAt } = app.terms;
    this.#records.delete(app);
    this.#bySecretHash.delete(secretHash);
    removeFrom(this.#byUser, user.id, app);
    removeFrom(this.#byGroup, group.id, app);
    if (endsAt > 0) this.byExpiry.delete(app);
    this.vacated.delete(app);
  }
}

function bySecretHash(a: AppPassword, b: AppPassword): number {
  return compareText(a.terms.secretHash, b.terms.secretHash);
}

function removeFrom(lists: Map<string, readonly AppPassword[]>, key: string, app: AppPassword): void {
  const others = lists.get(key)!.filter((other) => other !== app);
  if (others.length > 0) lists.set(key, others);
  else lists.delete(key);
}
