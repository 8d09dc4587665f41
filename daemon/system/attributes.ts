// What people see of a file in a folder beside its name and content. Where the files of a group lie as in everybody's folder, it comes along.
import type { BigIntStats } from 'node:fs';
import { HAS_MODES } from '../../codec/system/users.ts';

const MAY_RUN = 0o100;

export interface FileAttributes {
  /** When it was last edited, Unix ms. */
  readonly modifiedAtMs: number;
  readonly isExecutable: boolean;
}

export function attributesOf({ mtimeMs, mode }: BigIntStats): FileAttributes {
  return {
    modifiedAtMs: Math.max(0, Number(mtimeMs)),
    isExecutable: HAS_MODES && (Number(mode) & MAY_RUN) !== 0,
  };
}
