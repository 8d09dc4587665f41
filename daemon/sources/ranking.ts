// Chooses the connected source that gets the next request, and detects a request that another source should take over.

/** The assumed speed of a source that was never measured. It is optimistic, so that every source gets tried. */
const UNTRIED_BYTES_PER_S = 10_000_000;
/** What an untried far source counts as beside a near one: a thin line. Trying it would use the site's line. */
const UNTRIED_FAR_BYTES_PER_S = 1_000_000;
/** A source is much slower than another from this ratio on. */
const MUCH_SLOWER = 4;

/** A connected source that has the wanted bytes. */
export interface RankedSource {
  /** Whether it is on this daemon's local network. */
  readonly isNear: boolean;
  /** Its measured speed; null if it is untried. */
  readonly bytesPerS: number | null;
  /** The bytes that were requested from it and have not arrived. */
  readonly pendingBytes: number;
}

/** The progress of the request that a source is sending. */
export interface RequestProgress {
  readonly sizeBytes: number;
  readonly receivedBytes: number;
  readonly elapsedMs: number;
}

/**
 * Returns the source that is expected to finish a request first; null if there is none. Far sources compete only if
 * every near one is much slower, so a near source's long queue does not spill onto the site's line.
 */
export function bestSource<S extends RankedSource>(sources: readonly S[], sizeBytes: number): S | null {
  const nearBytesPerS = Math.max(0, ...sources.filter(({ isNear }) => isNear).map(assumedBytesPerS));
  let best: S | null = null;
  for (const source of sources) {
    const competes = source.isNear || (source.bytesPerS ?? UNTRIED_FAR_BYTES_PER_S) >= MUCH_SLOWER * nearBytesPerS;
    if (competes && (!best || expectedMs(source, sizeBytes) < expectedMs(best, sizeBytes))) best = source;
  }
  return best;
}

/** Returns the expected time until a request that is sent now has arrived. */
export function expectedMs(source: RankedSource, sizeBytes: number): number {
  return (1_000 * (source.pendingBytes + sizeBytes)) / assumedBytesPerS(source);
}

/** Reports whether the rest of a request, at its speed so far, takes much longer than all of it from `other`. */
export function isFarBehind({ sizeBytes, receivedBytes, elapsedMs }: RequestProgress, other: RankedSource): boolean {
  const remainingMs = ((sizeBytes - receivedBytes) * elapsedMs) / Math.max(1, receivedBytes);
  return remainingMs > MUCH_SLOWER * expectedMs(other, sizeBytes);
}

function assumedBytesPerS({ bytesPerS }: RankedSource): number {
  return bytesPerS ?? UNTRIED_BYTES_PER_S;
}
