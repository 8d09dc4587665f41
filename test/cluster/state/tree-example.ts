// The log from which testdata/tree-log.txt was made: data of rules 2, the upgrade, and every kind of step and holding.
import { realContentOf, TestFolder } from './folder.ts';
import { ok, StateWorld } from './world.ts';

export function treeLog(): Uint8Array[] {
  const world = new StateWorld().people('alice', 'bob').group('g', 'alice', 'bob');
  const group_id = 'g';
  const publish = (file_name: string, text: string) =>
    ok(world.run('alice', 'replace_file', { group_id, file_name, ...realContentOf(text), replaces: null }));
  world.runCluster('upgrade', { version: 2 });
  publish('a', 'file and parent');
  publish('a∕b', 'one');
  publish('a∕b', 'two');
  world.runCluster('upgrade', { version: 3 });
  const alice = new TestFolder(world, 'alice');
  const bob = new TestFolder(world, 'bob');
  alice.commit([alice.put('d/.env'), alice.put('f', 'old', true), alice.link('d/l', '../f'), alice.mkdir('empty')]);
  bob.send([bob.remove('f'), { ...bob.remove('a'), expect: 1 }]);
  bob.commit([], { hold: ['two', 'old'] });
  ok(world.run('alice', 'allow_edits', { group_id, everyone: true }));
  bob.commit([bob.remove('a'), bob.touch('a/b', 9), bob.remove('f')]);
  bob.commit([bob.put('f', 'new'), bob.put('a/b', 'three')], { evict: [['old', 1]] });
  alice.commit([alice.move('d', 'e')], { hold: ['new'] });
  bob.commit([], { release: ['three'] });
  ok(world.run('alice', 'change_ignore_rules', { group_id, add: ['*.o'], remove: [] }));
  ok(world.run('bob', 'create_group', { group_id: 'team', team: true }));
  ok(world.run('bob', 'leave_group', { group_id }));
  return world.log;
}
