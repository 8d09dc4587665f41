import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { codeOf, until } from '../harness.ts';
import { LocalCluster } from '../in-process.ts';

const SNAPSHOTS = { everyEntries: 100_000, entriesKept: 1_000 };
const MANY_PAGES = 1_000_000;
const test = suite('a full disk');

test('a single tracker with a full disk refuses commands, and resumes by itself when there is space', async () => {
  const cluster = await LocalCluster.start(1, SNAPSHOTS);
  try {
    const ann = await (await cluster.client(1)).signUp('ann');
    cluster.trackers.get(1)!.limitPages(1); // SQLite takes the present size as the limit
    const make = (group_id: string) => {
      const request = ann.nextRequest();
      return codeOf(ann.call('create_group', { request, session: ann.session, group_id }, { timeoutMs: 2_000 }));
    };
    const isFull = async () => /disk is full/.test((await ann.call('tracker_status', {})).trackers[0]!.note ?? '');
    let made = 0;
    for (let i = 0; i < 500; i++) {
      if ((await make(`group-${'x'.repeat(40)}-${i}`)) === 'OK') made++;
      else if (await isFull()) break; // else it was only slow
    }
    assert.ok(await isFull());
    assert.is(await make('no-room'), 'DISK_FULL');
    safety.ok((await ann.read('list_groups', {})).groups.length >= made, 'reads are served');
    cluster.trackers.get(1)!.limitPages(MANY_PAGES);
    await until(
      'commands work again',
      async () => (await codeOf(ann.command('create_group', { group_id: 'after' }))) === 'OK',
    );
    const { groups } = await ann.read('list_groups', {});
    safety.ok(groups.length >= made + 1, 'nothing acknowledged was lost');
  } finally {
    await cluster.stop();
  }
});

test("when the leader's disk is full, another tracker leads and no command fails", async () => {
  const cluster = await LocalCluster.start(3, SNAPSHOTS);
  try {
    const first = await until('a leader', () => [1, 2, 3].find((n) => cluster.trackers.get(n)!.engine?.isLeader));
    const ann = await (await cluster.client((first % 3) + 1)).signUp('ann');
    const stays = await cluster.client(first);
    const leaderOf = async () => (await ann.call('tracker_status', {})).leader;
    cluster.trackers.get(first)!.limitPages(1);
    for (let i = 0; i < 300; i++) {
      const group_id = `group-${'x'.repeat(40)}-${i}`;
      assert.is(await codeOf(ann.command('create_group', { group_id })), 'OK', group_id);
    }
    const second = await until('another leader', leaderOf);
    assert.is.not(second, first);
    await until('it says why', async () =>
      /disk is full/.test((await ann.call('tracker_status', {})).trackers[first - 1]!.note ?? ''),
    );
    // It cannot know what is new: whoever asks it is sent to the others.
    await until('its daemons are sent away', () => stays.rpc.duplex.destroyed);
    assert.is(await codeOf(cluster.client(first)), 'CLOSED');
    cluster.trackers.get(first)!.limitPages(MANY_PAGES);
    await until('the first one has caught up', async () => {
      const { trackers } = await ann.call('tracker_status', {});
      return trackers[first - 1]!.lag === 0;
    });
  } finally {
    await cluster.stop();
  }
});

test.run();
