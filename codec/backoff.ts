// Exponential backoff. Callers that may retry in step with others add their own jitter.

/** Returns the pause before a retry: `minMs` for attempt 0, doubled for each further attempt, up to `maxMs`. */
export function backoffMs({ minMs, maxMs }: { minMs: number; maxMs: number }, attempt: number): number {
  return Math.min(maxMs, minMs * 2 ** attempt);
}
