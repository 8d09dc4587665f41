// Decides which sources of a download the user sees by name. A guest must not learn what another guest has fetched, so
// a guest sees only the names of full members. Until the trackers have said whether the user is a guest, no source is
// shown.
import { setTimeout as sleep } from 'node:timers/promises';
import type { SourceRow } from '../../../codec/control/download-fields.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { Session } from '../../session/session.ts';

/** The trackers are queried at most this often, since thousands of downloads may start together. */
const QUERY_INTERVAL_MS = 10_000;
/** How long a response waits for the first query, since `show_downloads` must work without the trackers. */
const WAIT_MS_MAX = 2_000;

interface Viewer {
  readonly userId: string;
  /** The users whom this one may see; null until the trackers have responded. */
  visible: 'all' | ReadonlySet<string> | null;
  queriedAtMs: number;
  /** Ends with the latest query, or after WAIT_MS_MAX. */
  waiting: Promise<unknown>;
}

export class SourceNames {
  readonly #client: TrackerClient;
  readonly #session: Pick<Session, 'userId'>;
  #viewer: Viewer | null = null;

  constructor(client: TrackerClient, session: Pick<Session, 'userId'>) {
    this.#client = client;
    this.#session = session;
  }

  /** Queries the trackers in the background. Resolves at once if an earlier result is known, and never rejects. */
  async refresh(): Promise<void> {
    const { userId } = this.#session;
    if (userId === null) return;
    if (this.#viewer?.userId !== userId)
      this.#viewer = { userId, visible: null, queriedAtMs: -Infinity, waiting: Promise.resolve() };

    const viewer = this.#viewer;
    if (this.#client.connection && performance.now() - viewer.queriedAtMs >= QUERY_INTERVAL_MS) {
      viewer.queriedAtMs = performance.now();
      const query = this.#queryVisible(userId).then((visible) => {
        viewer.visible = visible;
      });
      viewer.waiting = Promise.race([query.catch(() => {}), sleep(WAIT_MS_MAX, null, { ref: false })]);
    }
    if (viewer.visible === null) await viewer.waiting;
  }

  /** Returns the field `sources` of a response. The users that may not be named share the row without a name. */
  field(rows: readonly SourceRow[] = []): { sources?: SourceRow[] } {
    if (rows.length === 0) return {};
    const visible = this.#viewer?.userId === this.#session.userId ? this.#viewer.visible : null;
    if (visible === null) void this.refresh();
    if (visible === null) return {};
    if (visible === 'all') return { sources: [...rows] };

    const sources: SourceRow[] = [];
    const unnamed = { user_id: null, bytes: 0, rate: 0, rejected_pieces: 0 };
    for (const row of rows) {
      if (row.user_id !== null && visible.has(row.user_id)) {
        sources.push(row);
        continue;
      }
      unnamed.bytes += row.bytes;
      unnamed.rate += row.rate;
      unnamed.rejected_pieces += row.rejected_pieces;
    }
    return { sources: sources.length < rows.length ? [...sources, unnamed] : sources };
  }

  async #queryVisible(userId: string): Promise<'all' | Set<string>> {
    const client = this.#client;
    if (!(await client.read('operator_role', {})).guest) return 'all';
    const colleagues = await client.listAll('list_colleagues', {});
    return new Set([userId, ...colleagues.flatMap(({ user_id, guest }) => (guest ? [] : user_id))]);
  }
}
