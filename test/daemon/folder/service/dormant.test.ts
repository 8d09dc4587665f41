// Counts the work that the daemon does for the store's folders of archived groups, and for those on a network disk.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { NetworkMounts } from '../../../../codec/system/files/network-mounts.ts';
import { listedStatus } from '../../../../daemon/control/folders/folders.ts';
import { markerPath } from '../../../../daemon/folder/rules/ignore.ts';
import { FolderScrub } from '../../../../daemon/folder/scrub/folder-scrub.ts';
import { FolderTicker, ownTurn, type Pace, wakeIfDisplaced } from '../../../../daemon/folder/service/pacing.ts';

const test = suite('dormant folders');
const { signal } = new AbortController();

test.after.each(() => mock.reset());

test('a resting folder ticks once a minute, until it has work again', () => {
  mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  mock.method(performance, 'now', () => Date.now());
  let pace: Pace = 'resting';
  const tick = mock.fn(() => pace);
  const ticker = new FolderTicker(tick);
  const ticksInMinute = (): number => {
    tick.mock.resetCalls();
    for (let second = 0; second < 60; second++) mock.timers.tick(1_000);
    return tick.mock.callCount();
  };
  assert.equal([ticksInMinute(), ticksInMinute()], [2, 1]);
  pace = 'busy';
  ticker.resume();
  assert.is(ticksInMinute(), 30);
  pace = 'resting';
  ticksInMinute();
  ticker.stop();
  ticker.resume();
  assert.is(ticksInMinute(), 0);
});

test('folders that wake together run one in each iteration of the event loop', async () => {
  let runCount = 0;
  for (let index = 0; index < 100; index++) void ownTurn().then(() => runCount++);
  for (let turn = 1; runCount < 100; turn++) {
    await nextTurn();
    assert.ok(runCount <= turn);
  }
});

test('the scrub polls a dormant folder every ten minutes, and on request', async () => {
  let nowMs = 0;
  mock.method(performance, 'now', () => nowMs);
  const polls = [0, 0];
  const all = [false, true].map((isDormant, index) => ({
    signal,
    engine: { isDormant },
    view: {
      get progress() {
        polls[index]!++;
        return { scrub: { beganAtMs: 0, after: null } };
      },
    },
    record: {},
  }));
  const scrub = new FolderScrub({ folders: { all }, log: { debug: () => {} } } as never);
  const poll = () => scrub.next({ intervalMs: 0, bytesPerS: 0 });
  for (; nowMs < 900_000; nowMs += 1_000) await poll();
  assert.equal(polls, [900, 2]);
  scrub.requestFullScrub();
  await poll();
  assert.equal(polls, [901, 3]);
});

test('a listing costs a dormant folder no query and no round, unless its marker is missing', async () => {
  const record = { groupId: 'lab', id: 'id', path: mkdtempSync(join(tmpdir(), 'mt-dormant-')) };
  const marker = join(record.path, markerPath(record.groupId, record.id));
  mkdirSync(dirname(marker), { recursive: true });
  writeFileSync(marker, '1');
  const workOfListing = async (isDormant: boolean): Promise<number[]> => {
    const client = { tracker: {}, read: mock.fn(async () => ({ revision: 1 })) };
    const engine = { isDormant, hurry() {}, wake: mock.fn(), status: () => ({ problems: [], troubles: [] }) };
    const transferStatus = { fields: () => ({}), onSenders: () => {} };
    await listedStatus(
      client as never,
      { engine, record, signal, transferStatus, view: { progress: {}, settings: { record } } } as never,
      signal,
    );
    return [client.read.mock.callCount(), engine.wake.mock.callCount()];
  };
  try {
    assert.equal(await workOfListing(true), [0, 0]);
    assert.equal(await workOfListing(false), [1, 1]);
  } finally {
    rmSync(record.path, { recursive: true });
  }
  assert.equal(await workOfListing(true), [1, 1]);
});

test('an idle store on a network disk is neither woken nor read for a listing or a resting tick', async () => {
  // Without a marker, every check of the directory ends in a round.
  const record = { groupId: 'lab', id: 'id', path: join(tmpdir(), 'mt-dormant-none') };
  const wakesOf = async ({ isStore = true, isDormant = false, failure = null as Error | null }): Promise<number[]> => {
    const client = { tracker: {}, read: async () => ({ revision: 1 }) };
    const view = { progress: {}, settings: { record, isStore }, failure };
    const engine = {
      isDormant,
      record,
      view,
      hurry() {},
      wake: mock.fn(),
      status: () => ({ problems: [], troubles: [] }),
    };
    const transferStatus = { fields: () => ({}), onSenders: () => {} };
    await listedStatus(client as never, { engine, record, signal, transferStatus, view } as never, signal);
    const forListing = engine.wake.mock.callCount();
    if (isDormant) await wakeIfDisplaced(engine as never);
    return [forListing, engine.wake.mock.callCount() - forListing];
  };
  assert.equal(await wakesOf({ isDormant: true }), [1, 1]);

  mock.method(NetworkMounts.prototype, 'at', () => ({ id: 'nas', path: tmpdir() }));
  assert.equal(await wakesOf({}), [0, 0]);
  assert.equal(await wakesOf({ isDormant: true }), [0, 0]);
  assert.equal(await wakesOf({ isStore: false }), [1, 0]);
  assert.equal(await wakesOf({ failure: new Error('missing') }), [1, 0]);
});

test.run();
