// Loads a picture outside the document. A browser then reads only its header, so one that is too large is refused
// before it is decoded.
import { isHeic, THUMBNAIL_SOURCE_BYTES_MAX, THUMBNAIL_TYPE } from '../../../codec/http/pictures.ts';
import { formatSize } from '../../render/numbers.ts';
import { isTooLarge } from './formats/pixels.ts';
import { hasSecondPage, isTiff } from './formats/tiff.ts';
import { noPreview, readBytes, type ViewedFile } from './source.tsx';

/** How often a loading picture's size is polled, because no event reports that the header has arrived. */
const HEADER_POLL_MS = 100;
/** The length of a file's start that includes a PNG's width and height. */
const HEAD_BYTES = 24;

export interface LoadedPicture {
  readonly image: HTMLImageElement;
  /** A note on what the shown picture lacks compared with the file. */
  readonly remark: string | null;
}

/** Loads a picture, or the server's converted copy if the browser cannot read it. @throws RequestError */
export async function loadPicture(file: ViewedFile, signal: AbortSignal): Promise<LoadedPicture> {
  if (file.size === 0) throw noPreview('This file is empty');
  const url = await file.locate();
  const read = (first: number, length: number) => readBytes(url, length, signal, first);
  const [image, hasPages] = await Promise.all([
    loadImage(file, url, signal),
    /\.tiff?$/i.test(file.path) && hasSecondPage(read).catch(() => false),
  ]);
  const remarks = [
    hasPages && 'Only the first page is shown.',
    !image && 'This is a converted copy. Download the file for full quality.',
  ];
  // The browser does not report whether the connection failed, but another read reveals it.
  return {
    image: image ?? (await loadCopy(file, await read(0, HEAD_BYTES), signal)),
    remark: remarks.filter(Boolean).join(' ') || null,
  };
}

/**
 * Loads `src` into a detached image.
 * @returns null if the browser cannot read it.
 * @throws RequestError if it has too many pixels.
 */
async function loadImage(file: ViewedFile, src: string, signal: AbortSignal): Promise<HTMLImageElement | null> {
  signal.throwIfAborted();
  const image = Object.assign(new Image(), { alt: `Preview of ${file.path}`, draggable: false });
  const isRefused = () => !isVectorImage(file) && isTooLarge(image);
  let poll: ReturnType<typeof setInterval> | undefined;
  const isLoaded = await new Promise<boolean>((resolve) => {
    poll = setInterval(() => (signal.aborted || isRefused()) && resolve(false), HEADER_POLL_MS);
    Object.assign(image, { onload: () => resolve(true), onerror: () => resolve(false), src });
  });
  clearInterval(poll);
  if (isLoaded && !isRefused()) return image;
  const problem = isRefused() && tooLarge(image);
  image.removeAttribute('src');
  if (problem) throw problem;
  return null;
}

/**
 * Loads the server's converted copy of a picture that the browser cannot read.
 * @throws RequestError with the reason why there is no copy.
 */
async function loadCopy(file: ViewedFile, head: Uint8Array, signal: AbortSignal): Promise<HTMLImageElement> {
  const format = isHeic(head) ? 'HEIC' : isTiff(head) ? 'TIFF' : null;
  if (format === null) throw unreadable(head);
  const lack = `This browser cannot show this ${format} picture`;
  if (file.size > THUMBNAIL_SOURCE_BYTES_MAX)
    throw noPreview(`${lack}, and only files of up to ${formatSize(THUMBNAIL_SOURCE_BYTES_MAX)} are converted`);
  if (!file.convert) throw noPreview(`${lack}, and only synced files are converted`);
  const { image, has_heic_decoder } = await file.convert(signal);
  const copy = image && (await loadImage(file, `data:${THUMBNAIL_TYPE};base64,${image}`, signal));
  if (copy) return copy;
  if (format === 'TIFF' || has_heic_decoder) throw noPreview(`${lack}, and it could not be converted`);
  throw noPreview(
    `${lack}. Download it, or have heif-convert (package libheif-examples) installed on the computer that serves this page`,
  );
}

function unreadable(head: Uint8Array): Error {
  if (head.length === HEAD_BYTES && String.fromCharCode(...head.subarray(12, 16)) === 'IHDR') {
    const view = new DataView(head.buffer, head.byteOffset);
    const size = { naturalWidth: view.getUint32(16), naturalHeight: view.getUint32(20) };
    if (isTooLarge(size)) return tooLarge(size);
  }
  return noPreview('This browser cannot read this picture. Download it to try another program');
}

function tooLarge({ naturalWidth, naturalHeight }: Parameters<typeof isTooLarge>[0]): Error {
  const size = [naturalWidth, naturalHeight].map((side) => side.toLocaleString('en')).join(' × ');
  return noPreview(`This picture is too large to show: ${size} pixels`);
}

/** Reports whether the file is a vector image, which has no pixel size and scales freely. */
export function isVectorImage({ path }: ViewedFile): boolean {
  return /\.svg$/i.test(path);
}
