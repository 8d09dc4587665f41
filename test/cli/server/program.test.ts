// The supervisor's watchdog, with a real child process and injected intervals.
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Program } from '../../../cli/server/program.ts';
import { until } from '../../harness/until.ts';

const test = suite('cli/server program');
const PING_MS = 5_000;

test('a program that responds to pings or has announced a long step keeps running, and one that hangs is restarted', async () => {
  process.argv[1] = join(import.meta.dirname, 'supervised-program.ts');
  mock.timers.enable({ apis: ['setInterval'] });
  const reports = new EventEmitter();
  const program = new Program({
    name: 'store',
    words: () => [],
    env: process.env,
    isForeground: true,
    closure: { follow: () => () => {}, onReport: () => {} },
    onReport: ({ is_busy }) => reports.emit(is_busy ? 'busy' : 'report'),
    lacksAddress: () => false,
  });
  try {
    await program.start({ busyUntilMs: 0, retries: () => true });
    const { pid } = program.status;
    for (let count = 0; count < 30; count++) {
      mock.timers.tick(PING_MS);
      await once(reports, 'report', { signal: AbortSignal.timeout(30_000) });
    }
    program.reload();
    await once(reports, 'busy', { signal: AbortSignal.timeout(30_000) });
    mock.timers.tick(100 * PING_MS);
    assert.equal([program.status.state, program.status.pid], ['running', pid]);
    let hasEnded = false;
    reports.once('report', () => (hasEnded = true));
    await until('the step ends', async () => hasEnded || !process.kill(pid!, 'SIGCONT'));

    process.kill(pid!, 'SIGSTOP');
    mock.timers.tick(13 * PING_MS);
    await until('it runs again', async () => program.status.state === 'running' && program.status.pid !== pid);
    assert.match(program.lastExitReason!, 'did not respond for 60 s');
  } finally {
    await program.stop(true);
    mock.timers.reset();
  }
});

test.run();
