// A server of release 0.6.0 and one of today exclude each other, whichever runs first. So do the programs that own its data.
import { suite } from 'uvu';
import { BINS, type Bins } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { Computer, onLoopback } from '../../harness/server.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('locks between releases');
/** `mt server start` would ask for a running server before it starts a supervisor. */
const SUPERVISOR = ['supervisor', JSON.stringify({ options: {}, output: 'text' })];

test(
  'neither release starts beside the other',
  inWorld(async (world) => {
    const server = new Computer(world, 'server');
    const options = onLoopback(server, world);
    const released = unpackRelease('0.6.0', world.dir);
    const expectRefused = async (bins: Bins): Promise<void> => {
      world.bins = bins;
      const { code, stderr } = await server.mt(...SUPERVISOR);
      safety.equal([code, /The server is already running/.test(stderr)], [9, true], stderr);
      for (const program of ['trackerd', 'peerd']) {
        const { code, stderr } = await server.mt(program);
        safety.equal([code, /its data|data directory|runs already|already/.test(stderr)], [9, true], stderr);
      }
    };
    try {
      for (const [running, other] of [
        [released, BINS],
        [BINS, released],
      ] as const) {
        world.bins = running;
        await server.ok('server', 'start', ...options);
        await expectRefused(other);
        await server.ok('server', 'stop');
      }
    } finally {
      server.kill();
    }
  }, 1),
);

test.run();
