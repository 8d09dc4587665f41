// A folder with more directories than the kernel allows inotify watches.
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testOrSkip } from '../../harness/skip.ts';

const test = suite('folder watch limit');
const SCENARIO = new URL('../../harness/few-watches.ts', import.meta.url).pathname;

/** The limit belongs to the new user namespace, so other tests keep their watches. */
function withFewWatches(...command: string[]) {
  const prepare = 'ip link set lo up && echo 8 > /proc/sys/user/max_inotify_watches && exec "$@"';
  return spawnSync('unshare', ['-Urn', 'sh', '-c', prepare, 'sh', ...command], { encoding: 'utf8' });
}

const reason = withFewWatches('true').status === 0 ? null : 'this machine allows no user namespace with its own limits';

testOrSkip(test, 'scanning finds the edits, and mt doctor names the setting', reason, () => {
  const { status, stdout, stderr } = withFewWatches(process.execPath, SCENARIO);
  assert.is(status, 0, stderr);
  assert.match(stdout, 'fs.inotify.max_user_watches');
});

test.run();
