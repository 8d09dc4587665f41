// A daemon that is stopped while it tells the trackers of an edit does not hear whether they took it. Neither that edit
// nor what a colleague publishes meanwhile is lost, and everybody sees both.
import { existsSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeFile, sha1Of } from '../../harness/files.ts';
import { trackerBehindWire } from '../../harness/relay.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld } from '../../harness/world.ts';

const WAIT = { timeoutMs: 60_000, everyMs: 100 };
/** Its list of pieces is a large request. */
const BYTES = 16 * 1024 * 1024;
const test = suite('unanswered edits');

const at = (one: Daemon, path: string) => one.path('Team', path);
const namesOf = (one: Daemon) =>
  readdirSync(at(one, ''))
    .filter((name) => !name.startsWith('.'))
    .sort();

for (const lost of ['request', 'answer'] as const) {
  test(
    lost === 'request'
      ? 'an edit that never reached the trackers becomes a conflict copy beside the newer version'
      : 'an edit that the trackers committed without an answer becomes an earlier version',
    inWorld(async (world) => {
      const { relay } = await trackerBehindWire(world);
      const { alice, bob } = await world.people('alice', 'bob');
      await world.group('lab', alice, bob);
      await alice.ok('allow_edits', 'lab', 'everyone');
      for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
      const hasSize = (one: Daemon, size: number) => () =>
        existsSync(at(one, 'plan.txt')) && statSync(at(one, 'plan.txt')).size === size;
      makeFile(at(alice, 'plan.txt'), BYTES, 'one');
      await until('bob has it', hasSize(bob, BYTES), WAIT);

      const loses = relay.loses(lost);
      const { path, sha1 } = bob.file('edited', BYTES + 1);
      renameSync(path, at(bob, 'plan.txt'));
      await loses;
      if (lost === 'answer') await until('alice has his edit', hasSize(alice, BYTES + 1), WAIT);
      await bob.program.kill();
      relay.restore();
      writeFileSync(at(alice, 'plan.txt'), 'by alice');
      const version = async () =>
        (await alice.ok<{ files: [{ version: number }] }>('list_files', 'lab')).files[0].version;
      await until('the group has hers', async () => (await version()) === (lost === 'request' ? 2 : 3), WAIT);

      await bob.start();
      await until('bob has hers', hasSize(bob, 'by alice'.length), WAIT);
      if (lost === 'answer') return assert.equal([alice, bob].map(namesOf), [['plan.txt'], ['plan.txt']]);
      const own = () => namesOf(bob)[0]!;
      await until('his has a name of its own', () => /^plan \(bob \d{4}-\d\d-\d\d\)\.txt$/.test(own()), WAIT);
      await until('alice has both', () => namesOf(alice).join() === `${own()},plan.txt`, WAIT);
      safety.is(sha1Of(at(alice, own())), sha1);
    }, 1),
  );
}

test.run();
