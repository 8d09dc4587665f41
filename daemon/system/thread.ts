// Starts a worker thread. Its code is the .ts file when run from source, a bundle beside main.js, or a part of the
// single executable.
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { IS_SINGLE, readOwnFile } from '../../codec/system/own-files.ts';

/**
 * @param name of a `*-worker.ts` file, without its ending.
 * @param beside a module in its folder: that module's `import.meta.url`.
 */
export function startThread(name: string, beside: string, options: WorkerOptions): Worker {
  const url = workerUrl(name, beside);
  return IS_SINGLE
    ? new Worker(readOwnFile(`${name}.cjs`, url).toString(), { ...options, eval: true })
    : new Worker(url, options);
}

/** The code of a worker, where it is a file. */
export function workerUrl(name: string, beside: string): URL {
  const ending = beside.endsWith('.ts') ? '.ts' : '.js';
  return new URL(`./${name}${ending}`, beside);
}
