// Reads the magic bytes by which a file's format is recognised.

import { constants, readSync } from 'node:fs';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';

/** Returns a file's first bytes in Latin-1; '' if it cannot be read. */
export function headOf(path: string, size: number): string {
  const read = (): string => {
    using file = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const head = Buffer.alloc(size);
    return head.toString('latin1', 0, readSync(file.fd, head, 0, size, 0));
  };
  return orNull(read) ?? '';
}
