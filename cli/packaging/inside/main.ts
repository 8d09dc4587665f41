// The entry point of the single executable. It selects the program by the first argument (`mt peerd …`) or by the name
// of the symlink that started it (`mt-peerd …`), and runs its bundle with V8's code cache.
import { readSync, writeSync } from 'node:fs';
import { basename } from 'node:path';
import { getAssetKeys, getRawAsset } from 'node:sea';
import { isatty } from 'node:tty';
import { Script } from 'node:vm';
import prepareProcess from '../../../codec/bin/prepare-process.cjs';
import { INSTALL_AND_OPEN } from '../../../codec/system/desktop/menu-formats.ts';
import { isLaunchedFromDesktop } from '../../../codec/system/process/launch.ts';
import hidePassword from '../../bin/hide-password.cjs';
import startsGateway from '../../bin/starts-gateway.cjs';

const PROGRAMS = ['peerd', 'trackerd', 'thumbnail-worker', 'confine-worker'];

/** Selects the program, and rewrites `process.argv` so that from index 1 on it starts the same program again. */
function chooseProgram(): string {
  const linked = /^mt-(peerd|trackerd)(\.exe)?$/i.exec(basename(process.argv0))?.[1];
  if (linked) process.argv.splice(1, 1, linked.toLowerCase());
  else if (PROGRAMS.includes(process.argv[2] ?? '')) process.argv.splice(1, 1);
  else if (process.argv[2] === 'supervisor') return 'supervisor';
  else return startsGateway(process.argv) ? 'gateway' : 'mt';
  return process.argv[1]!;
}

function run(program: string): void {
  const kept = `${program}.cache`;
  const script = new Script(Buffer.from(getRawAsset(`${program}.cjs`)).toString('latin1'), {
    filename: `${program}.cjs`,
    lineOffset: -1, // the wrapper's line is not in the source map
    cachedData: getAssetKeys().includes(kept) ? Buffer.from(getRawAsset(kept)) : undefined,
  });
  const module = { exports: {} };
  // This `require` knows Node's own modules only: nothing beside the executable is ever loaded.
  script.runInThisContext()(module.exports, require, module, process.execPath, '');
}

/** Waits for Enter after a failure, since Windows closes the console of a double-clicked program when it exits. */
function keepErrorVisible(code: number): void {
  if (code === 0 || !isatty(0)) return;
  writeSync(2, 'Press Enter to close this window.\n');
  readSync(0, Buffer.alloc(1));
}

hidePassword();
prepareProcess();
const program = chooseProgram();
if (program === 'mt' && process.argv.length === 2 && isLaunchedFromDesktop(process.env)) {
  process.argv.push(...INSTALL_AND_OPEN);
  process.once('exit', keepErrorVisible);
}
run(program);
