// A sharer that cannot be dialled is called through the trackers, and dials. What goes on there is the same as on any
// other link.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DataPlaneWorld } from '../../../data-plane-world.ts';

const test = suite('connection reversal');

test('an unreachable sharer dials back on request and serves the file, even with a wrong clock', async () => {
  const world = new DataPlaneWorld();
  world.aheadMs = 3_600_000;
  try {
    const alice = await world.daemon('alice');
    const bob = await world.daemon('bob');
    const content = randomBytes(3_000_000);
    world.closed.add('alice');
    alice.share('file', content);
    await bob.download('file').answer;
    assert.ok(bob.read('file').equals(content));
    assert.is(world.calls, 1);
  } finally {
    await world.close();
  }
});

test('80 parallel downloads of small files need few dial-back requests', async () => {
  const world = new DataPlaneWorld();
  try {
    const alice = await world.daemon('alice');
    const bob = await world.daemon('bob');
    world.closed.add('alice');
    const names = Array.from({ length: 80 }, (_, at) => `file-${at}`);
    for (const name of names) alice.share(name, randomBytes(1_000));
    await Promise.all(names.map((name) => bob.download(name).answer));
    // The queued files share one connection.
    assert.ok(world.calls > 0 && world.calls <= names.length / 2, `${world.calls} calls`);
  } finally {
    await world.close();
  }
});

test.run();
