// Files from the visitors of an upload link: one with tus or PUT, or several from a form that works without scripts.

import type { Readable } from 'node:stream';
import { Busboy } from '@fastify/busboy';
import * as v from 'valibot';
import { hashLinkSecret } from '../../../codec/auth/link-secret.ts';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { isMtError, MtError, nullOn } from '../../../codec/errors.ts';
import { fileNameOfPath, join, leafName, parentOf } from '../../../codec/group-path.ts';
import { write } from '../../../codec/http/send-file.ts';
import { decodeName } from '../../../codec/http/webdav.ts';
import { isValidFileName, printable } from '../../../codec/ids.ts';
import { LINK_UPLOAD_DEPTH_MAX } from '../../../codec/limits.ts';
import { addCount } from '../../../codec/maps.ts';
import { orNull } from '../../../codec/or-null.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { storedFormat } from '../../../codec/stored-format.ts';
import { maskBidi } from '../../../codec/text/bidi.ts';
import { LINK_TEXT_LENGTH_MAX, linkTextProblem, normalizeLinkText } from '../../../codec/text/link-text.ts';
import { visitorDirectorySchema } from '../../../codec/tracker/gateway-rpc.ts';
import type { RequestId } from '../../../codec/tracker/tracker-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import { ignoreRulesOf } from '../../control/base/group-lookups.ts';
import type { IncomingBody, Sender } from '../spool/staging.ts';
import type { RouteContext } from './context.ts';
import { PublicError } from './errors.ts';
import { bodyOf, contentLengthOf, parseMtime, readBody, requireWholeBody, whileAllowed } from './exchange.ts';
import { LateNames } from './late-names.ts';
import { CONCURRENCY, TIMEOUTS } from './limits.ts';
import type { LinkVisit } from './link-address.ts';
import { serveTus, type TusEndpoint, type TusRecord } from './tus.ts';

/** The allowance for a form's overhead: boundaries and headers. */
const FORM_BYTES_MAX = 1024 * 1024;
/** A form is read no further after this many refused names. */
const REFUSED_NAMES_MAX = 100;

/** The result for one file of a form. `refusal` is null if the file was stored. */
interface FileResult {
  readonly name: string;
  readonly refusal: MtError | null;
}

interface Details {
  /** With `directoryKey`: the file's path, from the directory that the visitor sends. */
  readonly name: string;
  readonly mtimeMs?: number | undefined;
  readonly directoryKey?: string | undefined;
  readonly visitorName?: string | undefined;
  readonly visitorKey?: string | undefined;
}

/** The stored JSON keys of a partial tus upload through a link. */
export const LINK_UPLOAD_FORMAT = storedFormat<TusRecord<Details>>({
  metadata: 'metadata',
  details: [
    'details',
    storedFormat({
      name: 'name',
      mtimeMs: 'mtimeMs',
      directoryKey: 'directoryKey',
      visitorName: 'visitorName',
      visitorKey: 'visitorKey',
    }),
  ],
});

type IncomingFile = Details & IncomingBody & { readonly signal: AbortSignal };

export class LinkUploads {
  readonly #context: RouteContext;
  readonly #lateNames: LateNames;
  readonly #slots = new Slots(CONCURRENCY.linkUploads);
  /**
   * The bytes that running PUTs and forms have announced or sent, by link. Together with the link's partial uploads,
   * they may not exceed its quota.
   */
  readonly #claimed = new Map<string, number>();

  constructor(context: RouteContext) {
    this.#context = context;
    this.#lateNames = new LateNames(context.client);
  }

  async put(visit: LinkVisit): Promise<void> {
    const { exchange, address } = visit;
    requireWholeBody(exchange);
    await this.#inSlot(visit, (signal) =>
      this.#receive(visit, {
        name: decodeName(address.rest),
        mtimeMs: parseMtime('X-OC-Mtime', exchange.request.headers['x-oc-mtime']),
        sizeBytes: contentLengthOf(exchange),
        body: () => bodyOf(exchange),
        signal,
      }),
    );
  }

  async tus(visit: LinkVisit): Promise<void> {
    const { spool, client } = this.#context;
    const { exchange, address, link } = visit;
    const endpoint: TusEndpoint<Details> = {
      format: LINK_UPLOAD_FORMAT,
      path: `/d/${address.word}`,
      sender: senderOf(visit),
      sizeBytesMax: Math.min(link.room!.bytes, spool.sizeBytesMax),
      admit: async ({ filename: name, mtime, directory_key: directoryKey, visitor_name, visitor_key }, sizeBytes) => {
        if (name === undefined) throw new PublicError('INVALID_NAME', 'Upload-Metadata must have a filename');
        const details = {
          name,
          mtimeMs: parseMtime('mtime', mtime),
          directoryKey,
          visitorName: parseVisitorName(visitor_name),
          visitorKey: visitor_key ? parseVisitorKey(visitor_key) : undefined,
        };
        await spool.refreshSyncedGroups(link.group_id, sizeBytes);
        return { user_id: link.user_id, group_id: link.group_id, path: pathFor(visit, details), details };
      },
      reserve: (sizeBytes) => this.#ensureQuota(visit, sizeBytes),
      whileAllowed: (_staged, _rights, work) => this.#inSlot(visit, work),
      publishing: async (staged, details, isChecked) => ({
        client,
        path: isChecked ? staged.path : pathFor(visit, details),
        publish: this.#publisher(visit, details),
      }),
    };
    await serveTus(exchange, spool, endpoint, address.rest);
  }

  /**
   * Receives a name that was typed after the files: a form with `visitor_key` and `visitor_name`.
   * @returns how many files have the name.
   */
  async name(visit: LinkVisit): Promise<number> {
    const form = new URLSearchParams(await readBody(visit.exchange));
    const name = parseVisitorName(form.get('visitor_name') ?? '');
    if (name === undefined) throw new PublicError('INVALID_ARGUMENT', 'A name cannot be empty');
    return await this.#lateNames.set(visit, parseVisitorKey(form.get('visitor_key') ?? ''), name);
  }

  /** Receives a multipart form. @returns a result for each file that was read, and the error that stopped the rest. */
  async post(visit: LinkVisit): Promise<{ files: FileResult[]; error: unknown }> {
    const { exchange, link } = visit;
    const files: FileResult[] = [];
    let refusedCount = 0;
    try {
      const sizeBytes = contentLengthOf(exchange);
      if (sizeBytes === null) throw notForm();
      if (sizeBytes > link.room!.bytes + FORM_BYTES_MAX) throw quotaError();
      this.#context.spool.requireSpace(sizeBytes, senderOf(visit));

      await this.#inSlot(visit, (signal) =>
        readForm(visit, async (name, body, typedName) => {
          const visitorName = parseVisitorName(typedName);
          // Open the link again for each file, since the earlier files have used some of its quota.
          const now = { ...visit, link: (await this.#context.links.open(visit.pass, { signal }))! };
          try {
            await this.#receive(now, { name, visitorName, sizeBytes: null, body: () => body, signal });
            files.push({ name, refusal: null });
          } catch (error) {
            if (!isMtError(error, 'INVALID_NAME') || ++refusedCount > REFUSED_NAMES_MAX) throw error;
            files.push({ name, refusal: error });
          }
        }),
      );
      return { files, error: files.length > 0 ? null : new PublicError('INVALID_ARGUMENT', 'No file was chosen') };
    } catch (error) {
      return { files, error };
    }
  }

  #inSlot({ exchange, pass, link }: LinkVisit, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const check = (signal: AbortSignal) => this.#context.links.open(pass, { signal, timeoutMs: TIMEOUTS.recheckMs });
    return this.#slots.use(link.link_id, () => whileAllowed(exchange, check, work));
  }

  async #receive(visit: LinkVisit, file: IncomingFile): Promise<void> {
    const { link_id, user_id: userId, group_id: groupId } = visit.link;
    const { sizeBytes, signal } = file;
    const path = pathFor(visit, file);

    let claimedBytes = 0;
    const claim = (bytes: number): void => {
      this.#ensureQuota(visit, bytes, claimedBytes > 0);
      claimedBytes += bytes;
      addCount(this.#claimed, link_id, bytes);
    };
    async function* body(): AsyncGenerator<Buffer> {
      for await (const chunk of file.body()) {
        if (sizeBytes === null) claim(chunk.length);
        yield chunk;
      }
    }

    const publish = this.#publisher(visit, file);
    claim(sizeBytes ?? 0);
    await this.#context.spool
      .accept({ userId, groupId, path, sizeBytes, body, publish, signal, sender: senderOf(visit) })
      .finally(() => addCount(this.#claimed, link_id, -claimedBytes));
  }

  /**
   * Checks the link's quota for a file, or for further bytes of a file. Discards the link's longest idle partial
   * uploads if that frees enough.
   * @throws MtError TOO_LARGE, DISK_FULL
   */
  #ensureQuota(visit: LinkVisit, sizeBytes: number, isBegun = false): void {
    const { spool } = this.#context;
    const { link_id, room } = visit.link;
    const sender = senderOf(visit);
    const partial = spool.staging.totals(sender.owner);
    let bytesOver = (this.#claimed.get(link_id) ?? 0) + partial.sizeBytes + sizeBytes - room!.bytes;
    let filesOver = isBegun ? 0 : partial.count + 1 - room!.files;
    if (bytesOver <= 0 && filesOver <= 0) return;
    const idle = spool.staging.idle('link', sender.owner);
    const last = idle.findIndex(({ size_bytes }) => {
      [bytesOver, filesOver] = [bytesOver - size_bytes, filesOver - 1];
      return bytesOver <= 0 && filesOver <= 0;
    });
    if (last < 0) throw quotaError();
    spool.requireSpace(sizeBytes, sender);
    for (const staged of idle.slice(0, last + 1)) spool.staging.discard(staged);
  }

  #publisher({ exchange, pass, link }: LinkVisit, { name, mtimeMs, directoryKey, visitorName, visitorKey }: Details) {
    const { client, peers, log } = this.#context;
    return async (manifest: Uint8Array<ArrayBuffer>, request?: RequestId): Promise<void> => {
      const params = {
        pass,
        name: leafName(name),
        manifest,
        address: peers.addresses.main,
        ...(mtimeMs !== undefined && { mtime_ms: mtimeMs }),
        ...(directoryKey !== undefined && { directory: { key: directoryKey, path: parentOf(name) } }),
        ...(visitorName !== undefined && { visitor_name: visitorName }),
      };
      const { log_index: logIndex } = await client.command('link_upload', params, request && { request });
      // The file has arrived, so a failure to name it must not fail the upload.
      if (visitorKey !== undefined && logIndex !== undefined)
        await this.#lateNames.add({ pass, link }, visitorKey, { logIndex, name: visitorName }).catch(nullOn());
      const facts = { link: link.link_id, group: link.group_id, size: decodeManifest(manifest).size };
      log.info({ ...facts, visitor: exchange.visitor }, 'a file arrived through a link');
    };
  }
}

function senderOf({ pass }: LinkVisit): Sender {
  return { kind: 'link', owner: hexOf(hashLinkSecret(pass.secret)) };
}

/** Normalises the name that a visitor has typed. @throws MtError INVALID_ARGUMENT */
function parseVisitorName(typed: string | undefined): string | undefined {
  const name = normalizeLinkText('name', typed);
  const problem = name && linkTextProblem('name', name);
  if (problem) throw new PublicError('INVALID_ARGUMENT', problem, 'Change your name, and send the files again.');
  return name;
}

function parseVisitorKey(key: string): string {
  if (/^[0-9a-f]{16}$/.test(key)) return key;
  throw new PublicError('INVALID_ARGUMENT', 'visitor_key must be 16 hex digits');
}

/**
 * Validates an uploaded name, and returns its path in the group, before the trackers number it.
 * @throws MtError INVALID_NAME, INVALID_ARGUMENT, FORBIDDEN
 */
function pathFor({ link, exchange }: LinkVisit, { name, directoryKey }: Details): string {
  if (link.is_closed) throw new PublicError('FORBIDDEN', 'This link takes no files at present', 'Ask its sender.');
  const path = join(link.path, name);
  const names = directoryKey === undefined ? [name] : name.split('/');
  const rules = ignoreRulesOf(link.room!);
  // Folders do not ignore a leftover once the group has it.
  if (rules.leftoverRuleOf(path, false) !== null) {
    exchange.response.setHeader('upload-skipped', '1');
    throw new PublicError('INVALID_NAME', 'This is a program’s lock file or cache, which the link does not take');
  }
  for (const [depth, level] of names.entries()) {
    const isDirectory = depth < names.length - 1;
    const levelPath = join(link.path, names.slice(0, depth + 1).join('/'));
    if (!isPlainName(level) || rules.ignoredBy(levelPath, isDirectory) !== null) throw nameRefusal(level, isDirectory);
  }
  if (directoryKey === undefined) return path;

  const advice = 'Upload its files, or a ZIP file of it.';
  if (names.length - 1 > LINK_UPLOAD_DEPTH_MAX)
    throw new PublicError('INVALID_NAME', `A folder may be at most ${LINK_UPLOAD_DEPTH_MAX} levels deep`, advice);
  if (!v.is(visitorDirectorySchema, { key: directoryKey, path: parentOf(name) }))
    throw new PublicError('INVALID_ARGUMENT', 'directory_key must be 16 hex digits, and filename must be a path');
  return path;
}

/** Returns the error for a file's own name, or for that of a directory above it. */
function nameRefusal(name: string, isDirectory: boolean): MtError {
  const subject = isDirectory ? `The folder “${maskBidi(printable(name))}”` : 'A file';
  const reason = /[\s.]$/.test(name) ? ', since it ends with a dot or a space' : '';
  const advice = `Rename ${isDirectory ? 'the folder' : 'it'}, and send it again.`;
  return new PublicError('INVALID_NAME', `${subject} cannot have this name here${reason}`, advice);
}

/**
 * Reports whether a name is safe: not hidden, no path in any spelling, and nothing that disguises its type or that
 * Windows would take for another name.
 */
function isPlainName(name: string): boolean {
  const isDisguised = maskBidi(name) !== name || /^[\s.\p{Cf}]|[\s.]$/u.test(name);
  return isValidFileName(name) && !name.includes(fileNameOfPath('/')) && !isDisguised;
}

/**
 * Parses a multipart form, and calls `onFile` for each file in turn. A file's body throws unless the form continues
 * properly after it. The parser would emit small files as fast as they come, so the next chunk is read only when all
 * files but the latest are done.
 */
async function readForm(
  { exchange }: LinkVisit,
  onFile: (name: string, body: AsyncIterable<Buffer>, visitorName: string | undefined) => Promise<void>,
): Promise<void> {
  const type = exchange.request.headers['content-type'] ?? '';
  if (!/^multipart\/form-data;/i.test(type)) throw notForm();
  const failed = new AbortController();
  // A name that is cut at this size is still too long to be accepted.
  const fieldSize = 4 * LINK_TEXT_LENGTH_MAX.name;
  const limits = { fields: 1, fieldSize, headerPairs: 8, headerSize: 4_096 };
  const parser = orNull(() => new Busboy({ headers: { 'content-type': type }, preservePath: true, limits }));
  if (!parser) throw notForm();

  let current: Readable | undefined;
  let isOver = false;
  let files = Promise.resolve();
  let earlierFiles = files;
  parser.on('error', () => failed.abort(notForm()));
  let latestName: string | undefined;
  parser.on('field', (field, value) => {
    if (field === 'visitor_name') latestName = value;
  });
  parser.on('file', (_field, stream, name) => {
    const visitorName = latestName;
    stream.on('error', () => failed.abort(notForm()));
    earlierFiles = files;
    files = files.then(async () => {
      if (isOver) throw notForm();
      current = stream;
      // A form with no file chosen has one part without a name. HTML's form encoding escapes a quote in this way.
      if (name) await onFile(name.replaceAll('%22', '"').normalize(), stream, visitorName);
      stream.resume();
    });
    files.catch((error: unknown) => failed.abort(error));
  });

  // The parser stalls behind a file that has failed, so each wait for it also ends with the signal.
  const signal = AbortSignal.any([exchange.signal, failed.signal]);
  try {
    for await (const chunk of bodyOf(exchange, signal)) {
      await unlessAborted(write(parser, chunk), signal);
      await unlessAborted(earlierFiles, signal);
    }
    await unlessAborted(new Promise((resolve) => parser.end(resolve)), signal);
    await unlessAborted(files, failed.signal);
  } finally {
    isOver = true;
    current?.destroy(notForm());
    parser.destroy();
    // Wait for a file that is being published, so that its result is reported.
    await files.catch(() => {});
  }
}

function quotaError(): MtError {
  return new MtError('TOO_LARGE', 'This link has no room for the file', 'Ask its sender for a new one.');
}

function notForm(): MtError {
  return new PublicError('INVALID_ARGUMENT', 'The form did not arrive whole', 'Send it again.');
}
