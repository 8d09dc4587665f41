// A scenario for test/e2e/folders/folder-watch-limit.test.ts, which runs it in namespaces that allow few inotify
// watches. It prints the folder checks of `mt doctor`.
import { readFileSync } from 'node:fs';
import { Scene } from './folders.ts';
import { until } from './until.ts';
import { inWorld } from './world.ts';

const filesWith = (text: string) => Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`d${i}/file`, text]));

await inWorld(async (world) => {
  await world.startTracker(1);
  const [a, b] = await new Scene(world, 'lab', await world.people('ann', 'bob')).pair(filesWith('one'));
  a.write(filesWith('two'));
  // `mt wait` would start a scan itself.
  await until(
    'the safety scan has found every edit',
    () => Object.keys(filesWith('')).every((path) => readFileSync(b.path(path), 'utf8') === 'two'),
    { timeoutMs: 60_000 },
  );
  console.log((await a.member.mt('doctor', '--json')).stdout);
}, 1)();
