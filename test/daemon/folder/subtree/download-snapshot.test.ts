// Which entries of a snapshot are written.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type SnapshotPorts, writeSnapshot } from '../../../../daemon/folder/subtree/download-snapshot.ts';

test("a snapshot with .git or the daemon's own names is refused, and nothing is written", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-snapshot-'));
  const ports = { transfers: { discardStaging: async () => {} } } as unknown as SnapshotPorts;
  const request = { name: 'first', directory, update: false, force: false };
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
    for (const path of ['.git', '.GIT', '.mt-kept']) {
      const error = await writeSnapshot([{ ...blank, path }], request, ports).catch((thrown) => thrown);
      assert.is(error?.code, 'FORBIDDEN', path);
      assert.equal(readdirSync(directory), []);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.run();
