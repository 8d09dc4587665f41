// A large download that waits behind an open document, in whole daemons. The folder simulator has only small files.
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { suite } from 'uvu';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { forSafety, safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const test = suite('a superseded download');
const team = await LocalTeam.start();
test.after(() => team.close());

const INTERRUPTIONS: Record<string, (bob: LocalMember, group_id: string) => Promise<void>> = {
  'an open document': async () => {},
  'a pause': async (bob, group_id) => {
    for (const paused of [true, false]) await bob.call('sync', { group_id, path: null, paused });
  },
  'a move of its folder': async (bob, group_id) => {
    const path = `${bob.path()}-moved`;
    mkdirSync(path);
    await bob.call('keep', { group_id, path, room: null, copies: null, versions: 0 });
  },
};

const [ann, bob] = await Promise.all([team.member('ann'), team.member('bob')]);

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`a large version that was never installed survives ${name} and the next save`, async () => {
    await team.nextGroup();
    const group_id = team.groupId;
    const [first, second, third] = [1, 2, 3].map(() => randomBytes(SMALL_FILE_BYTES_MAX + 1));
    await ann.publish('plan.dwg', first!);
    await bob.call('sync', { group_id, path: bob.path() });
    await bob.call('wait_for_folder', { group_id, user_id: null, everyone: false });

    bob.write('plan.dwl', 'bob');
    await ann.publish('plan.dwg', second!);
    const { engine } = bob.daemon.context.folders.receiver(group_id)!;
    await until('the update waits', () => engine.status(0).troubles.some(({ file }) => file === 'plan.dwg'));
    // From now on, Bob's download is the only copy.
    ann.write('plan.dwg', third!);
    await interrupt(bob, group_id);
    await ann.publish('plan.dwg', third!);

    const isCounted = async () => {
      const { versions } = await ann.call('list_versions', { group_id, file_name: 'plan.dwg' });
      return versions.some(({ version, seeders }) => version === 2 && seeders > 0);
    };
    await forSafety(until('the second version is archived', () => [...engine.view.archivedAfter('')].length > 0));
    await forSafety(until('the second version counts', isCounted));
    await ann.download('plan.dwg', { version: 2, destination: ann.path('earlier.dwg') });
    safety.ok(ann.read('earlier.dwg') === second!.toString('latin1'));
  });
}

test.run();
