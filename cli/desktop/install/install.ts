// `mt desktop install` and `uninstall`. Until the old daemon has stopped, a failure puts the old program back.
// Afterwards nothing does, because the new daemon may have converted its data.

import { existsSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { isNewerVersion } from '../../../codec/http/packages.ts';
import { orNull } from '../../../codec/or-null.ts';
import { configDir, programDir, stateDir } from '../../../codec/system/base/default-paths.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import {
  autostartLocation,
  hasAutostart,
  removeAutostart,
  repointAutostart,
  thisProgram,
} from '../../../codec/system/desktop/autostart.ts';
import { DEBIAN_EXECUTABLE } from '../../../codec/system/desktop/menu-formats.ts';
import { fileError } from '../../../codec/system/files/file-error.ts';
import { revealHiddenFolders } from '../../../codec/system/files/hidden-folders.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { waitForLock } from '../../../codec/system/files/process-lock.ts';
import type { Answer } from '../../answers/answer-types.ts';
import { VERSION } from '../../client/version.ts';
import { loginEntryName, PACKAGED_UNIT, stopAtLogin } from '../../common/at-login.ts';
import { driveEntryName, readDrivePath } from '../../drive/login/records.ts';
import { turnDriveOff } from '../../drive/login/switch.ts';
import { requireNoOpenSaves } from '../../drive/open-files.ts';
import { ENTRY_NAME as SERVER_ENTRY } from '../../server/at-login.ts';
import { findLayout, type InstallLayout, installedMtPath, programVersionOf } from './layout.ts';
import { addMenus, removeMenus } from './menus.ts';
import { isSameProgram, removeProgram, removeTemporaries, stageProgram, swapIn } from './program-files.ts';
import {
  findRunning,
  type InstallContext,
  type RunningPrograms,
  restartPrograms,
  runProgram,
  stopRunning,
} from './running.ts';

/** `replaced` is the version that ran or was installed before; null if nothing was replaced. */
type InstallResult = Answer<'desktop install'>;

/**
 * Installs this program, and restarts a daemon of the version that it replaces.
 * @throws MtError VERSION_CONFLICT, NEEDS_ATTENTION, INTEGRITY, DISK_FULL, PERMISSION; or the new daemon's start error.
 */
export async function install(context: InstallContext): Promise<InstallResult> {
  const layout = findLayout();
  const { copy, program, path } = layout;
  using _lock = await lockInstallation(context.signal);

  const running = await findRunning(context);
  const copied = await programVersionOf(installedMtPath());
  const packaged = copy && SYSTEM === 'linux' ? await programVersionOf(DEBIAN_EXECUTABLE) : null;
  refuseDowngrade([running.daemon?.version, copied, packaged]);

  const wanted = copy && !isSameProgram(copy.source, copy.target) ? copy : null;
  const replaces = wanted !== null || (running.daemon !== null && running.daemon.version !== VERSION);
  const before = running.daemon?.version ?? copied;

  const cleanUp = (): void => void (copy && removeTemporaries(dirname(copy.target)));
  cleanUp();
  try {
    if (replaces)
      await replace(wanted, running, context).catch(
        failWith(path, `${before ? `Version ${before} stays` : 'Nothing was'} installed.`),
      );
    const units = await addEntries(layout, context);
    if (replaces) {
      await restartPrograms(running, { program, units, socket: context.socket }).catch(
        failWith(path, `Version ${VERSION} is installed, but does not sync yet.`),
      );
    }
    await remountDrive(program, replaces, context).catch((error: unknown) =>
      context.warn(`The drive is not mounted. ${toMtError(error).message}.`),
    );
  } finally {
    cleanUp();
  }
  return { path, version: VERSION, replaced: replaces ? before : null };
}

/**
 * Installs the program and opens the page, for a double-click. A server's computer and a package's menu entry get the
 * page even if nothing can be installed.
 */
export async function installAndOpen(context: InstallContext): Promise<InstallResult> {
  const { copy, program } = findLayout();
  const open = (mt: readonly string[]): Promise<void> =>
    runProgram(mt, ['web', '--desktop', '--socket', context.socket]);
  const installed = await install(context).catch(async (error: unknown) => {
    const isServer = isMtError(error, 'NEEDS_ATTENTION');
    if (isServer || (copy === null && !isMtError(error, 'VERSION_CONFLICT', 'INTERRUPTED'))) await open(thisProgram());
    if (isServer && copy === null) return null;
    throw error;
  });
  if (installed) {
    await restoreLoginEntry(program, context);
    await open(program);
  }
  return installed ?? { path: program.at(-1)!, version: VERSION, replaced: null };
}

/**
 * Stops the program, and removes it with its menu and login entries. The data stays.
 * @throws MtError NEEDS_ATTENTION, PERMISSION
 */
export async function uninstall(context: InstallContext): Promise<{ removed: string[]; kept: string[] }> {
  const { env } = process;
  const layout = findLayout();
  using _lock = await lockInstallation(context.signal);
  const drive = readDrivePath(context.socket);
  if (drive !== null) requireNoOpenSaves(drive);
  await stopRunning(await findRunning(context), context);
  const program = SYSTEM === 'macos' ? programDir(env) : installedMtPath();
  const hasCopy = existsSync(program);
  const entry = loginEntryName(context.socket);
  const removed = hasAutostart(entry, env) ? [autostartLocation(entry, env)] : [];
  if (removed.length > 0) orNull(() => writeFileSync(removedEntryMarker(context.socket), ''));
  const driveEntry = driveEntryName(context.socket);
  if (hasAutostart(driveEntry, env)) removed.push(autostartLocation(driveEntry, env));
  await turnDriveOff(context.socket, context.signal);
  const atLogin = stopAtLogin(context.socket);
  if (hasAutostart(PACKAGED_UNIT, env)) context.warn(atLogin);
  if (hasCopy && layout.copy && removeAutostart(SERVER_ENTRY, env)) removed.push(autostartLocation(SERVER_ENTRY, env));
  try {
    removed.push(...(await removeMenus(layout)));
    if (hasCopy) removeProgram(program);
  } catch (error) {
    throw fileError(error, `${(error as NodeJS.ErrnoException).path ?? program} cannot be removed`);
  }
  removeTemporaries(dirname(program));
  orNull(() => rmdirSync(programDir(env)));
  const kept = new Set([
    ...revealHiddenFolders(env),
    stateDir(env),
    configDir(env),
    ...(layout.copy ? [] : [layout.path]),
  ]);
  return { removed: hasCopy ? [...removed, program] : removed, kept: [...kept].filter(existsSync) };
}

/**
 * Restores the login entry that `uninstall` removed. A reinstalled program is still logged in and skips the set-up, so
 * it would otherwise stop syncing at the next restart.
 */
async function restoreLoginEntry(program: readonly string[], { socket, warn }: InstallContext): Promise<void> {
  const marker = removedEntryMarker(socket);
  if (!existsSync(marker)) return;
  try {
    await runProgram(program, ['daemon', 'start', '--at-login', '--socket', socket]);
    rmSync(marker, { force: true });
  } catch (error) {
    warn(`It does not start at login. ${toMtError(error).message}.`);
  }
}

/** Hands the background drive over to the installed program, which writes its login entry again. */
async function remountDrive(program: readonly string[], isNew: boolean, { socket }: InstallContext): Promise<void> {
  const path = readDrivePath(socket);
  if (path === null) return;
  if (isNew) await turnDriveOff(socket);
  await runProgram(program, ['mount', '--all', path, '--at-login', '--socket', socket]);
}

/** An empty file that records that `uninstall` has removed the login entry. */
function removedEntryMarker(socket: string): string {
  return join(stateDir(process.env), `${loginEntryName(socket)}.was-at-login`);
}

function refuseDowngrade(versions: readonly (string | null | undefined)[]): void {
  const newer = versions.find((version) => version && isNewerVersion(version, VERSION));
  if (!newer) return;
  throw new MtError(
    'VERSION_CONFLICT',
    `This computer has mini-torrent ${newer}, so the older ${VERSION} was not installed`,
    'Open mini-torrent from the menu.',
  );
}

/** Swaps in the new program, and then stops the old daemon. In this order, a failure needs no restart. */
async function replace(copy: InstallLayout['copy'], running: RunningPrograms, context: InstallContext): Promise<void> {
  const undo = copy && swapIn(await stageProgram(copy.source, copy.target), copy.target);
  try {
    await stopRunning(running, context);
  } catch (error) {
    undo?.();
    throw error;
  }
}

/**
 * Adds the menu entries, and repoints the login entries. Syncing works without them, so a failure is a warning.
 * @returns the login entries that start this program.
 */
async function addEntries(layout: InstallLayout, { socket, warn }: InstallContext): Promise<string[]> {
  const onError = (error: unknown): void =>
    warn(`${toMtError(fileError(error, 'A menu entry cannot be written')).message}.`);
  await addMenus(layout).catch(onError);
  const names = layout.path === DEBIAN_EXECUTABLE ? [PACKAGED_UNIT] : [];
  for (const name of [loginEntryName(socket), SERVER_ENTRY]) {
    try {
      if (repointAutostart(name, layout.program, process.env)) names.push(name);
    } catch (error) {
      onError(error);
    }
  }
  if (layout.copy && hasAutostart(PACKAGED_UNIT, process.env)) {
    warn(
      `${PACKAGED_UNIT}.service starts another installation at login. End that with: systemctl --user disable ${PACKAGED_UNIT}`,
    );
  }
  return names;
}

/**
 * Returns a `catch` handler that adds `outcome` to the error's suggestion.
 * @param outcome a sentence that states which version the computer has now.
 */
function failWith(path: string, outcome: string): (cause: unknown) => never {
  return (cause) => {
    const { code, message, suggestion } = toMtError(fileError(cause, `${path} cannot be written`));
    throw new MtError(code, message, [outcome, suggestion].filter(Boolean).join(' '), { cause });
  };
}

/**
 * Takes the lock that serialises installations: people open a download again when nothing appears at once.
 * @throws MtError
 */
async function lockInstallation(signal: AbortSignal): Promise<Disposable> {
  const directory = stateDir(process.env);
  const path = join(directory, 'install-lock.sqlite');
  try {
    makePrivateDirectory(directory);
    return await waitForLock(path, { signal });
  } catch (error) {
    throw isMtError(error) ? error : fileError(error, `Nothing was changed, because ${directory} cannot be written`);
  }
}
