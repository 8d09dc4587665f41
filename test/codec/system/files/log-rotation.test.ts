// A program rotates the log file that is its stderr, and no file that the user has chosen.
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempDisposableSync, openSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LOG_BYTES_MAX, LOG_CHECK_MS } from '../../../../codec/system/files/log-rotation.ts';

const test = suite('log rotation');
const MODULE = new URL('../../../../codec/system/files/log-rotation.ts', import.meta.url).href;
/** Finds a long log at its start, fills it again, and runs until the next check. */
const PROGRAM = `
  import { statSync, truncateSync, writeSync } from 'node:fs';
  import { mock } from 'node:test';
  import { keepStderrRotated } from ${JSON.stringify(MODULE)};
  const [own, stderr] = process.argv.slice(1);
  mock.timers.enable({ apis: ['setInterval'] });
  keepStderrRotated([own]);
  const atStart = statSync(stderr).size;
  truncateSync(stderr, ${LOG_BYTES_MAX + 2});
  mock.timers.tick(${LOG_CHECK_MS});
  writeSync(2, 'next');
  console.log(atStart);`;
const ROTATED = { atStart: 0, atEnd: 4, older: LOG_BYTES_MAX + 2 };
const CASES = {
  'peerd.log': ROTATED,
  'mini-torrent/mini-torrent-gateway.log': ROTATED,
  'redirected.log': { atStart: LOG_BYTES_MAX + 1, atEnd: LOG_BYTES_MAX + 6, older: undefined },
};

for (const [name, expected] of Object.entries(CASES)) {
  test(`${name} is ${expected === ROTATED ? 'rotated at the start and while the program runs' : 'left alone'}`, () => {
    using state = mkdtempDisposableSync(join(tmpdir(), 'mt-rotation-'));
    mkdirSync(join(state.path, 'mini-torrent'));
    const path = join(state.path, name);
    const fd = openSync(path, 'a');
    truncateSync(path, LOG_BYTES_MAX + 1);

    const words = ['--no-warnings', '--input-type=module', '-e', PROGRAM, join(state.path, 'peerd.log'), path];
    const env = { ...process.env, XDG_STATE_HOME: state.path };
    const { stdout } = spawnSync(process.execPath, words, { env, stdio: ['ignore', 'pipe', fd], encoding: 'utf8' });
    closeSync(fd);

    const older = statSync(`${path}.1`, { throwIfNoEntry: false })?.size;
    assert.equal({ atStart: Number.parseInt(stdout, 10), atEnd: statSync(path).size, older }, expected);
  });
}

test.run();
