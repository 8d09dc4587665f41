// The state's record of the operator's settings.

import { AUDIT_DAYS_DEFAULT } from '../../../codec/tracker/audit-rpc.ts';
import { HISTORY_PER_GROUP_DEFAULT, METADATA_PER_USER_DEFAULT } from '../base/limits.ts';
import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-store.ts';
import { TABLE } from './records.ts';

/** What operators have set besides the limits in the state's head. There is one at most. */
export class Policy extends StateRecord {
  readonly metadataPerUser: number;
  /** Accounts are made with an invitation only. */
  readonly byInvitation: boolean;
  /** Files, directories and links over all groups; 0: no limit. Since rules 3. */
  readonly entriesTotal: number;
  /** Bytes of one group's history. Since rules 4. */
  readonly historyPerGroup: number;
  /** Every account needs a second proof beside its password. Since rules 7. */
  readonly requiresSecondFactor: boolean;
  /** How long the audit trail keeps a row. Since rules 7. */
  readonly auditDays: number;

  constructor(
    metadataPerUser: number,
    byInvitation: boolean,
    entriesTotal = 0,
    historyPerGroup = HISTORY_PER_GROUP_DEFAULT,
    requiresSecondFactor = false,
    auditDays = AUDIT_DAYS_DEFAULT,
  ) {
    super();
    this.metadataPerUser = metadataPerUser;
    this.byInvitation = byInvitation;
    this.entriesTotal = entriesTotal;
    this.historyPerGroup = historyPerGroup;
    this.requiresSecondFactor = requiresSecondFactor;
    this.auditDays = auditDays;
  }

  row(): Row {
    const row = [TABLE.policy, this.metadataPerUser, this.byInvitation, this.entriesTotal, this.historyPerGroup];
    if (this.auditDays !== AUDIT_DAYS_DEFAULT) return [...row, this.requiresSecondFactor, this.auditDays];
    return this.requiresSecondFactor ? [...row, true] : row;
  }
}

/** Until they set something. */
export const DEFAULT_POLICY = new Policy(METADATA_PER_USER_DEFAULT, false);
