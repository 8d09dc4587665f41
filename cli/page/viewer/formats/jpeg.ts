// Detects a truncated JPEG file, which a browser shows in part without an error. Markers: ITU-T T.81, annex B.

const START_OF_IMAGE = 0xd8;
const END_OF_IMAGE = 0xd9;
const START_OF_SCAN = 0xda;
const HUFFMAN_TABLES = 0xc4;
const RESTART_INTERVAL = 0xdd;
const BASELINE = 0xc0;
const EXTENDED = 0xc1;
const PROGRESSIVE = 0xc2;
const BETWEEN_SCANS = [HUFFMAN_TABLES, START_OF_SCAN, RESTART_INTERVAL];
/** An interrupted copy may be filled with zeros, which are valid codes. */
const FILLER_BYTES_MIN = 1_024;

/**
 * How a JPEG file ends. `unmarked`: only the end marker is missing, as some cameras write it. `unsure`: the end of the
 * last scan may be missing too.
 */
export type JpegEnd = 'whole' | 'unmarked' | 'unsure' | 'truncated';

/**
 * Classifies a JPEG file's end. It follows the segments, so that neither an embedded thumbnail's end nor trailing data
 * misleads it.
 */
export function jpegEndOf(bytes: Uint8Array): JpegEnd {
  if (bytes[0] !== 0xff || bytes[1] !== START_OF_IMAGE) return 'whole';

  /** The last segment of each marker. */
  const segments = new Map<number, Uint8Array>();
  const tables = new Map<number, Uint8Array>();
  let scanAt = 0;
  let coefficientCount = 0;
  for (let at = bytes.indexOf(0xff, 2); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
    const marker = bytes[at + 1] ?? 0;
    if (marker === END_OF_IMAGE) return 'whole';
    if (isInScan(marker)) continue;

    const end = at + 2 + u16(bytes, at + 2);
    const segment = bytes.subarray(at + 4, end);
    segments.set(marker, segment);
    if (marker === HUFFMAN_TABLES) readTables(segment, tables);
    if (marker === START_OF_SCAN) {
      const [first = 0, last = 0, precision = 0] = segment.subarray(-3);
      if (precision % 16 === 0) coefficientCount += (segment[0] ?? 0) * (last - first + 1);
      scanAt = end;
    }
    at = end - 1;
  }

  // There is no end marker, so check whether the picture's data is complete.
  const sequential = segments.get(BASELINE) ?? segments.get(EXTENDED);
  const componentCount = (sequential ?? segments.get(PROGRESSIVE))?.[5] ?? 1;
  const scan = segments.get(START_OF_SCAN);
  if (!scan || scanAt >= bytes.length) return 'truncated';
  if (!sequential || scan[0] !== componentCount || tables.size === 0)
    return coefficientCount < 64 * componentCount ? 'truncated' : 'unsure';

  const interval = segments.has(RESTART_INTERVAL) ? u16(segments.get(RESTART_INTERVAL)!, 0) : 0;
  if (!hasEveryBlock(new ScanBits(bytes.subarray(scanAt)), { frame: sequential, scan, tables, interval }))
    return 'truncated';
  return bytes.subarray(-FILLER_BYTES_MIN).some(Boolean) ? 'unmarked' : 'unsure';
}

/**
 * Reads a segment's Huffman tables. Each is: class and id | the number of codes of each length (16) | their symbols.
 */
function readTables(segment: Uint8Array, tables: Map<number, Uint8Array>): void {
  for (let at = 0; at < segment.length; at += segment.subarray(at + 1, at + 17).reduce((sum, count) => sum + count, 17))
    tables.set(segment[at]!, segment.subarray(at + 1));
}

interface Headers {
  readonly frame: Uint8Array;
  readonly scan: Uint8Array;
  readonly tables: ReadonlyMap<number, Uint8Array>;
  /** The units between two restart markers; 0 without such markers. */
  readonly interval: number;
}

/**
 * Reports whether a sequential scan of all components has every block. It reads the codes without computing pixels
 * (annex F.2.2).
 */
function hasEveryBlock(bits: ScanBits, { frame, scan, tables, interval }: Headers): boolean {
  const components = Array.from({ length: scan[0]! }, (_, at) => {
    const sampling = scan[0] === 1 ? 0x11 : frame[7 + 3 * at]!;
    const ids = scan[2 + 2 * at]!;
    return {
      across: sampling >> 4 || 1,
      down: sampling & 15 || 1,
      dc: tables.get(ids >> 4),
      ac: tables.get(16 + (ids & 15)),
    };
  });

  const unitsIn = (pixels: number, side: 'across' | 'down') =>
    Math.ceil(pixels / 8 / Math.max(...components.map((component) => component[side])));
  const unitCount = unitsIn(u16(frame, 1), 'down') * unitsIn(u16(frame, 3), 'across');

  for (let unit = 0; unit < unitCount && !bits.hasFailed; unit++) {
    if (interval > 0 && unit % interval === 0) bits.align();
    for (const { across, down, dc, ac } of components) {
      if (!dc || !ac) return false;
      for (let block = 0; block < across * down; block++) {
        bits.coefficient(dc);
        for (let count = 1; count < 64; ) {
          const symbol = bits.coefficient(ac);
          count += symbol === 0 ? 64 : (symbol >> 4) + 1;
        }
      }
    }
  }
  return !bits.hasFailed;
}

class ScanBits {
  /** The bytes have ended, or had an unknown code. */
  hasFailed = false;
  readonly #bytes: Uint8Array;
  #at = 0;
  #byte = 0;
  #bitsLeft = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  align(): void {
    this.#bitsLeft = 0;
  }

  /** Returns the next bit, skipping restart markers and the zero after each 0xff. */
  #next(): number {
    if (this.#bitsLeft === 0) {
      const bytes = this.#bytes;
      while (bytes[this.#at] === 0xff && bytes[this.#at + 1]) this.#at += bytes[this.#at + 1] === 0xff ? 1 : 2;
      this.hasFailed ||= this.#at >= bytes.length;
      this.#byte = bytes[this.#at] ?? 0;
      this.#at += this.#byte === 0xff ? 2 : 1;
      this.#bitsLeft = 8;
    }
    return (this.#byte >> --this.#bitsLeft) & 1;
  }

  /** Skips a code and the value after it. @returns its symbol: the zeros before the value, and the value's bits. */
  coefficient(table: Uint8Array): number {
    for (let length = 0, code = 0, first = 16; length < 16; length++) {
      code = 2 * code + this.#next();
      if (code < table[length]!) {
        const symbol = table[first + code] ?? 0;
        for (let left = symbol & 15; left > 0; left--) this.#next();
        return symbol;
      }
      code -= table[length]!;
      first += table[length]!;
    }
    this.hasFailed = true;
    return 0;
  }
}

function u16(bytes: Uint8Array, at: number): number {
  return (bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0);
}

/**
 * Whether a file's last bytes could be from within its scans. Those of a whole picture, or of a video after it, have
 * other markers.
 */
export function mayEndInScan(tail: Uint8Array): boolean {
  const markers = tail.filter((_, at) => tail[at - 1] === 0xff);
  return markers.every((marker) => isInScan(marker) || BETWEEN_SCANS.includes(marker));
}

/** Reports whether this byte may follow 0xff inside a scan: a stuffed zero, a fill byte, or a restart marker. */
function isInScan(marker: number): boolean {
  return marker === 0 || marker === 0xff || (marker >= 0xd0 && marker <= 0xd7);
}
