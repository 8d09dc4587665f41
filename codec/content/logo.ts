// The firm's logo, which the pages of links show. It is sent and stored in Base64. SVG is refused, since it can contain
// scripts. The page imports this file, so it uses no schema library.

/** Trackers keep the logo in memory, and it must fit in one request of the page. */
export const LOGO_BYTES_MAX = 150 * 1024;
export const LOGO_LENGTH_MAX = (LOGO_BYTES_MAX / 3) * 4;
export const LOGO_TOO_LARGE = `A logo has at most ${LOGO_BYTES_MAX / 1024} KB`;

/** Returns the media type by the first bytes: PNG's signature and header chunk, or JPEG's start marker. */
export function logoTypeOf(base64: string): 'image/png' | 'image/jpeg' | null {
  if (base64.startsWith('iVBORw0KGgoAAAANSUhEU')) return 'image/png';
  return base64.startsWith('/9j/') ? 'image/jpeg' : null;
}

/** Why the image is refused, or null. The trackers apply this to log entries, so it must never get stricter. */
export function logoProblem(base64: string): string | null {
  if (base64.length > LOGO_LENGTH_MAX) return LOGO_TOO_LARGE;
  const isBase64 = base64.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(base64);
  return isBase64 && logoTypeOf(base64) !== null ? null : 'A logo must be a PNG or JPEG image';
}

/** As `logoProblem`, for an image that an operator has just chosen: it must also be complete. */
export function newLogoProblem(base64: string): string | null {
  const problem = logoProblem(base64);
  if (problem !== null) return problem;
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  const isComplete = logoTypeOf(base64) === 'image/png' ? isCompletePng(bytes) : isCompleteJpeg(bytes);
  return isComplete ? null : 'This image is incomplete or damaged';
}

/** Follows the chunks to IEND. Each has a length, a type, its data and a checksum. */
function isCompletePng(bytes: Uint8Array): boolean {
  const view = new DataView(bytes.buffer);
  for (let at = 8; at + 12 <= bytes.length; at += 12 + view.getUint32(at))
    if (String.fromCharCode(...bytes.subarray(at + 4, at + 8)) === 'IEND') return true;
  return false;
}

/** Looks for the end marker behind the start of the scan. An earlier segment may have a thumbnail with its own. */
function isCompleteJpeg(bytes: Uint8Array): boolean {
  const view = new DataView(bytes.buffer);
  for (let at = 2; at + 4 <= bytes.length; at += bytes[at + 1] === 0xff ? 1 : 2 + view.getUint16(at + 2)) {
    if (view.getUint16(at) === 0xffda)
      return bytes.some((byte, index) => index > at && byte === 0xff && bytes[index + 1] === 0xd9);
  }
  return false;
}
