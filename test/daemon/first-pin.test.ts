// `pin` in a group that has no folder, with a real tracker and daemons.
import '../harness/cheap-scrypt.cjs';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { failureOf } from '../harness/drive.ts';
import { LocalTeam } from './local-team.ts';

test('the first pin starts a folder in the top folder with only that path, and a refused one starts nothing', async () => {
  const team = await LocalTeam.start();
  try {
    const ann = await team.member('ann');
    const bob = await team.member('bob');
    await team.nextGroup();
    const group_id = team.groupId;
    for (const name of ['d/budget.csv', 'd/other', 'rest']) ann.write(name, name);
    await ann.call('sync', { group_id, path: ann.path() });
    await ann.call('wait_for_folder', { group_id });
    const pin = (path: string) => bob.call('pin', { group_id, paths: [path], detach: false });
    assert.is(await failureOf(pin('d/budget.csv')), 'NO_SUCH_SHARE');

    const top = join(team.dir, 'top');
    const shown = () =>
      readdirSync(top, { recursive: true, encoding: 'utf8' }).filter((path) => !path.includes('.mt-'));
    await bob.call('set_top_folder', { path: top });
    assert.is(await failureOf(pin('d/none')), 'NO_SUCH_FILE');
    assert.equal(shown(), []);

    const [{ files, size }] = await Promise.all([pin('d/budget.csv'), pin('d/budget.csv')]);
    assert.equal({ files, size }, { files: 1, size: 12 });
    assert.equal(shown().sort(), [group_id, `${group_id}/d`, `${group_id}/d/budget.csv`]);
    assert.is(readFileSync(join(top, group_id, 'd/budget.csv'), 'utf8'), 'd/budget.csv');
  } finally {
    await team.close();
  }
});

test.run();
