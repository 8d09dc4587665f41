// The table `left_names`: shares whose file has left its name in a watched directory, and which name took its place. Knows only SQL.
import { dirname, sep } from 'node:path';
import type { Statement } from 'better-sqlite3';
import { pathOfFileName as pathOfName } from '../../codec/group-path.ts';
import type { FileRef } from '../../codec/ids.ts';
import type { Sqlite } from './store.ts';
import type { WatchRecord } from './watch-store.ts';

type Watch = Pick<WatchRecord, 'userId' | 'groupId' | 'path'>;

export interface Renamed {
  readonly fileName: string;
  readonly newName: string;
}

const BY_WATCH = 'user_id = ? AND group_id = ? AND directory = ?';
const BY_KEY = 'user_id = ? AND group_id = ? AND file_name = ?';

export class LeftNames {
  readonly #leave: Statement<unknown[]>;
  readonly #return: Statement<unknown[]>;
  readonly #of: Statement<unknown[], { file_name: string }>;
  readonly #rename: Statement<unknown[]>;
  readonly #follow: Statement<unknown[]>;
  readonly #renamed: Statement<unknown[], Renamed>;
  readonly #settle: Statement<unknown[]>;

  constructor(db: Sqlite) {
    const insert = `INSERT INTO left_names (user_id, group_id, directory, file_name, new_name)
       SELECT user_id, group_id, path, ?, ? FROM watches WHERE user_id = ? AND group_id = ? AND path = ?`;
    this.#leave = db.prepare(`${insert} ON CONFLICT DO NOTHING`);
    this.#rename = db.prepare(`${insert} ON CONFLICT DO UPDATE SET new_name = excluded.new_name`);
    this.#return = db.prepare(`DELETE FROM left_names WHERE ${BY_KEY} AND directory = ?`);
    this.#of = db.prepare(`SELECT file_name FROM left_names WHERE ${BY_WATCH} ORDER BY rowid DESC`);
    this.#follow = db.prepare(`UPDATE left_names SET new_name = ? WHERE ${BY_WATCH} AND new_name = ?`);
    this.#renamed = db.prepare(
      `SELECT file_name AS fileName, new_name AS newName FROM left_names WHERE ${BY_WATCH} AND new_name IS NOT NULL`,
    );
    this.#settle = db.prepare(`UPDATE left_names SET new_name = NULL WHERE ${BY_KEY}`);
  }

  /** A share is served from another place from now on. */
  moved({ userId, groupId, fileName, path }: FileRef & { userId: string; path: string }, to: string): void {
    const [left, reached] = [homeOf(path, fileName), homeOf(to, fileName)];
    if (left === reached) return;
    if (left !== null) this.#leave.run(fileName, null, userId, groupId, left);
    if (reached !== null) this.#return.run(userId, groupId, fileName, reached);
  }

  /** Its file is missing there, and the name stays in the group. */
  leave({ userId, groupId, path }: Watch, fileName: string): void {
    this.#leave.run(fileName, null, userId, groupId, path);
  }

  /** A file has that name again. */
  back({ userId, groupId, path }: Watch, fileName: string): void {
    this.#return.run(userId, groupId, fileName, path);
  }

  /** Names that are left, the last one first. */
  of({ userId, groupId, path }: Watch): string[] {
    return this.#of.all(userId, groupId, path).map(({ file_name }) => file_name);
  }

  /** The old name is to be removed once the new one is published. */
  rename({ userId, groupId, path }: Watch, { fileName, newName }: Renamed): void {
    this.#rename.run(fileName, newName, userId, groupId, path);
    this.#follow.run(newName, userId, groupId, path, fileName);
  }

  /** Names that are still to be removed. */
  renamed({ userId, groupId, path }: Watch): Renamed[] {
    return this.#renamed.all(userId, groupId, path);
  }

  /** It is removed, or stays. */
  settle({ userId, groupId }: Watch, fileName: string): void {
    this.#settle.run(userId, groupId, fileName);
  }
}

/** The directory below which a file lies where its name in the group says; null: it lies elsewhere, or has another name on the disk. */
export function homeOf(path: string, fileName: string): string | null {
  const inner = pathOfName(fileName);
  let home = dirname(path);
  for (let slash = inner.indexOf('/'); slash >= 0; slash = inner.indexOf('/', slash + 1)) home = dirname(home);
  return belowHome(path, home).normalize('NFC') === inner ? home : null;
}

/** Names with `/` between them. @param home a directory on the way to `path`. */
export function belowHome(path: string, home: string): string {
  const below = path.slice(home.endsWith(sep) ? home.length : home.length + 1);
  return sep === '/' ? below : below.replaceAll(sep, '/');
}
