// The log archives of `mt server`. It writes the one in the `--backup` directory, follows the store's reports about the
// one in its bucket, and closes the server if either is ahead.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ArchiveStatus, PlaceName } from '../../codec/archive/ports.ts';
import { ArchiveWriter } from '../../codec/archive/writer.ts';
import { LogClient } from '../../codec/system/network/log-client.ts';
import { asSentence } from '../../codec/text/sentence.ts';
import type { LogArchive } from '../../codec/tracker/health.ts';
import { BackupBases } from './backup-bases.ts';
import { serverDir } from './files.ts';
import { log } from './log.ts';
import { LogDirectory } from './log-directory.ts';
import type { ServerWarning } from './status.ts';

/** How long a start waits for the listings. An outage of a place must not keep members out. */
const LISTINGS_MS_MAX = 10_000;
/** How long a change or a base may be missing before that is a warning. */
const DELAY_MS_MAX = 60_000;

interface Place {
  /** The directory, or the bucket's address. */
  readonly path: string;
  status: ArchiveStatus;
  /** Since when it has needed a base, in Unix ms. */
  baselessSinceMs: number | null;
}

export class LogArchives {
  readonly backupBases = new BackupBases();
  readonly #places = new Map<PlaceName, Place>();
  readonly #onAhead: () => void;
  readonly #listed = Promise.withResolvers<void>();
  readonly #stopping = new AbortController();
  #writer: ArchiveWriter | null = null;

  /** @param paths null for a place that the server does not have. */
  constructor(paths: Record<PlaceName, string | null>, onAhead: () => void) {
    this.#onAhead = onAhead;
    const status = {
      archived_at: null,
      behind_since: Date.now(),
      has_base: false,
      problem: null,
      is_listed: false,
      is_ahead: false,
      needs_base: false,
    };
    for (const [name, path] of Object.entries(paths) as [PlaceName, string | null][])
      if (path !== null) this.#places.set(name, { path, status, baselessSinceMs: null });
  }

  get isEmpty(): boolean {
    return this.#places.size === 0;
  }

  /** Starts the directory's writer. The tracker must be running. */
  start(): void {
    const path = this.#places.get('backup')?.path;
    if (path === undefined || this.#stopping.signal.aborted) return;
    const writer: ArchiveWriter = new ArchiveWriter({
      source: new LogClient(serverDir()),
      open: (clusterId) => new LogDirectory(path, clusterId, (names) => this.backupBases.onListed(names)),
      bases: async () => this.backupBases.all,
      onChange: () => this.onStatus('backup', writer.status),
    });
    this.#writer = writer;
    writer.start();
  }

  /** Resolves once every place was compared with the tracker's log, or after 10 s. */
  async untilListed(): Promise<void> {
    if (this.isEmpty) return;
    const { signal } = this.#stopping;
    await Promise.race([this.#listed.promise, sleep(LISTINGS_MS_MAX, null, { signal }).catch(() => {})]);
  }

  /** Writes what remains. Call it after the last program that changes the log has stopped, and before the tracker. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#writer?.stop();
    if (this.#writer) process.once('exit', killIfDiskHangs);
  }

  onStatus(name: PlaceName, status: ArchiveStatus): void {
    const place = this.#places.get(name);
    if (!place) return;
    if (status.problem !== null && status.problem !== place.status.problem)
      log('warn', `the log is not archived in ${place.path}: ${status.problem}`);
    place.status = status;
    place.baselessSinceMs = status.needs_base ? (place.baselessSinceMs ?? Date.now()) : null;
    if (status.is_ahead) this.#onAhead();
    if ([...this.#places.values()].every((other) => other.status.is_listed)) this.#listed.resolve();
  }

  /** Reads the directory's bases again, after a backup. */
  async reloadBases(): Promise<void> {
    await this.#writer?.reloadBases();
  }

  /** Compares the directory with the tracker's log if it can be read, which closes the server if it is ahead. */
  async compareDirectory(signal: AbortSignal): Promise<void> {
    await this.#writer?.attemptListing(signal).catch(() => {});
  }

  /** Lists the directory, at most once a minute, so that an idle server too notices deleted segments. */
  onStatusRequested(): void {
    this.#writer?.requireListing(this.#stopping.signal).catch(() => {});
  }

  /** Returns since when a place has needed a base, in Unix ms; null if it does not. */
  baselessSince(name: PlaceName): number | null {
    return this.#places.get(name)?.baselessSinceMs ?? null;
  }

  /** Reports whether a change has waited for that place for over a minute. */
  isBehind(name: PlaceName): boolean {
    return isOverdue(this.#places.get(name)?.status.behind_since ?? null);
  }

  get status(): LogArchive[] {
    return [...this.#places].map(([place, { status }]) => {
      const { archived_at, behind_since, has_base, is_ahead } = status;
      const problem = is_ahead ? "It has changes that the server's data lacks" : status.problem;
      return { place, archived_at, behind_since, has_base, problem };
    });
  }

  /**
   * @param isAhead whether the server is closed because an archive was ahead, which may be out of reach now.
   * @param isBaseComing for each place, whether its backups or copies are being made without a failure.
   */
  warnings(isAhead: boolean, isBaseComing: Record<PlaceName, boolean>): ServerWarning[] {
    if (isAhead) {
      const paths = [...this.#places.values()].flatMap(({ path, status }) => (status.is_ahead ? path : []));
      const message = `The log archive${paths.length > 0 ? ` in ${paths.join(' and ')}` : ''} has changes that the server's data lacks, as after a return to a disk image. Nothing is archived or backed up. To get those changes back, stop the server and restore its last backup with --replace.`;
      return [{ code: 'LOG_AHEAD', message }];
    }
    return [...this.#places].flatMap(([name, place]) => {
      const message = behindMessage(name, place, isBaseComing[name]);
      return message === null ? [] : { code: 'LOG_BEHIND', message };
    });
  }
}

function behindMessage(
  name: PlaceName,
  { path, status, baselessSinceMs }: Place,
  isBaseComing: boolean,
): string | null {
  if (isOverdue(status.behind_since)) {
    const why =
      status.problem ??
      (name === 'backup' ? 'Its disk does not answer, or is too slow' : 'The store does not run, or is too slow');
    return `The latest changes are not archived in ${path}, so a restore from there would lack them. ${asSentence(why)} The server keeps trying.`;
  }
  if (baselessSinceMs === null || (isBaseComing && !isOverdue(baselessSinceMs))) return null;
  return name === 'backup'
    ? `The log archive in ${path} has no backup to start from, so a restore cannot use it. The server makes that backup as soon as it can.`
    : `The log archive in ${path} has no off-site copy to start from, so a restore cannot use it. See: mt offsite status`;
}

function isOverdue(sinceMs: number | null): boolean {
  return sinceMs !== null && Date.now() - sinceMs > DELAY_MS_MAX;
}

/** Node waits for its threads when it exits, and one of them may wait for the backup's disk forever. */
function killIfDiskHangs(): void {
  if (process.getActiveResourcesInfo().includes('FSReqPromise')) process.kill(process.pid, 'SIGKILL');
}
