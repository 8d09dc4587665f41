// Lets some processes run for only a part of each period, until it is terminated. They may then be stopped.
import { workerData } from 'node:worker_threads';

const { pids, runMs, periodMs } = workerData as { pids: number[]; runMs: number; periodMs: number };
const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

for (;;) {
  for (const pid of pids) process.kill(pid, 'SIGCONT');
  Atomics.wait(never, 0, 0, runMs);
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  Atomics.wait(never, 0, 0, periodMs - runMs);
}
