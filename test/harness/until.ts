// Waiting in tests: for a condition, with a deadline, never for a fixed time.

/**
 * Many times what anything takes: a machine that is slow or busy is no failure. What is promised within a time is
 * compared with that time.
 */
const UNTIL_MS_MAX = 60_000;

const EVERY_MS = 5;
/**
 * A question to other programs costs CPU on both sides: it is asked less often the longer it takes, up to so many ms
 * apart.
 */
const ASKED_EVERY_MS_MAX = 50;
/**
 * In a long wait, a costly condition pauses this many times as long as it ran, so that polling leaves the cores to
 * other tests.
 */
const PAUSE_FACTOR = 10;
/** Benchmarks need the exact moment. */
const COSTLY_EVERY_MS_MAX = process.argv[1]?.endsWith('.test.ts') ? 250 : 0;

/**
 * Waits until `condition` holds (or returns something), and returns what it returned.
 * @throws when the deadline passes first.
 */
export async function until<T>(
  what: string,
  condition: () => T | Promise<T>,
  { timeoutMs = UNTIL_MS_MAX, everyMs }: { timeoutMs?: number; everyMs?: number } = {},
): Promise<Exclude<T, false | null | undefined>> {
  const startedAt = performance.now();
  for (;;) {
    const askedAt = performance.now();
    const answer = condition();
    const value = await answer;
    if (value) return value as Exclude<T, false | null | undefined>;
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > timeoutMs) throw new Error(`Not so in ${timeoutMs} ms: ${what}`);
    const pauseMs =
      answer instanceof Promise ? Math.min(Math.max(EVERY_MS, waitedMs / 10), ASKED_EVERY_MS_MAX) : EVERY_MS;
    const costlyMs = Math.min(PAUSE_FACTOR * (performance.now() - askedAt), waitedMs / 4, COSTLY_EVERY_MS_MAX);
    await new Promise((resolve) => setTimeout(resolve, everyMs ?? Math.max(pauseMs, costlyMs)));
  }
}
