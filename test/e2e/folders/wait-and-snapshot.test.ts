// A wait and a snapshot include the changes that are under way, or name them.
import { readdirSync, renameSync } from 'node:fs';
import * as assert from 'uvu/assert';
import type { SnapshotGaps } from '../../../codec/control/rewind-api.ts';
import { runSideBySide } from '../../harness/folders.ts';

const FILE_COUNT = 2_000;

runSideBySide('wait and snapshot', [
  {
    name: "mt wait --everyone includes all of another computer's first sync",
    run: async (scene) => {
      const [anns, bobs] = await scene.join();
      anns.write({});
      await (await anns.sync()).ok('wait');
      bobs.write(Object.fromEntries(Array.from({ length: FILE_COUNT }, (_, index) => [`old/${index}`, `${index}`])));
      await bobs.ok('sync', bobs.root, '--yes');
      await anns.ok('wait', '--everyone');
      assert.is(readdirSync(anns.path('old')).length, FILE_COUNT);
    },
  },
  {
    name: 'a snapshot has what was just saved, and names what it lacks',
    run: async (scene) => {
      const [anns] = await scene.join();
      const { member: ann, group } = anns;
      const snapshot = (name: string) => ann.ok<SnapshotGaps & { size: number }>('snapshot', group, name);
      anns.write({ 'model.pt': 'yesterday', old: 'x' });
      await (await anns.sync()).ok('wait');
      await anns.ok('ignore', 'data', '--local');
      anns.write({ 'model.pt': 'today', old: 'xy', 'data/raw': 'private' });
      const saved = await snapshot('saved');
      assert.equal(
        { size: saved.size, unpublished: saved.unpublished, ignored: saved.ignored },
        { size: 7, unpublished: undefined, ignored: ['data'] },
      );

      await anns.ok('sync', '--pause');
      anns.write({ 'model.pt': 'tomorrow' });
      assert.match((await ann.mt('snapshot', group, 'paused')).stderr, /unpublished changes.*model\.pt/);
      await anns.ok('sync', '--resume');
      await anns.ok('wait');
      renameSync(anns.root, `${anns.root}-away`);
      await ann.fails('NEEDS_ATTENTION', 'snapshot', group, 'lost');
      assert.equal((await ann.ok<SnapshotGaps>('snapshot', group, 'missing', '--yes')).unscanned, [anns.root]);
    },
  },
]);
