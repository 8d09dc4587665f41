// Finds the notifications that an observation calls for: stalls, new conflict copies, join requests, additions to
// groups, archivings, large deletions, deliveries through upload links and suspended links.

import { existsSync } from 'node:fs';
import * as v from 'valibot';
import type { FolderRow } from '../../codec/control/folder-api.ts';
import type { TopFolderStatus } from '../../codec/control/top-folder-api.ts';
import { isMtError } from '../../codec/errors.ts';
import { startRecordsDir } from '../../codec/system/base/default-paths.ts';
import { nameWithId } from '../../codec/text/display-name.ts';
import { type DaemonRpc, largeDeletions, ownSuspendedLinks } from '../client/folders.ts';
import { pageFile } from './address/permanent-page.ts';
import { Announced, AnnouncedKeys, asJson } from './announced.ts';
import { arrivalNotices } from './arrivals.ts';
import { takeAdditions, takeArchivings, takeDeletions, takeDeliveries, takeSuspensions } from './group-events.ts';
import { type Stall, Stalls, storedStallsSchema } from './stalls.ts';
import type { Observation } from './status.ts';

/** Bounds the wait for the trackers, which would delay the next observation. */
const TRACKER_MS_MAX = 2_000;

export class Notices {
  readonly #rpc: DaemonRpc;
  readonly #storedStalls: Announced<Stall>;
  readonly #stalls: Stalls;
  readonly #additions: AnnouncedKeys;
  readonly #archivings: AnnouncedKeys;
  readonly #arrivals: Announced<string>;
  readonly #deletions: AnnouncedKeys;
  readonly #deliveries: AnnouncedKeys;
  readonly #suspensions: AnnouncedKeys;
  #hasSeenLogin = false;
  #isFirstRun = false;
  #folders: readonly FolderRow[] = [];
  #requests: readonly string[] = [];

  constructor(rpc: DaemonRpc, socket: string) {
    this.#rpc = rpc;
    this.#additions = new AnnouncedKeys(pageFile(socket, 'additions'));
    this.#archivings = new AnnouncedKeys(pageFile(socket, 'archivings'));
    this.#arrivals = new Announced(pageFile(socket, 'arrivals'), asJson(v.array(v.string())));
    this.#deletions = new AnnouncedKeys(pageFile(socket, 'deletions'));
    this.#deliveries = new AnnouncedKeys(pageFile(socket, 'deliveries'));
    this.#suspensions = new AnnouncedKeys(pageFile(socket, 'suspensions'));
    this.#storedStalls = new Announced(pageFile(socket, 'standstills'), asJson(storedStallsSchema));
    this.#stalls = new Stalls(this.#storedStalls.items);
  }

  /**
   * Returns the stall warnings that are due. Call it only once this computer is set up.
   * @param awayAtMs since when the user has missed notifications, if they are back.
   */
  stalls(observation: Observation, awayAtMs: number | null): string[] {
    if (awayAtMs !== null) this.#stalls.repeatSince(awayAtMs);
    const due = this.#stalls.update(observation, Date.now());
    this.#storedStalls.save(this.#stalls.lasting);
    return due;
  }

  /** Returns the due notifications that the daemon knows of by itself, other than stalls. */
  takeLocal(observation: Observation, top: TopFolderStatus | null): string[] {
    return typeof observation === 'string' ? [] : [...this.#newConflicts(observation), ...this.#newArrivals(top)];
  }

  /**
   * Queries the trackers, and returns the notifications that are due. The tracker's `watch_overview` must cover each
   * of these queries.
   * @returns `isComplete` false if a query has failed, and may succeed later.
   */
  async takeRemote(folders: readonly FolderRow[]): Promise<{ due: string[]; isComplete: boolean }> {
    let isComplete = true;
    const rpc: DaemonRpc = (method, params) =>
      this.#rpc(method, params).catch((error: unknown) => {
        // A guest has no links.
        if (!isMtError(error, 'FORBIDDEN')) isComplete = false;
        throw error;
      });
    const due = await Promise.all([
      this.#newRequests(rpc),
      this.#groupChanges(rpc, folders),
      this.#newDeletions(rpc),
      this.#newDeliveries(rpc),
      this.#newSuspensions(rpc),
    ]);
    return { due: due.flat(), isComplete };
  }

  /** Reports whether this computer has been set up. Before that, a missing daemon or login is not a stall. */
  async isSetUp(observation: Observation): Promise<boolean> {
    this.#hasSeenLogin ||= typeof observation !== 'string';
    if (this.#hasSeenLogin) return true;
    this.#isFirstRun ||= observation === 'not_running' && !existsSync(startRecordsDir(process.env));
    if (this.#isFirstRun) return false;
    if (observation !== 'logged_out') return true;
    const status = await this.#rpc('status', {}).catch(() => null);
    return status !== null && status.can_move !== true;
  }

  /** Returns a notification for each folder with new conflict copies. Those from before the start are not announced. */
  #newConflicts(folders: readonly FolderRow[]): string[] {
    const before = this.#folders;
    this.#folders = folders;
    return folders
      .filter((now) =>
        before.some((was) => was.group_id === now.group_id && was.path === now.path && was.conflicts < now.conflicts),
      )
      .map(({ group_id }) => `${group_id}: Two people changed the same file. Both versions are kept.`);
  }

  async #groupChanges(rpc: DaemonRpc, folders: readonly FolderRow[]): Promise<string[]> {
    const listed = await rpc('list_own_groups', { timeout_ms: TRACKER_MS_MAX }).catch(() => null);
    if (listed === null) return [];
    return [
      ...takeAdditions(this.#additions, listed.groups, Date.now()),
      ...takeArchivings(this.#archivings, listed.groups, folders),
    ];
  }

  #newArrivals(top: TopFolderStatus | null): string[] {
    if (top === null) return [];
    const { due, announced } = arrivalNotices(top, this.#arrivals.items);
    this.#arrivals.save(announced);
    return due;
  }

  async #newDeletions(rpc: DaemonRpc): Promise<string[]> {
    return takeDeletions(this.#deletions, await largeDeletions(rpc).catch(() => []));
  }

  async #newDeliveries(rpc: DaemonRpc): Promise<string[]> {
    const listed = await rpc('list_deliveries', { timeout_ms: TRACKER_MS_MAX }).catch(() => null);
    return takeDeliveries(this.#deliveries, listed?.deliveries ?? []);
  }

  async #newSuspensions(rpc: DaemonRpc): Promise<string[]> {
    const links = await ownSuspendedLinks(rpc).catch(() => null);
    return links === null ? [] : takeSuspensions(this.#suspensions, links);
  }

  async #newRequests(rpc: DaemonRpc): Promise<string[]> {
    const before = this.#requests;
    const listed = await rpc('list_requests', { timeout_ms: TRACKER_MS_MAX }).catch(() => null);
    this.#requests =
      listed?.requests.map(
        ({ user_id, display_name, group_id }) => `${nameWithId(user_id, display_name)} asks to join ${group_id}.`,
      ) ?? before;
    return this.#requests.filter((text) => !before.includes(text));
  }
}
