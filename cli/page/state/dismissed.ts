// The notices that the user has dismissed. Each browser remembers them for itself.
import { useState } from 'preact/hooks';
import { orNull } from '../../../codec/or-null.ts';
import { userId } from './page-state.ts';

/** Returns the keys of the dismissed notices of one kind, and a function that replaces them. */
export function useDismissed(kind: string): [readonly string[], (keys: readonly string[]) => void] {
  const storageKey = `mini-torrent ${kind} ${userId.value}`;
  // A browser may refuse storage.
  const [inMemory, setInMemory] = useState<readonly string[]>([]);
  const save = (keys: readonly string[]): void => {
    setInMemory(keys);
    orNull(() => localStorage.setItem(storageKey, keys.join(' ')));
  };
  return [[...inMemory, ...(orNull(() => localStorage.getItem(storageKey)?.split(' ')) ?? [])], save];
}
