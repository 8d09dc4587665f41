// A helper for work that is expected to fail at times, such as reading a file that may be missing or damaged.

/** Returns the result of `work`, or null if it throws any error. */
export function orNull<T>(work: () => T): T | null {
  try {
    return work();
  } catch {
    return null;
  }
}
