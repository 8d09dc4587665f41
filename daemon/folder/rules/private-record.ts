// The record of a folder's private paths, `.mt-kept/<group>/.private`. It travels with the directory, so a new
// installation or a copy publishes nothing that the folder's database has kept private.

import * as v from 'valibot';
import { join } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { IGNORE_RULE_LENGTH_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { type Disk, errnoOf } from '../ports/disk.ts';
import { PRIVATE_DIRECTORY } from './ignore.ts';

/** Enough for a million paths. */
const RECORD_BYTES_MAX = 128 * 1024 * 1024;

/** A .gitignore line is written from the folder's top, so it may be much longer than a typed rule. */
const patternSchema = v.pipe(v.string(), v.maxLength(64 * IGNORE_RULE_LENGTH_MAX));

const recordSchema = v.object({
  /** The id of the folder that wrote it. */
  folder: v.string(),
  /** One with neither names nor patterns is itself ignored, and is listed for its identity. */
  directories: v.array(
    v.object({
      path: v.string(),
      /** Finds the directory again after a rename. */
      identity: v.nullable(v.object({ inode: v.string(), birth: v.string() })),
      /** Its private entries. A directory's name ends with a slash. */
      names: v.array(v.string()),
      /** The patterns that may match entries which no scan has seen, and the path at which they met the directory. */
      patterns: v.array(v.object({ pattern: patternSchema, parent: v.string() })),
    }),
  ),
});

export type PrivateRecord = v.InferOutput<typeof recordSchema>;
export type RecordedDirectory = PrivateRecord['directories'][number];

/** Stands in for a record that is damaged or another user's, since any entry may have been in it. */
const EVERYTHING: PrivateRecord = { folder: '', directories: [atRoot(['*'])] };

export function privateRecordPath(groupId: string): string {
  return `${PRIVATE_DIRECTORY}/${groupId}/.private`;
}

/** Returns the part of a record that has a folder's own rules. */
export function atRoot(patterns: readonly string[]): RecordedDirectory {
  return { path: '', identity: null, names: [], patterns: patterns.map((pattern) => ({ pattern, parent: '' })) };
}

/** Reads a group's record; null if there is none. @throws NodeJS.ErrnoException */
export function readPrivateRecord(disk: Disk, groupId: string): PrivateRecord | null {
  const path = privateRecordPath(groupId);
  try {
    const stat = disk.stat(path);
    if (!stat) return null;
    if (stat.kind !== 'file' || stat.size > RECORD_BYTES_MAX) return EVERYTHING;
    const text = Buffer.from(disk.read(path)).toString();
    return orNull(() => v.parse(recordSchema, JSON.parse(text))) ?? EVERYTHING;
  } catch (error) {
    if (errnoOf(error) === 'EACCES') return EVERYTHING;
    throw error;
  }
}

/** Returns the paths and the folders' own rules that the directory's records name. */
export function recordedIn(disk: Disk): { paths: string[]; patterns: string[] } {
  const directories = groupsIn(disk).flatMap((groupId) => readPrivateRecord(disk, groupId)?.directories ?? []);
  return {
    paths: directories.flatMap(({ path, names }) => names.map((name) => join(path, name.replace(/\/$/, '')))),
    patterns: directories.flatMap(({ path, patterns }) => (path === '' ? patterns.map(({ pattern }) => pattern) : [])),
  };
}

/** Returns the groups that have, or have had, a folder in the directory. */
export function groupsIn(disk: Disk): string[] {
  if (disk.stat(PRIVATE_DIRECTORY)?.kind !== 'directory') return [];
  const isGroup = (name: string): boolean => disk.stat(`${PRIVATE_DIRECTORY}/${name}`)?.kind === 'directory';
  return disk.list(PRIVATE_DIRECTORY).filter((name) => !name.startsWith('.') && isGroup(name));
}
