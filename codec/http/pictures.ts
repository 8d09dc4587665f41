// Which files get a thumbnail, and which directories are shown as a grid. Runs in Node and in browsers, so both pages
// and links agree.

/** The largest picture that gets a thumbnail, since pictures are decoded from memory. */
export const THUMBNAIL_SOURCE_BYTES_MAX = 32 * 1024 * 1024;
export const THUMBNAIL_TYPE = 'image/webp';
/** The side of a square thumbnail: a third of a phone's width, in device pixels. */
export const THUMBNAIL_SIDE = 360;
/** The longer side of the uncropped copy that the viewer shows if the browser lacks the picture's format. */
export const LARGE_SIDE = 2_560;

const DECODED = /\.(jpe?g|jfif|png|webp|gif|tiff?|hei[cf])$/i;
/** The other formats of a camera roll, which get an icon instead of a thumbnail. */
const UNDECODED = /\.(avif|jxl|bmp|dng|cr[23]|nef|arw|raf|orf|rw2)$/i;
const VIDEO = /\.(mp4|m4v|mov|webm)$/i;
const GRID_PICTURES_MIN = 2;

/** Reports whether a file's type and size allow a thumbnail. */
export function mayHaveThumbnail({ path, size }: { path: string; size: number }): boolean {
  return DECODED.test(path) && size > 0 && size <= THUMBNAIL_SOURCE_BYTES_MAX;
}

/** Detects HEIC by the first 12 bytes, because phones give some HEIC files a JPEG's extension. */
export function isHeic(bytes: Uint8Array): boolean {
  return /^ftyp(hei[cxms]|hev[cx]|m[is]f1)/.test(String.fromCharCode(...bytes.subarray(4, 12)));
}

export function isPicture(path: string): boolean {
  return DECODED.test(path) || UNDECODED.test(path);
}

/**
 * Reports whether most entries are pictures. Videos do not count either way, since a camera roll has any number of
 * them.
 */
export function isMostlyPictures(entries: readonly { path: string; kind: string }[]): boolean {
  const counted = entries.filter(({ path }) => !VIDEO.test(path));
  const pictureCount = counted.filter(({ path, kind }) => kind === 'file' && isPicture(path)).length;
  return pictureCount >= GRID_PICTURES_MIN && 2 * pictureCount > counted.length;
}
