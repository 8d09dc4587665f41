// Locates this daemon's copy of a group's file: in a folder, or as a single share.
import type { FileRef } from '../../../codec/ids.ts';
import { absolutePathOf, isOutdated } from '../../folder/service/files.ts';
import type { ControlContext } from './context.ts';

type CopySources = Pick<ControlContext, 'folders' | 'shares'>;

/** Returns the local path of an intact copy of a group's file, in a folder or as a single share. */
export function pathOfCopy({ folders, shares }: CopySources, file: FileRef): string | undefined {
  const found = folders.files.intact(file);
  if (found) return absolutePathOf(found);
  const record = shares.record(file);
  return record && shares.files.isServable(record) ? record.path : undefined;
}

/** Reports whether the group has a newer version than this daemon's copy of a file. */
export function isCopyOutdated({ folders, shares }: CopySources, file: FileRef): boolean {
  const found = folders.files.intact(file);
  return found ? isOutdated(found.row) : shares.newerVersion(file) !== null;
}
