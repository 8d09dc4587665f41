// Sharing: choose a file or folder on this computer (nothing is copied), or drop it on the page (a browser hides its
// path, so it is copied).
import { useState } from 'preact/hooks';
import { formatSize, plural } from '../../../render/numbers.ts';
import type { FolderSize } from '../../answers.ts';
import { isGateway } from '../api/mode.ts';
import { ask, request } from '../api/server.ts';
import { Chooser } from '../widgets/chooser.tsx';
import { Dialog } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';
import { type Dropped, type DropTarget, readDropped, readPicked, sendDropped } from './dropped.ts';
import { upload } from './gateway-transfers.ts';
import { publish } from './publish.ts';
import { shareInBackground } from './underway.tsx';

interface ShareProps {
  readonly groupId: string;
  readonly onClose: () => void;
  readonly onShared: () => void;
}

export function ShareDialog({ groupId, onClose, onShared }: ShareProps) {
  const share = async (path: string) => {
    onClose();
    await sharePath(groupId, path);
    onShared();
  };
  const shareFolder = async (path: string) => {
    let isSure = false;
    await attempt(async () => {
      isSure = await askAboutFolder(groupId, path);
    });
    if (isSure) await share(path);
  };
  const shareDropped = async (dropped: readonly Dropped[]) => {
    onClose();
    await sendAll({ groupId, directory: null }, dropped);
    onShared();
  };
  return (
    <Dialog title={`Share in ${groupId}`} onClose={onClose}>
      <Chooser start="" onFile={({ path }) => share(path)}>
        {({ path }) => (
          <>
            <PickButton text="From another place" onPicked={shareDropped} />
            <button type="button" class="quiet-button" onClick={() => shareFolder(path)}>
              Share this folder
            </button>
          </>
        )}
      </Chooser>
    </Dialog>
  );
}

/** Asks for confirmation: a folder may contain more than expected, and sharing cannot be undone. */
async function askAboutFolder(groupId: string, path: string): Promise<boolean> {
  const { files, bytes, is_all } = await request<FolderSize>('GET', `/size?${new URLSearchParams({ path })}`);
  const found = `${is_all ? '' : 'More than '}${plural(files, 'file')} (${formatSize(bytes)}) in ${path}`;
  const text = `${found}, hidden ones too, can then be downloaded by everybody in ${groupId}.`;
  return (await choose(`Share this folder in ${groupId}?`, text, ['Go back', 'Share it'])) === 'Share it';
}

export function sharePath(group_id: string, path: string): Promise<void> {
  const name = path.split(/[\\/]/).findLast((part) => part !== '') ?? path;
  return shareInBackground(name, ({ signal, report }) => {
    const onEvent = ({ bytes_done, size }: { bytes_done: number; size: number }) => report('Reading', bytes_done, size);
    return publish(name, (options) => ask('upload_file', { path, group_id, ...options }, { onEvent, signal }));
  });
}

function PickButton({ text, onPicked }: { text: string; onPicked: (files: readonly Dropped[]) => void }) {
  return (
    <label class="quiet-button">
      {text}
      <input
        type="file"
        multiple
        class="hidden"
        onChange={({ currentTarget }) => onPicked(readPicked(currentTarget.files!))}
      />
    </label>
  );
}

function hasFiles({ dataTransfer }: DragEvent): boolean {
  return dataTransfer?.types.includes('Files') ?? false;
}

/** Where nothing takes a dropped file, a browser would leave the page and show the file. */
export function keepPageOnDrop(): void {
  for (const type of ['dragover', 'drop'] as const) {
    addEventListener(type, (event) => hasFiles(event) && event.preventDefault());
  }
}

/** What is dropped anywhere on a group is shared there. */
export function useDrop(target: DropTarget, onShared: () => void) {
  const [isOver, setIsOver] = useState(false);
  const listeners = {
    onDragOver: (event: DragEvent) => setIsOver(hasFiles(event)),
    onDragLeave: (event: DragEvent) => {
      if (!(event.currentTarget as Element).contains(event.relatedTarget as Node | null)) setIsOver(false);
    },
    onDrop: async (event: DragEvent) => {
      setIsOver(false);
      if (!hasFiles(event)) return;
      await sendAll(target, await readDropped(event.dataTransfer!));
      onShared();
    },
  };
  return { isOver, listeners };
}

export async function sendAll(target: DropTarget, dropped: readonly Dropped[]): Promise<void> {
  const destination = { group_id: target.groupId, directory: target.directory ?? '' };
  for (const one of dropped) {
    await shareInBackground(one.name, (progress) =>
      isGateway ? upload(destination, one, progress) : sendDropped(target, one, progress),
    );
  }
}
