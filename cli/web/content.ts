// Previews and opens the group's files on this computer. Other members choose their content, so it is served with a fixed media type and
// a sandbox, under a random address that opens one file and nothing else: an <img> or a <video> cannot send the page's key.
import { randomBytes } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import { MtError } from '../../codec/errors.ts';
import { idSchema } from '../../codec/ids.ts';
import { openFile } from '../../codec/system/open-file.ts';
import type { DaemonClient } from './daemon-client.ts';
import { isOpenable, mediaTypeOf, previewKindOf } from './file-types.ts';
import { mayHaveScripts } from './pdf-scripts.ts';

const CONTENT_PREFIX = '/content/';
/** Beyond this many addresses, the oldest stops working. */
const GRANTS_MAX = 16;
/** A PDF is checked and served from memory, so that what was checked is what is shown. */
const PDF_BYTES_MAX = 64 * 2 ** 20;
const SANDBOX = "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'";
/** Some desktops choose the program by a file's first bytes. */
const PROGRAM = /^(#!|MZ|.ELF)|\[Desktop Entry\]|<(!doctype html|html|script|svg)/is;

const entrySchema = v.strictObject({ group_id: idSchema, path: v.string() });

/** @returns the absolute path of a group's entry. @throws MtError PATH_NOT_FOUND */
export async function locate(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<string> {
  const { group_id, path } = v.parse(entrySchema, request);
  const query = { scope: 'entry', text: path, order: 'name', descending: false, after: null } as const;
  const [entry] = (await daemon.ask('list_entries', { group_id, ...query }, { signal })).entries;
  if (entry?.local_path) return entry.local_path;
  throw new MtError('PATH_NOT_FOUND', `${path} is not on this computer`, 'Download it first.');
}

/** @throws MtError FORBIDDEN for anything but a document or a media file. */
export async function openDocument(path: string): Promise<void> {
  const head = await withFile(path, async (file) =>
    (await file.read({ length: 1_024, position: 0 })).buffer.toString('latin1', 0, 1_024),
  );
  if (isOpenable(path) && !PROGRAM.test(head)) return await openFile(path);
  throw new MtError(
    'FORBIDDEN',
    'This file could run a program, so the page does not open it',
    'If you trust it, use Show in folder.',
  );
}

interface Grant {
  readonly path: string;
  readonly inode: number;
  readonly pdf: Buffer | null;
}

export class Previews {
  readonly #grants = new Map<string, Grant>();

  /** @returns the address. @throws MtError PATH_NOT_FOUND, TOO_LARGE, FORBIDDEN */
  async grant(path: string): Promise<string> {
    const grant = await withFile(path, async (file, { ino, size }) => {
      return { path, inode: ino, pdf: previewKindOf(path) === 'pdf' ? await readPdf(file, size) : null };
    });
    const token = randomBytes(24).toString('base64url');
    // A conflict shows two files at once. Older PDFs would only take memory.
    const pdfs = [...this.#grants].filter(([, { pdf }]) => pdf !== null);
    if (grant.pdf && pdfs.length > 1) this.#grants.delete(pdfs[0]![0]);
    if (this.#grants.size === GRANTS_MAX) this.#grants.delete(this.#grants.keys().next().value!);
    this.#grants.set(token, grant);
    return CONTENT_PREFIX + token;
  }

  has(address: string): boolean {
    return address.startsWith(CONTENT_PREFIX) && this.#grants.has(address.slice(CONTENT_PREFIX.length));
  }

  async serve(address: string, { headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const { path, inode, pdf } = this.#grants.get(address.slice(CONTENT_PREFIX.length))!;
    response.setHeader('content-security-policy', SANDBOX).setHeader('content-type', mediaTypeOf(path));
    if (pdf) return void response.end(pdf);
    await withFile(path, async (file, { ino, size }) => {
      if (ino !== inode) return void response.writeHead(410).end();
      const range = rangeOf(headers.range, size);
      if (range && range.start > range.end)
        return void response.writeHead(416, { 'content-range': `bytes */${size}` }).end();
      const { start, end } = range ?? { start: 0, end: size - 1 };
      if (range) response.setHeader('content-range', `bytes ${start}-${end}/${size}`);
      response.writeHead(range ? 206 : 200, { 'accept-ranges': 'bytes', 'content-length': end - start + 1 });
      if (size === 0) return void response.end();
      await pipeline(file.createReadStream({ start, end, autoClose: false }), response);
    }).catch(() => (response.headersSent ? response.destroy() : response.writeHead(410).end()));
  }
}

/** One range of RFC 9110 §14.1.2. Any other header is ignored, and the whole file is sent. */
function rangeOf(header: string | undefined, size: number): { start: number; end: number } | null {
  const [, first, last] = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header ?? '') ?? [];
  if (size === 0 || (!first && !last)) return null;
  if (!first) return { start: Math.max(0, size - Number(last)), end: size - 1 };
  return { start: Number(first), end: last ? Math.min(Number(last), size - 1) : size - 1 };
}

async function readPdf(file: FileHandle, size: number): Promise<Buffer> {
  if (size > PDF_BYTES_MAX) throw new MtError('TOO_LARGE', 'This PDF is too large to preview', 'Use Open instead.');
  const pdf = await file.readFile();
  if (!mayHaveScripts(pdf)) return pdf;
  throw new MtError(
    'FORBIDDEN',
    'This PDF is encrypted or may contain scripts, so it has no preview',
    'If you trust it, use Open.',
  );
}

async function withFile<T>(path: string, use: (file: FileHandle, stats: Stats) => Promise<T>): Promise<T> {
  const gone = () =>
    new MtError('PATH_NOT_FOUND', 'This is not a readable file on this computer', 'Use Show in folder.');
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK).catch(() => null);
  if (!file) throw gone();
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw gone();
    return await use(file, stats);
  } finally {
    await file.close();
  }
}
