// How long `mt` waits for a listing that the daemon is still reading.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withClock } from '../harness/mock-clock.ts';
import { ControlServer, hangs } from './control-server.ts';
import { mtHere } from './run-mt.ts';

const test = suite('deadlines of mt');

/** Runs `mt list_files` against a daemon that responds after a minute. */
async function listSlowly(elapse: (ms: number) => void, flags: string[]) {
  const server = await ControlServer.start({
    list_files: () => {
      elapse(60_000);
      return { files: [] };
    },
    whoami: () => ({ user_id: 'ann' }),
  });
  try {
    const { exit } = await mtHere(['list_files', 'lab', ...flags], { socket: server.socketPath });
    return { exit, timeout_ms: server.calls[0]!.params.timeout_ms };
  } finally {
    await server.stop();
  }
}

test(
  'without --timeout, mt leaves the deadline of a listing to the daemon',
  withClock(async (elapse) => assert.equal(await listSlowly(elapse, []), { exit: 0, timeout_ms: undefined })),
);

test(
  'with --timeout, the whole listing must arrive in time',
  withClock(async (elapse) =>
    assert.equal(await listSlowly(elapse, ['--timeout', '10']), { exit: 7, timeout_ms: 10_000 }),
  ),
);

test(
  'without --timeout, a listing fails once the daemon answers nothing',
  withClock(async (elapse) => {
    const hangsForAMinute = () => {
      elapse(60_000);
      return hangs();
    };
    const server = await ControlServer.start({ list_files: hangsForAMinute, whoami: hangsForAMinute });
    try {
      assert.is((await mtHere(['list_files', 'lab'], { socket: server.socketPath })).exit, 7);
    } finally {
      await server.stop();
    }
  }),
);

test.run();
