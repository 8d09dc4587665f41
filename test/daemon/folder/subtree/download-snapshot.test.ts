// Which entries of a snapshot are written.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../../codec/errors.ts';
import { excluding } from '../../../../daemon/folder/subtree/compare-snapshot.ts';
import { type SnapshotPorts, writeSnapshot } from '../../../../daemon/folder/subtree/download-snapshot.ts';
import { treeError } from '../../../../daemon/folder/subtree/fetch-contents.ts';

test("a snapshot with .git or the daemon's own names is refused, and nothing is written", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-snapshot-'));
  const ports = { transfers: { discardStaging: async () => {} } } as unknown as SnapshotPorts;
  const request = {
    name: 'first',
    directory,
    update: false,
    force: false,
    umask: 0o022,
    exclusion: excluding([], []).exclusion,
  };
  const blank = {
    kind: 'directory',
    size: 0,
    hash: null,
    source: null,
    mtime_ms: null,
    executable: false,
    target: '',
  } as const;
  try {
    for (const path of ['.git', '.GIT', '.mt-kept', '.mt-old']) {
      const error = await writeSnapshot([{ ...blank, path }], request, ports).catch((thrown) => thrown);
      assert.is(error?.code, 'FORBIDDEN', path);
      assert.equal(readdirSync(directory), []);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('a full disk names the destination, and says to repeat the command', () => {
  const cause = Object.assign(new Error('full'), { code: 'ENOSPC', syscall: 'open', path: '/proc/self/fd/9/name' });
  const error = treeError(cause, '/data/set') as MtError;
  assert.is(error.code, 'DISK_FULL');
  assert.match(error.message, '/data/set');
  assert.match(error.suggestion!, 'repeat the command');
});

test.run();
