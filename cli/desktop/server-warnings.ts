// Decides when to notify an operator of the server's warnings: once, and then daily. Advice about a policy is shown
// only once. Pure.
import * as v from 'valibot';
import { isPolicyAdvice, warningTitle } from '../../codec/causes/server-warnings.ts';
import { DAY_MS, MINUTE_MS } from '../../codec/time.ts';
import type { Health } from '../../codec/tracker/health.ts';

/** Warnings that also appear briefly while the server restarts a program, or an operator admits a group. */
const BRIEF = ['HEALTH_UNKNOWN', 'NOT_RUNNING', 'NOT_STORED', 'CERTIFICATE'];
const BRIEF_MS = MINUTE_MS;
/** The delay for transient warnings: a sender's computer may be back soon. */
const TRANSIENT_MS = 60 * MINUTE_MS;

/** The stored state of each warning. Times are Unix ms. */
export const knownWarningsSchema = v.array(
  v.object({ code: v.string(), isPassing: v.boolean(), sinceMs: v.number(), announcedMs: v.nullable(v.number()) }),
);
/** A health warning of the server that has been seen, with the time of its last notification. */
export type KnownWarning = v.InferOutput<typeof knownWarningsSchema>[number];

/** Merges the current warnings into the known ones. @returns the new state, and the notifications that are due. */
export function announceWarnings(
  before: readonly KnownWarning[],
  warnings: Health['warnings'],
  nowMs: number,
): { known: KnownWarning[]; due: string[] } {
  const due = new Set<string>();
  const known: KnownWarning[] = [];
  for (const { code, is_passing: isPassing = false, is_progressing } of warnings) {
    const isSame = (other: KnownWarning): boolean => other.code === code && other.isPassing === isPassing;
    if (is_progressing || known.some(isSame)) continue;
    const { announcedMs = null, sinceMs: firstMs = nowMs } = before.find(isSame) ?? {};
    // Math.min and Math.abs allow for a clock that was set back.
    const sinceMs = Math.min(firstMs, nowMs);
    const delayMs = isPassing ? TRANSIENT_MS : BRIEF.includes(code) ? BRIEF_MS : 0;
    const isAnnounced = announcedMs !== null && (isPolicyAdvice(code) || Math.abs(nowMs - announcedMs) < DAY_MS);
    const isDue = !isAnnounced && nowMs - sinceMs >= delayMs;
    if (isDue) due.add(`${warningTitle(code)}. Open mini-torrent, and choose Server.`);
    known.push({ code, isPassing, sinceMs, announcedMs: isDue ? nowMs : announcedMs });
  }
  // While the health is unknown, no warning is cleared.
  const isUnknown = warnings.some(({ code }) => code === 'HEALTH_UNKNOWN');
  const kept = isUnknown ? before.filter(({ code }) => code !== 'HEALTH_UNKNOWN') : [];
  return { known: [...known, ...kept], due: [...due] };
}

/** Returns the titles of the announced warnings that need the operator, for the icon. */
export function announcedTitlesOf(known: readonly KnownWarning[]): string[] {
  const shown = known.filter(({ code, announcedMs }) => announcedMs !== null && !isPolicyAdvice(code));
  return [...new Set(shown.map(({ code }) => warningTitle(code)))];
}
