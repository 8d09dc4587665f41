// Remembers what snapshots have written to a directory, so that an update can tell their files from the user's. The
// record is in the daemon's data directory: the destination holds exactly the snapshot, and the trackers forget a
// snapshot that is removed.

import { hash } from 'node:crypto';
import { mkdirSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import { replaceFileSync } from '../../../codec/system/files/durable.ts';

const recordSchema = v.object({
  group_id: v.string(),
  /** The directory's inode and birth time in ns, which tell it from a later directory of the same name. */
  inode: v.string(),
  born: v.nullable(v.string()),
  /** The snapshot whose installation has begun and not ended. */
  unfinished: v.nullable(v.string()),
  /** Pairs of path and signature. During an installation, a path has both its old and its new one. */
  entries: v.array(v.tuple([v.string(), v.string()])),
});
type Written = Pick<v.InferOutput<typeof recordSchema>, 'unfinished' | 'entries'>;

export class SnapshotRecord {
  readonly #path: string;
  readonly #root: string;
  readonly #groupId: string;

  constructor({ dataDir, root, groupId }: { dataDir: string; root: string; groupId: string }) {
    this.#path = join(dataDir, 'snapshots', `${hash('sha256', root)}.json`);
    this.#root = root;
    this.#groupId = groupId;
  }

  /** Returns null unless a snapshot of this group is known to have been written to this very directory. */
  async read(): Promise<Written | null> {
    const record = await readFile(this.#path, 'utf8')
      .then((text) => v.parse(recordSchema, JSON.parse(text)))
      .catch(() => null);
    const { ino, birthtimeNs } = statSync(this.#root, { bigint: true });
    if (record?.group_id !== this.#groupId || record.inode !== String(ino)) return null;
    return record.born === null || record.born === String(birthtimeNs) ? record : null;
  }

  write(written: Written): void {
    const { ino, birthtimeNs, ctimeNs } = statSync(this.#root, { bigint: true });
    // Where the system has no birth time, Node may report the ctime instead.
    const born = birthtimeNs === ctimeNs ? null : String(birthtimeNs);
    const record = { group_id: this.#groupId, inode: String(ino), born, ...written };
    mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
    replaceFileSync(this.#path, JSON.stringify(record), { isDurable: true });
  }
}
