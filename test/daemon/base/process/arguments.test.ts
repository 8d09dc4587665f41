import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type ErrorCode, isMtError } from '../../../../codec/errors.ts';
import { parseArguments } from '../../../../daemon/base/process/arguments.ts';
import { recordStart } from '../../../../daemon/base/process/last-start.ts';

const test = suite('arguments');
const env = { XDG_STATE_HOME: '/state', XDG_RUNTIME_DIR: '/run/user/1' };

function refuses(code: ErrorCode, ...argv: string[]): void {
  try {
    parseArguments(argv, env);
  } catch (error) {
    assert.ok(isMtError(error, code), `${argv.join(' ')}: ${error}`);
    return;
  }
  assert.unreachable(`${argv.join(' ')} was accepted`);
}

test('the address is accepted as host:port or as two arguments', () => {
  for (const argv of [
    ['127.0.0.1:18000', 'info.txt'],
    ['127.0.0.1', '18000', 'info.txt'],
  ]) {
    const args = parseArguments(argv, env);
    assert.equal(args.listen, { host: '127.0.0.1', port: 18_000 });
    assert.is(args.trackerInfoFile, join(process.cwd(), 'info.txt'));
  }
  assert.equal(parseArguments(['[::1]:18000', 'f'], env).listen, { host: '::1', port: 18_000 });
  assert.equal(parseArguments(['127.0.0.1:0', 'f'], env).listen, { host: '127.0.0.1', port: 0 });
  assert.equal(parseArguments(['127.0.0.1', '0', 'f'], env).listen, { host: '127.0.0.1', port: 0 });
  assert.equal(parseArguments(['127.0.0.1:18000', 'f'], env).listen, { host: '127.0.0.1', port: 18_000 });
});

test('defaults follow XDG', () => {
  const args = parseArguments(['127.0.0.1:1', 'f'], env);
  assert.is(args.dataDir, '/state/mini-torrent/peer');
  assert.is(args.socket, '/run/user/1/mini-torrent/peerd.sock');
  assert.is(args.announce, null);
  assert.is(args.logLevel, 'info');
  assert.is(args.uploadLimit, null, 'not said');
  assert.is(args.trustFirstUse, false);
  assert.is(parseArguments(['a:1', 'f'], { ...env, MT_SOCKET: '/s' }).socket, '/s');
  assert.is(parseArguments(['a:1', 'f'], { XDG_STATE_HOME: '/state' }).socket, '/state/mini-torrent/peer/peerd.sock');
  assert.is(
    parseArguments(['a:1', 'f'], { HOME: '/h', XDG_STATE_HOME: 'relative' }).dataDir.endsWith(
      '.local/state/mini-torrent/peer',
    ),
    true,
  );
});

test('each option is parsed into its setting', () => {
  const args = parseArguments(
    ['127.0.0.1:1', 'f', '--data-dir', 'd', '--socket=/s', '--announce', 'host.example:99', '--trust-first-use'].concat(
      ['--log-level', 'debug', '--upload-limit', '20M', '--download-limit', '64k'],
    ),
    env,
  );
  assert.is(args.dataDir, join(process.cwd(), 'd'));
  assert.is(args.socket, '/s');
  assert.equal(args.announce, { host: 'host.example', port: 99 });
  assert.is(args.trustFirstUse, true);
  assert.is(args.logLevel, 'debug');
  assert.is(args.uploadLimit, 20 * 1024 * 1024);
  assert.is(args.downloadLimit, 65_536);
});

test('invalid arguments are refused with USAGE or INVALID_ARGUMENT', () => {
  refuses('USAGE');
  refuses('USAGE', '127.0.0.1:1');
  refuses('USAGE', 'a', '1', 'f', 'more');
  refuses('USAGE', '127.0.0.1:99999', 'f');
  refuses('USAGE', 'nonsense', 'f');
  refuses('USAGE', '127.0.0.1:1', 'f', '--no-such-option');
  refuses('USAGE', '127.0.0.1:1', 'f', '--log-level', 'loud');
  refuses('USAGE', '127.0.0.1:1', 'f', '--socket', `/${'x'.repeat(107)}`);
  refuses('USAGE', '127.0.0.1:1', 'f', '--announce', 'x');
  refuses('INVALID_ARGUMENT', '127.0.0.1:1', 'f', '--upload-limit', 'fast');
  assert.equal(parseArguments(['0.0.0.0:1', 'f', '--announce', 'h:2'], env).announce, { host: 'h', port: 2 });
});

test('without arguments a daemon is started as it was last', () => {
  const home = mkdtempSync(join(tmpdir(), 'mt-start-'));
  const here = { XDG_STATE_HOME: home, XDG_RUNTIME_DIR: '/run/user/1' };
  const start = (at: number, ...argv: string[]) => {
    const args = parseArguments(argv, here);
    mkdirSync(args.dataDir, { recursive: true });
    recordStart(here, { ...args.start, at });
    return args;
  };
  try {
    const first = start(1, '127.0.0.1:7', '/t', '--upload-limit', '1M');
    const second = start(2, '/u', '--data-dir', join(home, 'b'), '--socket', '/b.sock');
    assert.is(second.listen, null, 'no address is needed');
    const again = parseArguments([], here);
    assert.equal(
      [again.listen, again.trackerInfoFile, again.uploadLimit],
      [{ host: '127.0.0.1', port: 7 }, '/t', 2 ** 20],
    );
    assert.equal(again.start, first.start, 'the same is noted again');
    for (const argv of [
      ['--socket', '/b.sock'],
      ['--data-dir', join(home, 'b')],
    ]) {
      const { trackerInfoFile, dataDir, socket } = parseArguments(argv, here);
      assert.equal([trackerInfoFile, dataDir, socket], ['/u', join(home, 'b'), '/b.sock']);
    }
    assert.equal(
      parseArguments(['[::1]:9'], here).listen,
      { host: '::1', port: 9 },
      'a new address, the trackers as before',
    );
    assert.is(parseArguments(['--upload-limit', '2M'], here).uploadLimit, 2 ** 21);
    assert.is(parseArguments(['/v'], here).uploadLimit, null, 'who says where the trackers are says all');
    writeFileSync(join(home, 'c.toml'), 'tracker-info = "w"');
    const byFile = parseArguments(['--config', join(home, 'c.toml')], here);
    assert.equal([byFile.trackerInfoFile, byFile.listen], [join(home, 'w'), null], 'a configuration file says all too');
    rmSync(first.dataDir, { recursive: true });
    assert.is(parseArguments([], here).trackerInfoFile, '/u', 'a daemon whose data is gone is forgotten');
  } finally {
    rmSync(home, { recursive: true });
  }
});

test.run();
