// Starts a worker thread. Its code is the .ts file when run from source, a bundle beside main.cjs, or a part of the
// single executable.
import { extname } from 'node:path';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { IS_SINGLE_EXECUTABLE, readOwnFile } from '../base/own-files.ts';

/**
 * Starts a worker thread.
 * @param name a `*-worker.ts` file, without its extension.
 * @param beside the `import.meta.url` of a module in the same directory.
 */
export function startThread(name: string, beside: string, options: WorkerOptions): Worker {
  const url = workerUrl(name, beside);
  return IS_SINGLE_EXECUTABLE
    ? new Worker(`${readOwnFile(`${name}.cjs`, url)}\n//# sourceURL=${name}.cjs`, { ...options, eval: true })
    : new Worker(url, options);
}

/** The URL of a worker's code, unless this is the single executable. */
export function workerUrl(name: string, beside: string): URL {
  const ending = extname(beside);
  return new URL(`./${name}${ending}`, beside);
}
