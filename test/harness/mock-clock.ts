// An injected clock for code that reads `performance.now()` and sets timers.
import { mock } from 'node:test';

/** Time passes only when `elapse` says so, and at once: whatever should have happened meanwhile happens late. */
export function withClock(body: (elapse: (ms: number) => void) => Promise<void> | void): () => Promise<void> {
  return async () => {
    let nowMs = 1_000;
    mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
    // A mocked method would record each call, which exhausts the memory in a long simulation.
    performance.now = () => nowMs;
    try {
      await body((ms) => {
        nowMs += ms;
        mock.timers.tick(ms);
      });
    } finally {
      mock.timers.reset();
      mock.restoreAll();
      Reflect.deleteProperty(performance, 'now');
    }
  };
}
