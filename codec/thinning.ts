// Ranks earlier versions for thinning. Trackers and archives use the same rule, which is part of the log's rules.
import { VERSION_RETENTION_MS } from './limits.ts';
import { DAY_MS, HOUR_MS } from './time.ts';

const HOURLY_MS = 2 * DAY_MS;
/** More than any gap between two versions. Added to a gap, it puts a version behind all that lack it. */
const RESERVED_MS = 100_000 * DAY_MS;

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
export function firstToThin<T>(
  versions: readonly T[],
  lifetimeOf: (version: T) => Lifetime,
  nowMs: number,
): T | undefined {
  return leastOf(versions, (version) => rankOf(lifetimeOf(version), nowMs));
}

/**
 * As `firstToThin`, but ranks the versions beyond 30 days by `spacingOf`. Their own lifetimes would not do: those stay
 * short however many neighbours have gone, so a busy period would lose every version.
 * @param versions oldest first.
 */
export function firstToThinEvenly<T>(
  versions: readonly T[],
  lifetimeOf: (version: T) => Lifetime,
  nowMs: number,
): T | undefined {
  const dated = versions.map((version) => withMonth(lifetimeOf(version)));
  return leastOf(versions, (_, index) => {
    const lifetime = dated[index]!;
    if (nowMs - lifetime.untilMs <= VERSION_RETENTION_MS) return rankOf(lifetime, nowMs);
    const spanMs = spacingOf(dated, index);
    return { priority: spanMs >= RESERVED_MS ? 3 : 0, spanMs };
  });
}

/**
 * Ranks a file's versions for eviction, lowest first, so that those that remain at any point are spread evenly.
 * @param versions oldest first.
 */
export function rankEvenly<T>(versions: readonly T[], lifetimeOf: (version: T) => Lifetime): Map<T, number> {
  const remaining = versions.map((version) => ({ version, ...withMonth(lifetimeOf(version)) }));
  const ranks = new Map<T, number>();
  while (remaining.length > 0) {
    const spacings = remaining.map((_, index) => spacingOf(remaining, index));
    const least = Math.min(...spacings);
    const [evicted] = remaining.splice(spacings.indexOf(least), 1);
    ranks.set(evicted!.version, least);
  }
  return ranks;
}

interface Dated extends Lifetime {
  /** The calendar month (UTC) in which the version was saved. */
  readonly month: number;
}

function withMonth({ fromMs, untilMs }: Lifetime): Dated {
  const date = new Date(fromMs);
  return { fromMs, untilMs, month: 12 * date.getUTCFullYear() + date.getUTCMonth() };
}

/**
 * Returns the time since the previous version that remains. A month's only version ranks above any such time, and the
 * oldest version above that.
 */
function spacingOf(versions: readonly Dated[], index: number): number {
  const { untilMs, month } = versions[index]!;
  if (index === 0) return 2 * RESERVED_MS + untilMs;

  const previous = versions[index - 1]!;
  const isOnlyOfMonth = previous.month !== month && versions[index + 1]?.month !== month;
  return Math.max(0, untilMs - previous.untilMs) + (isOnlyOfMonth ? RESERVED_MS : 0);
}

interface Rank {
  readonly priority: number;
  /** The time that the version stands for. */
  readonly spanMs: number;
}

function rankOf(lifetime: Lifetime, nowMs: number): Rank {
  return { priority: retentionPriorityOf(lifetime, nowMs), spanMs: lifetime.untilMs - lifetime.fromMs };
}

/** Returns the first version of the lowest rank. */
function leastOf<T>(versions: readonly T[], rank: (version: T, index: number) => Rank): T | undefined {
  let least: (Rank & { readonly version: T }) | undefined;
  for (const [index, version] of versions.entries()) {
    const { priority, spanMs } = rank(version, index);
    if (!least || (priority - least.priority || spanMs - least.spanMs) < 0) least = { version, priority, spanMs };
  }
  return least?.version;
}
