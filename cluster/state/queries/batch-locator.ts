// Locates many files for one member. After a change, every member requests the same files, and most files have the same
// holders, so both lookups are cached.
import { isMtError } from '../../../codec/errors.ts';
import { toHex } from '../base/bytes.ts';
import type { File } from '../model/entry.ts';
import type { Daemon, Group } from '../model/records.ts';
import type { SharerSet } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import { fileInfo, type LocatedFile, locatedFor, resolveVersion } from './locating.ts';
import { allPiecesServable, type ServablePiecesOf } from './queries.ts';

/** The most cached versions: about 5 MiB. */
const REMEMBERED_MAX = 5_000;

/** An item of a batch. */
export interface NamedContent {
  readonly file_name: string;
  readonly manifest_hash: Uint8Array;
}

/** Current versions, which every member may have, by group, hash and name. They are valid until the next command. */
const remembered = new WeakMap<State, { readonly index: number; readonly files: Map<string, File> }>();

/**
 * Returns a caching form of `locateFile`, valid until the next command.
 * @param daemon must belong to a member of the group.
 */
export function batchLocator(state: State, group: Group, daemon: Daemon, servablePiecesOf: ServablePiecesOf) {
  const before = remembered.get(state);
  const files =
    before?.index === state.index && before.files.size < REMEMBERED_MAX ? before.files : new Map<string, File>();
  remembered.set(state, { index: state.index, files });
  const bySharers = new Map<SharerSet, LocatedFile>();
  return ({ file_name, manifest_hash }: NamedContent): LocatedFile => {
    const key = `${group.number} ${toHex(manifest_hash)} ${file_name}`;
    const file = files.get(key) ?? resolveVersion(state, daemon, { group_id: group.id, file_name, manifest_hash });
    if (file.retired === 0) files.set(key, file);
    const alike = bySharers.get(file.sharers);
    if (alike !== undefined) return { ...alike, file: fileInfo(file) };
    const located = locatedFor(daemon, file, servablePiecesOf);
    // A shortfall makes the sources differ between files with the same holders.
    if (servablePiecesOf === allPiecesServable) bySharers.set(file.sharers, located);
    return located;
  };
}

/** Locates an item, or returns null unless the caller may fetch exactly that content under that name. */
export function locateOrNull(locate: (item: NamedContent) => LocatedFile, item: NamedContent): LocatedFile | null {
  try {
    const located = locate(item);
    return located.file.manifest_hash.every((byte, at) => byte === item.manifest_hash[at]) ? located : null;
  } catch (error) {
    if (isMtError(error, 'NO_SUCH_FILE', 'NO_SEEDERS')) return null;
    throw error;
  }
}
