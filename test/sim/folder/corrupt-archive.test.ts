// What a folder does with an archived file that the scrub has found corrupt.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { scrubArchived } from '../../../daemon/folder/scrub/scrub-file.ts';
import { TestFolder } from '../../cluster/state/folder.ts';
import { ok } from '../../cluster/state/world.ts';
import { safety } from '../../harness/safety.ts';
import { ageGroup, scriptedWithStore } from './script.ts';

const test = suite('corrupt archived files');

/** A snapshot has the first version, which Bob and the store have archived. */
function play(name, body) {
  const run = scriptedWithStore({ offer: 'march' }, async (script, store) => {
    ok(script.sim.trackers.world.run('owner', 'create_snapshot', { group_id: 'g', name: 'signed' }));
    script.ann.write({ offer: 'april' });
    await script.sim.rest();
    await ageGroup(script.sim, 1);
    await body(script, store);
  });
  test(name, run);
}

async function markCorrupt(sim, { computer: { engine } }) {
  const [{ name }] = engine.view.archivedAfter('');
  const isMarked = engine.markCorruptArchived(name, 1);
  await sim.rest();
  assert.ok(await isMarked);
}

const copiesOf = (sim) => new TestFolder(sim.trackers.world, 'ann').copies('offer').at(-1);
const causesOf = (desk) => desk.status().troubles.map(({ cause }) => cause);

play('the store fetches the version again, and then deletes the corrupt file', async ({ sim }, store) => {
  const [corrupt] = store.archivedNodes();
  await markCorrupt(sim, store);
  safety.equal({ copies: copiesOf(sim), causes: causesOf(store) }, { copies: 'v1:2', causes: [] });
  await ageGroup(sim, 2);
  safety.equal(
    store.archivedNodes().map((node) => node === corrupt),
    [false],
  );
});

play('without a good copy, the file stays, is reported, and counts as no copy', async ({ sim, bob }, store) => {
  await markCorrupt(sim, bob);
  await markCorrupt(sim, store);
  await ageGroup(sim, 40);
  safety.is(copiesOf(sim), 'v1:0');
  for (const desk of [bob, store])
    safety.equal(
      { files: desk.archived().length, causes: causesOf(desk) },
      { files: 1, causes: ['corrupt_in_archive'] },
    );
});

play('after a passing read error, the next scrub makes the file a copy again', async ({ sim, bob }, store) => {
  await markCorrupt(sim, bob);
  await markCorrupt(sim, store);
  const [file] = store.computer.engine.view.archivedAfter('');
  await Promise.all([scrubArchived(null, store.computer, file, null), sim.rest()]);
  safety.equal({ copies: copiesOf(sim), causes: causesOf(store) }, { copies: 'v1:1', causes: [] });
});

test.run();
