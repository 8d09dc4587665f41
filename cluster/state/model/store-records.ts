// The records of the server's store (log rules 7). Its membership in a group is a `Member` kept apart from the others.

import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-storage.ts';
import { type Group, TABLE, type User } from './records.ts';

/** Identifies the store's account, and holds its next login code. */
export class StoreAccount extends StateRecord {
  readonly user: User;
  codeId = '';
  /** In hex; '' once the code is used. */
  secretHash = '';
  /** The code's expiry by `State.elapsed`. */
  endsAt = 0;
  /** The key of a member's daemon on the store's computer, or ''. The two count as one copy. */
  beside = '';

  constructor(user: User) {
    super();
    this.user = user;
  }

  row(): Row {
    return [TABLE.storeAccount, this.user.id, this.codeId, this.secretHash, this.endsAt, this.beside];
  }
}

/**
 * Whether the store keeps a team group. Invariant: `storeMember` is set exactly if the group is admitted and not
 * declined.
 */
export class StoreChoice extends StateRecord {
  readonly group: Group;
  /** Whether the group's owner has opted out. */
  isDeclined = false;
  /** Whether the store is, or ever was, in the group. */
  isAdmitted = false;
  /** The store has left the group, and has reported that its copy is gone. */
  isCleared = false;
  /** The directory that a bucket has replaced, or that of a retired store, still has the group. */
  hasFormerCopy = false;
  /** The owner has asked the store to delete the copies that it has left. */
  isUnwanted = false;

  constructor(group: Group) {
    super();
    this.group = group;
  }

  row(): Row {
    const later = [this.isCleared, this.hasFormerCopy, this.isUnwanted];
    return [TABLE.storeChoice, this.group.id, this.isDeclined, this.isAdmitted, ...(later.some(Boolean) ? later : [])];
  }
}
