// What the server stores about its off-site copies (cli/server/offsite/), and when the next one is due.
import { backoffMs } from '../../codec/backoff.ts';
import type { ErrorWire } from '../../codec/errors.ts';
import { DAY_MS } from './backup-names.ts';

/** Any member can change access, so this bounds the copies that members cause. */
const AFTER_CHANGE_MS = 3_600_000;
export const OFFSITE_RETRY = { minMs: 300_000, maxMs: 6 * 3_600_000 };

/** Written by `mt offsite start` and `stop`. All times in this file are Unix ms. */
export interface OffsiteSettings {
  /** Random. It changes with the repository, so that the record of another one does not count. */
  readonly id: string;
  /** Null after `stop`. */
  readonly started_at: number | null;
  /** Those of the recovery file, so they are secret. */
  readonly variables: Readonly<Record<string, string>>;
  /** Days; null keeps every copy. */
  readonly keep: number | null;
  /** Bytes a second; 0 is no limit. */
  readonly limit: number;
  readonly ping: string | null;
}

export interface GroupCoverage {
  readonly group_id: string;
  /** The current files that are in the copy, and their bytes. */
  readonly files: number;
  readonly size: number;
  readonly missing: number;
  /** Current files that neither the copy nor any computer has. */
  readonly lost: number;
  readonly reason: 'no_folder' | 'not_here' | 'changing' | null;
}

/** Written only under the lock of cli/server/offsite/lock.ts. */
export interface OffsiteRecord {
  /** `id` and `started_at` of the settings of the last run. */
  readonly id: string;
  readonly started_at: number | null;
  /** When the last run began, or when it ended if it has. */
  readonly tried_at: number;
  /** It stays true if the run is killed. */
  readonly is_running: boolean;
  /** The runs since the last copy, including one under way. */
  readonly attempts: number;
  /** Why the last run made no copy. */
  readonly error: ErrorWire | null;
  /** What went wrong in the last run that made one. */
  readonly problems: readonly string[];
  /** What a check has found, until a check of all data passes. */
  readonly damage: string | null;
  readonly last_at: number | null;
  readonly last_complete_at: number | null;
  readonly oldest_at: number | null;
  readonly checked_at: number | null;
  /** Of the last weekly check and prune, or else of the first copy. */
  readonly maintained_at: number | null;
  /** How many checks have passed, which selects the part that the next one reads. */
  readonly checks: number;
  readonly groups: readonly GroupCoverage[];
}

export function isCopyDue(
  { started_at }: Pick<OffsiteSettings, 'started_at'>,
  record: Pick<OffsiteRecord, 'started_at' | 'tried_at' | 'attempts' | 'last_at'> | null,
  { nowMs, accessChangedAtMs }: { nowMs: number; accessChangedAtMs: number },
): boolean {
  if (started_at === null) return false;
  // A time in the future means that the clock was set back.
  if (record?.started_at !== started_at || record.tried_at > nowMs) return true;
  if (record.attempts > 0) return nowMs - record.tried_at >= backoffMs(OFFSITE_RETRY, record.attempts - 1);
  const lastMs = record.last_at ?? 0;
  return nowMs - lastMs >= (accessChangedAtMs >= lastMs ? AFTER_CHANGE_MS : DAY_MS);
}
