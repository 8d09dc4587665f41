// An entry's icon or thumbnail, asked for when it comes near the screen. It arrives as the answer to a question, because an <img> cannot
// send the local page's key.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import { mayHaveThumbnail, THUMBNAIL_TYPE } from '../../../codec/http/pictures.ts';
import { ask } from '../api/server.ts';
import { FileIcon } from '../widgets/file-icon.tsx';

/** A browser has six connections to a server, and the page needs the others. */
const AT_ONCE = 3;
/** About two rows. */
const NEAR = '300px';
/** After a failure, such as that no holder is online. */
const RETRY_MS = 10_000;

/** By tile. */
const waiting = new Map<Element, () => Promise<void>>();
let runningCount = 0;

export function Thumbnail({ groupId, entry }: { groupId: string; entry: EntryRow }) {
  const { path, kind, file } = entry;
  const element = useRef<HTMLSpanElement>(null);
  const [image, setImage] = useState<string | null>(null);
  useEffect(() => {
    setImage(null);
    if (kind !== 'file' || !file || !mayHaveThumbnail(entry)) return;
    return whenNear(element.current!, async (signal) => {
      setImage((await ask('read_thumbnail', { group_id: groupId, path }, { signal })).image);
    });
  }, [groupId, path, file?.sha1]);
  return (
    <span ref={element} class="thumbnail">
      {image ? (
        <img src={`data:${THUMBNAIL_TYPE};base64,${image}`} alt="" />
      ) : (
        <FileIcon path={path} isFolder={kind === 'directory' || kind === 'bundle'} />
      )}
    </span>
  );
}

/** Runs `work` until it has succeeded, but begins it only while the element is near the screen. @returns a function that stops it. */
function whenNear(element: Element, work: (signal: AbortSignal) => Promise<void>): () => void {
  const stopped = new AbortController();
  const job = async (): Promise<void> => {
    observer.disconnect();
    await work(stopped.signal).catch(() => {
      setTimeout(() => stopped.signal.aborted || observer.observe(element), RETRY_MS);
    });
  };
  const observer = new IntersectionObserver(
    (changes) => {
      if (changes.at(-1)!.isIntersecting) waiting.set(element, job);
      else waiting.delete(element);
      // After the other tiles' observers, which are called in no particular order.
      setTimeout(runNext);
    },
    { rootMargin: `0px 0px ${NEAR}` },
  );
  observer.observe(element);
  return () => {
    observer.disconnect();
    waiting.delete(element);
    stopped.abort();
  };
}

/** In reading order. */
function runNext(): void {
  if (waiting.size === 0 || runningCount === AT_ONCE) return;
  const first = [...waiting.keys()].reduce((a, b) =>
    a.compareDocumentPosition(b) & Node.DOCUMENT_POSITION_FOLLOWING ? a : b,
  );
  const job = waiting.get(first)!;
  waiting.delete(first);
  runningCount++;
  void job().finally(() => {
    runningCount--;
    runNext();
  });
}
