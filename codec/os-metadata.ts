// OS metadata: what file managers and file servers leave in a directory about that directory, such as `.DS_Store`. It
// is not the user's work, so it is not uploaded, and keeps no deleted directory alive.
import { leafName } from './group-path.ts';

/** The name of an AppleDouble file, as an ignore pattern. */
const APPLE_DOUBLE_PATTERN = '._*';
/** The first bytes of an AppleDouble file (RFC 1740, appendix B). */
export const APPLE_DOUBLE_MAGIC: readonly number[] = [0x00, 0x05, 0x16, 0x07];

export const OS_METADATA_FILES: readonly string[] = [
  '.DS_Store',
  APPLE_DOUBLE_PATTERN,
  'Icon\r',
  'Thumbs.db',
  'ehthumbs.db',
  'desktop.ini',
  'Desktop.ini',
];

/** The directories in which Synology, QNAP and Netatalk keep thumbnails and attributes of the files beside them. */
export const OS_METADATA_DIRECTORIES: readonly string[] = ['@eaDir', '.@__thumb', '.AppleDouble'];

/**
 * Judges an entry by its path, which has `/` between the names.
 * @returns `if-apple-double`: the file must also pass `isAppleDouble`, because a user may call one `._notes.txt`.
 */
export function osMetadataVerdict(path: string, isDirectory: boolean): 'yes' | 'no' | 'if-apple-double' {
  const directories = path.split('/').slice(0, isDirectory ? undefined : -1);
  if (directories.some((name) => OS_METADATA_DIRECTORIES.includes(name))) return 'yes';
  if (isDirectory) return 'no';

  const name = leafName(path);
  if (name.startsWith('._')) return 'if-apple-double';
  return OS_METADATA_FILES.includes(name) ? 'yes' : 'no';
}

/** Reports whether a file that begins with these bytes is an AppleDouble file. */
export function isAppleDouble(head: Uint8Array): boolean {
  return APPLE_DOUBLE_MAGIC.every((byte, index) => head[index] === byte);
}
