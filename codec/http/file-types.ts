// What the page does with a file, by its extension. Both lists allow, so an unknown type is neither rendered nor opened. Runs in Node and
// in browsers.
export type PreviewKind = 'image' | 'audio' | 'video' | 'pdf' | 'text';

/** The Content-Security-Policy of members' content: no scripts, and an origin of its own. */
export const PREVIEW_SANDBOX =
  "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'";

const MEDIA_TYPES = new Map([
  ...['png', 'jpeg', 'gif', 'webp', 'avif', 'bmp'].map((end) => [end, `image/${end}`] as const),
  ...['wav', 'flac', 'ogg', 'aac'].map((end) => [end, `audio/${end}`] as const),
  ...Object.entries({ jpg: 'image/jpeg', svg: 'image/svg+xml', pdf: 'application/pdf' }),
  ...Object.entries({ mp3: 'audio/mpeg', m4a: 'audio/mp4', opus: 'audio/ogg' }),
  ...Object.entries({ mp4: 'video/mp4', m4v: 'video/mp4', mov: 'video/mp4', webm: 'video/webm', ogv: 'video/ogg' }),
]);
const DOCUMENTS =
  'txt md csv tsv log json rtf doc docx xls xlsx ppt pptx odt ods odp odg epub heic tif tiff psd mkv avi zip dwg';

function extensionOf(path: string): string {
  return /\.([^./\\]+)$/.exec(path)?.[1]?.toLowerCase() ?? '';
}

/** Everything else is served as plain text, HTML included. */
export function mediaTypeOf(path: string): string {
  return MEDIA_TYPES.get(extensionOf(path)) ?? 'text/plain; charset=utf-8';
}

export function previewKindOf(path: string): PreviewKind {
  const [type] = mediaTypeOf(path).split('/');
  return type === 'application' ? 'pdf' : (type as PreviewKind);
}

/** A browser would run the scripts of an SVG file. */
export function isOpenable(path: string): boolean {
  const extension = extensionOf(path);
  return extension !== 'svg' && (MEDIA_TYPES.has(extension) || DOCUMENTS.split(' ').includes(extension));
}

/**
 * Some desktops choose the program by a file's first bytes. A text may begin with `MZ`, but has no NUL.
 * @param head those bytes, as Latin-1.
 */
export function beginsLikeProgram(head: string): boolean {
  const isBinary = head.startsWith('\x7fELF') || (head.startsWith('MZ') && head.includes('\0'));
  return isBinary || /^#!|\[Desktop Entry\]|<(!doctype html|html|script|svg)/i.test(head);
}
