// What a folder has yet to send and to receive, and when that will end. It only observes: no sync decision reads it.

import { type Amount, BacklogMeter } from '../../../codec/control/backlog-meter.ts';
import type { Backlog, FolderTransferFields } from '../../../codec/control/folder-api.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import type { Sender } from '../../../codec/tracker/senders.ts';
import type { TransferMeters } from '../../network/flow/folder-ports.ts';
import type { Row } from '../core/entries.ts';
import { INCOMING } from '../core/states.ts';
import type { Engine, FolderStatus } from '../engine/engine.ts';

/** A stalled sender queries the trackers only this often, since that may last for days. */
const STALLED_QUERY_MS = 30_000;

/** Content counts as arriving for this long after the last sample with a source, which bridges two fetches. */
const ARRIVING_MS = 10_000;

interface TransferStatusPorts {
  readonly meters: TransferMeters;
  readonly querySenders: () => Promise<readonly Sender[] | undefined>;
  readonly monotonicMs: () => number;
}

export class TransferStatus {
  readonly #engine: Pick<Engine, 'view' | 'record'>;
  readonly #ports: TransferStatusPorts;
  readonly #sending = new BacklogMeter();
  #receiving = new BacklogMeter();
  /** The trackers' last response, which stays while they cannot be reached. */
  #senders: readonly Sender[] = [];
  #queriedAtMs = 0;
  #arrivedAtMs = Number.NEGATIVE_INFINITY;
  #isQuerying = false;
  #hasGroupChanged = true;

  constructor(engine: Pick<Engine, 'view' | 'record'>, ports: TransferStatusPorts) {
    this.#engine = engine;
    this.#ports = ports;
  }

  /** Returns the fields that a folder's status gains. */
  fields({ problems }: Pick<FolderStatus, 'problems'>): FolderTransferFields {
    this.#sample();
    const sending = this.#sending.backlog;
    // Files without a source are queued again at every retry, which is no progress.
    const sourceless = this.#isStopped ? null : sourcelessOf(problems);
    const running = sourceless && !this.#isArriving ? null : this.#receiving.backlog;
    const receiving = running ?? sourceless;

    // Files without a source wait for a computer that is off, or for one that is online and cannot be reached.
    const awaited = this.#senders.filter(({ state }) => state === 'sending' || (state === 'offline' && !running));
    const users = new Set(awaited.flatMap(({ user_id, is_caller }) => (is_caller ? [] : (user_id ?? []))));

    const paths = this.#senders.find(({ is_caller }) => is_caller)?.paths;
    const stalled: ('sending' | 'receiving')[] = [];
    if (this.#sending.isStalled) stalled.push('sending');
    if (running ? this.#receiving.isStalled : receiving) stalled.push('receiving');
    return {
      sending,
      ...(sending && paths && !this.#isStopped && { sending_paths: paths }),
      receiving,
      ...(receiving && users.size > 0 && { waiting_for: [...users].sort() }),
      ...(stalled.length > 0 && { stalled }),
    };
  }

  /** Whether the folder may be sending, so that its estimate needs frequent samples. */
  get isSending(): boolean {
    return this.#sending.backlog !== null || this.#ports.meters.rates().upload > 0;
  }

  /** The number of files that only this computer has, if the server's store has no room; otherwise 0. */
  get unstoredCount(): number {
    return this.#senders.find(({ is_caller, store_full }) => is_caller && store_full)?.files ?? 0;
  }

  /** Reports whether a row's lack of a source is over. The row keeps that problem until its file is installed. */
  isResumed({ state, problem }: Row): boolean {
    return problem?.code === 'NO_SEEDERS' && INCOMING.includes(state) && this.#isArriving;
  }

  /** Records the trackers' response. */
  onSenders(senders: readonly Sender[] = []): void {
    this.#senders = senders;
    this.#queriedAtMs = this.#ports.monotonicMs();
    this.#sampleSending();
  }

  onGroupChanged(): void {
    this.#hasGroupChanged = true;
  }

  /** Takes a sample, so that the first status already has an estimate. An idle computer sends no query. */
  onTick(): void {
    try {
      this.#sample();
    } catch {
      // The database has failed, which the engine's round reports. An exception in a timer would end the daemon.
    }

    const { meters, monotonicMs } = this.#ports;
    const { backlog, isStalled } = this.#sending;
    const isDue = backlog
      ? !isStalled || monotonicMs() - this.#queriedAtMs >= STALLED_QUERY_MS
      : this.#engine.record.mode !== 'receive' && meters.rates().upload > 0;
    if (isDue) void this.refresh();
  }

  /** Queries the trackers, unless nothing is being sent and the group has not changed since the last query. */
  async refresh(): Promise<void> {
    if (this.#isQuerying || !(this.#hasGroupChanged || this.#sending.backlog)) return;
    this.#isQuerying = true;
    this.#hasGroupChanged = false;
    try {
      this.onSenders(await this.#ports.querySenders());
    } catch {
      // The folder's status reports why the trackers do not respond.
      this.#hasGroupChanged = true;
    }
    this.#isQuerying = false;
  }

  get #isArriving(): boolean {
    return this.#ports.monotonicMs() - this.#arrivedAtMs < ARRIVING_MS;
  }

  get #isStopped(): boolean {
    return this.#engine.record.isPaused || this.#engine.view.failure !== null;
  }

  #sample(): void {
    const { meters, monotonicMs } = this.#ports;
    this.#sampleSending();

    const incoming = this.#incoming();
    if (incoming?.hasSource) {
      // The samples of failed retries say nothing about the rate.
      if (!this.#isArriving) this.#receiving = new BacklogMeter();
      this.#arrivedAtMs = monotonicMs();
    }
    this.#receiving.sample(incoming, { nowMs: monotonicMs(), isLineBusy: meters.rates().download > 0 });
  }

  #sampleSending(): void {
    const { meters, monotonicMs } = this.#ports;
    const own = this.#senders.find(({ is_caller, state }) => is_caller && state === 'sending');
    this.#sending.sample(own ?? null, { nowMs: monotonicMs(), isLineBusy: meters.rates().upload > 0 });
  }

  /** Returns the files that are queued or being fetched, and their bytes that are not verified yet. */
  #incoming(): (Amount & { hasSource: boolean }) | null {
    if (this.#isStopped) return null;
    const { view, record } = this.#engine;
    const { files, bytes } = view.rows.incoming();
    if (files === 0) return null;

    // Snapshots and a keeper's earlier versions are fetched in the same way, but have no such row.
    const fetches = this.#ports.meters
      .runningFetches(record.groupId)
      .filter(({ file_name }) => view.rows.get(pathOfFileName(file_name)).state === 'fetching');
    const verified = fetches.reduce((sum, { bytes_done }) => sum + bytes_done, 0);
    return { files, bytes: Math.max(0, bytes - verified), hasSource: fetches.some(({ peers }) => peers > 0) };
  }
}

/** Sums the files whose fetch has found no source. */
function sourcelessOf(problems: FolderStatus['problems']): Backlog | null {
  const sizes = problems.flatMap(({ problem, remote }) =>
    problem?.code === 'NO_SEEDERS' && remote ? remote.size : [],
  );
  if (sizes.length === 0) return null;
  return { files: sizes.length, bytes: sizes.reduce((sum, size) => sum + size, 0), seconds_left: null };
}
