// A stopped world as one file (test/fixtures/*.json.br): the data directories of its programs and its users' folders. A
// daemon's database records absolute paths, inodes and mtimes, which no copy keeps. Restoring rewrites them, so that
// the daemon finds every file as it left it. Archived files keep the age that they had when the world was saved; they
// would otherwise expire with the fixture.
import { hash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  globSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import Database from 'better-sqlite3';
import { clockOffBy } from './clock.ts';
import type { World } from './world.ts';

/** The unpacked release, and what belongs to one run. */
const NOT_SAVED = /^release-|^home$|(^|\/)(run|started|running\.json)$/;
const STATE = '.local/state/mini-torrent';
const STORES = `*/{data,${STATE}/peer,${STATE}/store}/peerd.sqlite`;
const FOLDER_STORES = `*/{data,${STATE}/peer,${STATE}/store}/folders/*.sqlite`;

interface SavedEntry {
  readonly path: string;
  readonly mode: number;
  /** Decimal, as in the database. */
  readonly inode: string;
  readonly mtimeNs: string;
  /** Base64; null: a directory. */
  readonly content: string | null;
}

interface SavedWorld {
  readonly root: string;
  /** Parents first. */
  readonly entries: readonly SavedEntry[];
}

/** Saves the directories and regular files below `root`. No program may be running there. */
export function saveWorld(root: string, archive: string): void {
  const entries: SavedEntry[] = [];
  const visit = (directory: string) => {
    for (const name of readdirSync(join(root, directory)).sort()) {
      const path = join(directory, name);
      const stats = lstatSync(join(root, path), { bigint: true });
      if (NOT_SAVED.test(path) || !(stats.isFile() || stats.isDirectory())) continue;
      const content = stats.isFile() ? readFileSync(join(root, path), 'base64') : null;
      const mode = Number(stats.mode) & 0o777;
      entries.push({ path, mode, inode: String(stats.ino), mtimeNs: String(stats.mtimeNs), content });
      if (content === null) visit(path);
    }
  };
  visit('');
  writeFileSync(archive, brotliCompressSync(JSON.stringify({ root, entries } satisfies SavedWorld)));
}

/**
 * Also sets the programs' calendar back to a minute after the save, since links, invitations and partial uploads expire
 * by date.
 * @returns the clock's offset in ms.
 */
export function restoreWorldAtItsDate(archive: string, { dir, env }: World): number {
  const offMs = Math.ceil(restoreWorld(archive, dir) + 60_000 - Date.now());
  env.NODE_OPTIONS = `${env.NODE_OPTIONS ?? ''} ${clockOffBy(offMs)}`.trim();
  return offMs;
}

/** @returns when it was saved, in Unix ms. */
export function restoreWorld(archive: string, root: string): number {
  const saved = JSON.parse(brotliDecompressSync(readFileSync(archive)).toString()) as SavedWorld;
  const byInode = new Map<string, SavedEntry>();
  for (const entry of saved.entries) {
    const path = join(root, entry.path);
    const twin = byInode.get(entry.inode);
    byInode.set(entry.inode, entry);
    if (twin) linkSync(join(root, twin.path), path);
    else if (entry.content !== null) writeFileSync(path, entry.content, 'base64');
    else if (!existsSync(path)) mkdirSync(path);
    chmodSync(path, entry.mode);
    const seconds = Number(entry.mtimeNs) / 1e9;
    utimesSync(path, seconds, seconds);
  }
  for (const path of globSync(`${root}/*/${STATE}/*/*.json`))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(saved.root, root));
  for (const database of globSync(STORES, { cwd: root })) {
    relocate(join(root, database), { from: saved.root, to: root }, byInode);
  }
  for (const database of globSync(FOLDER_STORES, { cwd: root })) restamp(join(root, database), root, byInode);
  for (const record of globSync(`${root}/*/${STATE}/peer/snapshots/*.json`)) relocateSnapshot(record, root, byInode);
  const savedAtMs = Math.max(...saved.entries.map(({ mtimeNs }) => Number(mtimeNs) / 1e6));
  for (const database of globSync([STORES, FOLDER_STORES], { cwd: root }))
    postponeExpiry(join(root, database), Math.floor(Date.now() - savedAtMs));
  return savedAtMs;
}

/** In release 0.8.0, a snapshot's record is named after its directory's path, and has that directory's inode. */
function relocateSnapshot(path: string, root: string, byInode: ReadonlyMap<string, SavedEntry>): void {
  const record = JSON.parse(readFileSync(path, 'utf8'));
  const directory = join(root, byInode.get(record.inode)!.path);
  const { ino, birthtimeNs } = lstatSync(directory, { bigint: true });
  const relocated = { ...record, inode: String(ino), born: record.born && String(birthtimeNs) };
  rmSync(path);
  writeFileSync(join(dirname(path), `${hash('sha256', directory)}.json`), JSON.stringify(relocated));
}

/** The trackers need no such change: their versions age only while they run. */
function postponeExpiry(path: string, byMs: number): void {
  const db = new Database(path);
  const hasTable = db.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?");
  for (const [table, column] of Object.entries({ archive: 'archived_at', earlier_copies: 'added_at' }))
    if (hasTable.get(table)) db.prepare(`UPDATE ${table} SET ${column} = ${column} + ?`).run(byMs);
  db.close();
}

/**
 * A folder's database has its stamps in JSON tuples: kind, content, inode, size, mtime, ctime. A directory's `ctime` is
 * its birth time.
 */
function restamp(path: string, root: string, byInode: ReadonlyMap<string, SavedEntry>): void {
  const statOf = (inode: unknown) => {
    const entry = byInode.get(String(inode));
    return entry && lstatSync(join(root, entry.path), { bigint: true });
  };
  const restamped = (_key: string, value: unknown) => {
    const stats = Array.isArray(value) && typeof value[2] === 'string' && statOf(value[2]);
    if (!stats) return value;
    const [kind, content, inode, size, mtime, , ...rest] = value;
    const times =
      kind === 'directory' ? [mtime, String(stats.birthtimeNs)] : [String(stats.mtimeNs), String(stats.ctimeNs)];
    const isEdited = kind === 'file' && mtime !== byInode.get(inode)!.mtimeNs;
    return isEdited ? value.with(2, String(stats.ino)) : [kind, content, String(stats.ino), size, ...times, ...rest];
  };
  const db = new Database(path);
  db.function('restamp', (text: unknown) =>
    (text as string | null)?.startsWith('[') ? JSON.stringify(JSON.parse(text as string, restamped)) : text,
  );
  db.function('new_inode', (inode: unknown) => statOf(inode)?.ino ?? inode);
  db.exec('UPDATE entries SET base = restamp(base), local = restamp(local), inode = new_inode(inode)');
  db.exec('UPDATE archive SET local = restamp(local)');
  db.close();
}

function relocate(path: string, roots: { from: string; to: string }, byInode: ReadonlyMap<string, SavedEntry>): void {
  const statOf = (entry: SavedEntry) => lstatSync(join(roots.to, entry.path), { bigint: true });
  const db = new Database(path);
  db.pragma('foreign_keys = OFF');
  db.function('new_inode', (inode: unknown) => {
    const entry = byInode.get(inode as string);
    return entry ? String(statOf(entry).ino) : inode;
  });
  // A file that was edited after the daemon last saw it must still differ.
  db.function('new_mtime', (inode: unknown, mtimeNs: unknown) => {
    const entry = byInode.get(inode as string);
    return entry && entry.mtimeNs === mtimeNs ? String(statOf(entry).mtimeNs) : mtimeNs;
  });
  for (const table of db.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").pluck().all() as string[]) {
    const columns = db.prepare("SELECT name FROM pragma_table_info(?) WHERE type = 'TEXT'").pluck().all(table);
    const updates = (columns as string[]).map((column) => {
      if (column === 'inode') return 'inode = new_inode(inode)';
      if (column === 'mtime_ns') return 'mtime_ns = new_mtime(inode, mtime_ns)';
      return `"${column}" = replace("${column}", :from, :to)`;
    });
    if (updates.length > 0) db.prepare(`UPDATE "${table}" SET ${updates.join(', ')}`).run(roots);
  }
  db.close();
}
