// The cases of the benchmark `features`. A case prepares its scene, and returns the work to measure.
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { fileNameOfPath } from '../../codec/group-path.ts';
import { downloadPath, uploadPath } from '../harness/gateway.ts';
import type { Ask, Scene } from './feature-scene.ts';
import { FLAT, TOP, type TreeFile, writeTree } from './feature-trees.ts';

export type Work = () => Promise<unknown>;
type Prepare = (scene: Scene) => Work | Promise<Work>;

/** The scripts that do the least that a case needs, on a local disk. */
const FLOORS = {
  cp: 'cp -r "$TOP" "$OUT/floor"',
  ls: 'ls -lR "$TOP" >/dev/null',
  mv: 'mv "$TOP" Renamed',
  rm: 'rm -r "$TOP"',
  sha256sum: 'find "$TOP" -type f -exec sha256sum {} + >/dev/null',
};

export interface Case {
  /** The interface, then the feature. */
  readonly name: string;
  readonly prepare: Prepare;
  /** The name of a floor or a peer, and its work. */
  readonly baseline: readonly [string, Prepare];
  readonly hasStore: boolean;
}

function row(name: string, floor: keyof typeof FLOORS, prepare: Prepare): Case {
  return { name, prepare, baseline: [floor, (s) => () => s.sh(FLOORS[floor])], hasStore: /\bstore\b/.test(name) };
}

/** Runs the same script against the gateway and against `rclone serve webdav`. */
function dav(name: string, script: string, before = async (_: Scene) => {}): Case {
  const against = (server: 'gateway' | 'rclone') => async (s: Scene) => {
    if (server === 'gateway') await before(s);
    const env = { ...(await s.rclone(server)), TO: join(s.out, server) };
    return () => s.sh(script, env).then(() => server === 'gateway' && s.settle());
  };
  return { ...row(`webdav ${name}`, 'cp', against('gateway')), baseline: ['rclone', against('rclone')] };
}

/** Prepares with `before`, and then does the work. */
function after(before: (s: Scene) => Promise<unknown>, work: (s: Scene) => Promise<unknown>): Prepare {
  return (s) => before(s).then(() => () => work(s));
}

function now(work: (s: Scene) => Promise<unknown>): Prepare {
  return (s) => () => work(s);
}

/** Opens an interface, and then does the work through it. */
function via<T>(open: (s: Scene) => T | Promise<T>, work: (opened: T, s: Scene) => Promise<unknown>): Prepare {
  return async (s) => {
    const opened = await open(s);
    return () => work(opened, s);
  };
}

async function each(s: Scene, work: (file: TreeFile, index: number) => Promise<unknown>): Promise<void> {
  for (const [index, file] of s.some.entries()) await work(file, index);
}

/** Changes Ann's folder, and waits until everybody has the change. */
function change(s: Scene, edit: () => void): Promise<unknown> {
  edit();
  return s.settle();
}

const withBob = (s: Scene) => s.sync(s.bob);
const snapshot = (s: Scene) => s.ann.ok('snapshot', 'all');
const removeAll = (s: Scene) => change(s, () => s.ann.remove(TOP));
const archiveAll = (s: Scene) => withBob(s).then(() => removeAll(s));
const renameFlat = (s: Scene) => change(s, () => s.ann.rename(FLAT, 'Renamed'));
const edited = ({ path, bytes }: TreeFile): TreeFile => ({ path, bytes: Buffer.concat([bytes, Buffer.from('edit')]) });
const editAll = (s: Scene) => change(s, () => writeTree(s.ann.root, s.files.map(edited)));
const purge = (s: Scene) => s.ann.ok('purge', TOP, '--yes').then(() => s.settle());
const settled = (s: Scene, work: Promise<unknown>) => work.then(() => s.settle());

/** Replaces the tree by the same files, shared as one item. */
const asItem = (s: Scene) => removeAll(s).then(() => settled(s, s.ann.upload(join(s.copy, TOP))));

const LISTING = { scope: 'directory', text: FLAT, order: 'name', descending: false, after: null };

/** The questions that both pages ask. */
function pageCases(page: string, open: (s: Scene) => Promise<Ask>): Case[] {
  const ask = (method: string, params: object) => (asker: Ask, s: Scene) =>
    settled(s, asker(method, { group_id: s.group, ...params }));
  const restore = async (asker: Ask, { group: group_id }: Scene) => {
    const { rows } = (await asker('list_trash', { group_id, limit: 100 })) as { rows: Record<string, unknown>[] };
    if (rows.length === 0) throw new Error('The Trash is empty, so nothing would be measured');
    for (const { path, since, at } of rows) await asker('restore_deleted', { group_id, path, since, at });
  };
  const activity = { before: null, after: null, user_id: null, directory: '' };
  return [
    row(`${page} listing`, 'ls', via(open, ask('list_entries', LISTING))),
    row(`${page} search`, 'ls', via(open, ask('list_entries', { ...LISTING, scope: 'search', text: 'invoice' }))),
    row(
      `${page} history`,
      'ls',
      via((s) => editAll(s).then(() => open(s)), ask('list_activity', activity)),
    ),
    row(`${page} move`, 'mv', via(open, ask('move_entry', { path: TOP, to: 'Renamed' }))),
    row(`${page} delete`, 'rm', via(open, ask('delete_entry', { path: TOP }))),
    row(
      `${page} trash`,
      'cp',
      via(
        (s) => archiveAll(s).then(() => open(s)),
        (asker, s) => settled(s, restore(asker, s)),
      ),
    ),
  ];
}

/** Edits every file. @returns the cursor of `mt changes` from before. */
async function cursorBeforeEdits(s: Scene): Promise<string> {
  const { cursor } = await s.bob.ok<{ cursor: string }>('changes');
  await editAll(s);
  return cursor;
}

async function followedDepartment(s: Scene): Promise<string> {
  const department = await s.department();
  await s.follow(department);
  return department;
}

async function watchCopy(s: Scene): Promise<void> {
  await s.bob.member.agreeing('watch', s.copy, s.group);
  await s.bob.ok('wait');
  await s.settle();
  await s.bob.member.agreeing('unwatch', s.copy);
}

/** Renames Bob's folder on his disk, and tells his daemon. */
async function moveFolder(s: Scene): Promise<void> {
  const moved = join(s.out, 'moved');
  renameSync(s.bob.root, moved);
  await s.bob.member.agreeing('sync', s.group, moved);
  await s.bob.ok('wait');
}

/** Has Bob download the tree, and then renames his copy. @returns its new path. */
async function movedDownload(s: Scene): Promise<string> {
  const moved = join(s.out, 'moved');
  await s.bob.ok('download_file', `${TOP}/`, s.out);
  renameSync(join(s.out, TOP), moved);
  return moved;
}

async function lockAndUnlock(s: Scene): Promise<void> {
  const { path } = s.files[0]!;
  await s.ann.ok('lock', path);
  await s.ann.ok('list_locks');
  await s.ann.ok('unlock', path);
}

async function archiveAndReopen(s: Scene): Promise<void> {
  await s.ann.member.agreeing('archive_group', s.group);
  await s.ann.member.agreeing('archive_group', s.group, '--off');
  await s.settle();
}

const client = (s: Scene) => s.client();
const browser = (s: Scene) => s.gatewayPage();
const link = (s: Scene) => s.link('--live');
const drive = (s: Scene) => s.drive();

export const CASES: readonly Case[] = [
  row('mt sync', 'cp', now(withBob)),
  row('mt sync, edits', 'cp', after(withBob, editAll)),
  row('mt sync, rename', 'mv', after(withBob, renameFlat)),
  row('mt sync, rename at the store', 'mv', now(renameFlat)),
  row('mt sync, deletion at the store', 'rm', now(removeAll)),
  row(
    'mt keep',
    'cp',
    now((s) =>
      s.bob
        .ok('keep', s.out)
        .then(() => s.bob.ok('wait'))
        .then(() => s.bob.ok('unkeep', '--yes')),
    ),
  ),
  row(
    'mt pin',
    'cp',
    after(
      (s) => withBob(s).then(() => s.bob.ok('free', TOP)),
      (s) => s.bob.ok('pin', TOP),
    ),
  ),
  row(
    'mt free',
    'rm',
    after(withBob, (s) => s.bob.ok('free', TOP)),
  ),
  row(
    'mt ls',
    'ls',
    now((s) => s.bob.ok('ls', FLAT)),
  ),
  row(
    'mt list_files',
    'ls',
    now((s) => s.bob.ok('list_files')),
  ),
  row(
    'mt history',
    'ls',
    after(editAll, (s) => s.bob.ok('history')),
  ),
  row('mt snapshot', 'ls', now(snapshot)),
  row(
    'mt download_snapshot',
    'cp',
    after(snapshot, (s) => s.bob.ok('download_snapshot', 'all', s.out)),
  ),
  row(
    'mt download_file of a directory',
    'cp',
    now((s) => s.bob.ok('download_file', `${TOP}/`, s.out)),
  ),
  row(
    'mt upload_file of a directory',
    'sha256sum',
    after(removeAll, (s) => s.bob.upload(join(s.copy, TOP))),
  ),
  row(
    'mt rewind',
    'cp',
    after(
      (s) => snapshot(s).then(() => editAll(s)),
      (s) => settled(s, s.ann.ok('rewind', '--to', 'all', '--yes')),
    ),
  ),
  row(
    'mt ignore',
    'ls',
    after(withBob, (s) => settled(s, s.ann.ok('ignore', '*.csv'))),
  ),
  row(
    'mt scrub',
    'sha256sum',
    now((s) => s.ann.member.ok('scrub', '--all')),
  ),
  row('mt purge', 'rm', after(archiveAll, purge)),
  row(
    'mt purge, 8,000 files open',
    'rm',
    after((s) => archiveAll(s).then(() => s.openFiles(8_000)), purge),
  ),
  row(
    'mt purge --earlier-versions, with the store',
    'rm',
    after(
      (s) => withBob(s).then(() => editAll(s)),
      (s) => settled(s, s.ann.ok('purge', s.files[0]!.path, '--earlier-versions', '--yes')),
    ),
  ),
  row(
    'mt add_member --follow, until a newcomer has the files',
    'cp',
    via(
      (s) => s.department(),
      (department, s) => s.follow(department),
    ),
  ),
  row(
    'mt remove_member of a followed department',
    'ls',
    via(followedDepartment, (department, s) => s.ann.member.agreeing('remove_member', department, 'eve')),
  ),
  row(
    'mt changes',
    'ls',
    via(cursorBeforeEdits, (cursor, s) => s.bob.ok('changes', '--after', cursor)),
  ),
  row(
    'mt list_versions',
    'ls',
    after(editAll, (s) => s.bob.ok('list_versions', s.files[0]!.path)),
  ),
  row(
    'mt show_shares',
    'ls',
    now((s) => s.ann.member.ok('show_shares')),
  ),
  row(
    'mt status',
    'ls',
    now((s) => s.ann.member.ok('status')),
  ),
  row(
    'mt remove_file',
    'rm',
    now((s) => settled(s, s.ann.member.agreeing('remove_file', s.group, `${TOP}/`))),
  ),
  row(
    'mt restore_file',
    'cp',
    after(archiveAll, (s) => settled(s, s.ann.ok('restore_file', `${TOP}/`))),
  ),
  row(
    'mt remove_snapshot',
    'rm',
    after(
      (s) => snapshot(s).then(() => editAll(s)),
      (s) => s.ann.member.agreeing('remove_snapshot', s.group, 'all'),
    ),
  ),
  row(
    'mt download_file of an item',
    'cp',
    after(asItem, (s) => s.bob.ok('download_file', TOP, s.out)),
  ),
  row('mt watch', 'sha256sum', after(removeAll, watchCopy)),
  row('mt sync of a moved folder', 'mv', after(withBob, moveFolder)),
  row('mt archive_group', 'ls', after(withBob, archiveAndReopen)),
  row(
    'mt remove_member',
    'ls',
    after(withBob, (s) => s.ann.member.agreeing('remove_member', s.group, 'bob')),
  ),
  row(
    'mt leave_group',
    'ls',
    after(withBob, (s) => s.bob.member.agreeing('leave_group', s.group)),
  ),
  row('mt lock', 'ls', after(withBob, lockAndUnlock)),
  row(
    'mt allow_edits',
    'ls',
    after(withBob, (s) => settled(s, s.ann.member.agreeing('allow_edits', s.group, 'everyone'))),
  ),
  row(
    'mt list_seeders',
    'ls',
    after(withBob, (s) => s.bob.ok('list_seeders', s.files[0]!.path)),
  ),
  row(
    'mt show_downloads',
    'ls',
    after(
      (s) => s.bob.ok('download_file', `${TOP}/`, s.out),
      (s) => s.bob.member.ok('show_downloads'),
    ),
  ),
  row(
    'mt relocate',
    'sha256sum',
    via(movedDownload, (moved, s) => s.bob.ok('relocate', moved)),
  ),

  row(
    'client list_files',
    'ls',
    via(client, (mt, s) => mt.call('list_files', { group_id: s.group })),
  ),
  row(
    'client download_file',
    'cp',
    via(client, (mt, s) =>
      each(s, ({ path }, at) =>
        mt.call('download_file', {
          group_id: s.group,
          file_name: fileNameOfPath(path),
          destination: join(s.out, `${at}`),
        }),
      ),
    ),
  ),
  row(
    'client upload_file',
    'sha256sum',
    via(client, (mt, s) =>
      each(s, ({ path }) => mt.call('upload_file', { group_id: s.group, path: join(s.copy, path) })),
    ),
  ),

  ...pageCases('page', (s) => s.localPage()),
  row(
    'page ZIP',
    'cp',
    via(
      (s) => s.localZip(),
      (zip) => zip(TOP),
    ),
  ),
  row(
    'page ZIP of an item',
    'cp',
    via(
      (s) => asItem(s).then(() => s.localZip()),
      (zip) => zip(TOP),
    ),
  ),
  ...pageCases('gateway', async (s) => (await browser(s)).ask),
  row(
    'gateway downloads',
    'cp',
    via(browser, ({ send }, s) => each(s, ({ path }) => send(downloadPath(s.group, path)))),
  ),
  row(
    'gateway ZIP',
    'cp',
    via(browser, ({ send }, s) => send(downloadPath(s.group, TOP))),
  ),
  row(
    'gateway ZIP of an item',
    'cp',
    via(
      (s) => asItem(s).then(() => browser(s)),
      ({ send }, s) => send(downloadPath(s.group, TOP)),
    ),
  ),
  row(
    'gateway ZIP of a snapshot',
    'cp',
    via(
      (s) => snapshot(s).then(() => s.snapshotJob()),
      (download) => download('all'),
    ),
  ),
  row(
    'gateway uploads',
    'cp',
    via(browser, ({ send }, s) =>
      settled(
        s,
        each(s, (file) => send(uploadPath(s.group, `New/${file.path}`), { method: 'PUT', body: edited(file).bytes })),
      ),
    ),
  ),

  dav('listing', 'rclone lsl lab:'),
  dav('reads', 'rclone copy lab: "$TO"'),
  dav('move', 'rclone moveto "lab:$TOP" lab:Renamed'),
  dav('copy', 'rclone copy "lab:$TOP" lab:Copied'),
  dav('delete', 'rclone purge "lab:$TOP"'),
  dav('uploads to the store and four folders', 'rclone copy "$TOP" lab:New', (s) =>
    s.syncEverywhere().then(async () => writeTree(s.copy, s.files.map(edited))),
  ),

  row(
    'link, fixed',
    'sha256sum',
    now((s) => s.link()),
  ),
  row(
    'link page',
    'ls',
    via(link, ({ send, page }) => send(`${page}/Scans`)),
  ),
  row(
    'link ZIP',
    'cp',
    via(link, ({ send, bytes }) => send(bytes)),
  ),
  row(
    'link uploads',
    'cp',
    via(
      (s) => s.link('--upload'),
      ({ send, page }, s) =>
        settled(
          s,
          each(s, (file, at) => send(`${page}/${at}.pdf`, { method: 'PUT', body: edited(file).bytes })),
        ),
    ),
  ),

  row(
    'drive listing',
    'ls',
    via(drive, (DRIVE, s) => s.sh('ls -lR "$DRIVE" >/dev/null', { DRIVE })),
  ),
  row(
    'drive copy',
    'cp',
    via(drive, (DRIVE, s) => s.sh('cp -r "$DRIVE/$TOP" "$OUT/drive"', { DRIVE })),
  ),
];
