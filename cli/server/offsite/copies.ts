// How copies are stored in a repository (docs/reference/formats.md): a restic snapshot of each folder, and a last one
// with the server's backup and copy.json. The tags of that last one repeat what listing and retention need, so that
// both take one call of restic.

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { MtError } from '../../../codec/errors.ts';
import { countSchema, idSchema } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { groupStoreStatusSchema } from '../../../codec/tracker/store-api.ts';
import type { Restic } from './restic.ts';

/** The name of the server's backup inside an off-site copy. */
export const BACKUP_FILE = 'server.backup';
const DOCUMENT_FILE = 'copy.json';
const DOCUMENT_SIZE_MAX = 64 * 2 ** 20;
/** The hidden directory of a folder, which holds its marker, staging area and archive. */
export const ARCHIVES_DIRECTORY = '.mt-kept';
/** The start of the name of a folder's identity file. */
export const MARKER_PREFIX = '.folder-';
/** The start of the name of a folder's staging area, which is not copied. */
export const STAGING_PREFIX = '.staging-';
const HOST_PREFIX = 'mt-server-';
const SHORT_ID_LENGTH = 8;

/** A snapshot's id or its prefix. restic 0.14 reports only the prefix of a new snapshot's id. */
const snapshotIdSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{8,64}$/));
const snapshotsSchema = v.nullable(
  v.array(
    v.object({ id: snapshotIdSchema, hostname: v.optional(v.string(), ''), tags: v.nullish(v.array(v.string()), []) }),
  ),
);
const folderSchema = v.object({
  snapshot: snapshotIdSchema,
  mode: v.picklist(['two-way', 'receive']),
  local_rules: v.array(v.string()),
  /** The outermost paths that the folder ignores although the group has them, and the size of their files. */
  ignored: v.optional(v.object({ paths: v.array(v.string()), bytes: countSchema })),
  /** The size of everything in the snapshot, the archive included. */
  bytes: countSchema,
});
const documentSchema = v.object({
  /**
   * The format: 2 if the copy has folders of the store, which release 0.6.0 would omit. 3 if the store is in a bucket,
   * which release 0.10.0 cannot read.
   */
  format: v.picklist([1, 2, 3]),
  /** The time of the server's backup, in Unix ms. */
  at: countSchema,
  complete: v.boolean(),
  /** The retention in days; null keeps every copy. */
  keep: v.nullable(countSchema),
  /** The bandwidth limit in bytes a second; 0 is no limit. */
  limit: countSchema,
  groups: v.array(
    v.object({
      group_id: idSchema,
      /** Distinguishes the group from a later one of the same name. */
      number: countSchema,
      /** The counts and `reason` are those of `GroupCoverage` (offsite-state.ts). */
      files: countSchema,
      size: countSchema,
      missing: countSchema,
      lost: countSchema,
      in_bucket: v.optional(countSchema),
      reason: v.nullable(v.picklist(['no_folder', 'not_here', 'changing'])),
      stored: v.optional(groupStoreStatusSchema),
      /** The folder of the member's daemon on the server. The counts above are those of the more complete folder. */
      folder: v.nullable(folderSchema),
      store_folder: v.optional(folderSchema),
    }),
  ),
});
/** The content of copy.json, which describes one off-site copy. */
export type CopyDocument = v.InferOutput<typeof documentSchema>;
/** A group's record in an off-site copy's copy.json. */
export type CopiedGroup = CopyDocument['groups'][number];
/** A folder's record in an off-site copy's copy.json. */
export type CopiedFolder = v.InferOutput<typeof folderSchema>;

/** A restic snapshot in the off-site repository. */
export interface Snapshot {
  readonly id: string;
  /** The series (`seriesOf`) of the server that made the snapshot. A restored server has a new series. */
  readonly series: string;
}

/** One off-site copy: the restic snapshot of the server's backup, with references to its folders' snapshots. */
export interface Copy extends Snapshot {
  /** The start of the cluster key's fingerprint, which a restored server shares with the lost one. */
  readonly key: string;
  /**
   * A number greater than that of every earlier copy in the repository. It orders the copies, because a clock may have
   * been wrong.
   */
  readonly sequence: number;
  /** The time of the copy's backup, in Unix ms. */
  readonly at: number;
  /** The last log entry in that backup; 0 in a copy of release 0.11.0 or earlier. */
  readonly index: number;
  readonly complete: boolean;
  readonly files: number;
  readonly size: number;
  readonly folders: readonly {
    group_id: string;
    number: number;
    snapshot: string;
    complete: boolean;
    lost: number;
    isStore?: true;
  }[];
}

/** The copies and folder snapshots that an off-site repository contains. */
export interface Catalog {
  /** Newest first. */
  readonly copies: readonly Copy[];
  readonly folders: readonly Snapshot[];
}

export function shortId({ id }: Pick<Snapshot, 'id'>): string {
  return id.slice(0, SHORT_ID_LENGTH);
}

/**
 * Lists the repository's copies and folder snapshots. Snapshots that `mt offsite` did not make are omitted.
 * @throws MtError
 */
export async function readCatalog(restic: Restic): Promise<Catalog> {
  let listed: unknown;
  const onLine = (line: string): void => {
    if (/^(\[[{\]]|null$)/.test(line)) listed = orNull(() => JSON.parse(line)) ?? (line === 'null' ? null : undefined);
  };
  await restic.run(['snapshots', '--json', '--no-lock'], { onLine });
  const own = (parseResticOutput(snapshotsSchema, listed) ?? [])
    .filter(({ hostname }) => hostname.startsWith(HOST_PREFIX))
    .map(({ id, hostname, tags }) => ({ id, series: hostname.slice(HOST_PREFIX.length), tags }));
  return {
    copies: own
      .filter(({ tags }) => tags.includes('mt-copy'))
      .map((snapshot) => copyOf(snapshot, snapshot.tags))
      .sort((a, b) => b.sequence - a.sequence || b.at - a.at),
    folders: own.filter(({ tags }) => tags.includes('mt-folder')),
  };
}

/** Makes a restic snapshot of one folder. @throws MtError */
export function snapshotFolder(
  restic: Restic,
  series: string,
  folder: { group_id: string; path: string; isStore: boolean },
): Promise<Snapshot> {
  const words = [
    '.',
    `--exclude=${ARCHIVES_DIRECTORY}/*/${STAGING_PREFIX}*`,
    '--tag=mt-folder',
    `--tag=group=${folder.group_id}`,
    `--tag=of=${folder.isStore ? 'store' : 'member'}`,
  ];
  return backUp(restic, series, words, { cwd: folder.path, mayBePartial: true });
}

/** Commits a copy by writing its final snapshot. @param directory contains BACKUP_FILE. @throws MtError */
export async function commitCopy(
  restic: Restic,
  { series, key, sequence, index }: Pick<Copy, 'series' | 'key' | 'sequence' | 'index'>,
  directory: string,
  document: CopyDocument,
): Promise<Copy> {
  const { at, complete, groups } = document;
  const total = (field: 'files' | 'size'): number => groups.reduce((sum, group) => sum + group[field], 0);
  const facts = { key, sequence, at, index, complete, files: total('files'), size: total('size') };
  const tags = [
    'mt-copy',
    ...Object.entries(facts).map(([name, value]) => `${name}=${value}`),
    ...groups.flatMap(({ group_id, number, folder, store_folder, reason, lost }) => {
      const tagOf = ({ snapshot }: CopiedFolder): string =>
        `folder=${group_id}:${number}:${shortId({ id: snapshot })}:${reason === null}:${lost}`;
      return [...(folder ? [tagOf(folder)] : []), ...(store_folder ? [`${tagOf(store_folder)}:store`] : [])];
    }),
  ];
  writeFileSync(join(directory, DOCUMENT_FILE), `${JSON.stringify(document, null, 2)}\n`);
  const words = [BACKUP_FILE, DOCUMENT_FILE, '--force', ...tags.map((tag) => `--tag=${tag}`)];
  return copyOf(await backUp(restic, series, words, { cwd: directory }), tags);
}

/** Fetches and validates a copy's copy.json. It also writes BACKUP_FILE into the directory. @throws MtError */
export async function fetchDocument(restic: Restic, copy: Copy, directory: string): Promise<CopyDocument> {
  // As root, restic fails to set the owner on exFAT and NFS. Both files are checked when they are read.
  await restic.run(['restore', copy.id, `--target=${directory}`, '--verify', '--no-lock'], { mayBePartial: true });
  const path = join(directory, DOCUMENT_FILE);
  const json = orNull(() => (statSync(path).size > DOCUMENT_SIZE_MAX ? null : JSON.parse(readFileSync(path, 'utf8'))));
  if (v.is(documentSchema, json)) return json;
  if (json?.format > 3)
    throw new MtError('NEEDS_ATTENTION', `A newer release made the copy ${shortId(copy)}`, 'Upgrade mini-torrent.');
  throw new MtError(
    'INTEGRITY',
    `The copy ${shortId(copy)} has no valid ${DOCUMENT_FILE}`,
    'See the others: mt offsite list',
  );
}

/** Selects a copy. @param id the copy's id or its prefix; absent for the newest. @throws MtError PATH_NOT_FOUND */
export function chooseCopy({ copies }: Catalog, id?: string): Copy {
  const start = id?.trim().toLowerCase();
  const found = start === undefined ? copies.slice(0, 1) : copies.filter((copy) => start && copy.id.startsWith(start));
  if (found.length === 1) return found[0]!;
  if (copies.length === 0)
    throw new MtError('PATH_NOT_FOUND', 'The repository has no copy yet', 'On the server, run: mt offsite run');
  const message = `${found.length > 0 ? 'Several copies have' : 'No copy has'} the id "${id}"`;
  throw new MtError('PATH_NOT_FOUND', message, 'See the copies: mt offsite list --recovery FILE');
}

async function backUp(
  restic: Restic,
  series: string,
  words: readonly string[],
  call: { cwd: string; mayBePartial?: boolean },
): Promise<Snapshot> {
  let id: unknown;
  const onLine = (line: string): void => {
    id = orNull(() => JSON.parse(line).snapshot_id) ?? id;
  };
  await restic.run(['backup', ...words, '--json', `--host=${HOST_PREFIX}${series}`], { ...call, onLine });
  return { id: parseResticOutput(snapshotIdSchema, id), series };
}

function copyOf({ id, series }: Snapshot, tags: readonly string[]): Copy {
  const all = (name: string): string[] =>
    tags.flatMap((tag) => (tag.startsWith(`${name}=`) ? tag.slice(name.length + 1) : []));
  const count = (name: string): number => Number(all(name)[0]) || 0;

  const folders = all('folder').map((tag) => {
    const [group_id, number, snapshot, complete, lost, owner] = tag.split(':');
    return {
      group_id: group_id!,
      number: Number(number),
      snapshot: parseResticOutput(snapshotIdSchema, snapshot),
      complete: complete === 'true',
      lost: Number(lost) || 0,
      ...(owner === 'store' && { isStore: true as const }),
    };
  });

  const complete = tags.includes('complete=true');
  return {
    id,
    series,
    key: all('key')[0] ?? '',
    sequence: count('sequence'),
    at: count('at'),
    index: count('index'),
    complete,
    files: count('files'),
    size: count('size'),
    folders,
  };
}

function parseResticOutput<S extends v.GenericSchema>(schema: S, answer: unknown): v.InferOutput<S> {
  const { success, output } = v.safeParse(schema, answer);
  if (success) return output;
  throw new MtError('NEEDS_ATTENTION', "restic's answer has an unknown form", 'Install restic 0.14 or later.');
}
