// Gives a directory one owner for each group. Two daemons may reach one directory, as in a home on a file server, and
// each would take the other's evictions for the user's deletions, or for proof of a second copy.
//
// Another folder's marker proves nothing, since a copy or an earlier installation leaves one too, and a cloned disk
// even has the same inodes. So this daemon creates a probe, a file with a random name, and asks the group's holders
// whether their folders have it. The question is a `confirm` (codec/tracker/proof.ts) of PROBE_HASH at that name.
//
// A daemon that is off cannot answer. So the user's command deletes the other markers, which stops such a daemon when
// it returns, and a folder evicts nothing while its directory has another marker.

import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import { withCause } from '../../../codec/causes/causes.ts';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { syncDirectorySync } from '../../../codec/system/files/durable.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import { isSilent } from '../../base/system/network-disks.ts';
import type { ProofTransfers, RemoteHolder } from '../../network/flow/folder-ports.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import type { CopyClaim } from '../../storage/local-content/holder.ts';
import { proofPortsOf } from '../../transfers/proof/ports.ts';
import { markerPath, PRIVATE_DIRECTORY, TEMPORARY_PREFIX } from '../rules/ignore.ts';
import { type FolderRecord, isReceiver } from '../rules/settings.ts';

/** No content has this hash. */
const PROBE_HASH = '0'.repeat(64);
const probeNameSchema = v.pipe(v.string(), v.uuid());
/** A holder that cannot be reached delays the command by this long. */
const ANSWER_MS_MAX = 4_000;

export interface SharedDirectoryCheck {
  readonly client: TrackerClient;
  readonly transfers: ProofTransfers;
  readonly groupId: string;
  readonly path: string;
  /** This daemon's folders of the group. */
  readonly own: readonly FolderRecord[];
  readonly wait: CallSettings;
}

type MarkerPlace = Pick<SharedDirectoryCheck, 'groupId' | 'path' | 'own'>;

/** Refuses a directory that a running daemon syncs or keeps for this group. @throws MtError */
export async function requireUnshared(check: SharedDirectoryCheck): Promise<void> {
  const { groupId, path } = check;
  const holder = hasForeignMarker(check) ? await findSharingHolder(check) : null;
  if (!holder) return;
  const user = holder.peer.user_id;
  const message = `Another daemon of ${user} already uses ${path} for ${groupId}, and the two would delete each other's files`;
  throw new MtError(
    'INVALID_ARGUMENT',
    withCause(message, 'shared_directory', { path, user }),
    `Give each computer its own directory. Or first run mt unsync ${groupId} or mt unkeep ${groupId} on the other one.`,
  );
}

/** Deletes the markers of other daemons' folders. Call `requireUnshared` first. @throws MtError PERMISSION */
export function deleteForeignMarkers(place: MarkerPlace): void {
  try {
    const markers = foreignMarkers(place);
    for (const marker of markers) rmSync(marker, { force: true });
    if (markers[0]) syncDirectorySync(dirname(markers[0]));
  } catch (error) {
    const { groupId, path } = place;
    throw new MtError(
      'PERMISSION',
      `Another daemon may use ${path} for ${groupId}, and its marker cannot be deleted (${errnoOf(error)})`,
      `Name another directory, or delete ${join(path, markerPath(groupId, '*'))} as its owner.`,
    );
  }
}

/** Reports whether the directory has another daemon's marker, or cannot be listed. */
export function hasForeignMarker(place: MarkerPlace): boolean {
  return orNull(() => foreignMarkers(place))?.length !== 0;
}

/** Reports whether a claim names another daemon's probe, and this folder has it. */
export function hasProbe(record: FolderRecord, { hash, path: name }: CopyClaim): boolean {
  if (hash !== PROBE_HASH || !v.is(probeNameSchema, name)) return false;
  return isReceiver(record) && !isSilent(record.path) && existsSync(probePath(record.path, name));
}

/** @throws NodeJS.ErrnoException */
function foreignMarkers({ groupId, path, own }: MarkerPlace): string[] {
  const prefix = join(path, markerPath(groupId, ''));
  const ownPaths = own.map(({ id }) => prefix + id);
  const names = existsSync(dirname(prefix)) ? readdirSync(dirname(prefix)) : [];
  const paths = names.map((name) => join(dirname(prefix), name));
  return paths.filter((marker) => marker.startsWith(prefix) && !ownPaths.includes(marker));
}

async function findSharingHolder(check: SharedDirectoryCheck): Promise<RemoteHolder | null> {
  const { client, transfers, groupId, path, wait } = check;
  // The trackers list holders by content, so the tree's first page serves as a sample.
  const { changes } = await client.read('changes', { group_id: groupId, since: 0, after: null }, wait);
  const hashes = changes.flatMap(({ kind, hash }) => (hash && kind !== 'removed' ? hexOf(hash) : []));
  const asking = new AbortController();
  const ports = proofPortsOf(client, transfers, groupId, asking.signal);
  const holders = (await ports.locate(hashes.slice(0, BATCH_ITEMS_MAX)))?.holders ?? [];

  const name = randomUUID();
  const timer = setTimeout(() => asking.abort(), ANSWER_MS_MAX);
  try {
    // The folder itself reports a disk that takes no file.
    await writeFile(probePath(path, name), '', { flag: 'wx' }).catch(() => {});
    const answers = await Promise.all(
      holders.map((holder) => ports.confirm(holder, [{ hash: PROBE_HASH, path: name }])),
    );
    return holders.find((_, index) => answers[index]![0] === true) ?? null;
  } finally {
    clearTimeout(timer);
    await rm(probePath(path, name), { force: true }).catch(() => {});
  }
}

function probePath(root: string, name: string): string {
  return join(root, PRIVATE_DIRECTORY, `${TEMPORARY_PREFIX}${name}`);
}
