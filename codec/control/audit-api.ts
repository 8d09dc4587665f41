// A row of the audit trail, as `mt operator audit` and the pages get it.
import * as v from 'valibot';
import { auditEventEntries } from '../tracker/audit-rpc.ts';

/**
 * An audit event. `computer` is the id of the computer, browser or app password that `by` used. In `detail`,
 * `computer_id` replaces the trackers' `fingerprint`.
 */
export const auditEventSchema = v.strictObject({ ...auditEventEntries, computer: v.nullable(v.string()) });
export type AuditEvent = v.InferOutput<typeof auditEventSchema>;
