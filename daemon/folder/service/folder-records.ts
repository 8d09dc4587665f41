// The table `folders` in the daemon's database: which directories a user syncs, watches or keeps, and how.

import type { Statement } from 'better-sqlite3';
import type { Sqlite } from '../../storage/database/database.ts';
import type { FolderRecord, StoppedFile } from '../rules/settings.ts';
import { DEFAULT_SETTINGS } from '../rules/settings.ts';
import { SETTINGS_FORMAT } from '../rules/settings-format.ts';

interface Row {
  id: string;
  user_id: string;
  group_id: string;
  path: string;
  inode: string;
  settings: string;
}

export class FolderRecords {
  readonly #of: Statement<[string | null], Row>;
  readonly #roots: Statement<[string], string>;
  readonly #put: Statement<unknown[]>;
  readonly #delete: Statement<[string]>;
  readonly #stopped: Statement<[string], StoppedFile>;
  readonly #forgetStopped: Statement<[string]>;

  constructor(db: Sqlite) {
    this.#of = db.prepare('SELECT * FROM folders WHERE user_id = coalesce(?, user_id) ORDER BY rowid');
    this.#roots = db.prepare<[string], string>('SELECT path FROM folders WHERE user_id = ?').pluck();
    this.#put = db.prepare(
      `INSERT INTO folders (id, user_id, group_id, path, inode, settings) VALUES (?, ?, ?, ?, ?, ?)
       ON CONFLICT (id) DO UPDATE SET path = excluded.path, inode = excluded.inode, settings = excluded.settings`,
    );
    this.#delete = db.prepare('DELETE FROM folders WHERE id = ?');
    this.#stopped = db.prepare('SELECT path AS diskPath, size, mtime FROM stopped_files WHERE folder_id = ?');
    this.#forgetStopped = db.prepare('DELETE FROM stopped_files WHERE folder_id = ?');
  }

  /** Returns a user's folder records. @param user null for all users. */
  of(user: string | null): FolderRecord[] {
    return this.#of.all(user).map(({ id, user_id: userId, group_id: groupId, path, inode, settings }) => {
      return {
        ...DEFAULT_SETTINGS,
        ...SETTINGS_FORMAT.parse(settings),
        id,
        userId,
        groupId,
        path,
        inode: BigInt(inode),
      };
    });
  }

  rootsOf(user: string): string[] {
    return this.#roots.all(user);
  }

  put({ id, userId, groupId, path, inode, ...settings }: FolderRecord): void {
    this.#put.run(id, userId, groupId, path, String(inode), SETTINGS_FORMAT.stringify(settings));
  }

  stoppedIn({ id }: FolderRecord): StoppedFile[] {
    return this.#stopped.all(id);
  }

  forgetStopped({ id }: FolderRecord): void {
    this.#forgetStopped.run(id);
  }

  delete({ id }: FolderRecord): void {
    this.#delete.run(id);
  }
}
