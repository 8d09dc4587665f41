// A large download that waits behind an open document, in whole daemons. The folder simulator has only small files.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { forSafety, safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { LocalTeam } from '../../local-team.ts';

const test = suite('a superseded download');
const team = await LocalTeam.start();
test.after(() => team.close());

test('a large version that only waited behind an open document can be downloaded after the next save', async () => {
  const [ann, bob] = await Promise.all([team.member('ann'), team.member('bob')]);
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
  await ann.publish('plan.dwg', third!);

  await forSafety(until('the second version is archived', () => [...engine.view.archivedAfter('')].length > 0));
  await ann.download('plan.dwg', { version: 2, destination: ann.path('earlier.dwg') });
  safety.ok(ann.read('earlier.dwg') === second!.toString('latin1'));
});

test.run();
