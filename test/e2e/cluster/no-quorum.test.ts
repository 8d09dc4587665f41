// Most trackers are away: a command that surely changed nothing says so, whatever else the daemon has to tell them
// meanwhile.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseError } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('no quorum');

test(
  'concurrent commands without a leader fail with NO_QUORUM, and are never applied later',
  inWorld(async (world) => {
    await world.startTrackers();
    const { alice } = await world.people('alice');
    await alice.ok('create_group', 'lab');
    await alice.ok('upload_file', alice.file('f', 100).path, 'lab');
    await Promise.all([2, 3].map((number) => world.trackers.get(number)!.kill()));
    await until('nobody leads', async () => (await world.status(alice)).leader === null, { everyMs: 100 });
    // The daemon goes on telling it.
    await alice.fails('NO_QUORUM', 'stop_share', 'lab', 'f', '--yes', '--timeout', '1');
    const refused = await Promise.all(
      ['3', '4', '5', '6'].map((seconds) => alice.mt('create_group', `g${seconds}`, '--timeout', seconds, '--json')),
    );
    assert.equal(
      refused.map(({ stdout }) => parseError(stdout)?.code),
      refused.map(() => 'NO_QUORUM'),
    );
    await Promise.all([2, 3].map((number) => world.startTracker(number)));
    await alice.ok('create_group', 'after');
    const { groups } = await alice.ok<{ groups: { group_id: string }[] }>('list_groups');
    safety.equal(groups.map(({ group_id }) => group_id).sort(), ['after', 'lab']);
  }),
);

test.run();
