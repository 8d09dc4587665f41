// Next and previous among the photos of a listing, by button and by arrow key.
import { useEffect } from 'preact/hooks';
import type { EntryRow } from '../../../../codec/control/browse-api.ts';
import { previewKindOf } from '../../../../codec/http/file-types.ts';

interface StepsProps {
  readonly entries: readonly EntryRow[];
  readonly path: string;
  readonly onStep: (path: string) => void;
  /** Loads more of the listing; null if there is no more. */
  readonly onLast: (() => void) | null;
}

export function PhotoSteps({ entries, path, onStep, onLast }: StepsProps) {
  const photos = entries.filter((entry) => entry.kind === 'file' && previewKindOf(entry.path) === 'image');
  const at = photos.findIndex((photo) => photo.path === path);
  const step = (by: number) => at >= 0 && photos[at + by] && onStep(photos[at + by]!.path);
  useEffect(() => {
    if (at >= 0 && at === photos.length - 1) onLast?.();
  }, [path]);
  useEffect(() => {
    const onKey = ({ key }: KeyboardEvent) => {
      const isOnTop = document.querySelectorAll('dialog[open]').length === 1;
      if (isOnTop && (key === 'ArrowLeft' || key === 'ArrowRight')) step(key === 'ArrowLeft' ? -1 : 1);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  });
  if (at < 0 || photos.length < 2) return null;
  return (
    <div class="steps">
      <button type="button" class="quiet-button" disabled={at === 0} onClick={() => step(-1)}>
        Previous
      </button>
      <span class="quiet">
        {at + 1} of {photos.length}
        {onLast && ' or more'}
      </span>
      <button type="button" class="quiet-button" disabled={at === photos.length - 1} onClick={() => step(1)}>
        Next
      </button>
    </div>
  );
}
