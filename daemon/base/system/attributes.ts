// The file attributes that are transferred along with a file's content.
import type { BigIntStats } from 'node:fs';
import { boundMtime } from '../../../codec/mtime.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';

const MAY_RUN = 0o100;

export interface FileAttributes {
  /** The mtime, in Unix ms. */
  readonly modifiedAtMs: number;
  readonly isExecutable: boolean;
}

export function attributesOf({ mtimeMs, mode }: BigIntStats): FileAttributes {
  return {
    modifiedAtMs: boundMtime(Number(mtimeMs)),
    isExecutable: HAS_MODES && (Number(mode) & MAY_RUN) !== 0,
  };
}
