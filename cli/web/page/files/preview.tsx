// Shows a file, whether it is on this computer or only in the group. Its content never becomes markup: SVG is an <img>, and HTML is text.
import { useEffect, useState } from 'preact/hooks';
import type { EntryRow } from '../../../../codec/control/browse-api.ts';
import { previewKindOf } from '../../../../codec/http/file-types.ts';
import { AnswerError, request } from '../api/server.ts';
import { Loading } from '../state/live.tsx';

/** More would freeze the tab. */
const TEXT_BYTES_MAX = 256 * 1024;

interface Content {
  readonly url: string;
  /** null: it is not text. */
  readonly text: string | null;
  readonly isCut: boolean;
}

export function useContent(group_id: string, entry: EntryRow | null | undefined): Content | AnswerError | null {
  const [content, setContent] = useState<Content | AnswerError | null>(null);
  useEffect(() => {
    let isShown = true;
    setContent(null);
    const show = (outcome: Content | AnswerError) => isShown && setContent(outcome);
    if (entry) load(group_id, entry).then(show, show);
    return () => {
      isShown = false;
    };
  }, [entry?.path, entry?.local_path, entry?.changed_at, entry?.size, entry?.state]);
  return content;
}

async function load(group_id: string, { path }: EntryRow): Promise<Content> {
  const { url } = await request<{ url: string }>('POST', '/preview', { body: JSON.stringify({ group_id, path }) });
  if (previewKindOf(path) !== 'text') return { url, text: null, isCut: false };
  const response = await fetch(url, { headers: { range: `bytes=0-${TEXT_BYTES_MAX}` } }).catch(() => null);
  if (!response?.ok)
    throw new AnswerError({ code: 'CHANGED', message: 'The file could not be read', suggestion: 'Open it again.' });
  const bytes = new Uint8Array(await response.arrayBuffer());
  return {
    url,
    text: bytes.includes(0) ? null : new TextDecoder().decode(bytes),
    isCut: bytes.length > TEXT_BYTES_MAX,
  };
}

export function Preview({ groupId, entry }: { groupId: string; entry: EntryRow }) {
  const content = useContent(groupId, entry);
  const [failedUrl, setFailedUrl] = useState('');
  if (content === null || content instanceof AnswerError) return <Loading problem={content} />;
  const { url, text, isCut } = content;
  const kind = previewKindOf(entry.path);
  const media = { class: 'preview', src: url, onError: () => setFailedUrl(url) };
  const isHere = entry.local_path !== null;
  if (failedUrl === url || (kind === 'text' && text === null)) {
    return <p class="no-preview quiet">There is no preview for this file.{isHere && ' Use Open or Show in folder.'}</p>;
  }
  if (kind === 'image') return <img {...media} alt={`Preview of ${entry.path}`} />;
  if (kind === 'pdf') return <iframe class="preview" src={url} title={`Preview of ${entry.path}`} />;
  if (kind !== 'text') {
    const Player = kind as 'video';
    return <Player {...media} controls preload="metadata" />;
  }
  return (
    <>
      <textarea
        class="preview"
        readOnly
        rows={Math.min(16, text!.split('\n').length + 1)}
        aria-label={`Text of ${entry.path}`}
        value={text!}
      />
      {isCut && (
        <p class="quiet">This is only the beginning. {isHere ? 'Use Open' : 'Download it'} to see all of it.</p>
      )}
    </>
  );
}
