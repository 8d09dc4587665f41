// What a single download adds to the trackers' log.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LocalTeam } from '../../local-team.ts';

const test = suite("a download's log entries");
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

const logIndex = async () => (await bob.call('tracker_status', {})).trackers[0]!.last_index!;

test('a small file takes one log entry, unless its download is slow', async () => {
  const counts: number[] = [];
  for (const name of ['a', 'b', 'c']) {
    await ann.publish(name, `text of ${name}`);
    const firstIndex = await logIndex();
    await bob.download(name);
    counts.push((await logIndex()) - firstIndex);
  }
  assert.is(Math.min(...counts), 1);
});

test.run();
