// Renders only the rows of a long list that are near the window, with TanStack Virtual.
import {
  observeWindowOffset,
  observeWindowRect,
  type VirtualItem,
  Virtualizer,
  windowScroll,
} from '@tanstack/virtual-core';
import type { RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

/** A list of up to this many rows is rendered whole, so that the browser's own search finds them all. */
const WHOLE_MAX = 100;
const OVERSCAN = 10;

interface VirtualRows {
  readonly rows: readonly VirtualItem[];
  /** The heights that stand for the rows above and below. */
  readonly abovePx: number;
  readonly belowPx: number;
  /** The `ref` of each row, if rows differ in height. */
  readonly measure: (row: HTMLElement | null) => void;
}

/**
 * Returns the rows to render.
 * @param list begins where the first row does. It scrolls with the window, and its rows have `data-index`.
 */
export function useVirtualRows(list: RefObject<HTMLElement | null>, count: number): VirtualRows {
  const [, setRenderCount] = useState(0);
  const [layout, setLayout] = useState({ top: 0, width: 0, gap: 0, rowHeight: 44 });
  const render = (): void => setRenderCount((renderCount) => renderCount + 1);
  const options = {
    count,
    overscan: count > WHOLE_MAX ? OVERSCAN : WHOLE_MAX,
    scrollMargin: layout.top,
    gap: layout.gap,
    estimateSize: () => layout.rowHeight,
    getScrollElement: () => window,
    initialOffset: () => scrollY,
    initialRect: { width: innerWidth, height: innerHeight },
    observeElementRect: observeWindowRect,
    observeElementOffset: observeWindowOffset,
    scrollToFn: windowScroll,
    onChange: render,
  };
  const [virtualizer] = useState(() => new Virtualizer<Window, HTMLElement>(options));
  virtualizer.setOptions(options);
  useLayoutEffect(() => virtualizer._didMount(), []);
  useLayoutEffect(() => {
    addEventListener('resize', render);
    return () => removeEventListener('resize', render);
  }, []);

  useLayoutEffect(() => {
    virtualizer._willUpdate();
    const element = list.current!;
    const box = element.getBoundingClientRect();
    const top = Math.round(box.top + scrollY);
    if (box.width === layout.width) {
      if (top !== layout.top) setLayout({ ...layout, top });
      return;
    }
    // An exact estimate keeps a position valid without the measurements of the rows above it, as after Back.
    const heights = [...element.querySelectorAll<HTMLElement>('[data-index]')].map((row) => row.offsetHeight);
    if (heights.length === 0) return;
    const gap = Number.parseFloat(getComputedStyle(element).rowGap) || 0;
    setLayout({ top, width: box.width, gap, rowHeight: Math.min(...heights) });
  });
  useLayoutEffect(() => virtualizer.measure(), [layout.rowHeight, layout.gap]);

  const rows = virtualizer.getVirtualItems();
  return {
    rows,
    abovePx: (rows[0]?.start ?? layout.top) - layout.top,
    belowPx: virtualizer.getTotalSize() + layout.top - (rows.at(-1)?.end ?? layout.top),
    measure: virtualizer.measureElement,
  };
}
