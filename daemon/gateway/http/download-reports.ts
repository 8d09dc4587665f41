// Reports downloads to the trackers, for the audit trail. It sends at most one command per interval, however many
// visitors come. No download waits for a report, so a crash loses the unreported downloads.
import type { Logger } from 'pino';
import * as v from 'valibot';
import { isMtError, toMtError } from '../../../codec/errors.ts';
import { groupPathSchema } from '../../../codec/group-path.ts';
import { REPORTED_COUNT_MAX, REPORTED_DOWNLOADS_MAX, type ReportedDownload } from '../../../codec/tracker/audit-rpc.ts';
import { every, type Ticker } from '../../base/system/ticks.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';

const REPORT_MS = 2_000;
const CALL_MS_MAX = 10_000;
const CLOSE_MS_MAX = 1_000;
/**
 * Beyond this many, downloads are counted without their paths. Beyond twice as many, those of further credentials are
 * lost.
 */
const PENDING_MAX = 8_192;
const REPORT_CHARACTERS_MAX = 16 * 1024;
/**
 * Reads within this window count as one view. A viewer reads a file's start several times: to probe it, to show it, and
 * to check it for damage.
 */
const VIEW_MS = 60_000;
/** Beyond this many, the oldest view is forgotten, and may count again. */
const VIEWS_MAX = 1_024;

export class DownloadReports {
  readonly #client: Pick<TrackerClient, 'command'>;
  readonly #log: Logger;
  readonly #pending = new Map<string, ReportedDownload>();
  /** When each view was counted, oldest first. */
  readonly #viewedAtMs = new Map<string, number>();
  readonly #ticker: Ticker;
  #sending: Promise<void> | null = null;
  #loggedCode: string | null = null;

  constructor(client: Pick<TrackerClient, 'command'>, log: Logger) {
    this.#client = client;
    this.#log = log;
    this.#ticker = every(REPORT_MS, () => void this.#flush(CALL_MS_MAX));
  }

  add(download: ReportedDownload): void {
    const keyOf = ({ credential, group_id, snapshot, viewed, path }: ReportedDownload) =>
      JSON.stringify([credential, group_id, snapshot, viewed, path]);
    const hasCapacity = this.#pending.size < PENDING_MAX || this.#pending.has(keyOf(download));
    // One path that the trackers refuse would hide the other downloads of its report.
    const isValid = download.path === '' || v.is(groupPathSchema, download.path);
    const kept = hasCapacity && isValid ? download : { ...download, path: null };
    const known = this.#pending.get(keyOf(kept));
    if (known) known.count = Math.min(known.count + kept.count, REPORTED_COUNT_MAX);
    else if (this.#pending.size < 2 * PENDING_MAX) this.#pending.set(keyOf(kept), { ...kept });
  }

  /** Queues the read of a preview. Every read is reported, but those of one view count once. */
  addPreview(download: ReportedDownload, nowMs = performance.now()): void {
    for (const [key, atMs] of this.#viewedAtMs) {
      if (nowMs - atMs < VIEW_MS && this.#viewedAtMs.size < VIEWS_MAX) break;
      this.#viewedAtMs.delete(key);
    }
    const key = JSON.stringify([download.credential, download.group_id, download.path, download.address]);
    const count = this.#viewedAtMs.has(key) ? 0 : download.count;
    if (count > 0) this.#viewedAtMs.set(key, nowMs);
    this.add({ ...download, viewed: true, count });
  }

  async close(): Promise<void> {
    this.#ticker.stop();
    if (this.#sending === null) await this.#flush(CLOSE_MS_MAX);
  }

  #flush(timeoutMs: number): Promise<void> {
    this.#sending ??= this.#send(timeoutMs).finally(() => {
      this.#sending = null;
    });
    return this.#sending;
  }

  async #send(timeoutMs: number): Promise<void> {
    const downloads: ReportedDownload[] = [];
    let characters = 0;
    for (const [key, download] of this.#pending) {
      if (downloads.length === REPORTED_DOWNLOADS_MAX || characters > REPORT_CHARACTERS_MAX) break;
      this.#pending.delete(key);
      downloads.push(download);
      characters += download.path?.length ?? 0;
    }
    if (downloads.length === 0) return;
    try {
      await this.#client.command('report_downloads', { downloads }, { timeoutMs });
      this.#loggedCode = null;
    } catch (error) {
      const { code, message } = toMtError(error);
      if (code !== this.#loggedCode) this.#log.warn({ code, why: message }, 'downloads are not in the audit trail yet');
      this.#loggedCode = code;
      // Requeue the downloads. After an unknown outcome they may be counted twice, which is better than not at all. A
      // malformed report is dropped, since it would block the others.
      if (!isMtError(error, 'PROTOCOL', 'INVALID_ARGUMENT', 'INVALID_NAME'))
        for (const download of downloads) this.add(download);
    }
  }
}
