// A folder reads the feed less often during a long stream of changes, and must still publish under the latest rules.
import { suite } from 'uvu';
import { ok } from '../../cluster/state/world.ts';
import { safety } from '../../harness/safety.ts';
import { scripted } from './script.ts';
import type { Sim } from './sim.ts';

const test = suite('long streams');
const APART_MS = 125;

/** Makes directories in the group for this long, one revision each. */
async function stream(sim: Sim, durationMs: number): Promise<void> {
  for (let leftMs = durationMs; leftMs > 0; leftMs -= APART_MS) {
    ok(sim.trackers.world.run('owner', 'edit_tree', { group_id: 'g', path: `d${sim.nowMs}`, to: null }));
    sim.trackers.onChanged();
    await sim.pass(APART_MS);
  }
}

test(
  'a new file does not overtake an ignore rule while periods are skipped',
  scripted({ plan: 'a text' }, async ({ sim, ann }) => {
    await stream(sim, 13_000);
    // One of these rules comes early in a run of skipped periods.
    const names = ['a.key', 'b.key', 'c.key', 'd.key'];
    for (const name of names) {
      sim.trackers.setRules([name], []);
      ann.write({ [name]: 'a secret text' });
      await stream(sim, 1_000);
    }
    await stream(sim, 3_000);
    await sim.rest();

    const { entries, groups } = sim.trackers.world.state;
    safety.equal(
      names.filter((name) => entries.at(groups.get('g')!, name)),
      [],
    );
  }),
);

test.run();
