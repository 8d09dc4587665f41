// The warnings about a store in a bucket. They name no file, because operators who are not members read them.
import type { BucketStatus } from '../../codec/tracker/bucket-status.ts';
import { formatSize, formatTime, plural } from '../render/units.ts';
import { logFile } from './files.ts';
import { RESTART_COMMANDS, type ServerWarning } from './status.ts';

/** @param bucket null if the store has not responded. */
export function bucketWarnings(bucket: BucketStatus | null): ServerWarning[] {
  if (bucket === null) return [{ code: 'NOT_STORED', message: silentStoreText() }];

  const { problem, is_owner, damaged, pending, is_uploading, unlisted } = bucket;
  const warnings: ServerWarning[] = [];
  if (problem !== null) {
    const message = `The store cannot use its bucket, so it stores and confirms nothing. ${problem} The store keeps trying, and members still sync with each other.`;
    warnings.push({ code: 'BUCKET', message });
  }
  if (is_owner === false) {
    const message =
      'Another server owns the bucket, so this one only serves its files, and stores no change. If the other one is off for good: mt server bucket take';
    warnings.push({ code: 'BUCKET_NOT_OWNER', message });
  }
  if (damaged > 0) {
    const message = `The bucket has lost or changed objects of ${plural(damaged, 'file')}. The store repairs them while a computer that has them is online. To list them: mt server bucket check`;
    warnings.push({ code: 'BUCKET_DAMAGED', message });
  }
  for (const version of bucket.unreadable) warnings.push({ code: 'BUCKET_DAMAGED', message: unreadableText(version) });
  // Otherwise an earlier warning has the cause.
  if (pending > 0 && problem === null && is_owner !== false) {
    const message = `The bucket is not up to date yet: ${plural(pending, 'change')} to go. A file arrives while a computer that has it is online.`;
    warnings.push({ code: 'NOT_STORED', message, is_passing: true, ...(is_uploading && { is_progressing: true }) });
  }
  if (unlisted > 0) {
    const message = `The bucket has ${plural(unlisted, 'file')} that no group lists, probably from after a restored backup, or that a restore has put back into the Trash. It may have the only copy. To get them: mt server bucket export DIR --unlisted. To delete them: mt server bucket forget --unlisted`;
    warnings.push({ code: 'STORE_UNLISTED', message });
  }
  for (const { group_id, size } of bucket.leftovers) {
    const message = `The bucket still has ${formatSize(size)} of ${group_id}, which has ended, is no longer stored, or is newer than a restored backup. It may be the only copy. To get the files: mt server bucket export DIR. If the group still exists, its owner deletes them: mt store ${group_id} --delete. Otherwise, once nobody needs them: mt server bucket forget ${group_id}`;
    warnings.push({ code: 'STORE_LEFTOVER', message });
  }
  return warnings;
}

function unreadableText({ group_id, size, saved_at, standing }: BucketStatus['unreadable'][number]): string {
  const group = group_id ?? 'GROUP';
  const saved = saved_at === null ? '' : `, saved ${formatTime(saved_at)}`;
  const repair =
    'The store repairs it while a computer that has it is online. To see its path: mt server bucket check.';
  const remedies = {
    current: `${repair} To give it up, save another version, and run: mt purge ${group} PATH --earlier-versions`,
    earlier: `${repair} To give it up: mt purge ${group} PATH --earlier-versions`,
    unlisted: 'No group lists it. To delete it, with every other unlisted file: mt server bucket forget --unlisted',
    left: `To delete it, with the rest of its group: mt server bucket forget ${group}`,
  };
  return `The bucket keeps the deleted and purged versions of a file in ${group_id ?? 'an unknown group'}, because it cannot tell which of their parts another version needs. That version (${formatSize(size)}${saved}) cannot be read. ${remedies[standing]}`;
}

/** Returns the warning about a store that runs and does not respond, in a bucket or in a directory. */
export function silentStoreText(): string {
  return `The store does not answer, so it may lack changes. If it hangs, the server restarts it by itself. If this lasts for minutes, check its disk and its log, ${logFile('store')}, and run on the server: ${RESTART_COMMANDS}`;
}
