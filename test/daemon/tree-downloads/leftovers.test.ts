// What `--delete` removes, on real files with a real record. No tracker is connected.
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import { DirectoryHandle } from '../../../daemon/base/system/directory-handle.ts';
import { openDaemonDatabase } from '../../../daemon/storage/database/database.ts';
import { DestinationTable } from '../../../daemon/storage/database/destination-table.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { LocalCopies } from '../../../daemon/storage/local-content/copies.ts';
import { DirectoryLock } from '../../../daemon/tree-downloads/base/directory-lock.ts';
import type { DownloadPorts } from '../../../daemon/tree-downloads/base/ports.ts';
import { settleLeftovers } from '../../../daemon/tree-downloads/install/leftovers.ts';
import { Destination } from '../../../daemon/tree-downloads/plan/destination.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('leftovers');
const home = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'mt-leftovers-')));
const db = openDaemonDatabase(join(home, 'peerd.sqlite'));
const hashOf = (text: string): string => hashBytes(Buffer.from(text)).hash;
const signatureOf = (path: string) => [path, `file ${hashOf(path)}`] as const;

test.after(() => {
  db.close();
  fs.rmSync(home, { recursive: true });
});

test('--delete leaves edited, added, adopted and awaited files, and whatever is behind a symlink', async () => {
  const root = join(home, 'out');
  const written = ['old/gone', 'mixed/gone', 'edited', 'awaited', 'linked/file'];
  const all = [...written, 'mixed/added', 'adopted'];
  for (const path of all) {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), path);
  }
  fs.writeFileSync(join(root, 'edited'), 'EDITED');
  fs.renameSync(join(root, 'linked'), join(home, 'elsewhere'));
  fs.symlinkSync('../elsewhere', join(root, 'linked'));

  const { signal } = new AbortController();
  const ports = {
    groupId: 'lab',
    signal,
    folderRoots: [],
    client: {
      read: async () => ({ retired_at: [], pinned: [], moves: [], paths: [], next: null }),
      command: async () => ({ kept: [] }),
    },
    copies: new LocalCopies([]),
    trees: { records: new DestinationTable(db) },
    shares: { groups: () => [], versions: { check: async () => [] }, reports: { flush: async () => {} } },
  } as unknown as DownloadPorts;
  const destination = await Destination.open({ path: root, kind: 'subdirectory', source: 'set' }, ports);
  await destination.plan({
    wanted: new Map([signatureOf('adopted')]),
    update: true,
    skipsExtras: true,
    comparesModes: false,
  });
  destination.allow([...written, 'adopted'].map(signatureOf));
  destination.allow(['old', 'mixed', 'linked'].map((path) => [path, 'directory']));

  await using directory = await DirectoryHandle.open(root);
  using lock = await DirectoryLock.acquire(directory, { daemonId: 'daemon', signal, onWait: () => {} });
  await settleLeftovers({
    ...ports,
    directory,
    destination,
    lock,
    staging: '.mt-tmp-test',
    source: 'set',
    wanted: new Map(),
    deletes: true,
    awaited: new Set([hashOf('awaited')]),
  });
  safety.equal(
    ['old', ...all].filter((path) => !fs.existsSync(join(root, path))),
    ['old', 'old/gone', 'mixed/gone'],
  );
});

test.run();
