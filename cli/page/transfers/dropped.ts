// Reads the files and directories that were dropped on a page, or picked.
import { APPLE_DOUBLE_MAGIC, isAppleDouble, osMetadataVerdict } from '../../../codec/os-metadata.ts';
import { RequestError } from '../api/server.ts';
import type { Item, Skip } from './queue.ts';

/** A file or an empty directory. Its path begins with the name of what was dropped. */
export interface DroppedItem extends Item {
  readonly content: File | 'directory' | 'unreadable';
}

/** The error for a chosen file that the browser cannot read. */
export const UNREADABLE = {
  code: 'UNREADABLE',
  message: 'The browser cannot read it, or it has changed since it was chosen',
  suggestion: 'Choose it again. If that fails, choose a copy from a folder with a short path, such as the desktop.',
};

/** The outcome for a file manager's metadata file, which is not uploaded. */
export const OS_METADATA: Skip = { skipped: 'This is a file manager’s system file.' };

/** Reports whether the item is a file manager's metadata file. Folders ignore such files by default. */
export async function isOsMetadata({ path, content }: DroppedItem): Promise<boolean> {
  if (!(content instanceof File)) return false;
  const verdict = osMetadataVerdict(path, false);
  if (verdict !== 'if-apple-double') return verdict === 'yes';
  const head = await content
    .slice(0, APPLE_DOUBLE_MAGIC.length)
    .arrayBuffer()
    .catch(() => new ArrayBuffer(0));
  return isAppleDouble(new Uint8Array(head));
}

/** Converts the files of a file or directory picker to items for upload. */
export function readPicked(files: Iterable<File>): Promise<DroppedItem[]> {
  return markUnreadable([...files].map((file) => itemOf(file.webkitRelativePath || file.name, file)));
}

/** Lists the items of a drag-and-drop, descending into directories. */
export async function readDropped({ items }: DataTransfer): Promise<DroppedItem[]> {
  // All are taken first, since the browser invalidates them after this event.
  const taken = [...items].flatMap((item) => item.webkitGetAsEntry() ?? item.getAsFile() ?? []);
  const read = taken.map((source) =>
    source instanceof File ? itemOf(source.name, source) : itemsIn(source, source.name),
  );
  return await markUnreadable((await Promise.all(read)).flat());
}

export function hasFiles({ dataTransfer }: DragEvent): boolean {
  return dataTransfer?.types.includes('Files') ?? false;
}

/** Prevents the browser's default for an unhandled drop, which is to leave the page and show the file. */
export function keepPageOnDrop(): void {
  for (const type of ['dragover', 'drop'] as const) {
    addEventListener(type, (event) => hasFiles(event) && event.preventDefault());
  }
}

/**
 * Checks that a file is still readable, since a browser reports an unreadable upload as a broken connection.
 * @throws RequestError
 */
export async function requireReadable(file: File): Promise<void> {
  try {
    await file.slice(0, 1).arrayBuffer();
  } catch {
    throw new RequestError(UNREADABLE);
  }
}

/** Returns 16 random hex digits. */
export function randomId(): string {
  return [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

/**
 * Distinguishes empty files from those that the browser cannot open. Chromium gives both the size 0, as for a path of
 * over 260 characters on Windows. An upload reads nothing of such a file, and so would succeed.
 */
async function markUnreadable(items: readonly DroppedItem[]): Promise<DroppedItem[]> {
  const marked: DroppedItem[] = [];
  for (const item of items) {
    const { content } = item;
    const isUnreadable = content instanceof File && content.size === 0 && !(await readsAsEmpty(content));
    marked.push(isUnreadable ? { ...item, content: 'unreadable' } : item);
  }
  return marked;
}

/** Reads the file itself, because an empty slice is read without opening its file. */
function readsAsEmpty(file: File): Promise<boolean> {
  return file.arrayBuffer().then(
    ({ byteLength }) => byteLength === 0,
    () => false,
  );
}

function itemOf(path: string, content: DroppedItem['content']): DroppedItem {
  return { path: path.normalize(), size: typeof content === 'string' ? 0 : content.size, content };
}

async function itemsIn(entry: FileSystemEntry, path: string): Promise<DroppedItem[]> {
  try {
    if (entry.isFile) {
      const file = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject));
      return [itemOf(path, file)];
    }
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    const found: DroppedItem[][] = [];
    for (;;) {
      // readEntries returns 100 entries at a time, and an empty list at the end.
      const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
      if (some.length === 0) break;
      found.push(...(await Promise.all(some.map((child) => itemsIn(child, `${path}/${child.name}`)))));
    }
    const items = found.flat().sort((a, b) => (a.path < b.path ? -1 : 1));
    for (const item of items) if (!(await isOsMetadata(item))) return items;
    return [itemOf(path, 'directory'), ...items];
  } catch {
    return [itemOf(path, 'unreadable')];
  }
}
