// The state's record of the operator's settings.
import type { Row } from './content-hash.ts';
import { METADATA_PER_USER_DEFAULT } from './limits.ts';
import { type StateRecord, TABLE } from './records.ts';

/** What operators have set besides the limits in a snapshot's head. There is one at most. */
export class Policy implements StateRecord {
  readonly metadataPerUser: number;
  /** Accounts are made with an invitation only. */
  readonly byInvitation: boolean;
  /** Files, directories and links over all groups; 0: no limit. Since rules 3. */
  readonly entriesTotal: number;

  constructor(metadataPerUser: number, byInvitation: boolean, entriesTotal = 0) {
    this.metadataPerUser = metadataPerUser;
    this.byInvitation = byInvitation;
    this.entriesTotal = entriesTotal;
  }

  row(): Row {
    const row = [TABLE.policy, this.metadataPerUser, this.byInvitation];
    return this.entriesTotal === 0 ? row : [...row, this.entriesTotal];
  }
}

/** Until they set something. */
export const DEFAULT_POLICY = new Policy(METADATA_PER_USER_DEFAULT, false);
