// Writes test/surface/release-VERSION.txt, which replaces the earlier release's record. Run it once for each release,
// after test/fixtures/keep-release.ts:
//   node test/surface/main.ts 0.11.0
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unpackRelease } from '../harness/release.ts';
import { inWorld } from '../harness/world.ts';
import { recordSurface } from './record.ts';

const [version] = process.argv.slice(2);
if (!version) throw new Error('usage: main.ts VERSION');
await inWorld(async (world) => {
  world.bins = unpackRelease(version, world.dir);
  const { lines, unvisited } = await recordSurface(world);
  if (unvisited.length > 0) throw new Error(`add these commands to the tour in record.ts: ${unvisited.join(', ')}`);
  writeFileSync(join(import.meta.dirname, `release-${version}.txt`), `${lines.join('\n')}\n`);
}, 1)();
