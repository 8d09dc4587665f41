// The running downloads of synced folders. Each has its own destination, so several versions of one file can be fetched
// at once, even beside a user's download of that file.

import { mkdirSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DownloadRow } from '../../../../codec/control/control-api.ts';
import { MtError, notLoggedIn } from '../../../../codec/errors.ts';
import type { FileRef } from '../../../../codec/ids.ts';
import type { StagedContent, StagingRequest } from '../../../network/flow/folder-ports.ts';
import type { OpenContext } from '../context.ts';
import type { OpenDownload } from '../swarm/open-download.ts';
import { StagedDownload } from './staged-download.ts';
import { StagingFiles } from './staging-files.ts';

export class StagedDownloads {
  readonly #context: OpenContext;
  readonly #files: StagingFiles;
  readonly #running = new Set<StagedDownload>();
  /**
   * The latest cleanup. Downloads start after it, so it never deletes the files of a download that it does not know.
   */
  #cleanup: Promise<unknown>;
  #isClosed = false;

  /** @param directory a private directory for resume maps. */
  constructor(context: OpenContext, directory: string) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    this.#files = new StagingFiles(realpathSync(directory));
    this.#context = context;
    this.#cleanup = this.#files.tidy().catch((err: unknown) => context.log.warn({ err }, 'old maps were not deleted'));
  }

  /** Fetches one content into a staging area, after earlier downloads to the same destination have ended. */
  async fetch(request: StagingRequest): Promise<StagedContent> {
    const userId = this.#context.ports.identity.userId();
    if (userId === null) throw notLoggedIn();
    if (this.#isClosed) throw stopping();
    const before = [...this.#running].filter((other) => other.request.destination === request.destination);
    const after = Promise.allSettled([this.#cleanup, ...before.map(({ result }) => result)]);
    const download = new StagedDownload(this.#context, this.#files, { userId, request, after });
    this.#running.add(download);
    return await download.result.finally(() => this.#running.delete(download));
  }

  /**
   * Deletes the unfinished transfers into a staging area, except those to `wanted` destinations. Running ones end with
   * CANCELLED.
   */
  async discard(directory: string, wanted: ReadonlySet<string>): Promise<void> {
    const inside = [...this.#running].filter(({ request }) => dirname(request.destination) === directory);
    const unwanted = inside.filter(({ request }) => !wanted.has(request.destination));
    const done = Promise.all([this.#cleanup, ...unwanted.map((download) => download.cancel())]).then(() =>
      this.#files.discardAll(directory, wanted),
    );
    this.#cleanup = done.catch(() => {});
    await done;
  }

  find({ groupId, fileName }: FileRef): StagedDownload[] {
    return this.#ofUser().filter(({ request }) => request.groupId === groupId && request.fileName === fileName);
  }

  list(): DownloadRow[] {
    return this.#ofUser().flatMap((download) => download.row() ?? []);
  }

  transferring(): OpenDownload[] {
    return [...this.#running].flatMap(({ open }) => (open?.isConnected ? open : []));
  }

  stopGroup(groupId: string, error: MtError): void {
    for (const download of this.#running) if (download.request.groupId === groupId) download.stop(error);
  }

  onSession(userId: string | null): void {
    for (const download of this.#running) if (download.userId !== userId) download.stop(notLoggedIn());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const download of this.#running) download.stop(stopping());
    await Promise.allSettled([this.#cleanup, ...[...this.#running].map(({ result }) => result)]);
  }

  /** Leaves out the downloads of an earlier session, which a slow disk keeps from ending. */
  #ofUser(): StagedDownload[] {
    const userId = this.#context.ports.identity.userId();
    return [...this.#running].filter((download) => download.userId === userId);
  }
}

function stopping(): MtError {
  return new MtError('CANCELLED', 'The daemon is stopping');
}
