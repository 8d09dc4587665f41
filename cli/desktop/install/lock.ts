// One installation at a time: people open a download again when nothing appears at once.
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError } from '../../../codec/errors.ts';
import { stateDir } from '../../../codec/system/base/places.ts';
import { fileError } from '../../../codec/system/files/file-error.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { isRunning } from '../../../codec/system/process/processes.ts';

const CLAIM = /^installing-(\d+)$/;
const RETRY_MS_MAX = 500;
/** An older claim is of a process that was killed, and whose number another one has now. */
const CLAIM_MS_MAX = 600_000;

/**
 * Waits for its turn. Each process makes a claim, and withdraws it if it then sees another's.
 * @throws MtError DISK_FULL, PERMISSION, INTERRUPTED
 */
export async function lockInstallation(signal: AbortSignal): Promise<Disposable> {
  const directory = stateDir(process.env);
  const own = join(directory, `installing-${process.pid}`);
  const withdraw = (): void => rmSync(own, { force: true });
  const isRival = (name: string): boolean => {
    const pid = Number(CLAIM.exec(name)?.[1] ?? process.pid);
    if (pid === process.pid || !isRunning(pid, '')) return false;
    return Date.now() - (statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? 0) < CLAIM_MS_MAX;
  };
  while (!signal.aborted) {
    try {
      makePrivateDirectory(directory);
      writeFileSync(own, '');
    } catch (error) {
      throw fileError(error, `Nothing was changed, because ${directory} cannot be written`);
    }
    if (!readdirSync(directory).some(isRival)) return { [Symbol.dispose]: withdraw };
    withdraw();
    await sleep(Math.random() * RETRY_MS_MAX);
  }
  throw new MtError('INTERRUPTED', 'Nothing was changed');
}
