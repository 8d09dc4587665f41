// Sends members' content: a file, a directory as a ZIP archive, or a preview. It is always an attachment or in a
// sandbox, so that it never runs in the gateway's origin.

import type { ByteSink, FileNode, FileTree, TreeNode } from '../../../codec/content/file-tree.ts';
import { SelectedTree } from '../../../codec/content/selected-tree.ts';
import { attachment } from '../../../codec/http/attachment.ts';
import { PREVIEW_SANDBOX, previewMediaTypeOf } from '../../../codec/http/file-types.ts';
import { resetConnection, type Servable, sendFile, servableOf } from '../../../codec/http/send-file.ts';
import { type Archive, type ZipSource, zipOf } from '../../../codec/http/zip.ts';
import { Slots } from '../../../codec/service/slots.ts';
import type { ReportedDownload } from '../../../codec/tracker/audit-rpc.ts';
import { GroupTree, type GroupTreeOptions } from '../../transfers/reader/group-tree.ts';
import type { Reader } from '../../transfers/reader/reader.ts';
import type { Browser } from '../access/browser.ts';
import type { Spool } from '../spool/spool.ts';
import { exactArchiveOf, requireRequestedArchive, versionReplaced } from './archives.ts';
import type { DownloadReports } from './download-reports.ts';
import { type Exchange, isResuming, whileAllowed } from './exchange.ts';
import { CONCURRENCY, TIMEOUTS } from './limits.ts';
import { SmallFileReader } from './small-files.ts';

/** The party whose concurrency limit a download counts against. */
interface Downloader {
  readonly kind: 'link' | 'member' | 'stranger';
  /** The link, the user, or the address. */
  readonly id: string;
}

/** A downloader whose downloads are in the audit trail. */
export interface AuditedDownloader extends Downloader {
  readonly kind: 'link' | 'member';
  readonly credential: ReportedDownload['credential'];
}

/** The group, revision and root directory that a request reads, and its credentials. */
export type TreeChoice = Pick<GroupTreeOptions, 'access' | 'groupId' | 'revision' | 'root'> & {
  /** The name of the snapshot that `revision` belongs to. Its archives are exact copies. */
  readonly snapshot?: string;
};

/** Who reads which node. */
export interface Wanted {
  readonly by: AuditedDownloader;
  readonly from: TreeChoice;
  readonly node: TreeNode;
}

/** A file, or a directory as a ZIP archive, to send to an HTTP client. */
export interface Download extends Wanted {
  /** The download's file name, without `.zip`. */
  readonly name: string;
  /** The archive has only these paths, which are below `node`. */
  readonly only?: readonly string[] | undefined;
  /** The tree lacks files whose names are unknown. */
  readonly isPartial?: boolean;
  /** Throws unless a complete archive is the version that its URL names. */
  readonly requireUnchanged?: (archive: Archive) => Promise<void>;
  /** Called with the position that the response has reached. */
  readonly onProgress?: (sentBytes: number, sizeBytes: number) => void;
}

/** The group and directory to which a tree's paths are relative. */
export type TreeRoot = Pick<TreeChoice, 'groupId' | 'root' | 'snapshot'>;
type Reported = Pick<Download, 'by' | 'node' | 'onProgress'> & {
  readonly from: TreeRoot;
  readonly isPreview?: boolean;
};

/** Returns the identity under which a member's downloads are limited and audited. */
export function memberDownloaderOf({ userId, client }: Browser): AuditedDownloader {
  const credential = { kind: 'browser', user_id: userId, fingerprint: client.identity.fingerprint } as const;
  return { kind: 'member', id: userId, credential };
}

/** Sends files, ZIP archives and previews over HTTP, within concurrency limits. */
export class Downloads {
  sentBytes = 0;
  readonly #reader: Reader;
  readonly #spool: Spool;
  readonly #reports: DownloadReports;
  readonly #slots = {
    link: new Slots(CONCURRENCY.linkDownloads),
    member: new Slots(CONCURRENCY.memberDownloads),
    stranger: new Slots(CONCURRENCY.packageDownloads),
  };
  readonly #resumed = new Slots(CONCURRENCY.resumedArchives);
  readonly #running = new Map<Exchange, { readonly by: Downloader; readonly ended: Promise<unknown> }>();

  constructor(reader: Reader, spool: Spool, reports: DownloadReports) {
    this.#reports = reports;
    this.#spool = spool;
    this.#reader = reader;
  }

  get runningCount(): number {
    return this.#running.size;
  }

  treeOf(choice: TreeChoice): GroupTree {
    return new GroupTree({ ...choice, reader: this.#reader, timeoutMs: TIMEOUTS.trackersMs });
  }

  /** Wraps a tree so that its reads are counted and audited. For WebDAV, which sends files itself. */
  withAccounting(exchange: Exchange, by: AuditedDownloader, from: TreeRoot | null, tree: FileTree): FileTree {
    return {
      find: (path, signal) => tree.find(path, signal),
      list: (path, cursor, signal) => tree.list(path, cursor, signal),
      read: (node, range, sink, signal) =>
        tree.read(node, range, this.#accounting(exchange, from && { by, from, node }, range.first, sink), signal),
    };
  }

  /** Runs `work` in one of the downloader's slots. @throws MtError OVERLOADED */
  async inSlot(exchange: Exchange, by: Downloader, work: () => Promise<void>): Promise<void> {
    const slots = this.#slots[by.kind];
    const reached = slots.reachedLimit(by.id);
    if (reached)
      await this.#evictStalled((other) => other.kind === by.kind && (reached === 'total' || other.id === by.id));
    const sending = slots.use(by.id, work);
    this.#running.set(exchange, { by, ended: sending.catch(() => {}) });
    await sending.finally(() => this.#running.delete(exchange));
  }

  /** Sends a file, or a directory as a ZIP archive, as an attachment. */
  send(exchange: Exchange, download: Download): Promise<void> {
    const { by, from, node, name } = download;
    return this.inSlot(exchange, by, async () => {
      if (node.kind === 'directory') return await this.#sendArchive(exchange, download);
      setContentHeaders(exchange, 'application/octet-stream', attachment(name));
      await this.#sendFile(exchange, servableOf(this.treeOf(from), node), download);
    });
  }

  /** Sends an installer of /get/. */
  sendPackage(exchange: Exchange, name: string, file: Servable): Promise<void> {
    return this.inSlot(exchange, { kind: 'stranger', id: exchange.visitor }, async () => {
      setContentHeaders(exchange, 'application/octet-stream', attachment(name));
      await this.#sendFile(exchange, file, null);
    });
  }

  /**
   * Sends a file inline, in a sandbox.
   * @param name decides the media type, since the node of a single-file link has no path.
   */
  sendPreview(exchange: Exchange, { by, from, node }: Wanted & { node: FileNode }, name = node.path): Promise<void> {
    return this.inSlot(exchange, by, async () => {
      setContentHeaders(exchange, previewMediaTypeOf(name), 'inline');
      await this.#sendFile(exchange, servableOf(this.treeOf(from), node), { by, from, node, isPreview: true });
    });
  }

  /** Adds a read to the audit trail. @param first the position of its first byte. */
  report({ visitor, request }: Exchange, { by, from, node, isPreview }: Reported, first = 0): void {
    // HEAD, as from a mail scanner, gets no content.
    if (request.method === 'HEAD') return;
    const path = [from.root, node.path].filter(Boolean).join('/');
    const count = first === 0 ? 1 : 0;
    const download: ReportedDownload = {
      credential: by.credential,
      group_id: from.groupId,
      path,
      address: visitor,
      count,
    };
    if (from.snapshot) download.snapshot = from.snapshot;
    if (isPreview) this.#reports.addPreview(download);
    else this.#reports.add(download);
  }

  /**
   * Sends a directory as a ZIP archive, and rechecks access periodically. The reader checks access to each file, but
   * not between files or for the central directory.
   */
  async #sendArchive(exchange: Exchange, download: Download): Promise<void> {
    const { from, node, name, only, isPartial, requireUnchanged } = download;
    const { access, groupId } = from;
    const top = { groupId, path: from.root ?? '', revision: from.revision };
    const check = (signal: AbortSignal) => access.paths.findEntry(top, { signal, timeoutMs: TIMEOUTS.recheckMs });
    const { revision } = await access.paths.findEntry(top, exchange.wait);
    const tree = this.treeOf({ ...from, revision });
    const isSpooled = (hash: string) => this.#spool.fileCount > 0 && this.#spool.withContent(groupId, hash).length > 0;
    const small = new SmallFileReader({ access, groupId, isSpooled });
    const send = () =>
      whileAllowed(exchange, check, async (signal) => {
        const source: ZipSource = {
          tree: only ? new SelectedTree(tree, only) : tree,
          directory: node,
          name,
          isPartial,
          readBatch: small.readBatch,
        };
        const archive = await (from.snapshot ? exactArchiveOf({ ...source, tree }, signal) : zipOf(source, signal));
        requireRequestedArchive(archive, exchange.request.url!);
        // A deletion changes a fixed link's archive at the same URL, so only an entity tag identifies the bytes.
        if (archive.withheld.deleted > 0 && isResuming(exchange) && !exchange.request.headers['if-range'])
          throw versionReplaced();
        if (!archive.missing) await requireUnchanged?.(archive);
        const fileName = `${name}${archive.missing ? ' (incomplete)' : ''}.zip`;
        setContentHeaders(exchange, 'application/zip', attachment(fileName));
        await this.#sendFile(exchange, archive, download);
      });
    await (isResuming(exchange) ? this.#resumed.use(exchange.visitor, send) : send()).finally(() => small.close());
  }

  /** @param what null for a file that is not in the audit trail. */
  #sendFile(exchange: Exchange, file: Servable, what: Reported | null): Promise<void> {
    const read: Servable['read'] = (range, sink, signal) => {
      let position = range.first;
      const progressing: ByteSink = async (bytes) => {
        await sink(bytes);
        position += bytes.length;
        what?.onProgress?.(position, file.size);
      };
      return file.read(range, this.#accounting(exchange, what, range.first, progressing), signal);
    };
    return sendFile(exchange.request, exchange.response, { ...file, read });
  }

  /**
   * Wraps a sink so that it counts its bytes, and the first ones report the download. Any range counts, since the rest
   * of a file reveals as much as its start.
   */
  #accounting(exchange: Exchange, what: Reported | null, first: number, sink: ByteSink): ByteSink {
    let isReported = false;
    return async (bytes) => {
      if (what && !isReported) this.report(exchange, what, first);
      isReported = true;
      await sink(bytes);
      this.sentBytes += bytes.length;
    };
  }

  /** Disconnects the longest stalled matching download, so that clients that never read cannot keep others out. */
  async #evictStalled(matches: (by: Downloader) => boolean): Promise<void> {
    const candidates = [...this.#running].filter(([, { by }]) => matches(by));
    const [stalled] = candidates.sort(([a], [b]) => b.stalledMs() - a.stalledMs());
    if (!stalled || stalled[0].stalledMs() < TIMEOUTS.evictableMs) return;
    this.#running.delete(stalled[0]);
    resetConnection(stalled[0].response);
    await stalled[1].ended;
  }
}

function setContentHeaders({ response }: Exchange, type: string, disposition: string): void {
  response.setHeader('content-type', type).setHeader('content-disposition', disposition);
  response.setHeader('content-security-policy', PREVIEW_SANDBOX);
}
