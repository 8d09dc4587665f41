// How the drive's supervisor notices a change of its setting. The clock is injected, and the file system is real.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { POLL_MS, watchSetting } from '../../../cli/drive/login/watch-setting.ts';
import { replaceFileSync } from '../../../codec/system/files/durable.ts';
import { MINUTE_MS } from '../../../codec/time.ts';
import { until } from '../../harness/until.ts';

const dir = mkdtempSync(join(tmpdir(), 'mt-setting-'));
test.before(() => mock.timers.enable({ apis: ['setInterval'] }));
test.after(() => rmSync(dir, { recursive: true }));

test('an unchanged setting is read twice a minute, and a written or removed one without any timer', async () => {
  const path = join(dir, 'drive.json');
  let checkCount = 0;
  using _watch = watchSetting(path, () => checkCount++);
  mock.timers.tick(MINUTE_MS);
  assert.is(checkCount, 2);

  for (const change of [() => replaceFileSync(path, '{}'), () => rmSync(path)]) {
    checkCount = 0;
    change();
    await until('it is checked', () => checkCount > 0);
  }
});

test('a setting that cannot be watched is polled', () => {
  let checkCount = 0;
  using _watch = watchSetting(join(dir, 'missing', 'drive.json'), () => checkCount++);
  mock.timers.tick(MINUTE_MS);
  assert.is(checkCount, MINUTE_MS / POLL_MS);
});

test.run();
