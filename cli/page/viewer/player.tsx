// Plays video and audio. A browser that lacks one of a file's two codecs plays the other track, and reports no error.
import { useState } from 'preact/hooks';
import { previewKindOf } from '../../../codec/http/file-types.ts';
import { Caption, noPreview, useLoaded, type ViewedFile, ViewerMessage } from './source.tsx';

/** A video element with the vendor properties by which Chrome, Firefox and Safari report whether there is sound. */
interface Video extends HTMLVideoElement {
  readonly webkitAudioDecodedByteCount?: number;
  readonly mozHasAudio?: boolean;
  readonly audioTracks?: { readonly length: number };
}

export function Player({ file }: { file: ViewedFile }) {
  const url = useLoaded(file.key, file.locate);
  const [problem, setProblem] = useState<Error | null>(null);
  const [remark, setRemark] = useState<string | null>(null);
  if (typeof url !== 'string') return <ViewerMessage problem={url} />;
  if (problem) return <ViewerMessage problem={problem} />;

  const Tag = previewKindOf(file.path) as 'video';
  const refusal = 'This browser cannot play this file, and may lack its codec. Download it to try another player';
  const explain = () => file.locate().then(() => setProblem(noPreview(refusal)), setProblem);
  const check = ({ target }: Event) => target instanceof HTMLVideoElement && setRemark(remarkOn(target));
  return (
    <>
      <Tag
        src={url}
        controls
        playsInline
        preload="metadata"
        aria-label={file.path}
        onError={explain}
        onLoadedMetadata={check}
        onTimeUpdate={check}
      />
      <Caption text={remark} />
    </>
  );
}

function remarkOn(video: Video): string | null {
  if (video.videoWidth === 0)
    return 'No picture: this browser lacks the video codec, or the file has only sound. Download it to try another player.';
  const hasSound = video.mozHasAudio ?? video.audioTracks?.length ?? video.webkitAudioDecodedByteCount ?? true;
  return hasSound || video.currentTime === 0 ? null : 'No sound: the file has none, or this browser lacks its codec.';
}
