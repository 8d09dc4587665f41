// Runs one job for each item, a few at a time.
import * as fastq from 'fastq';

/**
 * Runs `job` for each item in order, with bounded concurrency. After a failure no further job starts. The first error
 * is thrown once the running jobs have finished, so that no job writes after the caller has cleaned up.
 * @param job gets a worker number below `concurrency` that no other running job has, to pick a reusable buffer.
 */
export async function forEachConcurrently<T>(
  items: Iterable<T>,
  concurrency: number,
  job: (item: T, worker: number) => Promise<void>,
): Promise<void> {
  const freeWorkers = Array.from({ length: concurrency }, (_, worker) => worker).reverse();
  const errors: unknown[] = [];
  const queue = fastq.promise(async (item: T): Promise<void> => {
    if (errors.length > 0) return;
    const worker = freeWorkers.pop()!;
    try {
      await job(item, worker);
    } catch (error) {
      errors.push(error);
    }
    freeWorkers.push(worker);
  }, concurrency);
  for (const item of items) void queue.push(item);
  await queue.drained();
  if (errors.length > 0) throw errors[0];
}

/** Waits for every job before it throws the first error. */
export async function allSettled(jobs: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(jobs)).find((job) => job.status === 'rejected');
  if (failed) throw failed.reason;
}
