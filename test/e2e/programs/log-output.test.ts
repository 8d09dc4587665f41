// A log line is never worth a service: both daemons go on whatever becomes of their outputs, and log again when that is
// possible.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  closeSync,
  constants,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TrackerStatus } from '../../../codec/tracker/tracker-rpc.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { BINS } from '../../harness/program.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('log output');

interface Lines {
  /** Asks both for a line each, `count` times. */
  ask(count: number): Promise<void>;
  /** Both still answer. */
  answer(): Promise<void>;
}

/** One tracker and one daemon that write to these descriptors. A signal makes each log a line. */
async function withOutputs(world: World, stderr: number, body: (lines: Lines) => Promise<void>, stdout = -1) {
  const daemon = world.daemon('alice');
  const outputs = [stdout < 0 ? 'ignore' : stdout, stderr] as const;
  const start = (bin: string, args: string[]) =>
    spawn(process.execPath, [bin, ...args], { env: world.env, cwd: world.dir, stdio: ['ignore', ...outputs] });
  const tracker = start(BINS.trackerd, [world.trackerInfo, '1']);
  const peerd = start(BINS.peerd, [...daemon.args]);
  const answer = async () => {
    const { code, stdout: told } = await daemon.mt('tracker_status', '--json');
    assert.is(code, 0, told);
    assert.equal(
      [tracker, peerd].flatMap(({ exitCode, signalCode }) => [exitCode, signalCode]),
      [null, null, null, null],
    );
  };
  try {
    await until('both answer', async () => {
      const { code, stdout: told } = await daemon.mt('tracker_status', '--json');
      return code === 0 && (JSON.parse(told) as TrackerStatus).trackers.every(({ reachable }) => reachable);
    });
    const ask = async (count: number) => {
      for (let i = 0; i < count; i++) {
        for (const program of [tracker, peerd]) program.kill('SIGHUP');
        // Signals of one kind that come together are one.
        await new Promise((resolve) => setTimeout(resolve, 1));
      }
    };
    await body({ ask, answer });
  } finally {
    for (const program of [tracker, peerd]) program.kill('SIGKILL');
  }
}

test(
  'the daemons keep answering when every write to their log and stdout fails',
  inWorld(async (world) => {
    const unwritable = openSync(join(world.dir, 'log'), constants.O_RDONLY | constants.O_CREAT);
    await withOutputs(
      world,
      unwritable,
      async ({ ask, answer }) => {
        await ask(3);
        await answer();
      },
      unwritable,
    );
    closeSync(unwritable);
  }, 1),
);

/** A pipe that the test alone may read. */
function makePipe(world: World): { path: string; fd: number } {
  const path = join(world.dir, 'pipe');
  execFileSync('mkfifo', [path]);
  return { path, fd: openSync(path, constants.O_RDWR) };
}

/** Not another byte fits into it. */
function fill(pipe: string): void {
  const fd = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
  for (const size of [4096, 1]) {
    try {
      for (;;) writeSync(fd, Buffer.alloc(size, ' '));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    }
  }
  closeSync(fd);
}

test(
  'the daemons keep answering when the reader of their log pipe has gone',
  inWorld(async (world) => {
    const { path, fd } = makePipe(world);
    const writer = openSync(path, 'w');
    await withOutputs(world, writer, async ({ ask, answer }) => {
      closeSync(fd);
      await ask(3);
      await answer();
    });
    closeSync(writer);
  }, 1),
);

/** The programs may have made the pipe one that does not block: then an empty one is an error. */
function readNow(fd: number, into: Buffer): number {
  try {
    return readSync(fd, into);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0;
    throw error;
  }
}

test(
  'the daemons drop log lines while their pipe is full, and later log how many',
  inWorld(async (world) => {
    const { path, fd } = makePipe(world);
    await withOutputs(world, fd, async ({ ask, answer }) => {
      fill(path);
      for (let i = 0; i < 2; i++) {
        await ask(1);
        await answer(); // so both have tried to write
      }
      const bytes = Buffer.alloc(1 << 20);
      let text = '';
      await until('they say so', async () => {
        await ask(1);
        text += bytes.toString('utf8', 0, readNow(fd, bytes));
        return (
          /"tracker":1,"msg":"\d+ lines are missing/.test(text) && /"time":\d+,"msg":"\d+ lines are missing/.test(text)
        );
      });
    });
    closeSync(fd);
  }, 1),
);

testOrSkip(
  test,
  'after a full disk has space again, the log reports the gap and continues with whole lines',
  mountRefusal(),
  inWorld(async (world) => {
    const disk = join(world.dir, 'disk');
    await withMount(disk, 'size=256k', async () => {
      const log = openSync(join(disk, 'log'), 'a');
      await withOutputs(world, log, async ({ ask, answer }) => {
        assert.throws(() => writeFileSync(join(disk, 'filler'), Buffer.alloc(1 << 20)), /ENOSPC/);
        // The last page of the log takes some lines more.
        await until('neither can write', async () => {
          const { size } = statSync(join(disk, 'log'));
          await ask(20);
          await answer(); // so both have tried
          return statSync(join(disk, 'log')).size === size;
        });
        rmSync(join(disk, 'filler'));
        const lines = () => readFileSync(join(disk, 'log'), 'utf8').split('\n');
        await until('there are new lines', async () => {
          await ask(1);
          return (
            lines().filter((line) => line.includes('missing here: the log could not be written (ENOSPC)')).length === 2
          );
        });
        const torn = lines().filter((line) => line !== '' && !line.endsWith('}'));
        assert.ok(torn.length <= 2, 'the last line of each before the disk was full');
      });
      closeSync(log);
    });
  }, 1),
);

testOrSkip(
  test,
  'a daemon in the background that finds no room at all says so',
  mountRefusal(),
  inWorld(async (world) => {
    const daemon = world.daemon('alice');
    await withMount(daemon.path('data'), 'size=1m,mode=0700', async () => {
      assert.throws(() => writeFileSync(daemon.path('data', 'filler'), Buffer.alloc(2 << 20)), /ENOSPC/);
      const { status, stderr } = spawnSync(process.execPath, [BINS.peerd, ...daemon.args, '--detach'], {
        env: world.env,
      });
      assert.is(status, 9);
      assert.match(stderr.toString(), /^mt-peerd: .*Its disk is probably full\nFree some space/);
    });
  }, 1),
);

test.run();
