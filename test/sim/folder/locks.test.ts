// Scripted cases of the real engine: the write protection of a file that another member has locked.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ok } from '../../cluster/state/world.ts';
import { scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('locks');

test(
  'new versions of a locked file cause no search of the ignored directories',
  scripted({ report: 'first' }, async ({ sim, ann, bob }) => {
    await bob.configure({ localRules: ['cache'] });
    sh(bob, 'put cache/entry');
    ok(sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'report', life_ms: 86_400_000, automatic: false }));
    sim.trackers.onChanged();
    await sim.rest();
    const { disk, engine } = bob.computer.running!;
    const listed: string[] = [];
    const list = disk.list.bind(disk);
    disk.list = (path) => {
      listed.push(path);
      return list(path);
    };
    ann.write({ report: 'second' });
    await sim.rest();
    await Promise.all([engine.rescan(), sim.rest()]);
    assert.equal(
      { report: bob.content().report, listedRoot: listed.includes(''), listedCache: listed.includes('cache') },
      { report: 'second', listedRoot: true, listedCache: false },
    );
  }),
);

test.run();
