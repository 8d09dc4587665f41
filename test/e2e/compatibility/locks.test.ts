// A server of release 0.6.0 and one of today exclude each other, whichever runs first. So do the programs that own its
// data.
import { suite } from 'uvu';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { onLoopback, withComputers } from '../../harness/server.ts';

const test = suite('locks between releases');

test(
  "a running server of 0.6.0 locks out this version's programs, and the reverse",
  withComputers(async (add, world) => {
    const server = add('server');
    const { host, options } = onLoopback(server, world);
    const released = unpackRelease('0.6.0', world.dir);
    const launch = { options: { 'tracker-listen': `${host}:5354`, listen: `${host}:8081` }, output: 'json' };
    for (const [running, other] of [
      [released, BINS],
      [BINS, released],
    ] as const) {
      world.bins = running;
      await server.ok('server', 'start', ...options);
      world.bins = other;
      // `mt server start` would find the running server before it starts a supervisor.
      const supervisor = await server.mt('supervisor', JSON.stringify(launch));
      safety.match(supervisor.stdout, /DATA_DIR_LOCKED.*The server is already running/);
      safety.match((await server.mt('trackerd', `--listen=${host}:5354`)).stderr, 'runs already');
      safety.match((await server.mt('peerd', '--socket', server.path('other.sock'))).stderr, /already|uses the data/);
      await server.ok('server', 'stop');
    }
  }),
);

test.run();
