// Ranks earlier versions for thinning. Trackers and archives use the same rule, which is part of the log's rules.
import { VERSION_RETENTION_MS } from './limits.ts';
import { DAY_MS, HOUR_MS } from './time.ts';

const HOURLY_MS = 2 * DAY_MS;

/** When a version became current and when it was replaced, in Unix ms. */
export interface Lifetime {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * Returns a version's retention priority:
 * - 2: it was current at a full hour of the last two days, or at a midnight (UTC) of the last 30.
 * - 1: it was replaced in the last hour.
 * - 0: neither.
 */
export function retentionPriorityOf({ fromMs, untilMs }: Lifetime, nowMs: number): 0 | 1 | 2 {
  const ageMs = nowMs - untilMs;
  const periodMs = ageMs <= HOURLY_MS ? HOUR_MS : DAY_MS;
  if (ageMs <= VERSION_RETENTION_MS && Math.floor(fromMs / periodMs) < Math.floor(untilMs / periodMs)) return 2;
  return ageMs <= HOUR_MS ? 1 : 0;
}

/**
 * Returns the version to thin out first: among those of the lowest priority, the one that was current for the shortest
 * time.
 */
export function firstToThin<T>(versions: readonly T[], lifetimeOf: (one: T) => Lifetime, nowMs: number): T | undefined {
  let least: { version: T; worth: number; durationMs: number } | undefined;
  for (const version of versions) {
    const lifetime = lifetimeOf(version);
    const worth = retentionPriorityOf(lifetime, nowMs);
    const durationMs = lifetime.untilMs - lifetime.fromMs;
    if (!least || (worth - least.worth || durationMs - least.durationMs) < 0) least = { version, worth, durationMs };
  }
  return least?.version;
}
