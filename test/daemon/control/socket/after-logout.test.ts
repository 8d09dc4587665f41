// The return of a control socket that was removed while the daemon's checks rested.
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import pino from 'pino';
import { suite } from 'uvu';
import { HAS_PIPES } from '../../../../codec/system/network/pipes.ts';
import { speedUpSchedules } from '../../../../daemon/base/system/ticks.ts';
import { outliveLogout } from '../../../../daemon/control/socket/after-logout.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { until } from '../../../harness/until.ts';

const test = suite('the control socket after a logout');
const whySkipped = HAS_PIPES || process.platform === 'darwin' ? 'this system has no runtime directory' : null;

testOrSkip(test, 'an event wakes the resting check, also after an earlier removal', whySkipped, async () => {
  // The resting check would come only after days.
  speedUpSchedules(1 / 100_000);
  const timers = mock.method(globalThis, 'setTimeout');
  const isResting = (): boolean =>
    timers.mock.calls.some(({ arguments: [run, delayMs] }) => run.name === 'runAll' && delayMs! > 60_000);

  const runtime = mkdtempSync(join(tmpdir(), 'mt-run-'));
  const socket = join(runtime, 'mt', 's');
  mkdirSync(join(runtime, 'mt'), { mode: 0o700 });
  const main = createServer().listen(socket);
  await once(main, 'listening');
  const sockets = { main, second: createServer(), socket, dataDir: runtime };
  const stop = await outliveLogout(sockets, { XDG_RUNTIME_DIR: runtime, HOME: runtime }, pino({ level: 'silent' }));
  try {
    for (let removal = 0; removal < 2; removal++) {
      await until('the check rests', isResting);
      timers.mock.resetCalls();
      rmSync(join(runtime, 'mt'), { recursive: true });
      await until('the socket is back', () => existsSync(socket));
    }
  } finally {
    stop();
    main.close();
    mock.restoreAll();
    rmSync(runtime, { recursive: true });
  }
});

test.run();
