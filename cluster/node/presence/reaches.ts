// The daemons' further addresses, beside the one in the log. They are leased like presence: reported in heartbeats, and
// forwarded to the other trackers when they change. A restarted tracker learns all within REFRESH_MS, and uses the
// log's address until then.
import { isDeepStrictEqual } from 'node:util';
import type { Lan, Reach } from '../../../codec/tracker/reach.ts';

/** Unchanged addresses are forwarded again after this time. */
const REFRESH_MS = 30_000;
/** Addresses that were not refreshed for this long are dropped, since their daemon is gone. */
const FORGET_MS = 3 * REFRESH_MS;

/** A session, how its daemon can be reached, its site and its local network (sites.ts). */
export type ReachRow = [session: string, reach: Reach, site: string | undefined, lan: Lan | null | undefined];

interface Known {
  reach: Reach;
  site: string | undefined;
  lan: Lan | null | undefined;
  refreshedAtMs: number;
  passedOnAtMs: number;
}

export class ReachabilityCache {
  readonly #known = new Map<string, Known>();
  readonly #onChange: (session: string) => void;
  /** The sessions to report to the other trackers. */
  #unreported = new Set<string>();

  constructor(onChange: (session: string) => void = () => {}) {
    this.#onChange = onChange;
  }

  /** Returns how a session's daemon can be reached; null if unknown. */
  of(session: string): Reach | null {
    return this.#known.get(session)?.reach ?? null;
  }

  siteOf(session: string): string | undefined {
    return this.#known.get(session)?.site;
  }

  lanOf(session: string): Lan | undefined {
    return this.#known.get(session)?.lan ?? undefined;
  }

  /** Records the addresses in a heartbeat to this tracker. */
  heartbeat(session: string, reach: Reach, nowMs: number, site?: string, lan?: Lan): void {
    const known = this.#note([session, reach, site, lan], nowMs);
    if (nowMs - known.passedOnAtMs < REFRESH_MS) return;
    known.passedOnAtMs = nowMs;
    this.#unreported.add(session);
  }

  /** Records the addresses that another tracker reported. */
  recordReport(rows: readonly ReachRow[], nowMs: number): void {
    for (const row of rows) this.#note(row, nowMs);
  }

  /** Returns and clears the pending reports for the other trackers, split to fit in a message. */
  takeReports(rowsMax: number): ReachRow[][] {
    const rows = [...this.#unreported].flatMap((session): ReachRow[] => {
      const known = this.#known.get(session);
      if (!known) return [];
      const { reach, site = session, lan } = known;
      return [[session, reach, site, lan ?? null]];
    });
    this.#unreported = new Set();
    return Array.from({ length: Math.ceil(rows.length / rowsMax) }, (_, part) =>
      rows.slice(part * rowsMax, (part + 1) * rowsMax),
    );
  }

  prune(nowMs: number): void {
    for (const [session, { refreshedAtMs }] of this.#known)
      if (nowMs - refreshedAtMs > FORGET_MS) this.#known.delete(session);
  }

  #note([session, reach, site, lan]: ReachRow, nowMs: number): Known {
    const before = this.#known.get(session);
    if (before && isDeepStrictEqual(before.reach, reach)) {
      before.refreshedAtMs = nowMs;
      if (site !== before.site || !isDeepStrictEqual(lan, before.lan)) before.passedOnAtMs = -Infinity;
      before.site = site;
      before.lan = lan;
      return before;
    }
    const known = { reach, site, lan, refreshedAtMs: nowMs, passedOnAtMs: -Infinity };
    this.#known.set(session, known);
    this.#onChange(session);
    return known;
  }
}
