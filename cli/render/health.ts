// The lines that `mt server status` and `mt operator status` share.
import { warningTopic } from '../../codec/causes/server-warnings.ts';
import { topicCommand } from '../../codec/text/manual-topics.ts';
import type { BucketStatus } from '../../codec/tracker/bucket-status.ts';
import type { Health, LogArchive } from '../../codec/tracker/health.ts';
import { formatSize, formatTime, plural } from './units.ts';

type Shown = Pick<
  Health,
  'offsite' | 'disk_free' | 'disk_size' | 'certificate_until' | 'undo_days' | 'undo_since' | 'log_archives'
>;

/** Returns the label and value rows for the server's log archives, undo period, off-site copy, disk and certificate. */
export function healthFacts({
  offsite,
  disk_free,
  disk_size,
  certificate_until,
  undo_days,
  undo_since,
  log_archives = [],
}: Shown): (readonly [string, string])[] {
  const { state, last_complete_at: last } = offsite;
  const copies = last === null ? state : `${state}; the last complete copy is of ${formatTime(last)}`;
  const disk = disk_free === null ? 'unknown' : `${formatSize(disk_free)} of ${formatSize(disk_size!)} free`;
  const reach = undo_since ? `; now back to ${formatTime(undo_since)}` : '';
  return [
    ...log_archives.map((archive) => ['log', logArchiveText(archive)] as const),
    ...(undo_days ? [['undo', `up to ${undo_days} days${reach}`] as const] : []),
    ['off-site', copies],
    ['disk', disk],
    ...(certificate_until === null ? [] : [['certificate', `valid until ${formatTime(certificate_until)}`] as const]),
  ];
}

function logArchiveText({ place, archived_at, behind_since, has_base, problem }: LogArchive): string {
  const where = place === 'backup' ? 'the backup directory' : 'the bucket';
  const parts = [
    archived_at === null ? `not archived in ${where} yet` : `archived in ${where}, last at ${formatTime(archived_at)}`,
  ];
  if (behind_since !== null) parts.push(`it lacks the changes since ${formatTime(behind_since)}`);
  if (!has_base)
    parts.push(`a restore cannot use it until the next ${place === 'backup' ? 'backup' : 'off-site copy'}`);
  return parts.join('; ') + (problem === null ? '' : `. ${problem}`);
}

/** Returns the rows about the store's bucket; none for a directory, or if the store has not responded. */
export function bucketFacts(bucket: BucketStatus | null | undefined): (readonly [string, string])[] {
  if (!bucket) return [];
  const { contents, pending, only_here, checked_at, full_check_days } = bucket;
  const stored = plural(contents, 'file or version', 'files and versions');
  const checked = checked_at === null ? 'not checked yet' : `checked ${formatTime(checked_at)}`;
  return [
    ['bucket', `${stored}, ${pending} waiting; the only copy of ${plural(only_here, 'file')}`],
    ['', `${checked}; the weekly checks read all of it within ${plural(full_check_days, 'day')}`],
  ];
}

/** Returns a warning's rows: its message, its files, and the command that prints its remedy. */
export function warningFacts(warning: {
  readonly code: string;
  readonly message: string;
  readonly files?: readonly string[] | undefined;
}): (readonly [string, string])[] {
  const files = (warning.files ?? []).map((path) => ['file', path] as const);
  return [['warning', warning.message], ...files, ['see', topicCommand(warningTopic(warning.code))]];
}
