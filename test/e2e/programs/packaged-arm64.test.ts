// The executable for arm64, emulated by qemu-user with Debian's cross libraries.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { sha1Of } from '../../harness/files.ts';
import { describe, resultOf } from '../../harness/mt.ts';
import { makePackages, PACKAGES } from '../../harness/packages.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const LIBRARIES = '/usr/aarch64-linux-gnu';
const canRun = findTool('qemu-aarch64') && existsSync(join(LIBRARIES, 'lib', 'libstdc++.so.6'));
const test = suite('packaged for arm64');

testOrSkip(
  test,
  'its daemon and command line download a file that an x64 daemon has published',
  canRun ? null : 'it needs qemu-user and libstdc++6-arm64-cross',
  inWorld(async (world) => {
    makePackages('linux-arm64');
    await world.startTracker(1);
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab');
    const report = ann.file('report', 20_000_000);
    await ann.ok('upload_file', report.path, 'lab');
    const { code } = await ann.ok('invite', 'lab');

    const bob = world.daemon('bob');
    const emulated = ['-L', LIBRARIES, join(PACKAGES, 'linux-arm64', 'mt')];
    const options = { env: { ...world.env, NODE_OPTIONS: '' }, cwd: world.dir };
    const daemon = spawn('qemu-aarch64', [...emulated, 'peerd', ...bob.args], { ...options, stdio: 'inherit' });
    try {
      await until('the daemon listens', () => existsSync(bob.socket), { timeoutMs: 180_000 });
      await bob.ok('join', code, 'bob', 'pw-bob');
      const words = ['download_file', 'lab', 'report', 'copy', '--socket', bob.socket];
      const result = await resultOf(spawn('qemu-aarch64', [...emulated, ...words], options), '');
      assert.is(result.code, 0, describe(result));
      safety.is(await sha1Of(join(world.dir, 'copy')), await sha1Of(report.path));
    } finally {
      daemon.kill('SIGKILL');
    }
  }, 1),
);

test.run();
