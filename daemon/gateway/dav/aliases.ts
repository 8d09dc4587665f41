// Aliases for add-only app passwords. An upload to a taken name is stored under a numbered name, and its alias shows it
// to the uploader under the requested name. A client verifies what it has sent, and would otherwise find another file
// there. An alias is valid only while the numbered file has the uploaded content. If an alias is lost, the client sends
// the file once more.
import type { TreeNode } from '../../../codec/content/file-tree.ts';
import { join, leafName, parentOf } from '../../../codec/group-path.ts';
import type { Sqlite } from '../../storage/database/database.ts';

/**
 * The maximum number of aliases across all passwords. The oldest are deleted first, which also clears those of revoked
 * passwords.
 */
const ALIASES_MAX = 100_000;
const IN_DIRECTORY = 'FROM dav_aliases WHERE owner = ? AND directory = ?';

/** A row of `dav_aliases`. The columns are described in process/data-dir.ts. */
export interface Alias {
  readonly asked: string;
  readonly stored: string;
  readonly hash: string;
}

/** The aliases of one app password. Directories are given by entry id. */
export class Aliases {
  readonly #db: Sqlite;
  readonly #owner: string;

  constructor(db: Sqlite, owner: string) {
    this.#db = db;
    this.#owner = owner;
  }

  get(directory: number, asked: string): Alias | undefined {
    return this.#select(directory, 'AND asked = ?', asked)[0];
  }

  listIn(directory: number): Alias[] {
    return this.#select(directory, '');
  }

  /**
   * Records the name under which an upload was stored. An upload that kept its name needs a row only if another alias
   * would hide it.
   */
  record(directory: number, { asked, stored, hash }: Alias): void {
    const db = this.#db;
    db.transaction(() => {
      db.prepare(`DELETE ${IN_DIRECTORY} AND asked = ?`).run(this.#owner, directory, asked);
      if (asked === stored && this.#select(directory, 'AND stored = ?', stored).length === 0) return;
      db.prepare('INSERT INTO dav_aliases VALUES (?, ?, ?, ?, ?)').run(this.#owner, directory, asked, stored, hash);
      db.prepare('DELETE FROM dav_aliases WHERE rowid <= last_insert_rowid() - ?').run(ALIASES_MAX);
    })();
  }

  #select(directory: number, condition: string, ...values: string[]): Alias[] {
    const sql = `SELECT asked, stored, hash ${IN_DIRECTORY} ${condition}`;
    return this.#db.prepare(sql).all(this.#owner, directory, ...values) as Alias[];
  }
}

/**
 * Applies aliases to a directory's listing, page by page. Nodes with a requested name come last, when it is known which
 * aliases are valid.
 */
export class AliasedListing {
  readonly #byStored: ReadonlyMap<string, Alias[]>;
  readonly #byRequestedName: Map<string, TreeNode | null>;

  constructor(aliases: readonly Alias[]) {
    this.#byStored = Map.groupBy(aliases, ({ stored }) => stored);
    this.#byRequestedName = new Map(aliases.map(({ asked }) => [asked, null]));
  }

  page(nodes: readonly TreeNode[], isLast: boolean): TreeNode[] {
    const unchanged: TreeNode[] = [];
    for (const node of nodes) {
      const name = leafName(node.path);
      const aliases = this.#byStored.get(name)?.filter(({ hash }) => node.kind === 'file' && node.hash === hash) ?? [];
      for (const { asked } of aliases)
        this.#byRequestedName.set(asked, { ...node, path: join(parentOf(node.path), asked) });
      if (aliases.length > 0) continue;
      if (this.#byRequestedName.has(name)) this.#byRequestedName.set(name, this.#byRequestedName.get(name) ?? node);
      else unchanged.push(node);
    }
    return isLast ? [...unchanged, ...this.#byRequestedName.values()].filter((node) => node !== null) : unchanged;
  }
}
