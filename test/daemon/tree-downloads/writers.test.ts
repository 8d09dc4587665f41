// A download deletes and replaces no file that a program has open for writing.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, fstatSync, openSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { LocalTeam } from '../local-team.ts';
import { MirroredGroup, mirror } from './mirrors.ts';

const test = suite('downloads and writers');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.after(() => team.close());

/** Runs `body` while another process has the file open for writing, and asserts that the file still has a name. */
async function whileWritten(path: string, body: () => Promise<unknown>): Promise<void> {
  const fd = openSync(path, 'a');
  const writer = spawn('cat', { stdio: ['pipe', fd, 'ignore'] });
  try {
    await body();
    safety.is(fstatSync(fd).nlink, 1);
  } finally {
    closeSync(fd);
    writer.stdin!.end();
    await once(writer, 'exit');
  }
}

test('a mirror deletes a removed file only once its writer has closed it', async () => {
  const group = await MirroredGroup.start(team, ann, { 'set/stays': 'stays', 'set/file': 'removed' });
  await mirror(team, bob);
  await group.remove('set/file');
  await whileWritten(bob.path('out/file'), () => mirror(team, bob, { delete: true }));

  await mirror(team, bob, { delete: true });
  assert.not.ok(existsSync(bob.path('out/file')));
});

for (const [name, file] of [
  ['file', 'file'],
  ['item', 'item/inner'],
] as const) {
  test(`an update keeps the ${name} that is open for writing beside the new version`, async () => {
    await team.nextGroup();
    ann.write(file, 'first');
    await ann.upload(name);
    await bob.download(name);
    ann.write(file, 'second');
    await ann.upload(name, { replace: true });

    await whileWritten(bob.path(file), async () => {
      assert.match((await bob.download(name, { update: true })).warning ?? '', 'open for writing');
    });
    assert.is(bob.read(file), 'second');
  });
}

test.run();
