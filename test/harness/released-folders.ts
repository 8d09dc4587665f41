// The saved folders of a release, and what an upgrade must leave as it is.
import { globSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { folderDataAddresses, folderDataOf } from '../fixtures/folder-data.ts';
import { ARCHIVE, Folder } from './folders.ts';
import { restoreWorld } from './saved-world.ts';
import type { Daemon, World } from './world.ts';

/** The options of a world that `restoreFolders` fills. */
export function savedWorldOf(release: string) {
  return { trackerCount: 1, addresses: folderDataAddresses(release) };
}

/** The world of test/fixtures/make-folder-data.ts, with nothing running. */
export function restoreFolders(world: World, release: string): Record<'team' | 'outbox' | 'bobs' | 'kept', Folder> {
  const [ann, bob, kim] = ['ann', 'bob', 'kim'].map((name) => world.daemon(name)) as [Daemon, Daemon, Daemon];
  restoreWorld(folderDataOf(release), world.dir);
  const folder = (member: Daemon, name: string) => new Folder(member, 'lab', member.path(name));
  return {
    team: folder(ann, 'Team'),
    outbox: folder(ann, 'Outbox'),
    bobs: folder(bob, 'Team'),
    kept: folder(kim, 'Kept'),
  };
}

/** Every file with its inode and mtime, archived ones included. */
export function filesOf({ root }: Folder): string[] {
  return globSync(['**', '.*', `${ARCHIVE}/**`], { cwd: root })
    .map((path) => ({ path, stats: lstatSync(join(root, path)) }))
    .filter(({ stats }) => stats.isFile())
    .map(({ path, stats }) => `${path} ${stats.ino} ${stats.mtimeMs}`)
    .sort();
}
