// How the page treats a file, by its extension. The tables are allow-lists, so an unknown type is neither rendered nor
// opened. Runs in Node and in browsers.
export type PreviewKind = 'image' | 'audio' | 'video' | 'pdf' | 'docx' | 'xlsx' | 'markdown' | 'csv' | 'text' | 'none';

/** The Content-Security-Policy of members' content: no scripts, and an origin of its own. */
export const PREVIEW_SANDBOX =
  "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'";

const MEDIA_TYPES = new Map([
  ...['png', 'jpeg', 'gif', 'webp', 'avif', 'bmp', 'heic', 'heif', 'tiff'].map((end) => [end, `image/${end}`] as const),
  ...['wav', 'flac', 'ogg', 'aac'].map((end) => [end, `audio/${end}`] as const),
  ...Object.entries({ jpg: 'image/jpeg', jfif: 'image/jpeg', tif: 'image/tiff', svg: 'image/svg+xml' }),
  ...Object.entries({ mp3: 'audio/mpeg', m4a: 'audio/mp4', opus: 'audio/ogg' }),
  ...Object.entries({ mp4: 'video/mp4', m4v: 'video/mp4', mov: 'video/mp4', webm: 'video/webm', ogv: 'video/ogg' }),
]);
const OFFICE = 'application/vnd.openxmlformats-officedocument';
const OPEN_DOCUMENT = 'application/vnd.oasis.opendocument';
/** Media types for attachments only, never for previews. A browser runs none of them in a page's origin. */
const OTHER_TYPES = new Map(
  Object.entries({
    txt: 'text/plain',
    log: 'text/plain',
    md: 'text/markdown',
    csv: 'text/csv',
    tsv: 'text/tab-separated-values',
    json: 'application/json',
    rtf: 'application/rtf',
    epub: 'application/epub+zip',
    zip: 'application/zip',
    pdf: 'application/pdf',
    doc: 'application/msword',
    xls: 'application/vnd.ms-excel',
    ppt: 'application/vnd.ms-powerpoint',
    docx: `${OFFICE}.wordprocessingml.document`,
    xlsx: `${OFFICE}.spreadsheetml.sheet`,
    pptx: `${OFFICE}.presentationml.presentation`,
    odp: `${OPEN_DOCUMENT}.presentation`,
    odt: `${OPEN_DOCUMENT}.text`,
    ods: `${OPEN_DOCUMENT}.spreadsheet`,
    odg: `${OPEN_DOCUMENT}.graphics`,
    psd: 'image/vnd.adobe.photoshop',
    dwg: 'image/vnd.dwg',
    mkv: 'video/x-matroska',
    avi: 'video/x-msvideo',
  }),
);

const DOCUMENT_KINDS = new Map<string, PreviewKind>(
  Object.entries({
    pdf: 'pdf',
    docx: 'docx',
    xlsx: 'xlsx',
    md: 'markdown',
    markdown: 'markdown',
    csv: 'csv',
    tsv: 'csv',
    txt: 'text',
    log: 'text',
    json: 'text',
  } as const),
);

function extensionOf(path: string): string {
  return /\.([^./\\]+)$/.exec(path)?.[1]?.toLowerCase() ?? '';
}

/**
 * Returns a preview's media type. Anything but pictures, audio and video is plain text, including HTML and PDF, whose
 * scripts a browser would run.
 */
export function previewMediaTypeOf(path: string): string {
  return MEDIA_TYPES.get(extensionOf(path)) ?? 'text/plain; charset=utf-8';
}

/** Returns an attachment's media type, by which apps choose an icon and a viewer. */
export function attachmentMediaTypeOf(path: string): string {
  const extension = extensionOf(path);
  return MEDIA_TYPES.get(extension) ?? OTHER_TYPES.get(extension) ?? 'application/octet-stream';
}

/** Returns how the viewer shows a file. An unknown type is tried as text. */
export function previewKindOf(path: string): PreviewKind {
  const extension = extensionOf(path);
  const kind = DOCUMENT_KINDS.get(extension) ?? (MEDIA_TYPES.get(extension)?.split('/')[0] as PreviewKind | undefined);
  return kind ?? (OTHER_TYPES.has(extension) ? 'none' : 'text');
}

/** Reports whether the viewer supports the file's extension. */
export function isViewable(path: string): boolean {
  return DOCUMENT_KINDS.has(extensionOf(path)) || MEDIA_TYPES.has(extensionOf(path));
}

/**
 * Reports whether the file's type is safe to open in its default app. SVG is not, since a browser would run its
 * scripts.
 */
export function isOpenable(path: string): boolean {
  const extension = extensionOf(path);
  return extension !== 'svg' && (MEDIA_TYPES.has(extension) || OTHER_TYPES.has(extension));
}

/**
 * Reports whether a file looks executable by its first bytes, which some desktops use to choose the app. A text may
 * begin with `MZ`, but has no NUL.
 * @param head the first bytes, as Latin-1.
 */
export function beginsLikeProgram(head: string): boolean {
  const isBinary = head.startsWith('\x7fELF') || (head.startsWith('MZ') && head.includes('\0'));
  return isBinary || /^#!|\[Desktop Entry\]|<(!doctype html|html|script|svg)/i.test(head);
}
