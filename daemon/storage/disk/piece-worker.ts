// The worker thread for received pieces. It runs the jobs of disk/piece-jobs.ts in order and posts their results.
import { parentPort, workerData } from 'node:worker_threads';
import { yieldToMain } from '../../../codec/system/process/processes.ts';
import { BLOCKING } from './piece-io.ts';
import { type PieceAnswer, type PieceJob, PieceJobs } from './piece-jobs.ts';

const port = parentPort!;
const jobs = new PieceJobs(workerData as SharedArrayBuffer);

yieldToMain();
// A job never waits for an event, so it ends before the next message arrives.
port.on('message', async (some: PieceJob[]) => {
  const answers: PieceAnswer[] = [];
  for (const job of some) answers.push(await jobs.answer(job, BLOCKING));
  port.postMessage(answers);
});
