// Which entries of a snapshot are written.
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../codec/errors.ts';
import { openDaemonDatabase } from '../../../daemon/storage/database/database.ts';
import { DestinationTable } from '../../../daemon/storage/database/destination-table.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { FetchService } from '../../../daemon/transfers/fetch/service.ts';
import { TreeDownloads } from '../../../daemon/tree-downloads/base/tree-downloads.ts';
import { treeError } from '../../../daemon/tree-downloads/base/write-subtree.ts';
import { type SnapshotPorts, writeSnapshot } from '../../../daemon/tree-downloads/download-snapshot.ts';
import { excluding } from '../../../daemon/tree-downloads/plan/compare-snapshot.ts';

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

test('a staged file whose flush fails is not installed, until a later run has flushed it', async () => {
  const dataDir = realpathSync(mkdtempSync(join(tmpdir(), 'mt-snapshot-')));
  const directory = join(dataDir, 'copy');
  const db = openDaemonDatabase(join(dataDir, 'peerd.sqlite'));
  const ports = {
    groupId: 'g',
    dataDir,
    folderRoots: [],
    signal: new AbortController().signal,
    trees: new TreeDownloads({ records: new DestinationTable(db), daemonId: 'daemon', userId: () => 'ann' }),
    // An empty file needs no transport.
    transfers: { fetches: new FetchService(null as never), discardStaging: async () => {} },
    shares: { retractPartials: async () => {} },
    snapshots: () => [],
    onDestination: () => {},
    onProgress: () => {},
  } as unknown as SnapshotPorts;
  const hash = Buffer.from(hashBytes(Buffer.alloc(0)).hash, 'hex');
  const { entries, exclusion } = excluding(
    [{ path: 'file', kind: 'file', size: 0, hash, source: 'file', mtime_ms: null, executable: false, target: '' }],
    [],
  );
  const request = { name: 'first', directory, update: false, force: false, umask: 0o022, exclusion };
  const handle = await open(import.meta.filename);
  const sync = mock.method(Object.getPrototypeOf(handle), 'sync', async function (this: FileHandle) {
    if ((await this.stat()).isFile()) throw Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'fsync' });
  });
  try {
    assert.is((await writeSnapshot(entries, request, ports).catch((error) => error)).code, 'DISK_FAILED');
    assert.not(existsSync(join(directory, 'file')));

    sync.mock.restore();
    await writeSnapshot(entries, request, ports);
    assert.equal(readdirSync(directory), ['file']);
  } finally {
    sync.mock.restore();
    await handle.close();
    db.close();
    rmSync(dataDir, { recursive: true });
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
