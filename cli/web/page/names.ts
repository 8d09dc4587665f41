// Names of files in subdirectories: `notes∕plan.txt`, with U+2215 for the slash (codec/group-path.ts).
const DIVISION_SLASH = '\u2215';

/** What it is called on a disk, without its subdirectory. */
export function lastNameOf(fileName: string): string {
  return fileName.slice(fileName.lastIndexOf(DIVISION_SLASH) + 1);
}

/** Words that people look for, in small letters, as they are in names. */
export function asInNames(typed: string): string {
  return typed.toLowerCase().replaceAll('/', DIVISION_SLASH);
}
