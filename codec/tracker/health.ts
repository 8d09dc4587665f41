// The health of `mt server`, as its operators get it from the tracker. It is in no log, and has no address of an off-site repository.
import * as v from 'valibot';
import { countSchema } from '../ids.ts';

/** Older health is unknown. */
export const HEALTH_AGE_MS_MAX = 180_000;
/** With these two, it fits a frame. */
export const WARNINGS_REPORTED_MAX = 100;
export const WARNING_LENGTH_MAX = 2_000;

const countOrNull = v.nullable(countSchema);

export const healthSchema = v.strictObject({
  /** Unix ms, like the other times; null if it was never read. */
  at: countOrNull,
  version: v.nullable(v.string()),
  /** As in `mt server status`. `is_passing`: it usually ends by itself. */
  warnings: v.array(v.strictObject({ code: v.string(), message: v.string(), is_passing: v.optional(v.literal(true)) })),
  /** Bytes of the store's disk, or without a store of the tracker's. */
  disk_free: countOrNull,
  disk_size: countOrNull,
  /** null for a self-signed one. */
  certificate_until: countOrNull,
  last_backup_at: countOrNull,
  store: v.nullable(v.strictObject({ path: v.string(), state: v.string(), size: countOrNull })),
  offsite: v.strictObject({
    state: v.picklist(['off', 'running', 'complete', 'incomplete', 'failed', 'unknown']),
    last_complete_at: countOrNull,
  }),
});
export type Health = v.InferOutput<typeof healthSchema>;

/** @param at when it was last known. */
export function unknownHealth(at: number | null): Health {
  const message =
    "The server's tracker runs, but its supervisor has not answered, so its health is unknown. On the server, run: mt server status";
  return {
    at,
    version: null,
    warnings: [{ code: 'HEALTH_UNKNOWN', message }],
    disk_free: null,
    disk_size: null,
    certificate_until: null,
    last_backup_at: null,
    store: null,
    offsite: { state: 'unknown', last_complete_at: null },
  };
}
