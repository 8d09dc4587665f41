// The logged-in user's session: login, logout, heartbeats, and resuming after a restart or an expired lease. It owns
// the session token, and passes the trackers' events to the shares and the data plane.
//
//   none ──login──▶ logged in ──logout, or ended elsewhere──▶ none
//                    │   ▲
//     lease ran out  └───┘ resume (also after a restart)
//
// A cluster with another id than the one that accepted the session cannot end it: it may be a second one, founded by
// mistake. The daemon is logged out while it talks to that cluster, and keeps the token.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { withCause } from '../../codec/causes/causes.ts';
import { isMtError, MtError, notLoggedIn, toMtError, withCommand } from '../../codec/errors.ts';
import { type Address, formatAddress } from '../../codec/ids.ts';
import type { TrackerApi } from '../../codec/tracker/tracker-rpc.ts';
import type { EventOf } from '../../codec/wire/rpc.ts';
import { isDiskFull } from '../base/system/disk-error.ts';
import type { DataPlaneEvents, Downloads } from '../network/flow/ports.ts';
import type { CallSettings } from '../network/trackers/client.ts';
import type { Outbox } from '../network/trackers/outbox.ts';
import { unknownContents } from '../network/trackers/purged.ts';
import type { Sqlite } from '../storage/database/database.ts';
import type { SettingsTable, StoredSession } from '../storage/database/settings-table.ts';
import type { Sha1StateCache } from '../storage/disk/sha1-state-cache.ts';
import type { DaemonReader } from '../transfers/reader/daemon-reader.ts';
import {
  type AnnouncerDeps,
  announceShares,
  forgetRemovedShares,
  markEarlierCopies,
} from '../transfers/shares/announcer.ts';
import { compareRecordIfDue } from '../transfers/shares/record-comparison.ts';
import { announceName } from './computer-name.ts';
import { EndedSession } from './ended-session.ts';
import { type Clone, type HeartbeatDeps, Heartbeats } from './heartbeats.ts';

const RESUME_RETRY_MS = 500;
/** The delay after the event stream ends with an unexpected error. */
const FOLLOW_RETRY_MS = 1_000;
/**
 * After a gap in the event stream, shares are reconciled at a random time within this, to spread the load of a
 * failover.
 */
const COMPARE_MS_MAX = 30_000;
/** How often a session checks whether the trackers' record of its copies is due for a comparison. */
const RECORD_CHECK_MS = 10 * 60_000;
/** How long a shutdown waits to notify the trackers. Otherwise the lease expires, as after a kill. */
const GOODBYE_MS_MAX = 1_000;

interface NewSession {
  readonly session: string;
  /** Presence epoch. */
  readonly epoch: number;
  readonly isStore?: true;
  /** The account's own spelling of the name. */
  readonly user_id?: string | undefined;
}
type SessionEvent = EventOf<TrackerApi, 'watch_session'>;

export interface SessionDeps extends HeartbeatDeps {
  readonly db: Sqlite;
  readonly settings: SettingsTable;
  readonly outbox: Outbox;
  readonly dataPlane: DataPlaneEvents & Pick<Downloads, 'partials'>;
  readonly folders: {
    setUser(userId: string | null): void;
    /** Reports whether another daemon with this identity is online in this one's place. */
    setSuperseded(isSuperseded: boolean): void;
    /** Called when notifications were missed (null), or the user has left this group. */
    onGap(groupId: string | null): void;
  };
  readonly top?: { onMemberships(): void };
  readonly reads?: Pick<DaemonReader, 'onJoined' | 'onLogout' | 'onMemberships' | 'onPurged'>;
  readonly sha1States?: Pick<Sha1StateCache, 'dropPurged'>;
  readonly log: Logger;
  readonly lostVersions?: AnnouncerDeps['lostVersions'];
}

export class Session {
  readonly ended: EndedSession;
  readonly #deps: SessionDeps;
  readonly #groupEpochs = new Map<string, number>();
  #current: StoredSession | null;
  /** Ends everything that runs for the current session. */
  #run = new AbortController();
  /** The presence epoch, or null while offline. */
  #presenceEpoch: number | null = null;
  /** The timer for the next comparison of shares with the trackers' listing. */
  #comparing: NodeJS.Timeout | null = null;
  /** This daemon's address in the replicated log. */
  #loggedAddress = '';
  readonly #heartbeats: Heartbeats;
  /** The pending login. It may replace the very session whose end is being reported. */
  #login: Promise<unknown> = Promise.resolve();
  /** The other cluster that has refused the stored session; undefined if none has. */
  #refusedBy: string | null | undefined;
  #clone: Clone | null = null;
  /** Whether `#groupEpochs` has all of the user's groups. */
  #knowsGroups = false;
  #isComparingRecord = false;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
    this.#heartbeats = new Heartbeats(deps);
    this.ended = new EndedSession(deps, (userId, wait) => this.#logInByKey(userId, wait));
    this.#current = deps.settings.get('session');
  }

  get userId(): string | null {
    return this.#current?.userId ?? null;
  }

  /** Whether this daemon is logged in as the server's store. */
  get isStore(): boolean {
    return this.#current?.isStore === true;
  }

  get token(): string | null {
    return this.#current?.token ?? null;
  }

  /** Aborts when the current session ends or is replaced. */
  get signal(): AbortSignal {
    return this.#run.signal;
  }

  /** The daemon to which the trackers send this one's peers, as of the last heartbeat; null if there is none. */
  get clone(): Clone | null {
    return this.#clone;
  }

  /** Returns a group's latest known epoch, or null if no tracker has reported one. */
  groupEpoch(groupId: string): number | null {
    return this.#groupEpochs.get(groupId) ?? null;
  }

  /** Resumes the stored session, without waiting for the trackers. */
  start(): void {
    const ended = this.#deps.settings.get('ended_session');
    if (this.#current) this.#enter(this.#current, null);
    else if (ended) this.ended.watch(ended.userId);
  }

  /** Called when a tracker connects. A session or a logout that another cluster refused is tried again. */
  onTracker(): void {
    const { client, settings, outbox } = this.#deps;
    const clusterId = client.tracker?.clusterId;
    if (clusterId) this.#tolerateDiskFull(() => outbox.onCluster(clusterId));
    if (this.#refusedBy === undefined || !clusterId || clusterId === this.#refusedBy) return;
    const session = settings.get('session');
    if (session) this.#enter(session, null);
  }

  /**
   * Logs in with a password.
   * @throws MtError ALREADY_LOGGED_IN if another user is; or the trackers' refusal, such as BAD_CREDENTIALS.
   */
  login(
    userId: string,
    password: string,
    { otp, timeoutMs }: { otp?: string | undefined; timeoutMs?: number | undefined } = {},
  ): Promise<void> {
    return this.begin(userId, (address) =>
      this.#deps.client.command('login', { user_id: userId, password, otp, address, any_case: true }, { timeoutMs }),
    );
  }

  /**
   * Starts a new session.
   * @param make requests it from the trackers; peers will reach this daemon at `address`.
   * @throws MtError ALREADY_LOGGED_IN with another user; or as `make`.
   */
  async begin(userId: string, make: (address: Address) => Promise<NewSession>): Promise<void> {
    const before = this.#login;
    const login = before.catch(() => {}).then(() => this.#logIn(userId, make));
    this.#login = login;
    await login;
  }

  /**
   * Logs out, and stops sharing at once. The trackers are notified now, or later through the outbox.
   * @throws MtError NOT_LOGGED_IN; or the reason why the trackers were not notified yet.
   */
  async logout(timeoutMs?: number): Promise<void> {
    const { db, settings, outbox, log } = this.#deps;
    await this.#deps.shares.reports.beforeOffline();
    // A return after a lapse may be under way, and would undo this logout.
    if (this.ended.waitingUserId !== null) await this.#login.catch(() => {});
    // A session that another cluster refused is still valid in its own cluster.
    const session = this.#current ?? settings.get('session') ?? settings.get('ended_session');
    if (!session) throw notLoggedIn();
    // One transaction, so that a crash cannot forget the session without ending it at the trackers.
    const row = db.transaction(() => {
      settings.delete('session');
      settings.delete('ended_session');
      return outbox.add({ session: session.token, method: 'logout', userId: session.userId, file: null });
    })();
    this.ended.stop();
    this.#leave();
    log.info({ user: session.userId }, 'logged out');

    try {
      await outbox.wait(row, { timeoutMs, withdrawable: false });
    } catch (caught) {
      const error = toMtError(caught);
      if (error.code === 'NOT_LOGGED_IN') return;
      throw new MtError(
        error.code,
        withCause(`You are logged out, but the trackers do not know it yet: ${error.message}`, 'logout_pending'),
        'The daemon will tell them as soon as they answer.',
      );
    }
  }

  /** Reports the daemon as offline to the trackers. The session stays valid. */
  async close(): Promise<void> {
    const { client, shares, log } = this.#deps;
    if (this.#presenceEpoch !== null && client.tracker !== null) await shares.reports.beforeOffline();
    this.#run.abort();
    this.ended.stop();
    const epoch = this.#presenceEpoch;
    this.#presenceEpoch = null;
    if (epoch === null || client.tracker === null) return;
    await client.read('goodbye', { epoch }, { timeoutMs: GOODBYE_MS_MAX }).catch((error: unknown) => {
      log.debug({ code: toMtError(error).code }, 'the trackers could not be notified of the shutdown');
    });
  }

  /** Logs in by this computer's key, after a sign-on has ended the lapse that logged it out. */
  #logInByKey(userId: string, wait: CallSettings): Promise<void> {
    return this.begin(userId, (address) => {
      // A login or a logout has come first.
      if (this.ended.waitingUserId !== userId)
        throw new MtError('CANCELLED', 'This computer no longer waits to log in');
      return this.#deps.client.command('sso_return', { user_id: userId, address }, wait);
    });
  }

  async #logIn(typed: string, make: (address: Address) => Promise<NewSession>): Promise<void> {
    const { settings, localAddresses, log } = this.#deps;
    if (this.#current && this.#current.userId !== typed) {
      throw new MtError(
        'ALREADY_LOGGED_IN',
        `${this.#current.userId} is already logged in here`,
        withCommand('Log out first with: ', 'mt logout'),
      );
    }

    const address = localAddresses.main;
    const { session, epoch, isStore, user_id: userId = typed } = await make(address);
    const current = { userId, token: session, ...(isStore && { isStore }) };
    settings.delete('ended_session');
    settings.set('session', current);
    this.#noteAccepted();
    this.#loggedAddress = formatAddress(address);
    this.#enter(current, epoch);
    markEarlierCopies(this.#deps.shares);
    log.info({ user: userId }, 'logged in');
  }

  /** Activates a session. With `epoch` null, it must first be resumed at the trackers. */
  #enter(session: StoredSession, epoch: number | null): void {
    this.#run.abort();
    this.#run = new AbortController();
    // A stale timer would keep the new session from scheduling its own comparison.
    clearTimeout(this.#comparing ?? undefined);
    this.#comparing = null;

    this.#current = session;
    this.ended.stop();
    this.#refusedBy = undefined;
    this.#setClone(null);
    this.#groupEpochs.clear();
    this.#knowsGroups = false;
    this.#deps.client.setSession(session.token);
    this.#deps.shares.session = session;
    this.#tolerateDiskFull(() => this.#deps.outbox.onSession(session));
    this.#deps.dataPlane.onSession(session.userId);
    this.#deps.folders.setUser(session.userId);

    const { signal } = this.#run;
    this.#guard(session, this.#stayOnline(session, epoch, signal), signal);
    this.#guard(session, this.#follow(signal), signal);
    const timer = setInterval(() => void this.#compareRecord(signal), RECORD_CHECK_MS).unref();
    signal.addEventListener('abort', () => clearInterval(timer));
  }

  #leave(): void {
    this.#run.abort();
    this.#current = null;
    this.#presenceEpoch = null;
    this.#setClone(null);
    this.#groupEpochs.clear();
    this.#deps.client.setSession(null);
    this.#deps.dataPlane.onSession(null);
    this.#deps.folders.setUser(null);
    this.#deps.reads?.onLogout();
    this.#deps.shares.session = null;
  }

  /** Handles a session that the trackers no longer know: logged out elsewhere, revoked, lapsed or replaced. */
  async #endedElsewhere(session: StoredSession): Promise<void> {
    const { client, settings, log } = this.#deps;
    const cluster = client.tracker?.clusterId ?? null;
    // A login under way may be what replaced this session.
    await this.#login.catch(() => {});
    if (this.#current?.token !== session.token) return;

    // Earlier releases recorded only the cluster that had the shares.
    const accepted = settings.get('session_cluster') ?? settings.get('cluster_id') ?? cluster;
    const user = session.userId;
    if (accepted === cluster) {
      log.warn({ user }, 'the session was ended by the trackers; log in again');
      this.#tolerateDiskFull(() => {
        settings.set('ended_session', session);
        settings.delete('session');
      });
      this.ended.watch(user);
    } else {
      const why =
        'logged out: these trackers are another cluster, which does not know the session. It is kept for its own';
      log.warn({ user, cluster, accepted }, why);
      this.#refusedBy = cluster;
      if (client.tracker?.clusterId === cluster)
        client.leaveTracker(new MtError('CLOSED', 'This tracker is of another cluster'));
    }

    this.#leave();
    this.onTracker();
  }

  #noteAccepted(): void {
    const { client, settings } = this.#deps;
    const cluster = client.tracker?.clusterId;
    if (cluster && cluster !== settings.get('session_cluster'))
      this.#tolerateDiskFull(() => settings.set('session_cluster', cluster));
  }

  #guard(session: StoredSession, work: Promise<void>, signal: AbortSignal): void {
    work.catch((error: unknown) => {
      if (signal.aborted) return;
      if (isMtError(error, 'NOT_LOGGED_IN')) void this.#endedElsewhere(session);
      else this.#deps.log.error({ err: error }, 'the session cannot be renewed');
    });
  }

  /** Sends heartbeats, and resumes the session whenever the address changes or the trackers count it as offline. */
  async #stayOnline(session: StoredSession, firstEpoch: number | null, signal: AbortSignal): Promise<void> {
    const { localAddresses, log } = this.#deps;
    let epoch = firstEpoch;
    while (!signal.aborted) {
      if (epoch === null) {
        epoch = await this.#resume(signal);
        if (epoch === null) return;
        this.#compareIn(0);
      }

      this.#presenceEpoch = epoch;
      this.#inBackground(announceShares(this.#deps, session, signal), 'shares could not be announced');
      this.#inBackground(announceName(this.#deps, session, signal), "the computer's name could not be announced");
      // The first heartbeat is early, since it reports the daemon's addresses.
      this.beatSoon();
      this.#deps.portCheck.refresh();

      for (;;) {
        await this.#heartbeats.untilDue(signal);
        if (signal.aborted) return;
        if (this.#loggedAddress !== formatAddress(localAddresses.main)) break;
        try {
          const presence = await this.#heartbeats.beat(epoch, signal);
          // Two copies of a data directory would take the session from each other with every heartbeat. The one that
          // started later keeps it.
          this.#setClone(typeof presence === 'object' ? presence : null);
          if (presence === 'offline') break;
        } catch (error) {
          if (isMtError(error, 'NOT_LOGGED_IN')) throw error;
          if (!signal.aborted) log.debug({ code: toMtError(error).code }, 'a heartbeat found no tracker');
        }
      }
      epoch = null;
    }
  }

  #setClone(clone: Clone | null): void {
    this.#clone = clone;
    this.#deps.folders.setSuperseded(clone !== null);
  }

  /** Sends the next heartbeat early, to report changed pieces or addresses. */
  beatSoon(): void {
    this.#heartbeats.sendSoon();
  }

  /** Resumes the session from the current address, retrying until the trackers respond. */
  async #resume(signal: AbortSignal): Promise<number | null> {
    const { client, localAddresses, log } = this.#deps;
    while (!signal.aborted) {
      try {
        const address = localAddresses.main;
        const { epoch, user_id } = await client.command('resume', { address }, { signal });
        this.#loggedAddress = formatAddress(address);
        this.#noteAccepted();
        log.info({ user: user_id }, 'online again');
        return epoch;
      } catch (error) {
        if (signal.aborted) return null;
        if (isMtError(error, 'NOT_LOGGED_IN')) throw error;
        log.debug({ code: toMtError(error).code }, 'the session is not resumed yet');
      }
      await sleep(RESUME_RETRY_MS * (0.5 + Math.random()), null, { signal, ref: false }).catch(() => {});
    }
    return null;
  }

  /** Follows the event stream until `signal` aborts. Revocations depend on it. @throws MtError NOT_LOGGED_IN */
  async #follow(signal: AbortSignal): Promise<void> {
    const session = this.#current!;
    const { client, log } = this.#deps;
    while (!signal.aborted) {
      try {
        await client.watch('watch_session', {}, (event) => this.#onEvent(session, event), signal);
      } catch (error) {
        if (isMtError(error, 'NOT_LOGGED_IN')) throw error;
        if (!signal.aborted) log.error({ err: error }, 'the event stream of the session failed; reconnecting');
      }
      await sleep(FOLLOW_RETRY_MS * (0.5 + Math.random()), null, { signal, ref: false }).catch(() => {});
    }
  }

  /** Schedules one search for shares whose file or group was removed while events were missed. */
  #compareIn(delayMs: number): void {
    const { signal } = this.#run;
    this.#deps.shares.versions.isCompared = false;
    if (this.#comparing !== null && delayMs > 0) return;
    clearTimeout(this.#comparing ?? undefined);
    this.#comparing = setTimeout(() => {
      this.#comparing = null;
      if (signal.aborted) return;
      const compared = forgetRemovedShares(this.#deps, signal).then(() => this.#compareRecord(signal));
      this.#inBackground(compared, 'shares could not be compared with the trackers');
    }, delayMs).unref();
  }

  /** Corrects the trackers' record of single copies, if that is due. A clone's record is not this daemon's. */
  async #compareRecord(signal: AbortSignal): Promise<void> {
    const isReady = this.#knowsGroups && this.#deps.shares.versions.isCompared && this.#clone === null;
    if (!isReady || this.#isComparingRecord || signal.aborted) return;
    this.#isComparingRecord = true;
    await compareRecordIfDue(this.#deps, [...this.#groupEpochs.keys()], signal);
    this.#isComparingRecord = false;
  }

  /** Runs background work that a full disk may abort. The next login or gap in the event stream repeats it. */
  #inBackground(work: Promise<void>, failure: string): void {
    work.catch((error: unknown) => this.#deps.log.error({ err: error }, failure));
  }

  /**
   * Runs a write and tolerates a full disk, so that an event takes effect even if it cannot be recorded. It is
   * delivered again after the next gap.
   */
  #tolerateDiskFull(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      this.#deps.log.error({ err: error }, 'a session event could not be stored');
    }
  }

  /** Applies one event. With `reset`, it is a snapshot that follows a gap in the stream. */
  #onEvent(session: StoredSession, event: SessionEvent): void {
    if (this.#current?.token !== session.token) return;
    const { client, dataPlane } = this.#deps;
    if (event.reset && !event.session_ended) this.#noteAccepted();
    if (event.trackers) this.#tolerateDiskFull(() => client.setMembers(event.trackers!));

    this.#applyAccessChanges(event);
    this.#applyFileChanges(event);
    this.#applyLeftGroups(event);

    for (const groupId of event.purged_groups ?? []) {
      dataPlane.onPurged(groupId);
      this.#deps.reads?.onPurged(groupId);
      void this.#deps.sha1States?.dropPurged(groupId, (hashes) => unknownContents(client, groupId, hashes));
    }
    for (const call of event.calls ?? []) dataPlane.onReversalRequest(call);
    if (event.session_ended) void this.#endedElsewhere(session);
  }

  #applyAccessChanges(event: SessionEvent): void {
    const { dataPlane } = this.#deps;
    const hasJoined = event.epochs.some(({ group_id }) => !this.#groupEpochs.has(group_id));
    if (event.reset || hasJoined || event.left_groups.length > 0) this.#deps.top?.onMemberships();
    if (hasJoined) this.#deps.reads?.onJoined();

    for (const { group_id, epoch } of event.epochs) {
      this.#groupEpochs.set(group_id, epoch);
      dataPlane.onEpoch(group_id, epoch, event.reset);
    }
    this.#knowsGroups ||= event.reset;
    if (event.reset) dataPlane.onGap();
    for (const { user_id, fingerprint, group_id } of event.revoked) {
      dataPlane.onRevoked({ userId: user_id, fingerprint, groupId: group_id });
    }
  }

  #applyFileChanges(event: SessionEvent): void {
    const { shares, dataPlane } = this.#deps;
    for (const { group_id, file_name } of event.removed_files) {
      const file = { groupId: group_id, fileName: file_name };
      this.#tolerateDiskFull(() => shares.drop(file));
      dataPlane.onFileRemoved(file);
    }
    for (const { group_id, file_name, version, manifest_hash } of event.changed_files ?? []) {
      this.#tolerateDiskFull(() =>
        shares.versions.note({ groupId: group_id, fileName: file_name }, version, manifest_hash),
      );
    }
  }

  #applyLeftGroups(event: SessionEvent): void {
    const { shares, dataPlane } = this.#deps;
    // The snapshot lists all of the user's groups, so a missing one was left during the gap. That is confirmed before
    // anything is forgotten, since this tracker may lag. Files may have been removed too.
    const known = new Set(event.epochs.map(({ group_id }) => group_id));
    if (event.reset) {
      const mayHaveLeft = shares.records().some(({ groupId }) => !known.has(groupId));
      this.#compareIn(mayHaveLeft ? 0 : Math.random() * COMPARE_MS_MAX);
    }

    for (const groupId of event.left_groups) {
      this.#groupEpochs.delete(groupId);
      this.#tolerateDiskFull(() => shares.dropGroup(groupId));
      dataPlane.onGroupLeft(groupId);
      this.#deps.folders.onGap(groupId);
    }

    if (event.reset) this.#deps.folders.onGap(null);
    if (event.reset || event.left_groups.length > 0)
      this.#deps.reads?.onMemberships(
        (id) => (event.reset ? known.has(id) : !event.left_groups.includes(id)),
        event.reset,
      );
  }
}
