// Detects a TIFF file with several pages, as scans often have. Browsers and the server's converter show only the first.
//
//   file:       "II" or "MM" | 42, or 43 for BigTIFF | offset of the first directory
//   directory:  number of entries | entries | offset of the next directory, or 0

export type ReadRange = (first: number, length: number) => Promise<Uint8Array>;

export function isTiff(head: Uint8Array): boolean {
  return ['II*\0', 'II+\0', 'MM\0*', 'MM\0+'].includes(String.fromCharCode(...head.subarray(0, 4)));
}

/** Reports whether a file is a TIFF with more than one page. */
export async function hasSecondPage(read: ReadRange): Promise<boolean> {
  const head = await read(0, 16);
  if (!isTiff(head)) return false;
  const numberOf = (bytes: Uint8Array): number =>
    (head[0] === 0x49 ? [...bytes].reverse() : [...bytes]).reduce((sum, byte) => sum * 256 + byte, 0);
  const [offsetSize, countSize, entrySize] = numberOf(head.subarray(2, 4)) === 43 ? [8, 8, 20] : [4, 2, 12];
  const directory = numberOf(head.subarray(offsetSize, 2 * offsetSize));
  const entryCount = numberOf(await read(directory, countSize));
  return numberOf(await read(directory + countSize + entryCount * entrySize, offsetSize)) !== 0;
}
