// A service in the background has no input, and gets SIGCONT from `kill -CONT`, and from systemd after SIGTERM.
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const test = suite('typed lines');

test('a service whose input has ended survives SIGCONT', () => {
  const service = `
    import { stopOnQuit } from ${JSON.stringify(import.meta.resolve('../../../codec/service/typed-lines.ts'))};
    stopOnQuit('mt-peerd', () => {});
    setInterval(() => {}, 1_000);
    process.on('SIGCONT', () => process.exit(0));
    process.stdin.on('end', () => process.kill(process.pid, 'SIGCONT')).resume();`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', service], { encoding: 'utf8' });
  assert.is(status, 0, stderr);
});

test.run();
