// Shows a docx or xlsx file. The libraries turn content into markup, so they run in a frame that has no origin and may
// request nothing (frame/main.tsx).
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { previewKindOf } from '../../../codec/http/file-types.ts';
import { formatSize } from '../../render/numbers.ts';
import { closeViewer } from './address.ts';
import { type FrameMessage, type OfficeFile, REFUSALS } from './formats/office-zip.ts';
import { noPreview, readBytes, useLoaded, type ViewedFile, ViewerMessage } from './source.tsx';

/** The largest office file that is shown, because the whole file is held in memory. */
const OFFICE_BYTES_MAX = 64 * 2 ** 20;
/** The time limit for rendering. A small file can still cause endless work, such as one picture a million times. */
const RENDER_MS_MAX = 30_000;

export function Office({ file }: { file: ViewedFile }) {
  const office = useLoaded(file.key, (signal) => load(file, signal));
  if (office === null || office instanceof Error) return <ViewerMessage problem={office} />;
  return <Frame office={office} title={`Preview of ${file.path}`} />;
}

async function load(file: ViewedFile, signal: AbortSignal): Promise<OfficeFile> {
  if (file.size > OFFICE_BYTES_MAX)
    throw noPreview(`This file is too large to show: it has more than ${formatSize(OFFICE_BYTES_MAX)}`);
  const kind = previewKindOf(file.path) as OfficeFile['kind'];
  const bytes = await readBytes(await file.locate(), OFFICE_BYTES_MAX, signal);
  if (bytes.length === 0) throw noPreview('This file is empty');
  return { kind, bytes };
}

function Frame({ office, title }: { office: OfficeFile; title: string }) {
  const frame = useRef<HTMLIFrameElement>(null);
  const [outcome, setOutcome] = useState<'shown' | Error | null>(null);
  useLayoutEffect(() => {
    const deadline = setTimeout(() => setOutcome(noPreview('This file takes too long to show')), RENDER_MS_MAX);
    const onMessage = ({ source, data }: MessageEvent<FrameMessage>) => {
      if (source === null || source !== frame.current?.contentWindow) return;
      // A frame without an origin can only be addressed as '*'.
      if (data === 'ready') return frame.current.contentWindow!.postMessage(office, '*');
      if (data === 'escape') return void (frame.current.closest('.viewer') && closeViewer());

      clearTimeout(deadline);
      if (data === 'shown') setOutcome(data);
      else if (data !== 'failed' && Object.hasOwn(REFUSALS, data)) setOutcome(noPreview(REFUSALS[data]));
      else setOutcome(new Error('The frame could not show the file'));
    };

    addEventListener('message', onMessage);
    return () => {
      clearTimeout(deadline);
      removeEventListener('message', onMessage);
    };
  }, []);

  if (outcome instanceof Error) return <ViewerMessage problem={outcome} />;
  return (
    <>
      <iframe ref={frame} src="/office.html" sandbox="allow-scripts" title={title} />
      {outcome === null && <ViewerMessage problem={null} />}
    </>
  );
}
