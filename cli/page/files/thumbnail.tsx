// An entry's icon or thumbnail, requested when it nears the viewport. The picture arrives in an RPC result, because an
// <img> cannot send the local page's key.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import { mayHaveThumbnail, THUMBNAIL_TYPE } from '../../../codec/http/pictures.ts';
import type { Id } from '../../../codec/ids.ts';
import { rpc } from '../api/server.ts';
import { FileIcon } from '../widgets/file-icon.tsx';

/** The most concurrent requests. A browser has six connections to a server, and the page needs the others. */
const AT_ONCE = 3;
/** The prefetch margin below the viewport: about two rows. */
const NEAR = '300px';
/** The pause after a failure, for example when no holder is online. */
const RETRY_MS = 10_000;

/** The queued requests, by tile. */
const waiting = new Map<Element, () => Promise<void>>();
let runningCount = 0;

export function Thumbnail({ groupId, entry }: { groupId: Id; entry: EntryRow }) {
  const { path, kind, file } = entry;
  const element = useRef<HTMLSpanElement>(null);
  const [image, setImage] = useState<string | null>(null);
  useEffect(() => {
    setImage(null);
    if (kind !== 'file' || !file || !mayHaveThumbnail(entry)) return;
    return whenNear(element.current!, async (signal) => {
      setImage((await rpc('read_thumbnail', { group_id: groupId, path }, { signal })).image);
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

/**
 * Runs `work` until it has succeeded, but begins it only while the element is near the screen.
 * @returns a function that stops it.
 */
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
      // Deferred until the other tiles' observers have run, which happens in no particular order.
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

/** Starts the first queued request in reading order, if a slot is free. */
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
