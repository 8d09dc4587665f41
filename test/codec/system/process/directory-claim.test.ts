// The claim on a data directory that several computers reach. e2e/programs/shared-home.test.ts has real mounts.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ControlClient } from '../../../../cli/client/control-client.ts';
import type { MtError } from '../../../../codec/errors.ts';
import { lockPrivateDir } from '../../../../codec/service/private-dir.ts';
import { parseMounts } from '../../../../codec/system/files/mounts.ts';
import { NetworkMounts } from '../../../../codec/system/files/network-mounts.ts';
import { tryLock } from '../../../../codec/system/files/process-lock.ts';
import { type Claim, inUseElsewhereError, stateOf } from '../../../../codec/system/process/directory-claim.ts';
import { safety } from '../../../harness/safety.ts';
import { onlyOnLinux, testOrSkip } from '../../../harness/skip.ts';

const test = suite('directory claim');
const root = mkdtempSync(join(tmpdir(), 'mt-claim-'));
test.after(() => rmSync(root, { recursive: true }));

const NODE_1 = { host: 'node1', machine: 'other', boot: 'other', pid: 7 } as const;

/** Returns a directory that nobody uses, and the claim that this process makes there. */
function newDirectory() {
  const dir = mkdtempSync(join(root, 'd'));
  const path = join(dir, 'claim.json');
  const lock = () => lockPrivateDir(dir, { store: join(dir, 'store'), lock: join(dir, 'lock.sqlite') });
  const release = lock()!;
  const own: Claim = JSON.parse(readFileSync(path, 'utf8'));
  release();
  const claimAs = (changes: Partial<Claim>): void => writeFileSync(path, JSON.stringify({ ...own, ...changes }));
  return { dir, path, own, lock, claimAs };
}

testOrSkip(test, 'a claim counts as ended only if its process cannot be running', onlyOnLinux('/proc'), () => {
  const { own } = newDirectory();
  const container = { host: 'c0ffee', uts_namespace: 'other', pid_namespace: 'other' };
  const restarted = { boot: 'other' };
  // The claim, then its state if locks are shared, and if they are local.
  const cases: Record<string, readonly [Partial<Claim>, string, string]> = {
    'another computer': [NODE_1, 'ended', 'unknown'],
    'a computer from the same image, or this one renamed': [{ ...restarted, host: 'node1' }, 'ended', 'unknown'],
    'a computer of the same name': [{ ...restarted, machine: 'other' }, 'ended', 'unknown'],
    'this computer before a power cut': [restarted, 'ended', 'ended'],
    'a killed process, under an earlier host name': [{ host: 'old', start_time: '1' }, 'ended', 'ended'],
    'a running process with another mount, or with the original of a copy': [{ lock: 'other' }, 'ended', 'running'],
    'a running process whose lock has had no effect': [{}, 'running', 'running'],
    'an earlier container with the same mount': [container, 'ended', 'ended'],
    'a container with another mount': [{ ...container, lock: 'other' }, 'ended', 'unknown'],
  };
  for (const [what, [changes, ifShared, ifLocal]] of Object.entries(cases)) {
    const state = (theirs: boolean, ours: boolean): string =>
      stateOf({ ...own, ...changes, has_local_locks: theirs }, { ...own, has_local_locks: ours });
    safety.equal([state(false, false), state(true, false), state(false, true)], [ifShared, ifLocal, ifLocal], what);
  }
  safety.is(stateOf(null, { ...own, has_local_locks: true }), 'unknown');
});

test("a free lock does not admit a second computer while the first one's locks are local", () => {
  const { path, lock, claimAs } = newDirectory();
  claimAs({ ...NODE_1, has_local_locks: true });
  let error: MtError | undefined;
  try {
    lock()?.();
  } catch (thrown) {
    error = thrown as MtError;
  }
  safety.is(error?.code, 'DATA_DIR_LOCKED');
  assert.match(error!.message, 'on node1 (process 7) may still use');
  assert.match(error!.suggestion!, /delete .*claim\.json/);

  rmSync(path);
  lock()!();
  assert.not(existsSync(path));
});

test('a restored or damaged claim on a local disk does not prevent a start', () => {
  const { path, lock, claimAs } = newDirectory();
  claimAs(NODE_1);
  lock()!();
  writeFileSync(path, '');
  lock()!();
});

test('the holder of a shared lock is named by its computer, also to a client, and keeps its claim', async () => {
  const { dir, path, lock, claimAs } = newDirectory();
  const release = lock()!;
  assert.is(lock(), null);
  claimAs(NODE_1);
  assert.throws(lock, /on node1 \(process 7\) already uses/);
  release();
  safety.ok(existsSync(path));
  assert.is(inUseElsewhereError(dir), null);

  // Within one process, only the SQLite that took a lock sees it.
  using _held = tryLock(join(dir, 'lock.sqlite'));
  const options = { signal: new AbortController().signal, timeoutMs: 10_000 };
  const error = await ControlClient.open(join(dir, 's'), options).catch((thrown) => thrown);
  assert.equal({ code: error.code, args: error.reason.args }, { code: 'DAEMON_UNREACHABLE', args: { host: 'node1' } });
});

test('locks count as shared only on local disks, and on mounts that send them to their server', () => {
  const expected = {
    'ext4 /dev/sda1 rw': false,
    'nfs4 nas:/ rw,vers=4.2,local_lock=none': false,
    'nfs nas:/ rw,vers=3,nolock,local_lock=all': true,
    'nfs4 nas:/ rw,local_lock=posix': true,
    'cifs //nas/home rw': false,
    'cifs //nas/home rw,nobrl': true,
    'lustre mgs:/fs rw,localflock': true,
    'fuse.sshfs nas: rw': true,
  };
  for (const [line, isLocal] of Object.entries(expected)) {
    for (const path of ['/', '/home']) {
      const mounts = parseMounts(`1 0 0:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:2 / ${path} rw - ${line}`);
      safety.is(new NetworkMounts(mounts, 'linux').hasLocalLocks('/home/ann'), isLocal, `${line} at ${path}`);
    }
  }
});

test.run();
