// Checks a group's single shares on demand, for a decision that cannot wait for the periodic check.
import { MISSING_CONTENTS_MAX } from '../../../codec/tracker/losses.ts';
import type { LocalVersion } from '../../storage/database/share-table.ts';
import { copyStateOf } from './copy-state.ts';
import type { Shares } from './registry.ts';

/** Returns the manifest hashes of the group's shares and earlier copies that may not be intact, up to the limit. */
export async function findMissingContents(shares: Shares, groupId: string): Promise<Uint8Array<ArrayBuffer>[]> {
  const hashes: Uint8Array<ArrayBuffer>[] = [];
  for await (const { manifestHash } of damagedCopies(shares, groupId)) {
    if (!shares.folders.holds(groupId, manifestHash)) hashes.push(new Uint8Array(manifestHash));
    if (hashes.length === MISSING_CONTENTS_MAX) break;
  }
  return hashes;
}

async function* damagedCopies(shares: Shares, groupId: string): AsyncGenerator<LocalVersion> {
  for (const record of shares.records())
    if (record.groupId === groupId && (record.corrupt || (await shares.checkFile(record)))) yield record;
  for (const copy of shares.versions.of(groupId)) if ((await copyStateOf(copy)) !== 'intact') yield copy;
}
