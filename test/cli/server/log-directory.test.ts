// The `--backup` directory as a place of the log archive, and the supervisor's warnings about the archives.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BackupBases } from '../../../cli/server/backup-bases.ts';
import { markBackupDirectory } from '../../../cli/server/backup-marker.ts';
import { LogArchives } from '../../../cli/server/log-archives.ts';
import { LogDirectory } from '../../../cli/server/log-directory.ts';
import type { ArchiveStatus } from '../../../codec/archive/ports.ts';
import { CLUSTER_ID, SAMPLE } from '../../codec/archive/segments.ts';

const test = suite('log directory');
const root = mkdtempSync(join(tmpdir(), 'mt-log-directory-'));
process.env.XDG_STATE_HOME = root;
test.after(() => rmSync(root, { recursive: true }));

const GOOD: ArchiveStatus = {
  archived_at: 1,
  behind_since: null,
  has_base: true,
  problem: null,
  is_listed: true,
  is_ahead: false,
  needs_base: false,
};

function newPlace(): { place: LogDirectory; directory: string; path: string } {
  const directory = mkdtempSync(join(root, 'backups-'));
  return {
    place: new LogDirectory(directory, CLUSTER_ID, () => {}),
    directory,
    path: join(directory, 'mt-server-00010203.log'),
  };
}

test('a directory without its marker is neither written, listed nor trimmed', async () => {
  const { place, directory } = newPlace();
  for (const call of [place.put(SAMPLE.name, SAMPLE.bytes), place.list(''), place.delete(SAMPLE.name)].map((promise) =>
    promise.then(() => '', String),
  ))
    assert.match(await call, 'lacks its marker');
  assert.equal(readdirSync(directory), []);
});

test('a segment is private, replaces what a kill has left, and is listed from a name on', async () => {
  const { place, directory, path } = newPlace();
  markBackupDirectory(directory);
  assert.equal(await place.list(''), []);
  await place.put(SAMPLE.name, SAMPLE.bytes.subarray(0, 5));
  writeFileSync(join(path, 'segment.unfinished'), 'cut', { mode: 0o644 });
  await place.put(SAMPLE.name, SAMPLE.bytes);
  assert.equal(readdirSync(path), [SAMPLE.name]);
  assert.equal(
    [path, join(path, SAMPLE.name)].map((file) => statSync(file).mode & 0o777),
    [0o700, 0o600],
  );
  assert.equal(await place.get(SAMPLE.name), SAMPLE.bytes);
  assert.equal(
    (await place.list('0000000000000001')).map(({ name }) => name),
    [SAMPLE.name],
  );
  assert.equal(await place.list('0000000000000002'), []);

  await place.delete(SAMPLE.name);
  assert.is(await place.get(SAMPLE.name), null);
  mkdirSync(join(path, SAMPLE.name));
  assert.is(await place.get(SAMPLE.name), null);
});

test('a backup is a base only while the directory has it, also after a restart', () => {
  const backup = { name: 'a', cluster_id: CLUSTER_ID, index: 5, at: 1 };
  new BackupBases().add(backup, []);
  const bases = new BackupBases();
  bases.onListed(['b']);
  assert.equal(bases.all, []);
  bases.onListed(['a', 'b']);
  assert.equal(bases.all, [backup]);
});

test('LOG_BEHIND comes after a minute, or once no base is being made, and a place that is ahead closes', () => {
  let closedCount = 0;
  const archives = new LogArchives({ backup: null, bucket: 's3:lab' }, () => closedCount++);
  const codesAfter = (change: Partial<ArchiveStatus>, isComing = true): string[] => {
    archives.onStatus('bucket', { ...GOOD, ...change });
    return archives.warnings(closedCount > 0, { backup: true, bucket: isComing }).map(({ code }) => code);
  };
  assert.equal(codesAfter({ behind_since: Date.now() - 50_000 }, false), []);
  assert.equal(codesAfter({ behind_since: Date.now() - 61_000 }), ['LOG_BEHIND']);
  assert.ok(archives.isBehind('bucket'));
  assert.equal(codesAfter({ has_base: false, needs_base: true }), []);
  assert.equal(codesAfter({ has_base: false, needs_base: true }, false), ['LOG_BEHIND']);
  assert.equal(codesAfter({ is_ahead: true }), ['LOG_AHEAD']);
});

test('a start waits for the listing of every place', async () => {
  const archives = new LogArchives({ backup: '/backups', bucket: 's3:lab' }, () => {});
  const listed = archives.untilListed().then(() => 'listed');
  archives.onStatus('backup', GOOD);
  archives.onStatus('bucket', { ...GOOD, is_listed: false });
  assert.is(await Promise.race([listed, new Promise((resolve) => setImmediate(resolve, 'waiting'))]), 'waiting');
  archives.onStatus('bucket', GOOD);
  assert.is(await listed, 'listed');
  await archives.stop();
});

test.run();
