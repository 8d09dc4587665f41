// Helpers for maps and caches.

/** `Map.prototype.getOrInsertComputed`, which Node 24 lacks. */
export function getOrInsert<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  make: () => NoInfer<V>,
): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}

/** The options of an LRUCache with this many entries at most. With `max`, it would allocate all its slots at once. */
export function upTo(entryCount: number): { maxSize: number; sizeCalculation: () => number } {
  return { maxSize: entryCount, sizeCalculation: () => 1 };
}
