// `mt gateway --stranded`: lists the stranded uploads, copies them out, and discards them.
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { escapeBidi } from '../../codec/text/bidi.ts';
import { formatSize } from '../../codec/text/size-text.ts';
import type { StrandedArguments } from './process/arguments.ts';
import { copyStranded, discardStranded, listStranded, type StrandedUpload } from './spool/stranded.ts';

interface Row extends StrandedUpload {
  copied_to: string | null;
  discarded: boolean;
}

/**
 * Lists, copies and discards stranded uploads as requested. Nothing is discarded unless every copy has succeeded.
 * @throws MtError NO_SUCH_FILE, PATH_NOT_FOUND, PERMISSION, DISK_FULL …
 */
export async function runStranded(
  dataDir: string,
  { copyTo, discard }: StrandedArguments,
): Promise<{ stranded: Row[] }> {
  const rows = listStranded(dataDir).map((one): Row => ({ ...one, copied_to: null, discarded: false }));
  const unknown = discard.find((id) => id !== 'all' && !rows.some((row) => row.id === id));
  if (unknown !== undefined) {
    throw new MtError(
      'NO_SUCH_FILE',
      `No stranded upload has the id "${printable(unknown)}"`,
      'List them: mt gateway --stranded',
    );
  }
  if (copyTo !== null) for (const row of rows) row.copied_to = await copyStranded(dataDir, row, copyTo);
  for (const row of rows.filter(({ id }) => discard.includes('all') || discard.includes(id))) {
    await discardStranded(dataDir, row);
    row.discarded = true;
  }
  return { stranded: rows };
}

/** Formats the output of `mt gateway --stranded`. */
export function describeStranded({ stranded }: { stranded: readonly Row[] }): string {
  if (stranded.length === 0) return 'No upload is stranded.';
  const lines = stranded.flatMap(({ id, user_id, group_id, path, size, stored_at, copied_to, discarded }) => [
    `${id}  ${new Date(stored_at).toISOString().slice(0, 10)}  ${user_id}  ${formatSize(size)}  ${group_id}/${path}`,
    ...(copied_to === null ? [] : [`  copied to ${copied_to}`]),
    ...(discarded ? ['  discarded'] : []),
  ]);
  const isDone = stranded.every(({ discarded }) => discarded);
  const advice = 'Add --copy-to DIR to copy them out, and --discard all (or their ids) to delete them from the spool.';
  return escapeBidi([...lines, ...(isDone ? [] : [advice])].join('\n'));
}
