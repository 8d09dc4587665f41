// The services' code caches. V8 silently rejects one that was saved after a flag had changed, which only costs time.
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Gateway } from '../../harness/gateway.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('code cache');

test(
  'each service saves a cache before it is ready, and its next start accepts that cache',
  inWorld(async (world) => {
    world.env.NODE_COMPILE_CACHE = join(world.dir, 'compiled');
    const daemon = world.daemon('ann');
    const gateway = new Gateway(world);
    const startAndListCaches = async (): Promise<string[]> => {
      const tracker = await world.startTracker(1);
      await daemon.start();
      await gateway.start();
      await Promise.all([tracker.kill(), daemon.program.kill(), gateway.program.kill()]);
      return globSync(join(world.dir, 'compiled/*/bundle-*'))
        .map((path) => `${path} ${statSync(path).mtimeMs}`)
        .sort();
    };
    const saved = await startAndListCaches();
    assert.is(saved.length, 3);
    assert.equal(await startAndListCaches(), saved, 'a rejected cache is saved again');
  }, 1),
);

test.run();
