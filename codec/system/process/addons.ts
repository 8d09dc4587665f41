// Loads native addons, which the single executable must first write to a file.
import { hash } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { getRawAsset } from 'node:sea';
import type * as Koffi from 'koffi';
import { orNull } from '../../or-null.ts';
import { IS_SINGLE } from '../base/own-files.ts';
import { stateDir } from '../base/places.ts';
import { makePrivateDirectory } from '../files/private.ts';

/** Koffi's addon for Windows. npm installs this optional dependency on no other system. */
export const FFI_ADDON = {
  package: '@koromix/koffi-win32-x64',
  path: 'win32_x64/koffi.node',
  asset: 'koffi.node',
} as const;

/** Koffi, which calls the functions of Windows. @throws if it is not installed. */
export function loadFfi(): typeof Koffi {
  if (IS_SINGLE) return openAddon(storeAddon('koffi', Buffer.from(getRawAsset(FFI_ADDON.asset)))) as typeof Koffi;
  return createRequire(join(import.meta.dirname, '/'))(`${FFI_ADDON.package}/${FFI_ADDON.path}`);
}

/**
 * Windows cannot delete a loaded library, so the file stays in the user's profile and is compared before each use.
 * @returns its path.
 */
export function storeAddon(name: string, code: Buffer): string {
  const folder = join(stateDir(process.env), 'code');
  makePrivateDirectory(folder);
  const path = join(folder, `${name}-${hash('sha256', code).slice(0, 16)}.node`);
  if (orNull(() => readFileSync(path))?.equals(code)) return path;
  const unfinished = `${path}.${process.pid}.new`;
  writeFileSync(unfinished, code);
  renameSync(unfinished, path);
  return path;
}

export function openAddon(path: string): unknown {
  const module = { exports: {} };
  process.dlopen(module, path);
  return module.exports;
}
