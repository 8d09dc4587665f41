// News for daemons that keep groups: which of these changed, gathered, and to nobody else.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KeeperNotifier } from '../../../../cluster/node/server/kept-groups.ts';
import type { Applied } from '../../../../cluster/state/log/types.ts';
import { FILES_LISTED_MAX } from '../../../../codec/limits.ts';
import { until } from '../../harness.ts';
import { fingerprintOf, ok, StateWorld } from '../../state/world.ts';

const test = suite('kept groups');

test('a keeper gets one notification for a burst of changes, and one when a member comes online', async () => {
  const world = StateWorld.ofToday().people('alice', 'kim', 'ken');
  for (const group of ['g', 'h']) world.group(group, 'alice', 'kim', 'ken');
  for (const keeper of ['kim', 'ken']) ok(world.run(keeper, 'keep_group', { group_id: 'g' }));
  let tell: (applied: Applied | null) => void = () => {};
  const watch = (listener: typeof tell) => {
    tell = listener;
    return () => {};
  };
  const kept = new KeeperNotifier({ watch }, () => world.state);
  const heard: string[] = [];
  const receivedAtMs: number[] = [];
  for (const who of ['alice', 'kim']) {
    kept.listen(fingerprintOf(who), (groups) => {
      for (const { group_id, file_names } of groups) heard.push(`${who}: ${group_id} ${file_names}`);
      receivedAtMs.push(performance.now());
    });
  }
  const run = (applied: Applied) => tell(ok(applied));

  for (const name of ['a', 'b', 'c']) run(world.share('alice', 'g', name));
  run(world.share('alice', 'h', 'd'));
  await until('the first news', () => heard.length > 0);
  assert.equal(heard, ['kim: g a,b,c']);
  run(world.run('alice', 'remove_file', { group_id: 'g', file_name: 'b' }));
  await until('the next', () => heard.length > 1);
  assert.equal(heard[1], 'kim: g b');
  assert.ok(receivedAtMs[1]! - receivedAtMs[0]! > 230, 'four times a second at most');
  run(world.run('ken', 'logout', {}));
  run(world.run('alice', 'remove_file', { group_id: 'g', file_name: 'a' }));
  await until('a keeper went, and what it had matters for all files', () => heard.length > 2);
  assert.equal(heard[2], 'kim: g null');
  run(world.run('alice', 'resume', { address: { host: '127.0.0.1', port: 18_001 } }));
  await until('a member who comes may have what is missing', () => heard.length > 3);
  assert.equal(heard[3], 'kim: g null');

  const names = Array.from({ length: FILES_LISTED_MAX + 1 }, (_, i) => `n${i}`);
  for (const name of names) run(world.share('alice', 'g', name));
  await until('more than can be named', () => heard.length > 4);
  assert.equal(heard[4], 'kim: g null');
});

test.run();
