// For work whose failure is an answer, such as reading a file that may be missing or damaged.

/** @returns null if `work` throws, whatever the error. */
export function orNull<T>(work: () => T): T | null {
  try {
    return work();
  } catch {
    return null;
  }
}
