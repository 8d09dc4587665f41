// Loads SQLite's native addon from the single executable. Native code can only be loaded from a file, so it is written
// to one that nobody else can modify or replace.
import { hash, randomUUID } from 'node:crypto';
import { closeSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getRawAsset } from 'node:sea';
import { SYSTEM } from '../../../codec/system/kind.ts';
import { explainOldSystem } from '../../../codec/system/libraries.ts';
import { CAN_HOLD, rootOf } from '../../../codec/system/open-files.ts';
import { stateDir } from '../../../codec/system/places.ts';
import { makePrivateDirectory } from '../../../codec/system/private.ts';

/** @throws what the operating system said last, when no directory lets code be loaded from it. */
export function loadAddon(): unknown {
  const code = Buffer.from(getRawAsset('better-sqlite3.node'));
  if (SYSTEM === 'windows') return load(keptFile(code));
  const folders = [tmpdir(), process.env.XDG_RUNTIME_DIR, stateDir(process.env)];
  let refusal: unknown;
  // A careful administrator forbids code in the first one, or in the last.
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

/** The file has lost its name before it is loaded: nobody can put another one there, and nothing is left behind. */
function loadUnnamed(code: Buffer, folder: string): unknown {
  const path = join(folder, `mt-${randomUUID()}.node`);
  const fd = openSync(path, 'wx', 0o600);
  try {
    writeFileSync(fd, code);
    if (CAN_HOLD) rmSync(path);
    return load(CAN_HOLD ? rootOf(fd, path) : path);
  } finally {
    closeSync(fd);
    rmSync(path, { force: true });
  }
}

/** Windows deletes no code that is in use: there it stays in the user's own profile, and is compared before each use. */
function keptFile(code: Buffer): string {
  const folder = join(stateDir(process.env), 'code');
  makePrivateDirectory(folder);
  const path = join(folder, `sqlite-${hash('sha256', code).slice(0, 16)}.node`);
  try {
    if (readFileSync(path).equals(code)) return path;
  } catch {
    // The first start of this version.
  }
  const unfinished = `${path}.${process.pid}.new`;
  writeFileSync(unfinished, code);
  renameSync(unfinished, path);
  return path;
}

function load(path: string): unknown {
  const module = { exports: {} };
  process.dlopen(module, path);
  return module.exports;
}
