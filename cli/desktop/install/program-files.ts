// Replaces and removes the installed program. A new one is written beside the old one, checked, and renamed into place.
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { IS_SINGLE_EXECUTABLE } from '../../../codec/system/base/own-files.ts';
import { syncDirectorySync } from '../../../codec/system/files/durable.ts';
import { renameWithRetry } from '../../../codec/system/files/rename-with-retry.ts';
import { isSealed } from '../../../codec/system/packages/seal.ts';
import { VERSION } from '../../client/version.ts';
import { formatSize } from '../../render/numbers.ts';
import { programVersionOf } from './layout.ts';

/** What the copy leaves free, so that the new daemon can start and convert its data. */
const SPARE_BYTES = 32 * 2 ** 20;
const TEMPORARY_PREFIX = '.mt-install-';

/** Reports whether `target` is `source` itself, or has the same bytes in each of the program's files. */
export function isSameProgram(source: string, target: string): boolean {
  const isEqual = (name: string): boolean => readFileSync(join(source, name)).equals(readFileSync(join(target, name)));
  return orNull(() => realpathSync(target) === source || filesOf(source).every(isEqual)) === true;
}

/**
 * Copies `source` to a temporary path beside `target`, and verifies the copy.
 * @returns that path.
 * @throws MtError INTEGRITY, DISK_FULL, PERMISSION; or the system's error.
 */
export async function stageProgram(source: string, target: string): Promise<string> {
  // The installer, the zip archive and the line for macOS have checked their own contents.
  if (IS_SINGLE_EXECUTABLE && SYSTEM === 'linux' && !isSealed(readFileSync(source))) {
    throw new MtError('INTEGRITY', 'This download of mini-torrent is damaged', 'Download it again.');
  }

  const directory = dirname(target);
  mkdirSync(directory, { recursive: true });
  const files = filesOf(source).map((name) => ({ name, stat: statSync(join(source, name)) }));
  requireFreeSpace(
    directory,
    files.reduce((sum, { stat }) => sum + stat.size, SPARE_BYTES),
  );

  const staged = temporaryBeside(target);
  for (const { name, stat } of files) {
    mkdirSync(dirname(join(staged, name)), { recursive: true });
    const mode = stat.mode & 0o100 ? 0o755 : 0o644;
    writeFileSync(join(staged, name), readFileSync(join(source, name)), { mode, flush: true });
  }

  if (!isSameProgram(source, staged)) {
    throw new MtError('INTEGRITY', `The copy in ${directory} differs from the download`, 'Check that disk.');
  }
  if ((await programVersionOf(IS_SINGLE_EXECUTABLE ? staged : join(staged, 'mt'))) !== VERSION) {
    const advice = 'Ask your administrator whether programs may run from there.';
    throw new MtError('PERMISSION', `mini-torrent does not start from ${directory}`, advice);
  }
  return staged;
}

/**
 * Renames the staged program to `target`. The old program moves aside first, since Windows can rename a running program
 * but not replace it.
 * @returns an undo function, which works until `removeTemporaries`.
 */
export function swapIn(staged: string, target: string): () => void {
  const aside = existsSync(target) ? temporaryBeside(target) : null;
  if (aside !== null) renameWithRetry(target, aside);
  const undo = (): void => {
    if (!existsSync(staged)) orNull(() => renameWithRetry(target, staged));
    if (aside !== null) renameWithRetry(aside, target);
  };
  try {
    renameWithRetry(staged, target);
    syncDirectorySync(dirname(target));
  } catch (error) {
    undo();
    throw error;
  }
  return undo;
}

/** Returns a temporary path beside `target`. It keeps the extension, without which Windows starts no program. */
export function temporaryBeside(target: string): string {
  return join(dirname(target), `${TEMPORARY_PREFIX}${randomBytes(4).toString('hex')}-${basename(target)}`);
}

/** Deletes an installation's temporary files. On Windows, a program that still runs stays until the next call. */
export function removeTemporaries(directory: string): void {
  for (const name of orNull(() => readdirSync(directory)) ?? []) {
    if (name.startsWith(TEMPORARY_PREFIX)) orNull(() => rmSync(join(directory, name), { recursive: true }));
  }
}

/** Deletes a program. Windows cannot delete a running program, so that is moved to the temporary directory. */
export function removeProgram(path: string): void {
  try {
    rmSync(path, { recursive: true });
  } catch (error) {
    if (SYSTEM !== 'windows') throw error;
    renameSync(path, temporaryBeside(join(tmpdir(), basename(path))));
  }
}

function requireFreeSpace(directory: string, neededBytes: number): void {
  const { bavail, bsize, blocks } = statfsSync(directory);
  // Some network file systems report no size.
  if (blocks === 0 || bavail * bsize >= neededBytes) return;
  const advice = `Free ${formatSize(neededBytes - bavail * bsize)} there, and try again.`;
  throw new MtError('DISK_FULL', `The disk of ${directory} is too full to install mini-torrent`, advice);
}

/** The relative paths of a directory's files. For a file, it is ''. */
function filesOf(path: string): string[] {
  if (statSync(path).isFile()) return [''];
  return readdirSync(path, { recursive: true, encoding: 'utf8' }).filter((name) => statSync(join(path, name)).isFile());
}
