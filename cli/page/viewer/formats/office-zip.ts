// Unpacks an office file within limits. fflate writes no more than the size that a part's header declares, so those
// sizes bound the memory. They do not bound the time, so this runs in the frame, which has a deadline.
import { type UnzipFileInfo, unzipSync, zipSync } from 'fflate';

/** An office file's unpacked parts, by their names in the archive. */
export type Parts = Map<string, Uint8Array>;

/** A docx or xlsx file. */
export interface OfficeFile {
  readonly kind: 'docx' | 'xlsx';
  readonly bytes: Uint8Array;
}

/** The message for each reason why an office file has no preview. */
export const REFUSALS = {
  damaged: 'This file is damaged, so it has no preview',
  locked: 'This file has a password or is in an older format, so it has no preview',
  misnamed: 'This file’s format does not match its name, so it has no preview',
  compression: 'This file is compressed in a way that the viewer cannot read',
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
/** The ZIP methods "stored" and "deflated". */
const COMPRESSIONS = [0, 8];

const ZIP_START = [0x50, 0x4b];
/** The start of Microsoft's older container, which also holds every file that has a password. */
const COMPOUND_FILE_START = [0xd0, 0xcf, 0x11, 0xe0];
/**
 * The first bytes that XML can have: `<`, white space, or a byte order mark. A part's name does not determine its use.
 */
const XML_STARTS = [0x3c, 0x20, 0x09, 0x0a, 0x0d, 0xef, 0xff, 0xfe];

/** Unpacks an office file within the size limits. @throws OfficeRefusal */
export function unpackOffice({ kind, bytes }: OfficeFile): Parts {
  const startsWith = (start: readonly number[]): boolean => start.every((byte, at) => byte === (bytes[at] ?? byte));
  if (startsWith(COMPOUND_FILE_START)) throw new OfficeRefusal('locked');

  let partCount = 0;
  let totalBytes = 0;
  const admit = ({ compression, size, originalSize }: UnzipFileInfo): boolean => {
    if (!COMPRESSIONS.includes(compression)) throw new OfficeRefusal('compression');
    totalBytes += Math.max(size, originalSize);
    if (++partCount > PARTS_MAX || totalBytes > UNPACKED_BYTES_MAX) throw new OfficeRefusal('bytes');
    return true;
  };
  let entries: [string, Uint8Array][];
  try {
    entries = Object.entries(unzipSync(bytes, { filter: admit }));
  } catch (error) {
    if (error instanceof OfficeRefusal) throw error;
    throw new OfficeRefusal(startsWith(ZIP_START) ? 'damaged' : 'misnamed');
  }

  const xmlBytes = entries.reduce((sum, [, part]) => sum + (isXml(part) ? part.length : 0), 0);
  if (xmlBytes > XML_BYTES_MAX[kind]) throw new OfficeRefusal('bytes');
  return new Map(entries.map(([name, part]) => [name.replaceAll('\\', '/').replace(/^\//, ''), part]));
}

/** Reports whether the bytes may be XML. JPEG, which also begins with 0xff, is excluded. */
export function isXml(bytes: Uint8Array): boolean {
  return XML_STARTS.includes(bytes[0]!) && bytes[1] !== 0xd8;
}

/** Packs parts without compression. docx-preview gets only this archive, so it finds nothing that was not counted. */
export function storedZipOf(parts: Parts): Uint8Array {
  return zipSync(Object.fromEntries(parts), { level: 0 });
}
