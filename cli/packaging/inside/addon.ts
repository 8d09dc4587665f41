// Loads SQLite's native addon from the single executable. Native code can only be loaded from a file, so it is written
// to one that nobody else can modify or replace.
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getRawAsset } from 'node:sea';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { stateDir } from '../../../codec/system/base/places.ts';
import { CAN_HOLD, rootOf } from '../../../codec/system/files/open-files.ts';
import { explainOldSystem } from '../../../codec/system/packages/libraries.ts';
import { openAddon, storeAddon } from '../../../codec/system/process/addons.ts';

/** @throws the system's last error, if code cannot be loaded from any of the directories. */
export function loadAddon(): unknown {
  const code = Buffer.from(getRawAsset('better-sqlite3.node'));
  if (SYSTEM === 'windows') return openAddon(storeAddon('sqlite', code));
  const folders = [tmpdir(), process.env.XDG_RUNTIME_DIR, stateDir(process.env)];
  let refusal: unknown;
  // Any of them may be mounted noexec.
  for (const folder of folders) {
    try {
      if (folder) return loadUnnamed(code, folder);
    } catch (error) {
      if (explainOldSystem(error)) throw error; // the same in every directory
      refusal = error;
    }
  }
  throw refusal;
}

/** The file is unlinked before it is loaded, so nobody can replace it and nothing is left behind. */
function loadUnnamed(code: Buffer, folder: string): unknown {
  const path = join(folder, `mt-${randomUUID()}.node`);
  const fd = openSync(path, 'wx', 0o600);
  try {
    writeFileSync(fd, code);
    if (CAN_HOLD) rmSync(path);
    return openAddon(CAN_HOLD ? rootOf(fd, path) : path);
  } finally {
    closeSync(fd);
    rmSync(path, { force: true });
  }
}
