// Evictions on a system that shows writers only through lsof.
import '../harness/macos.cjs';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findTool } from '../../codec/system/base/tools.ts';
import { speedUpSchedules } from '../../daemon/base/system/ticks.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';
import { LocalTeam } from './local-team.ts';

speedUpSchedules(10);
const test = suite('evictions on macOS');

testOrSkip(test, 'a file stays while it is open for writing', findTool('lsof') ? null : 'it needs lsof', async () => {
  const team = await LocalTeam.start();
  try {
    const ann = await team.member('ann');
    const bob = await team.member('bob');
    await team.nextGroup();
    const group_id = team.groupId;
    for (const name of ['open', 'closed']) ann.write(name, name);
    for (const member of [ann, bob]) await member.call('sync', { group_id, path: member.path() });
    await ann.call('wait_for_folder', { group_id, everyone: true });

    const fd = openSync(ann.path('open'), 'a');
    const writer = spawn('cat', { stdio: ['pipe', fd, 'ignore'] });
    closeSync(fd);
    const freeing = ann.call('free', { group_id, paths: ['open', 'closed'] });
    const { files, kept } = await freeing.finally(() => writer.stdin!.end());
    safety.ok(existsSync(ann.path('open')));
    assert.equal({ files, causes: kept.map(({ cause }) => cause) }, { files: 1, causes: ['in_use'] });

    await once(writer, 'exit');
    assert.is((await ann.call('free', { group_id, paths: ['open'] })).files, 1);
  } finally {
    await team.close();
  }
});

test.run();
