// A registry of shares on real files and a real store. Its trackers take everything.
import { lstatSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import pino from 'pino';
import { encodeManifest, manifestHash } from '../../codec/content/manifest.ts';
import { identityOf } from '../../daemon/base/system/file-identity.ts';
import { openDaemonDatabase, type Sqlite } from '../../daemon/storage/database/database.ts';
import { type ServableShare, type ShareRecord, ShareTable } from '../../daemon/storage/database/share-table.ts';
import { Shares } from '../../daemon/transfers/shares/registry.ts';
import { manifestOf } from '../harness/files.ts';

export const GROUP = 'lab';
export const log = pino({ level: 'silent' });

interface TestShares {
  readonly home: string;
  readonly db: Sqlite;
  readonly shares: Shares;
  put(path: string, fileName: string, text: string): ServableShare;
  record(fileName: string): ShareRecord;
}

export function withShares(body: (parts: TestShares) => Promise<void>): () => Promise<void> {
  return async () => {
    const home = mkdtempSync(join(tmpdir(), 'mt-moves-'));
    const parts = open(home);
    try {
      await body(parts);
    } finally {
      await parts.shares.reports.close();
      parts.db.close();
      rmSync(home, { recursive: true });
    }
  };
}

function open(home: string): TestShares {
  const db = openDaemonDatabase(join(home, 'store.sqlite'));
  const wait = async () => ({ new_file: true });
  const outbox = { add: () => ({}), kick: () => {}, wait, pendingNames: () => new Set() } as never;
  const client = { command: async () => ({ unknown: [], removed: [], over_limit: [] }) } as never;
  const shares = new Shares({ db, table: new ShareTable(db), client, outbox, log, onStopped: () => {} });
  shares.session = { userId: 'bob', token: 'b'.repeat(32) };
  const put = (path: string, fileName: string, text: string) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    const manifest = encodeManifest(manifestOf(Buffer.from(text)));
    const identity = identityOf(lstatSync(path, { bigint: true }));
    return { groupId: GROUP, fileName, path, ...identity, manifest, manifestHash: manifestHash(manifest) };
  };
  const record = (fileName: string) => shares.record({ groupId: GROUP, fileName })!;
  return { home, db, shares, put, record };
}
