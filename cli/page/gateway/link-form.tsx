// The script of an upload link's page. The form works without it. With it, a drop zone takes the form's place, and
// files and directories go through the upload queue.
import { type JSX, render } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { getOrInsert } from '../../../codec/maps.ts';
import { RequestError } from '../api/server.ts';
import {
  type DroppedItem,
  isOsMetadata,
  keepPageOnDrop,
  OS_METADATA,
  randomId,
  readPicked,
  UNREADABLE,
} from '../transfers/dropped.ts';
import { enqueue, type Skip, type Task } from '../transfers/queue.ts';
import { UploadQueue } from '../transfers/queue-view.tsx';
import { loadTus, TusTask } from '../transfers/tus.ts';
import { useDrop } from '../transfers/use-drop.ts';
import { Icon } from '../widgets/icons.tsx';
import { maskBidiInViews } from '../widgets/mask-bidi.ts';

const EMPTY_DIRECTORY: Skip = { skipped: 'This folder is empty.' };
const HIDDEN: Skip = { skipped: 'This link takes no hidden files or folders.' };
/** Matches a hidden entry of a dropped directory, such as `.git` or Word's lock file. */
const HIDDEN_IN_DIRECTORY = /\/(\.|~\$)/;

const form = document.querySelector('form')!;
const endpoint = form.dataset.endpoint!;

function UploadPage(): JSX.Element {
  const { isOver, listeners } = useDrop(send);
  // The whole window takes a drop.
  useLayoutEffect(() => {
    const { documentElement } = document;
    documentElement.addEventListener('dragover', listeners.onDragOver);
    documentElement.addEventListener('dragleave', listeners.onDragLeave);
    documentElement.addEventListener('drop', listeners.onDrop);
  }, []);

  return (
    <>
      <div class="drop-zone">
        <Icon name="cloud" />
        <p>Drop files or a folder here</p>
        <div>
          <Picker text="Choose files" isForDirectory={false} />
          <Picker text="Choose a folder" isForDirectory />
        </div>
      </div>
      <UploadQueue verb="uploaded" staysOpen />
      {isOver && <div class="drop-here">Drop files or a folder to upload them</div>}
    </>
  );
}

function Picker({ text, isForDirectory }: { text: string; isForDirectory: boolean }): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    input.current!.webkitdirectory = isForDirectory;
  }, [isForDirectory]);
  const sendPicked = (): void => {
    void readPicked(input.current!.files!).then(send);
    // The same files can then be picked again.
    input.current!.value = '';
  };

  return (
    <>
      <button type="button" class={isForDirectory ? 'quiet-button' : undefined} onClick={() => input.current!.click()}>
        {text}
      </button>
      <input ref={input} type="file" multiple hidden onChange={sendPicked} />
    </>
  );
}

function send(items: readonly DroppedItem[]): void {
  // The files of a directory share a key, by which the trackers keep them together and apart from anybody else's.
  const keys = new Map<string, string>();
  const planOf = async (item: DroppedItem): Promise<Task | Skip> => {
    const { path, content } = item;
    if (await isOsMetadata(item)) return OS_METADATA;
    // The visitor did not choose these, so a refusal would look like a failed upload.
    if (HIDDEN_IN_DIRECTORY.test(path)) return HIDDEN;
    if (content === 'directory') return EMPTY_DIRECTORY;
    if (content === 'unreadable') return { send: () => Promise.reject(new RequestError(UNREADABLE)) };
    const directory = path.includes('/') && { directory_key: getOrInsert(keys, path.split('/')[0]!, randomId) };
    return new TusTask(endpoint, content, { filename: path, ...directory });
  };

  document.getElementById('room')?.remove();
  enqueue(items, (all) => Promise.all(all.map(planOf)));
}

form.remove();
keepPageOnDrop();
maskBidiInViews();
render(<UploadPage />, document.getElementById('queue')!);
loadTus().catch(() => {});
