// Runs in the page's background process, which outlives a daemon. It polls the daemon, updates the icon, sends the
// notifications, carries out the menu's actions, and restarts a crashed daemon where the system does not.

import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { nullOn, toMtError } from '../../codec/errors.ts';
import { startRecordsDir } from '../../codec/system/base/default-paths.ts';
import { openBrowser } from '../../codec/system/desktop/desktop.ts';
import { openDirectory } from '../../codec/system/desktop/open-file.ts';
import { adoptDisplay, mustRestartDaemon } from '../../codec/system/desktop/session.ts';
import type { DaemonClient } from '../client/daemon-client.ts';
import { startDaemon, stopDaemon } from '../client/daemon-process.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { driveStatusOf } from '../drive/login/records.ts';
import { isServerRunning } from '../server/socket.ts';
import { launchUrlOf, pageFile, readPermanentPage } from './address/permanent-page.ts';
import type { MenuAction } from './icon/messages.ts';
import { StatusIcon } from './icon/status-icon.ts';
import { iconViewOf } from './menu.ts';
import { Notices } from './notices.ts';
import { observeDaemon, observeTopFolder, undecidedGroups } from './observe.ts';
import { OverviewWatch } from './overview-watch.ts';
import { RestartBackoff } from './restarts.ts';
import { ServerWatch } from './server-watch.ts';
import { SignOnWatch } from './sign-on-watch.ts';
import { foldersOf, type Observation, quitQuestionOf } from './status.ts';
import { findUpdate, type Update } from './update.ts';

const POLL_MS = 10_000;
/** Limits "Up to date" on the icon to 15 s after the daemon reported it. Windows may take a second to redraw. */
const STALE_MS = 14_000;
/** How often `findUpdate` runs. It queries the server only once a day. */
const FIND_UPDATE_MS = 3_600_000;

interface MonitorOptions {
  readonly daemon: DaemonClient;
  readonly page: { readonly port: number; readonly key: string };
  /** Ends the page's process. */
  readonly onQuit: () => void;
}

export class Monitor {
  readonly #options: MonitorOptions;
  readonly #closed = new AbortController();
  readonly #icon = new StatusIcon(
    (action) => void this.#onAction(action),
    (awayMs) => {
      this.#awayAtMs ??= Date.now() - awayMs;
    },
  );
  readonly #restarts = new RestartBackoff();
  readonly #rpc: DaemonRpc = (method, params, options) =>
    this.#options.daemon.rpc(method, params, { ...options, signal: this.#closed.signal });
  readonly #overview = new OverviewWatch(this.#rpc, () => this.#pollNow());
  readonly #server: ServerWatch;
  readonly #signOn: SignOnWatch;
  readonly #running: Promise<void>;
  #staleTimer: NodeJS.Timeout | undefined;
  #hasSeenDaemon = false;
  #isQuitAsked = false;
  #awayAtMs: number | null = null;
  #update: Update | null = null;
  #findUpdateAtMs = 0;
  #pollNow: () => void = () => {};

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#server = new ServerWatch(this.#rpc, pageFile(options.daemon.socketPath, 'server-warnings'));
    this.#signOn = new SignOnWatch(this.#rpc, pageFile(options.daemon.socketPath, 'sign-on'));
    this.#running = this.#run();
  }

  get isIconShown(): boolean {
    return this.#icon.isShown;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#pollNow();
    await this.#running;
    clearTimeout(this.#staleTimer);
    await this.#icon.close();
  }

  async #run(): Promise<void> {
    const notices = new Notices(this.#rpc, this.#options.daemon.socketPath);
    while (!this.#closed.signal.aborted) {
      const next = new Promise<void>((resolve) => {
        this.#pollNow = resolve;
        void sleep(POLL_MS, undefined, { ref: false }).then(resolve);
      });
      const isUnchanged = this.#overview.beginPoll();
      const observation = await observeDaemon(this.#rpc, { isUnchanged }).catch(nullOn('INTERRUPTED'));
      if (observation === null || this.#closed.signal.aborted) return;
      const isSetUp = await notices.isSetUp(observation);
      const reminder = await this.#signOn.check(observation, this.#awayAtMs);
      const signOnUrl = this.#signOn.due?.url ?? undefined;
      const top = await observeTopFolder(this.#rpc, observation);
      // Before set-up, the icon shows that there is no folder yet.
      this.#show(isSetUp ? observation : [], undecidedGroups(top));
      if (reminder !== null) this.#icon.warn(reminder, signOnUrl);
      for (const text of isSetUp ? notices.stalls(observation, this.#awayAtMs) : [])
        this.#icon.warn(text, observation === 'lapsed' ? signOnUrl : undefined);
      if (this.#awayAtMs !== null) this.#server.repeatSince(this.#awayAtMs);
      this.#awayAtMs = null;
      if (typeof observation !== 'string') void this.#checkServer();
      for (const text of notices.takeLocal(observation, top)) this.#icon.notify(text);
      if (!isUnchanged) await this.#notifyRemote(notices, observation);
      if (observation === 'not_running') void this.#restartIfCrashed().catch(() => {});
      else this.#hasSeenDaemon = true;
      if (foldersOf(observation).some(({ status }) => status !== 'offline')) void this.#refreshUpdate();
      await next;
    }
  }

  /** Sends the notifications that only the trackers know of. */
  async #notifyRemote(notices: Notices, observation: Observation): Promise<void> {
    const taken = typeof observation === 'string' ? null : await notices.takeRemote(observation);
    if (!taken?.isComplete) this.#overview.onIncomplete();
    for (const text of taken?.due ?? []) this.#icon.notify(text);
  }

  #show(observation: Observation, undecided: readonly string[]): void {
    if (quitQuestionOf(observation) === null) this.#isQuitAsked = false;
    const drive = driveStatusOf(this.#options.daemon.socketPath);
    const show = (isStale: boolean): void =>
      this.#icon.show(
        iconViewOf(observation, {
          isStale,
          undecided,
          update: this.#update,
          drivePath: drive?.state === 'mounted' ? drive.path : null,
          serverTitles: this.#server.titles,
          signOn: this.#signOn.due,
          isQuitAsked: this.#isQuitAsked,
        }),
      );
    show(false);
    clearTimeout(this.#staleTimer);
    this.#staleTimer = setTimeout(show, STALE_MS, true);
  }

  /** Shows the server's warnings that are due. The poll loop does not await it. */
  async #checkServer(): Promise<void> {
    const due = await this.#server.check();
    if (this.#closed.signal.aborted) return;
    for (const text of due) this.#icon.warn(text);
    if (due.length > 0) this.#pollNow();
  }

  async #refreshUpdate(): Promise<void> {
    if (Date.now() < this.#findUpdateAtMs) return;
    this.#findUpdateAtMs = Date.now() + FIND_UPDATE_MS;
    this.#update = await findUpdate(this.#rpc, this.#options.daemon.socketPath);
  }

  /**
   * Restarts a daemon that has crashed, or that was never seen and so failed to start at login. A daemon that was
   * stopped on purpose has removed its socket.
   */
  async #restartIfCrashed(): Promise<void> {
    const socket = this.#options.daemon.socketPath;
    const hasFailed = existsSync(this.#hasSeenDaemon ? socket : startRecordsDir(process.env));
    if (!hasFailed || !mustRestartDaemon() || !readPermanentPage(socket)?.withDaemon || (await isServerRunning()))
      return;
    if (this.#closed.signal.aborted || !this.#restarts.take(Date.now())) return;
    await startDaemon(['--socket', socket]);
    this.#pollNow();
  }

  async #onAction(action: MenuAction): Promise<void> {
    try {
      await adoptDisplay(process.env);
      await this.#perform(action);
    } catch (error) {
      this.#icon.notify(`That did not work. ${toMtError(error).message}.`);
    }
    this.#pollNow();
  }

  async #perform(action: MenuAction): Promise<void> {
    const { daemon, page, onQuit } = this.#options;
    switch (action.kind) {
      case 'open_folder':
        // The page explains what has happened to a missing folder.
        return existsSync(action.path) ? openDirectory(action.path) : this.#perform({ kind: 'open_page' });
      case 'open_drive':
        return openDirectory(action.path);
      case 'open_page':
        return openBrowser((await launchUrlOf(page)) ?? `http://127.0.0.1:${page.port}/`);
      case 'open_url':
        return openBrowser(action.url);
      case 'pause':
      case 'resume': {
        const change = { path: null, selection: null, paused: action.kind === 'pause' };
        await Promise.all(action.groupIds.map((group_id) => this.#rpc('sync', { group_id, ...change })));
        return;
      }
      case 'quit': {
        // The last poll may be older than the user's last save. Under `mt server`, the daemon goes on sending.
        const question = (await isServerRunning()) ? null : quitQuestionOf(await observeDaemon(this.#rpc));
        if (question === null) return this.#perform({ kind: 'quit_anyway' });
        this.#isQuitAsked = true;
        return this.#icon.notify(question);
      }
      case 'quit_anyway':
        if (!(await isServerRunning()))
          await stopDaemon(daemon.socketPath, { signal: this.#closed.signal, timeoutMs: daemon.timeoutMs }).catch(
            nullOn('DAEMON_UNREACHABLE'),
          );
        return onQuit();
    }
  }
}
