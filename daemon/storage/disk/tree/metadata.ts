// Recognises OS metadata in a bundle. New bundles leave it out, because a file manager rewrites it at any time.
import { join } from 'node:path';
import {
  APPLE_DOUBLE_MAGIC,
  isAppleDouble,
  OS_METADATA_DIRECTORIES,
  osMetadataVerdict,
} from '../../../../codec/os-metadata.ts';
import { headOf } from '../../../base/system/file-head.ts';
import { SYSTEM_FILES } from './system-files.ts';

/** Reports whether an entry only describes its directory or the files beside it. */
export function isOsMetadata(directory: string, name: string): boolean {
  if (SYSTEM_FILES.has(name) || OS_METADATA_DIRECTORIES.includes(name)) return true;
  const verdict = osMetadataVerdict(name, false);
  if (verdict !== 'if-apple-double') return verdict === 'yes';
  return isAppleDouble(Buffer.from(headOf(join(directory, name), APPLE_DOUBLE_MAGIC.length), 'latin1'));
}
