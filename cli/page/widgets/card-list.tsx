// Shows the beginning of a long list of cards. A browser renders a hundred quickly, but not ten thousand.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

const STEP = 100;

/** Renders the first rows of a long list, with a "Show more" button. */
export function CardList<T>({ rows, children }: { rows: readonly T[]; children: (row: T) => ComponentChildren }) {
  const [count, setCount] = useState(STEP);
  return (
    <>
      <ul class="cards">{rows.slice(0, count).map(children)}</ul>
      {rows.length > count && (
        <button type="button" class="quiet-button more" onClick={() => setCount(count + STEP)}>
          Show more ({rows.length - count})
        </button>
      )}
    </>
  );
}
