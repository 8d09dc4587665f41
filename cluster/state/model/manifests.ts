// The manifests of a group's versions, once for each content. They arrive beside the log's entries, and a replayed log
// may no longer have those of versions that were forgotten long ago. So the table is local: no command's outcome
// depends on it.
import { treeSizeIn } from '../../../codec/content/manifest.ts';
import { StateDamageError } from '../storage/database.ts';
import type { Table } from '../storage/table.ts';
import type { Entry } from './entry.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';

const MANIFESTS = {
  name: 'manifests',
  columns: {},
  local: {
    /** codec/content/manifest.ts */
    data: 'bytes',
  },
  indexes: {},
} as const;

/**
 * A large manifest counts as many rows toward the next save, because unsaved pages stay in memory and a save blocks the
 * tracker.
 */
const BYTES_PER_WRITE = 128;

/** Looks up a manifest attached to the command, by its hash in hex. */
export type ManifestSource = (hash: string) => Uint8Array | null;
/** The manifest source of a command that has none attached. */
export const noManifests: ManifestSource = () => null;

export class Manifests {
  readonly table: Table<typeof MANIFESTS>;
  /** The manifests of the current command. */
  source = noManifests;
  readonly #state: State;
  /** The manifests that may have lost their last version in this command. */
  readonly #released = new Map<number, { readonly group: Group; readonly hash: string }>();

  constructor(state: State) {
    this.#state = state;
    this.table = state.storage.table(MANIFESTS);
  }

  /** Returns a version's manifest. @throws StateDamageError */
  of({ manifest }: Pick<Entry, 'manifest'>): Uint8Array {
    const row = this.table.first(null, 'rowid = ?', manifest);
    if (row === undefined) throw new StateDamageError('a manifest is missing');
    return row.data;
  }

  /** Reports whether any version lacks its manifest. Scans every entry. */
  areMissing(): boolean {
    return this.#state.storage.query('SELECT 1 FROM entries WHERE kind = 0 AND manifest = 0 LIMIT 1').length > 0;
  }

  /** Gives a new version its manifest. @param twin another version of the group with that content. */
  attach(file: Entry, twin: Entry | undefined): void {
    const data = twin ? null : this.source(file.content.manifestHash);
    file.manifest = data ? this.table.insert({ data }).rowid : (twin?.manifest ?? 0);
    if (data) this.#state.storage.writeCount += Math.floor(data.length / BYTES_PER_WRITE);
    file.treeSize = data ? treeSizeIn(data) : (twin?.treeSize ?? null);
  }

  /** Releases a deleted version's manifest, which `tidy` deletes if it is unused. */
  release({ manifest, group, content }: Entry): void {
    if (manifest !== 0) this.#released.set(manifest, { group, hash: content.manifestHash });
  }

  /** Deletes the manifests that have lost their last version. */
  tidy(): void {
    if (this.#released.size === 0) return;
    for (const [rowid, { group, hash }] of this.#released) {
      const [twin] = this.#state.entries.withContent(group, hash);
      if (twin?.manifest !== rowid) this.delete(rowid);
    }
    this.#released.clear();
  }

  delete(rowid: number): void {
    const row = this.table.first(null, 'rowid = ?', rowid);
    if (row !== undefined) this.table.delete(row);
  }
}
