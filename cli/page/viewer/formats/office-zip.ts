// Unpacks an office file within limits, and packs it again without compression. Sizes are counted while inflating, and
// never taken from a header. docx-preview gets only the new archive, so it cannot find anything in it that was not
// counted. Layouts: PKWARE's APPNOTE 4.3.

/** An office file's unpacked parts, by their names in the archive. */
export type Parts = Map<string, Uint8Array>;

/** An unpacked docx or xlsx file. */
export interface OfficeFile {
  readonly kind: 'docx' | 'xlsx';
  readonly parts: Parts;
}

/** The message for each reason why an office file has no preview. */
export const REFUSALS = {
  damaged: 'This file is damaged, so it has no preview',
  locked: 'This file has a password or is in an older format, so it has no preview',
  misnamed: 'This file’s format does not match its name, so it has no preview',
  compression: 'This file is compressed in a way that the viewer cannot read',
  browser: 'This browser is too old to show office files. Update it, or download the file',
  bytes: 'This file is too large to show once it is unpacked',
  cells: 'This workbook is too large to show: it spans too many cells',
} as const;

/** The messages from the frame that shows an `OfficeFile` to the page. */
export type FrameMessage = 'ready' | 'shown' | 'failed' | 'escape' | keyof typeof REFUSALS;

/** The error for an office file that cannot be previewed. Its message is shown to the user. */
export class OfficeRefusal extends Error {
  readonly reason: keyof typeof REFUSALS;

  constructor(reason: keyof typeof REFUSALS) {
    super(REFUSALS[reason]);
    this.reason = reason;
  }
}

const MIB = 2 ** 20;
const UNPACKED_BYTES_MAX = 128 * MIB;
/** The limits on XML. A document's is rendered whole, at about 20 KiB a page; a workbook's is only parsed. */
const XML_BYTES_MAX = { docx: 12 * MIB, xlsx: 48 * MIB };
const PARTS_MAX = 5_000;
/** A browser inflates all that it is given at once, to up to 1,032 times the size. */
const INFLATE_STEP_BYTES = 8 * 1024;

const SIGNATURES = { local: 0x04034b50, central: 0x02014b50, end: 0x06054b50, locator64: 0x07064b50 };
/** The signature of Microsoft's older container, which also holds every file that has a password. */
const COMPOUND_FILE = 0xe011cfd0;
/**
 * The first bytes that XML can have: `<`, white space, or a byte order mark. A part's name does not determine its use.
 */
const XML_STARTS = [0x3c, 0x20, 0x09, 0x0a, 0x0d, 0xef, 0xff, 0xfe];

interface PackedPart {
  readonly name: Uint8Array;
  readonly bytes: Uint8Array;
  readonly isDeflated: boolean;
}

/** Unpacks an office file within the size limits. @throws OfficeRefusal */
export async function unpackOffice(file: Uint8Array, kind: OfficeFile['kind']): Promise<Parts> {
  if (typeof DecompressionStream === 'undefined') throw new OfficeRefusal('browser');
  const signature = file.length < 4 ? SIGNATURES.local : viewOf(file).getUint32(0, true);
  if (signature === COMPOUND_FILE) throw new OfficeRefusal('locked');
  const parts: Parts = new Map();
  let totalBytes = 0;
  let xmlBytes = 0;
  try {
    for (const { name, bytes, isDeflated } of packedPartsOf(file)) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of isDeflated ? inflated(bytes) : [bytes]) {
        chunks.push(chunk);
        totalBytes += chunk.length;
        if (isXml(chunks[0]!)) xmlBytes += chunk.length;
        if (totalBytes > UNPACKED_BYTES_MAX || xmlBytes > XML_BYTES_MAX[kind]) throw new OfficeRefusal('bytes');
      }
      parts.set(new TextDecoder().decode(name).replaceAll('\\', '/').replace(/^\//, ''), joined(chunks));
    }
  } catch (error) {
    if (error instanceof OfficeRefusal) throw error;
    throw new OfficeRefusal(signature === SIGNATURES.local ? 'damaged' : 'misnamed');
  }
  return parts;
}

/** Reports whether the bytes may be XML. JPEG, which also begins with 0xff, is excluded. */
export function isXml(bytes: Uint8Array): boolean {
  return XML_STARTS.includes(bytes[0]!) && bytes[1] !== 0xd8;
}

function* packedPartsOf(file: Uint8Array): Generator<PackedPart> {
  const view = viewOf(file);
  const u16 = (at: number) => view.getUint16(at, true);
  const u32 = (at: number) => view.getUint32(at, true);
  const u64 = (at: number) => Number(view.getBigUint64(at, true));

  // The end record has 22 bytes, and a comment may follow it.
  let end = file.length - 22;
  while (u32(end) !== SIGNATURES.end) end--;
  const end64 = end >= 20 && u32(end - 20) === SIGNATURES.locator64 ? u64(end - 12) : null;
  const count = end64 === null ? u16(end + 10) : u64(end64 + 32);
  if (count > PARTS_MAX) throw new OfficeRefusal('bytes');

  for (let at = end64 === null ? u32(end + 16) : u64(end64 + 48), left = count; left > 0; left--) {
    const method = u16(at + 10);
    if (u32(at) !== SIGNATURES.central) throw new OfficeRefusal('damaged');
    if (u16(at + 8) & 1) throw new OfficeRefusal('locked');
    if (![0, 8].includes(method)) throw new OfficeRefusal('compression');

    const extras = at + 46 + u16(at + 28);
    const extrasEnd = extras + u16(at + 30);
    // ZIP64: a field that is all ones has its value in the extra field 1, in this order.
    let wide = extras;
    while (wide < extrasEnd && u16(wide) !== 1) wide += 4 + u16(wide + 2);
    let wideCount = 0;
    const [, size, local] = [24, 20, 42].map((field) =>
      u32(at + field) === 0xffffffff ? u64(wide + 4 + 8 * wideCount++) : u32(at + field),
    ) as [number, number, number];

    const first = local + 30 + u16(local + 26) + u16(local + 28);
    const bytes = file.subarray(first, first + size);
    yield { name: file.subarray(at + 46, extras), bytes, isDeflated: method === 8 && size > 0 };
    at = extrasEnd + u16(at + 32);
  }
}

async function* inflated(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  let at = 0;
  const steps = new ReadableStream<Uint8Array<ArrayBuffer>>({
    pull(controller) {
      if (at >= bytes.length) return controller.close();
      controller.enqueue(bytes.slice(at, at + INFLATE_STEP_BYTES));
      at += INFLATE_STEP_BYTES;
    },
  });
  const reader = steps.pipeThrough(new DecompressionStream('deflate-raw')).getReader();
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) yield read.value;
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** Packs parts as an uncompressed ZIP, without the dates and checksums that docx-preview does not read. */
export function storedZipOf(parts: Parts): Uint8Array {
  const [locals, centrals]: [Uint8Array[], Uint8Array[]] = [[], []];
  let offset = 0;
  let directorySize = 0;
  for (const [path, bytes] of parts) {
    const name = new TextEncoder().encode(path);
    const size = bytes.length;
    locals.push(recordOf(30, { 0: SIGNATURES.local, 18: size, 22: size, 26: name.length }), name, bytes);
    centrals.push(recordOf(46, { 0: SIGNATURES.central, 20: size, 24: size, 28: name.length, 42: offset }), name);
    offset += 30 + name.length + size;
    directorySize += 46 + name.length;
  }
  const end = recordOf(22, { 0: SIGNATURES.end, 8: parts.size * 0x10001, 12: directorySize, 16: offset });
  return joined([...locals, ...centrals, end]);
}

/** Builds a ZIP record. @param fields 32-bit values, by offset. */
function recordOf(length: number, fields: Readonly<Record<number, number>>): Uint8Array {
  const record = new Uint8Array(length);
  for (const [at, value] of Object.entries(fields)) viewOf(record).setUint32(Number(at), value, true);
  return record;
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
