// The picture gallery, with swipe and zoom by PhotoSwipe. PhotoSwipe gets only pictures that picture.ts has accepted.
// Any other file is an empty slide, above which the viewer shows a message or a player.
import type { default as PhotoSwipe, SlideData } from 'photoswipe';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { previewKindOf } from '../../../codec/http/file-types.ts';
import { replaceViewedPath } from './address.ts';
import { isVectorImage, type LoadedPicture, loadPicture } from './picture.ts';
import { Caption, throwNotLoaded, useLoaded, type ViewedFile, ViewerMessage } from './source.tsx';

/**
 * Turns off the loading indicator. PhotoSwipe omits any element whose name is set to false, but its types list only
 * some of the names.
 */
const WITHOUT_PRELOADER: object = { preloader: false };

/** The longer side of an SVG image at its largest zoom. */
const DRAWING_PIXELS = 2_048;

export function Gallery({ files, file }: { files: readonly ViewedFile[]; file: ViewedFile }) {
  const box = useRef<HTMLDivElement>(null);
  const slides = useRef<Slides>(null);
  const [, redraw] = useState({});
  const library = useLoaded('', () => import('photoswipe').catch(throwNotLoaded));
  useLayoutEffect(() => {
    if (library === null || library instanceof Error) return;
    slides.current = new Slides(library.default, box.current!, () => redraw({}));
    return () => slides.current!.close();
  }, [library]);
  // A layout effect, so that no swipe can come between a render and its effect.
  useLayoutEffect(() => slides.current?.show(files, file));

  const outcome = library instanceof Error ? library : (slides.current?.outcomeOf(file) ?? null);
  return (
    <>
      <div class="gallery" ref={box} />
      {isPicture(file) &&
        (outcome === null || outcome instanceof Error ? (
          <ViewerMessage problem={outcome} />
        ) : (
          <Caption text={outcome.remark} />
        ))}
    </>
  );
}

class Slides {
  readonly #library: typeof PhotoSwipe;
  readonly #box: HTMLElement;
  readonly #onLoaded: () => void;
  readonly #resizes = new ResizeObserver(() => this.#swipe?.updateSize(true));
  /** The open picture and its two neighbours, by key. */
  readonly #loads = new Map<string, { outcome: LoadedPicture | Error | null; readonly ended: AbortController }>();
  #swipe: PhotoSwipe | null = null;
  /** The files as last passed to PhotoSwipe. */
  #files: readonly ViewedFile[] = [];
  #index = 0;

  constructor(library: typeof PhotoSwipe, box: HTMLElement, onLoaded: () => void) {
    this.#library = library;
    this.#box = box;
    this.#onLoaded = onLoaded;
    this.#resizes.observe(box);
  }

  outcomeOf({ key }: ViewedFile): LoadedPicture | Error | null {
    return this.#loads.get(key)?.outcome ?? null;
  }

  show(files: readonly ViewedFile[], file: ViewedFile): void {
    const indexIn = (all: readonly ViewedFile[]) => all.findIndex(({ key }) => key === file.key);
    const nearIn = (all: readonly ViewedFile[]) => [-1, 0, 1].map((by) => all[indexIn(all) + by]);
    const near = nearIn(files);
    // A change elsewhere in the listing must not reset the zoom.
    const isKnown = nearIn(this.#files).every((neighbour, at) => neighbour?.key === near[at]?.key);
    if (!isKnown) this.#files = files;
    const indexBefore = this.#index;
    this.#index = indexIn(this.#files);
    if (!isKnown) this.#start();
    // Only another file moves the gallery. A render during a swipe's animation still has the file that is being left.
    else if (this.#index !== indexBefore) this.#swipe!.goTo(this.#index);
    for (const [key, { ended }] of this.#loads) {
      if (near.some((neighbour) => neighbour?.key === key)) continue;
      ended.abort();
      this.#loads.delete(key);
      this.#refresh(key);
    }
    // The neighbours wait, so that the open picture has the connection to itself.
    const isWaiting = isPicture(file) && this.outcomeOf(file) === null;
    for (const wanted of isWaiting ? [file] : near) if (wanted && isPicture(wanted)) void this.#load(wanted);
  }

  close(): void {
    this.#resizes.disconnect();
    this.#stop();
    for (const { ended } of this.#loads.values()) ended.abort();
  }

  async #load(file: ViewedFile): Promise<void> {
    if (this.#loads.has(file.key)) return;
    const load = { outcome: null as LoadedPicture | Error | null, ended: new AbortController() };
    this.#loads.set(file.key, load);
    load.outcome = await loadPicture(file, load.ended.signal).catch((error: Error) => error);
    if (load.ended.signal.aborted) return;
    this.#refresh(file.key);
    this.#onLoaded();
  }

  #refresh(key: string): void {
    const index = this.#files.findIndex((file) => file.key === key);
    if (index >= 0) this.#swipe!.refreshSlideContent(index);
  }

  #slideOf(file: ViewedFile | undefined): SlideData {
    const outcome = file && this.outcomeOf(file);
    if (!outcome || outcome instanceof Error) return { html: '' };
    const { image } = outcome;
    const width = image.naturalWidth || DRAWING_PIXELS;
    const height = image.naturalHeight || DRAWING_PIXELS;
    const scale = isVectorImage(file!) ? DRAWING_PIXELS / Math.max(width, height) : 1;
    image.className = 'pswp__img';
    return { type: 'picture', image, width: width * scale, height: height * scale };
  }

  #start(): void {
    this.#stop();
    const box = this.#box;
    const swipe = new this.#library({
      appendToEl: box,
      index: this.#index,
      loop: false,
      preload: [0, 0],
      showHideAnimationType: 'none',
      getViewportSizeFn: () => ({ x: box.clientWidth, y: box.clientHeight }),
      wheelToZoom: true,
      imageClickAction: 'zoom',
      bgClickAction: false,
      tapAction: false,
      // The viewer's dialog handles keys, buttons and closing.
      escKey: false,
      arrowKeys: false,
      trapFocus: false,
      returnFocus: false,
      close: false,
      counter: false,
      arrowPrev: false,
      arrowNext: false,
      ...WITHOUT_PRELOADER,
      pinchToClose: false,
      closeOnVerticalDrag: false,
      clickToCloseNonZoomable: false,
    });

    swipe.addFilter('numItems', () => this.#files.length);
    swipe.addFilter('itemData', (_, index) => this.#slideOf(this.#files[index]));
    swipe.addFilter('isContentZoomable', (_, content) => content.type === 'picture');
    swipe.on('contentLoad', (event) => {
      if (event.content.type !== 'picture') return;
      event.preventDefault();
      event.content.element = event.content.data.image;
    });
    swipe.on('keydown', (event) => event.originalEvent.key !== 'z' && event.preventDefault());
    // PhotoSwipe expects to fill the window.
    swipe.on('updateScrollOffset', () => {
      const { x, y } = box.getBoundingClientRect();
      swipe.offset = { x: x + scrollX, y: y + scrollY };
    });
    swipe.on('change', () => {
      if (swipe.currIndex === this.#index) return;
      this.#index = swipe.currIndex;
      replaceViewedPath(this.#files[this.#index]!.path);
    });

    this.#swipe = swipe;
    swipe.init();
    swipe.element!.removeAttribute('role');
  }

  #stop(): void {
    this.#swipe?.destroy();
    this.#swipe = null;
  }
}

function isPicture({ path }: ViewedFile): boolean {
  return previewKindOf(path) === 'image';
}
