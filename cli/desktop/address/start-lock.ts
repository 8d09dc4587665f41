// Lets one process at a time start the permanent page. Two starts at once, as by a double click on a launcher, would
// otherwise leave two pages, two icons and every notification twice.
import { rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { orNull } from '../../../codec/or-null.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';

const POLL_MS = 50;
/** A start takes a fraction of a second. An older lock was left by a process that was killed. */
const HELD_MS_MAX = 15_000;

/** If the lock cannot be written, as on a full disk, `start` runs without it. */
export async function withStartLock<T>(path: string, start: () => Promise<T>): Promise<T> {
  while (!tryLock(path)) await sleep(POLL_MS);
  try {
    return await start();
  } finally {
    orNull(() => rmSync(path));
  }
}

/** @returns false if the caller must wait. */
function tryLock(path: string): boolean {
  try {
    orNull(() => makePrivateDirectory(dirname(path)));
    const held = statSync(path, { throwIfNoEntry: false });
    if (held && Math.abs(Date.now() - held.mtimeMs) > HELD_MS_MAX) rmSync(path, { force: true });
    writeFileSync(path, '', { flag: 'wx' });
    return true;
  } catch (error) {
    return errnoOf(error) !== 'EEXIST';
  }
}
