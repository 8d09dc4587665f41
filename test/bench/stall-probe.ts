// Loaded into a program with --import. On SIGUSR2 it prints the longest turn of the event loop since the last signal:
// in CPU time, which a busy machine does not inflate, and in wall time, which includes waiting for the disk.
import { isMainThread } from 'node:worker_threads';

const EVERY_MS = 5;

function now(): { cpuMs: number; wallMs: number } {
  const { user, system } = process.threadCpuUsage();
  return { cpuMs: (user + system) / 1000, wallMs: performance.now() };
}

if (isMainThread) {
  let last = now();
  let longest = { cpuMs: 0, wallMs: 0 };
  setInterval(() => {
    const before = last;
    last = now();
    longest.cpuMs = Math.max(longest.cpuMs, last.cpuMs - before.cpuMs);
    longest.wallMs = Math.max(longest.wallMs, last.wallMs - before.wallMs - EVERY_MS);
  }, EVERY_MS).unref();
  process.on('SIGUSR2', () => {
    setTimeout(() => {
      process.stdout.write(`stall ${JSON.stringify(longest)}\n`);
      longest = { cpuMs: 0, wallMs: 0 };
    }, 2 * EVERY_MS);
  });
}
