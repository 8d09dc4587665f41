/** Splits items, in order, into parts of at most `sizeMax`. A larger item is a part of its own. */
export function splitBySize<T>(items: readonly T[], sizeMax: number, sizeOf: (item: T) => number): T[][] {
  const parts: T[][] = [];
  let partSize = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const size = sizeOf(item);
    partSize += size;
    if (partSize > sizeMax) {
      parts.push([]);
      partSize = size;
    }
    parts.at(-1)!.push(item);
  }
  return parts;
}
