// The selected entries of a listing that may be loaded only in part.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { EntryRow } from '../../../codec/control/browse-api.ts';

export interface ListingSelection {
  readonly chosen: readonly EntryRow[];
  /** Whether "Select all" still waits for the rest of the listing. */
  readonly isPending: boolean;
  readonly isAll: boolean;
  readonly has: (path: string) => boolean;
  /** @param isRange also changes the entries up to the one that was toggled before. */
  readonly toggle: (path: string, isRange: boolean) => void;
  readonly selectAll: () => void;
  readonly clear: () => void;
}

/**
 * @param scope the selection ends when this changes.
 * @param isComplete whether `entries` is the whole listing.
 */
export function useSelection(
  scope: string,
  entries: readonly EntryRow[],
  { isComplete, loadAll }: { readonly isComplete: boolean; readonly loadAll: () => void },
): ListingSelection {
  // "All" becomes paths once they are loaded, so that an entry that arrives later is not deleted unseen.
  const [selected, setSelected] = useState<ReadonlySet<string> | 'all'>(new Set());
  const anchor = useRef<string | null>(null);
  const paths = () => entries.map(({ path }) => path);
  const has = (path: string): boolean => selected === 'all' || selected.has(path);
  const chosen = entries.filter(({ path }) => has(path));
  const clear = (): void => {
    anchor.current = null;
    setSelected(new Set());
  };

  // After a change of order, a selected entry may be on any page.
  const isPending = !isComplete && (selected === 'all' || selected.size > chosen.length);
  useEffect(clear, [scope]);
  useEffect(() => {
    if (isPending) loadAll();
    else if (selected === 'all') setSelected(new Set(paths()));
  });

  const toggle = (path: string, isRange: boolean): void => {
    const all = paths();
    const ends = [all.indexOf(isRange ? (anchor.current ?? path) : path), all.indexOf(path)].filter((at) => at >= 0);
    const next = new Set(chosen.map((entry) => entry.path));
    for (const changed of all.slice(Math.min(...ends), Math.max(...ends) + 1)) {
      if (has(path)) next.delete(changed);
      else next.add(changed);
    }
    anchor.current = path;
    setSelected(next);
  };
  const isAll = selected === 'all' || (isComplete && chosen.length === entries.length);
  return { chosen, isPending, isAll, has, toggle, selectAll: () => setSelected('all'), clear };
}
