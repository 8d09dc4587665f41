// The work of small downloads that follow each other, between real data planes.
import { readdirSync } from 'node:fs';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DirectoryHandle } from '../../../../daemon/base/system/directory-handle.ts';
import { acceptsAnyCharacter } from '../../../../daemon/base/system/local-disks.ts';
import { Swarm } from '../../../../daemon/network/peer/swarm/swarm.ts';
import { FetchQueue } from '../../../../daemon/queue/queue.ts';
import { SERIES } from '../../../../daemon/transfers/download/scheduling.ts';
import { safety } from '../../../harness/safety.ts';
import { DataPlaneWorld, type TestDaemon } from '../../data-plane-world.ts';

const test = suite('a series of small downloads');
const { gapMsMax } = SERIES;

let world: DataPlaneWorld;
let seeder: TestDaemon;
let receiver: TestDaemon;
let fileCount = 0;

/** Downloads new files one after another. @returns how many connections their swarms have dialled. */
async function dialsOf(count: number): Promise<number> {
  const added = mock.method(Swarm.prototype, 'addConnection');
  for (let left = count; left > 0; left--) {
    const name = `Übersicht ${fileCount++}`;
    seeder.share(name, Buffer.from(name));
    const { bytes_fetched } = await receiver.download(name).answer;
    safety.is(receiver.read(name).toString(), name);
    assert.is(bytes_fetched, Buffer.byteLength(name));
  }
  const dials = added.mock.calls.filter(({ arguments: [connection] }) => connection.role === 'download');
  added.mock.restore();
  return dials.length;
}

test.before(async () => {
  // A busy machine must not end the series.
  SERIES.gapMsMax = Number.POSITIVE_INFINITY;
  world = new DataPlaneWorld();
  seeder = await world.daemon('seeder');
  receiver = await world.daemon('receiver');
});
test.after.each(() => mock.restoreAll());
test.after(() => world.close().finally(() => Object.assign(SERIES, { gapMsMax })));

test('only its first files each dial a connection', async () => {
  assert.is(await dialsOf(SERIES.lengthMin + 3), SERIES.lengthMin);
});

test("a file does not wait behind a folder's batches", async () => {
  mock.getter(FetchQueue.prototype, 'hasBackgroundJob', () => true);
  assert.is(await dialsOf(1), 1);
});

test("an unusual name is tried out only if the disk is not one of Linux's own", async () => {
  const trials = mock.method(DirectoryHandle.prototype, 'enter');
  await dialsOf(1);
  const isTried = trials.mock.calls.some(({ arguments: [name] }) => name.startsWith('.mt-names-'));
  assert.is(!isTried, await acceptsAnyCharacter(world.dir));
  assert.is(readdirSync(receiver.path('')).length, fileCount);
});

test('a batch that brings nothing leaves its file to the swarm, and ends the series', async () => {
  mock.method(receiver.fetching.ports.trackers, 'locateBatch', () => Promise.reject(new Error('refused')), {
    times: 1,
  });
  assert.is(await dialsOf(2), 2);
});

test.run();
