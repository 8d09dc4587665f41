// Files from the visitors of an upload link: one with PUT, or several from a form that works without scripts.
import type { Readable } from 'node:stream';
import { Busboy } from '@fastify/busboy';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { write } from '../../../codec/http/send-file.ts';
import { decodeName } from '../../../codec/http/webdav.ts';
import { isValidFileName } from '../../../codec/ids.ts';
import { maskBidi } from '../../../codec/text/bidi.ts';
import type { RouteContext } from './context.ts';
import { PublicError } from './errors.ts';
import { bodyOf, contentLengthOf, type Exchange, requireWholeBody, whileAllowed } from './exchange.ts';
import { AT_ONCE, Slots, TIMES } from './limits.ts';
import type { Visit } from './link-visit.ts';
import { ignoreRulesOf } from './member-api.ts';

/** What a form adds to its files: boundaries and headers. */
const FORM_BYTES_MAX = 1024 * 1024;
/** A form is read no further after this many refused names. */
const REFUSED_NAMES_MAX = 100;

/** One file of a form. `refusal` null: it has arrived. */
interface Answer {
  readonly name: string;
  readonly refusal: MtError | null;
}

interface Arriving {
  readonly name: string;
  readonly sizeBytes: number | null;
  readonly mtimeMs?: number | undefined;
  readonly body: () => AsyncIterable<Buffer>;
  readonly signal: AbortSignal;
}

export class LinkUploads {
  readonly #context: RouteContext;
  readonly #slots = new Slots(AT_ONCE.linkUploads);
  /** By link: what its running uploads have announced or sent. Together they may not take more of the spool than the link has room. */
  readonly #claimed = new Map<string, number>();

  constructor(context: RouteContext) {
    this.#context = context;
  }

  async put(visit: Visit): Promise<void> {
    const { exchange, address } = visit;
    requireWholeBody(exchange);
    await this.#inSlot(visit, (signal) =>
      this.#receive(visit, {
        name: decodeName(address.rest),
        mtimeMs: mtimeOf(exchange),
        sizeBytes: contentLengthOf(exchange),
        body: () => bodyOf(exchange),
        signal,
      }),
    );
  }

  /** @returns an answer for each file that was read, and why any later ones were not. */
  async post(visit: Visit): Promise<{ files: Answer[]; error: unknown }> {
    const { exchange, link } = visit;
    const files: Answer[] = [];
    let refusedCount = 0;
    try {
      const sizeBytes = contentLengthOf(exchange);
      if (sizeBytes === null) throw notForm();
      if (sizeBytes > link.room!.bytes + FORM_BYTES_MAX) throw noRoom();
      this.#context.spool.requireRoom(sizeBytes);
      await this.#inSlot(visit, (signal) =>
        readForm(visit, async (name, body) => {
          const now = { ...visit, link: (await this.#context.links.open(visit.pass, { signal }))! };
          try {
            await this.#receive(now, { name, sizeBytes: null, body: () => body, signal });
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

  #inSlot({ exchange, pass, link }: Visit, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const check = (signal: AbortSignal) => this.#context.links.open(pass, { signal, timeoutMs: TIMES.recheckMs });
    return this.#slots.use(link.link_id, () => whileAllowed(exchange, check, work));
  }

  async #receive({ exchange, pass, link }: Visit, file: Arriving): Promise<void> {
    const { spool, client, peers, log } = this.#context;
    const { link_id, user_id: userId, group_id: groupId } = link;
    const { name, sizeBytes, mtimeMs, signal } = file;
    const room = link.room!;
    const path = link.path === '' ? name : `${link.path}/${name}`;
    if (!isPlainName(name) || ignoreRulesOf(room).ignoredBy(path, false) !== null) {
      throw new PublicError('INVALID_NAME', 'A file cannot have this name here', 'Rename it, and send it again.');
    }
    let claimedBytes = 0;
    const claim = (bytes: number): void => {
      const all = (this.#claimed.get(link_id) ?? 0) + bytes;
      if (bytes > 0 && all > room.bytes) throw noRoom();
      claimedBytes += bytes;
      if (all > 0) this.#claimed.set(link_id, all);
      else this.#claimed.delete(link_id);
    };
    async function* body(): AsyncGenerator<Buffer> {
      for await (const chunk of file.body()) {
        if (sizeBytes === null) claim(chunk.length);
        yield chunk;
      }
    }
    const publish = (manifest: Uint8Array<ArrayBuffer>) =>
      client.command('link_upload', {
        pass,
        name,
        manifest,
        address: peers.addresses.main,
        ...(mtimeMs !== undefined && { mtime_ms: mtimeMs }),
      });
    if (room.files === 0) throw noRoom();
    claim(sizeBytes ?? 0);
    const size = await spool
      .accept({ userId, groupId, path, sizeBytes, body, publish, signal })
      .finally(() => claim(-claimedBytes));
    log.info({ link: link_id, group: groupId, size, visitor: exchange.visitor }, 'a file arrived through a link');
  }
}

/** Not hidden, no path in any spelling, and nothing that disguises its type or that Windows would take for another name. */
function isPlainName(name: string): boolean {
  const isDisguised = maskBidi(name) !== name || /^[\s.\p{Cf}]|[\s.]$/u.test(name);
  return isValidFileName(name) && !name.includes(fileNameOfPath('/')) && !isDisguised;
}

/** ownCloud's header for a modification time, in Unix seconds. @throws MtError INVALID_ARGUMENT */
function mtimeOf({ request }: Exchange): number | undefined {
  const text = request.headers['x-oc-mtime'];
  if (text === undefined) return undefined;
  if (/^\d{1,11}(\.\d+)?$/.test(String(text))) return Math.round(Number(text) * 1_000);
  throw new PublicError('INVALID_ARGUMENT', 'X-OC-Mtime must be a number of seconds since 1970');
}

/**
 * Calls `onFile` for one file after the other. Its body throws unless the form goes on properly behind it. The parser would announce small
 * files as fast as they come, so the next chunk is read only when all files but the latest are done.
 */
async function readForm(
  { exchange }: Visit,
  onFile: (name: string, body: AsyncIterable<Buffer>) => Promise<void>,
): Promise<void> {
  const type = exchange.request.headers['content-type'] ?? '';
  if (!/^multipart\/form-data;/i.test(type)) throw notForm();
  const failed = Promise.withResolvers<never>();
  const limits = { fields: 0, headerPairs: 8, headerSize: 4_096 };
  let parser: InstanceType<typeof Busboy>;
  try {
    parser = new Busboy({ headers: { 'content-type': type }, preservePath: true, limits });
  } catch {
    throw notForm();
  }
  let current: Readable | undefined;
  let isOver = false;
  let files = Promise.resolve();
  let earlierFiles = files;
  parser.on('error', () => failed.reject(notForm()));
  parser.on('file', (_field, stream, name) => {
    stream.on('error', () => failed.reject(notForm()));
    earlierFiles = files;
    files = files.then(async () => {
      if (isOver) throw notForm();
      current = stream;
      // A form with no file chosen has one part without a name. HTML's form encoding escapes a quote in this way.
      if (name) await onFile(name.replaceAll('%22', '"').normalize(), stream);
      stream.resume();
    });
    files.catch(failed.reject);
  });
  const feed = async (): Promise<void> => {
    for await (const chunk of bodyOf(exchange)) {
      await write(parser, chunk);
      await earlierFiles;
    }
    await new Promise((resolve) => parser.end(resolve));
    await files;
  };
  try {
    await Promise.race([feed(), failed.promise]);
  } finally {
    isOver = true;
    current?.destroy(notForm());
    parser.destroy();
    // A file that is being published gets its answer.
    await files.catch(() => {});
  }
}

function noRoom(): MtError {
  return new MtError('TOO_LARGE', 'This link has no room for the file', 'Ask its sender for a new one.');
}

function notForm(): MtError {
  return new PublicError('INVALID_ARGUMENT', 'The form did not arrive whole', 'Send it again.');
}
