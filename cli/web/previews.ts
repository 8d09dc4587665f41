// Previews of a group's files. Other members choose their content, so it is served with a fixed media type and a sandbox, under a random
// address that opens one version of one file and nothing else: an <img> or a <video> cannot send the page's key.

import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { LRUCache } from 'lru-cache';
import { MtError, toMtError } from '../../codec/errors.ts';
import { mediaTypeOf, PREVIEW_SANDBOX, previewKindOf } from '../../codec/http/file-types.ts';
import { activePdfError, readInertPdf } from '../../codec/http/pdf-scripts.ts';
import { type Servable, sendError, sendFile, servableOf } from '../../codec/http/send-file.ts';
import type { DaemonClient } from '../client/daemon-client.ts';
import { RemoteTree } from '../read/remote-tree.ts';
import { findEntry, servableOnDisk } from './content.ts';

const CONTENT_PREFIX = '/content/';
/** Beyond this many addresses, the least recently used stops working. */
const GRANTS_MAX = 16;
/** A PDF is checked and served from memory, so that what was checked is what is shown. */
const PDF_BYTES_MAX = 64 * 2 ** 20;

interface Grant {
  readonly path: string;
  readonly file: Servable;
}

export class Previews {
  readonly #grants = new LRUCache<string, Grant>({ max: GRANTS_MAX });

  /** @returns the address. @throws MtError PATH_NOT_FOUND, NO_SEEDERS, TOO_LARGE, FORBIDDEN */
  async grant(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<string> {
    const { path, file } = await chooseSource(request, daemon, signal);
    const isPdf = (name: string) => previewKindOf(name) === 'pdf';
    const grant = { path, file: isPdf(path) ? await checkedPdf(file, signal) : file };
    const token = randomBytes(24).toString('base64url');
    // A conflict shows two files at once. Older PDFs would only take memory.
    const pdfs = [...this.#grants].filter(([, other]) => isPdf(other.path));
    if (isPdf(path) && pdfs.length > 1) this.#grants.delete(pdfs.at(-1)![0]);
    this.#grants.set(token, grant);
    return CONTENT_PREFIX + token;
  }

  has(address: string): boolean {
    return address.startsWith(CONTENT_PREFIX) && this.#grants.has(address.slice(CONTENT_PREFIX.length));
  }

  async serve(address: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { path, file } = this.#grants.get(address.slice(CONTENT_PREFIX.length))!;
    response.setHeader('content-security-policy', PREVIEW_SANDBOX).setHeader('content-type', mediaTypeOf(path));
    await sendFile(request, response, file).catch((error: unknown) => sendError(response, toMtError(error)));
  }
}

/**
 * The group's version comes through the daemon's verified reader. The disk is read directly only for what that cannot verify: a local file
 * that differs from the group's, or one that the trackers cannot be asked about.
 */
async function chooseSource(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<Grant> {
  const { groupId, entry, isOffline } = await findEntry(request, daemon, signal);
  const { path, local_path, state } = entry;
  const isGroups = !isOffline && (state === 'synced' || state === 'here');
  if (local_path !== null && !isGroups) return { path, file: await servableOnDisk(local_path) };
  try {
    const tree = new RemoteTree(daemon, groupId, null);
    const node = await tree.find(path, signal);
    if (node.kind !== 'file') throw new MtError('INVALID_ARGUMENT', `${path} is a directory`);
    // A browser does not say why an image or a video failed, so the first byte is read here.
    await tree.read(node, { first: 0, length: Math.min(1, node.size) }, async () => {}, signal);
    return { path, file: servableOf(tree, node) };
  } catch (error) {
    if (local_path === null) throw error;
    return { path, file: await servableOnDisk(local_path) };
  }
}

async function checkedPdf(file: Servable, signal: AbortSignal): Promise<Servable> {
  const pdf = await readInertPdf(
    file,
    { bytesMax: PDF_BYTES_MAX, advice: 'Open it on this computer instead.' },
    signal,
  );
  if (!pdf) throw activePdfError('If you trust it, open it on this computer.');
  return { ...file, read: ({ first, length }, sink) => sink(pdf.subarray(first, first + length)) };
}
