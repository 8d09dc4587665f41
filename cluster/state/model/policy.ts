// The state's record of the cluster-wide settings.

import { AUDIT_DAYS_DEFAULT } from '../../../codec/tracker/audit-rpc.ts';
import { HISTORY_PER_GROUP_DEFAULT, METADATA_PER_USER_DEFAULT } from '../base/limits.ts';
import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-storage.ts';
import { TABLE } from './records.ts';

/** The cluster-wide settings, apart from the limits in the state's head. A singleton record. */
export class Policy extends StateRecord {
  readonly metadataPerUser: number;
  /** Accounts are made with an invitation only. */
  readonly byInvitation: boolean;
  /** The limit on files, directories and symlinks across all groups; 0 for none. Since rules 3. */
  readonly entriesTotal: number;
  /** Bytes of one group's history. Since rules 4. */
  readonly historyPerGroup: number;
  /** Whether every account needs a second factor. Since rules 7. */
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

/** The policy until the first `set_limits`. */
export const DEFAULT_POLICY = new Policy(METADATA_PER_USER_DEFAULT, false);
