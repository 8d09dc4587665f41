// Reads dropped files and directories, and sends them to the page's server.
import { childOf } from '../../../render/paths.ts';
import { AnswerError, request } from '../api/server.ts';
import { choose } from '../widgets/question.tsx';
import { publish } from './publish.ts';
import type { Progress } from './underway.tsx';

/** One thing that was dropped: a file, or a folder with all files in it. */
export interface Dropped {
  readonly name: string;
  /** Paths begin with the name. */
  readonly files: readonly { readonly path: string; readonly content: File }[];
}

export interface DropTarget {
  readonly groupId: string;
  /** In the synced folder. null: there is none, so the file is shared by itself. */
  readonly directory: string | null;
}

export function readPicked(files: FileList): Dropped[] {
  return [...files].map((content) => ({ name: content.name, files: [{ path: content.name, content }] }));
}

export async function readDropped({ items }: DataTransfer): Promise<Dropped[]> {
  // All entries are taken first, since the browser invalidates them after this event.
  const entries = [...items].map((item) => item.webkitGetAsEntry()).filter((entry) => entry !== null);
  return Promise.all(entries.map(async (entry) => ({ name: entry.name, files: await filesIn(entry, entry.name) })));
}

async function filesIn(entry: FileSystemEntry, path: string): Promise<{ path: string; content: File }[]> {
  if (entry.isFile) {
    const content = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject));
    return [{ path, content }];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: { path: string; content: File }[] = [];
  for (;;) {
    // readEntries returns 100 entries at a time, and an empty list at the end.
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    if (some.length === 0) return found;
    for (const child of some) found.push(...(await filesIn(child, `${path}/${child.name}`)));
  }
}

/** The bytes per request: small enough to show progress, and to notice a closed tab soon. */
const STEP_BYTES = 16 * 2 ** 20;

/** @returns false: it would have replaced a file, and the user said no. @throws AnswerError */
export async function sendDropped(
  { groupId: group_id, directory }: DropTarget,
  { name, files }: Dropped,
  { signal, report }: Progress,
): Promise<boolean> {
  if (files.length === 0) {
    const message = `${name} has no files in it`;
    throw new AnswerError({ code: 'EMPTY', message, suggestion: 'There is nothing to share.' });
  }
  const random = crypto.getRandomValues(new Uint8Array(8));
  const batch = [...random].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  const size = files.reduce((sum, { content }) => sum + content.size, 0);
  let sent = 0;
  let isShared = false;
  try {
    for (const { path, content } of files) {
      let offset = 0;
      do {
        const body = content.slice(offset, offset + STEP_BYTES);
        const where = new URLSearchParams({ batch, path, offset: String(offset) });
        await request('PUT', `/dropped?${where}`, { body, signal });
        offset += STEP_BYTES;
        sent += body.size;
        report('Copying', sent, size);
      } while (offset < content.size);
    }
    if (directory !== null) {
      const path = childOf(directory, name.normalize());
      isShared = await addToFolder({ batch, name: name.normalize(), group_id, path }, files[0]!.path === name, signal);
      return isShared;
    }
    const onEvent = ({ bytes_done, size }: { bytes_done: number; size: number }) => report('Reading', bytes_done, size);
    isShared = await publish(name, (options) =>
      request('POST', '/dropped', {
        body: JSON.stringify({ batch, name: name.normalize(), group_id, ...options }),
        onEvent,
        signal,
      }),
    );
    return isShared;
  } finally {
    // The copy is for the group only.
    if (!isShared) await request('DELETE', `/dropped?${new URLSearchParams({ batch })}`).catch(() => {});
  }
}

/** @returns false if the name is taken and the user goes back. */
async function addToFolder(
  params: Record<'batch' | 'name' | 'group_id' | 'path', string>,
  isFile: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const add = (existing: string) =>
    request('POST', '/dropped-in-folder', { body: JSON.stringify({ ...params, existing }), signal });
  try {
    await add('refuse');
  } catch (error) {
    if (!(error instanceof AnswerError) || error.code !== 'DESTINATION_EXISTS') throw error;
    const choice = await choose(params.name, `${error.message}.`, [
      'Go back',
      ...(isFile ? ['Replace it'] : []),
      'Keep both',
    ]);
    if (choice === null || choice === 'Go back') return false;
    await add(choice === 'Keep both' ? 'keep' : 'replace');
  }
  return true;
}
