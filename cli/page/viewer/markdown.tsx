// Renders a Markdown file with its pictures and hyperlinks. No URL in the file is requested as written:
// `ViewedFile.resolve` maps it to a file of the same group or public link, or to nothing.
import { type ComponentChildren, h } from 'preact';
import { useMemo } from 'preact/hooks';
import { previewKindOf } from '../../../codec/http/file-types.ts';
import { type MarkdownElement, parseMarkdown } from './formats/markdown.ts';
import { PIXELS_MAX } from './formats/pixels.ts';
import { Scroller } from './formats/scroller.tsx';
import { type LoadedPicture, loadPicture } from './picture.ts';
import { noPreview, type ReferencedFile, useLoaded, type ViewedFile } from './source.tsx';

/**
 * The most pictures shown per file, because each takes a few requests. Together they share the pixel limit of one
 * picture.
 */
const PICTURES_MAX = 100;
const OUTSIDE = 'outside the shared files';
const TOO_MANY = 'this file has too many pictures';

type Load = (signal: AbortSignal) => Promise<LoadedPicture>;

export function Markdown({ file, text, label }: { file: ViewedFile; text: string; label: string }) {
  const nodes = useMemo(() => nodesOf(file, text), [file.key, text]);
  return (
    <Scroller class="markdown" label={label}>
      <div>{nodes}</div>
    </Scroller>
  );
}

function nodesOf(file: ViewedFile, text: string): ComponentChildren {
  const loadOf = pictureQueue();
  let pictureCount = 0;
  const nodeOf = (node: MarkdownElement | string): ComponentChildren => {
    if (typeof node === 'string') return node;
    const { tag, attributes, children } = node;
    const { url } = attributes;
    if (url === undefined) return h(tag, attributes, children.map(nodeOf));

    const target = file.resolve(url);
    if (tag === 'picture') {
      const name = children.join('');
      if (target && ++pictureCount <= PICTURES_MAX) return <Picture name={name} load={loadOf(target)} />;
      return <Absent name={name} reason={target ? TOO_MANY : OUTSIDE} />;
    }

    const content = children.map(nodeOf);
    if (url.startsWith('#'))
      return (
        <a href={location.href} onClick={(event) => scrollToHeading(event, url)}>
          {content}
        </a>
      );
    return target ? (
      <a href={target.href}>{content}</a>
    ) : (
      [content, h('span', { class: 'quiet' }, ` (link ${OUTSIDE})`)]
    );
  };

  return parseMarkdown(text).map(nodeOf);
}

/** Returns a queue that loads one picture at a time, because `mt web` keeps only its latest content URLs. */
function pictureQueue(): (target: ReferencedFile) => Load {
  let last: Promise<unknown> = Promise.resolve();
  let pixelsLeft = PIXELS_MAX;
  return (target) => (signal) => {
    const loading = last.then(async () => {
      const file = await target.find(signal);
      if (!file || previewKindOf(file.path) !== 'image') throw noPreview('there is no such picture');
      const picture = await loadPicture(file, signal);
      const pixels = picture.image.naturalWidth * picture.image.naturalHeight;
      if (pixels > pixelsLeft) throw noPreview(TOO_MANY);
      pixelsLeft -= pixels;
      return picture;
    });
    last = loading.catch(() => {});
    return loading;
  };
}

function Picture({ name, load }: { name: string; load: Load }) {
  const picture = useLoaded('', load);
  if (picture === null || picture instanceof Error)
    return <Absent name={name} reason={picture?.message ?? 'loading …'} />;
  if (name) picture.image.alt = name;
  return <span title={picture.remark ?? undefined} ref={(box) => box?.replaceChildren(picture.image)} />;
}

function Absent({ name, reason }: { name: string; reason: string }) {
  return <span class="chip">{`Picture${name && `: ${name}`} (${reason})`}</span>;
}

/**
 * Scrolls to the heading that `fragment` names. The page's own fragment holds the viewer's route, so it must not
 * change.
 */
function scrollToHeading(event: Event, fragment: string): void {
  event.preventDefault();
  const lettersOf = (text: string): string => text.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, '');
  const wanted = lettersOf([...new URLSearchParams(fragment).keys()].join(''));
  const headings = (event.target as Element).closest('.markdown')!.querySelectorAll('h1, h2, h3, h4, h5, h6');
  [...headings].find(({ textContent }) => lettersOf(textContent) === wanted)?.scrollIntoView();
}
