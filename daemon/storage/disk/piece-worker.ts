// The worker thread for received pieces. It runs the jobs of disk/piece-jobs.ts in order and posts their results.
import { parentPort, workerData } from 'node:worker_threads';
import { lowerThreadPriority } from '../../../codec/system/process/processes.ts';
import { SYNC_IO } from './piece-io.ts';
import { type PieceJob, type PieceJobResult, PieceJobs } from './piece-jobs.ts';

const port = parentPort!;
const jobs = new PieceJobs(workerData as SharedArrayBuffer);

lowerThreadPriority();
// A job never waits for an event, so it ends before the next message arrives.
port.on('message', async (some: PieceJob[]) => {
  const answers: PieceJobResult[] = [];
  for (const job of some) answers.push(await jobs.run(job, SYNC_IO));
  port.postMessage(answers);
});
