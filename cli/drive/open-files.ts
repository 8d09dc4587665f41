// Protects the saves that are under way when the drive is to be unmounted, and words what its user must know.
import { realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { pathsWithWriters } from '../../codec/system/process/writers.ts';

/** Checks that no program is writing in the drive, without a call to the drive. @throws MtError NEEDS_ATTENTION */
export function requireNoOpenSaves(drive: string): void {
  const error = openSavesError(drive);
  if (error) throw error;
}

/** Returns why the drive must stay mounted; null if no program has one of its files open for writing. */
export function openSavesError(drive: string): MtError | null {
  const mountPoint = join(orNull(() => realpathSync(dirname(drive))) ?? dirname(drive), basename(drive));
  const [first, ...others] = pathsWithWriters(mountPoint).sort();
  if (first === undefined) return null;
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  const message = `The drive stays mounted, because a program has ${first}${more} open for writing`;
  return new MtError('NEEDS_ATTENTION', message, 'Close that program, and try again.');
}

/** Returns the notification about a refused save. */
export function refusalText({ message, suggestion }: MtError): string {
  return `${message}. ${suggestion ?? ''}`.trim();
}
