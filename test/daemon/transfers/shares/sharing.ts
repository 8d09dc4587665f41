// The part of a daemon that shares, with a scripted tracker: what the tests of shares and of the outbox behind them
// need.
import { lstatSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { makeDaemonIdentity } from '../../../../codec/auth/identity.ts';
import { encodeManifest } from '../../../../codec/content/manifest.ts';
import type { Address, FileRef } from '../../../../codec/ids.ts';
import type { TrackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import type { Handlers } from '../../../../codec/wire/rpc.ts';
import { identityOf } from '../../../../daemon/base/system/file-identity.ts';
import { TrackerClient } from '../../../../daemon/network/trackers/client.ts';
import { Outbox } from '../../../../daemon/network/trackers/outbox.ts';
import { ClusterTrust } from '../../../../daemon/network/trackers/trust.ts';
import { openDaemonDatabase, type Sqlite } from '../../../../daemon/storage/database/database.ts';
import { OutboxTable } from '../../../../daemon/storage/database/outbox-table.ts';
import { SettingsTable } from '../../../../daemon/storage/database/settings-table.ts';
import { type ServableShare, ShareTable } from '../../../../daemon/storage/database/share-table.ts';
import { Shares } from '../../../../daemon/transfers/shares/registry.ts';
import { manifestOf } from '../../../harness/files.ts';
import { ScriptedTracker } from '../../scripted-tracker.ts';

export const ALICE = { userId: 'alice', token: 'a'.repeat(32) };
export const FILE: FileRef = { groupId: 'g', fileName: 'file.bin' };
export const log = pino({ level: process.env.LOG ?? 'silent' });
const identity = await makeDaemonIdentity(Date.now());

let cleanups: (() => unknown)[] = [];
/** After each test. */
export async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.reverse()) await cleanup();
  cleanups = [];
}

export function atEnd(cleanup: () => unknown): void {
  cleanups.push(cleanup);
}

export function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mt-share-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  return directory;
}

export async function tracker(handlers: Partial<Handlers<TrackerApi>>): Promise<ScriptedTracker> {
  const started = await ScriptedTracker.start(1, handlers);
  cleanups.push(() => started.stop());
  return started;
}

export interface SharingPart {
  readonly db: Sqlite;
  readonly client: TrackerClient;
  readonly outbox: Outbox;
  readonly shares: Shares;
  /** Names of shares whose uploads ended. */
  readonly stopped: string[];
  close(): Promise<void>;
}

/** The part of a daemon that shares, on a data directory that outlives it. */
export function daemon(directory: string, addresses: Address[], session: typeof ALICE | null = ALICE): SharingPart {
  const db = openDaemonDatabase(join(directory, 'store.sqlite'));
  const settings = new SettingsTable(db);
  const client = new TrackerClient({ identity, trust: new ClusterTrust(settings, [], false), settings, addresses });
  const outbox = new Outbox({ db, table: new OutboxTable(db), settings, client, log });
  const stopped: string[] = [];
  const onStopped = ({ fileName }: FileRef) => stopped.push(fileName);
  const shares = new Shares({ db, table: new ShareTable(db), client, outbox, log, onStopped });
  client.setSession(session?.token ?? null);
  shares.session = session;
  outbox.start(shares);
  let isOpen = true;
  const close = async () => {
    if (!isOpen) return;
    isOpen = false;
    await shares.reports.close();
    await outbox.close();
    await client.close();
    db.close();
  };
  cleanups.push(close);
  return { db, client, outbox, shares, stopped, close };
}

export function share(directory: string, content = 'content'): ServableShare {
  const path = join(directory, 'file.bin');
  writeFileSync(path, content);
  const manifest = encodeManifest(manifestOf(Buffer.from(content)));
  const identityNow = identityOf(lstatSync(path, { bigint: true }));
  return { ...FILE, path, ...identityNow, manifest, manifestHash: Buffer.alloc(32, 7) };
}
