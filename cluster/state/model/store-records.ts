// The records of the server's store (log rules 7). Its seat in a group is a `Member`, which the group has beside its members.

import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-store.ts';
import { type Group, TABLE, type User } from './records.ts';

/** Marks the one account that is no person, and has its next login code. */
export class StoreAccount extends StateRecord {
  readonly user: User;
  codeId = '';
  /** In hex; '' once the code is used. */
  secretHash = '';
  /** `State.elapsed` at the code's end. */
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

/** Whether a team group is to be stored. Invariant: the store has a seat exactly if it is admitted and not declined. */
export class StoreChoice extends StateRecord {
  readonly group: Group;
  /** By its owner. */
  isDeclined = false;
  /** The store has, or once had, a seat. */
  isAdmitted = false;

  constructor(group: Group) {
    super();
    this.group = group;
  }

  row(): Row {
    return [TABLE.storeChoice, this.group.id, this.isDeclined, this.isAdmitted];
  }
}
