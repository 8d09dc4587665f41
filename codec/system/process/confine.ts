// Replaces this process with a program that can reach only one directory and the system's libraries. It needs no
// privileges. Landlock limits the files, and seccomp refuses the system calls that Landlock leaves open, such as those
// for sockets and file modes.
//
// Both apply to the calling thread only. `execve` ends the other threads, so the program and its children inherit the
// limits everywhere.
import { closeSync, existsSync, fstatSync, openSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { getSystemErrorName } from 'node:util';
import { O_PATH } from '../files/open-files.ts';
import { type Libc, loadLibc } from './libc.ts';
import { systemCallFilter } from './system-call-filter.ts';

/** Whether this operating system supports confinement. A given kernel may still lack it. */
export const MAY_CONFINE = process.platform === 'linux';

/** Programs and libraries. Not all of /usr, because /usr/local/etc and /usr/local/var may hold keys. */
const SYSTEM_CODE = [
  ...['', '/usr', '/usr/local'].flatMap((prefix) => ['bin', 'lib', 'lib64'].map((name) => `${prefix}/${name}`)),
  '/etc/ld.so.cache',
  '/nix/store',
  '/gnu/store',
];

// linux/landlock.h and linux/prctl.h. The numbers of Landlock's system calls are the same on every processor.
const LANDLOCK = { createRuleset: 444, addRule: 445, restrictSelf: 446, askVersion: 1, pathBeneath: 1 } as const;
const ACCESS = {
  execute: 1n,
  writeFile: 2n,
  readFile: 4n,
  readDirectory: 8n,
  removeFile: 32n,
  makeFile: 256n,
  truncate: 16_384n,
};
/** The first version of Landlock knows 13 rights. Each of these versions has added one. */
const VERSIONS_WITH_NEW_RIGHT = [2, 3, 5, 9];
const PRCTL = { setNoNewPrivileges: 38, setSeccomp: 22, modeFilter: 2 } as const;

const RUN = ACCESS.execute | ACCESS.readFile | ACCESS.readDirectory;
/**
 * The rights in the working directory: regular files only. A symlink there would lead the unconfined reader of the
 * result to any other file.
 */
const WORK =
  ACCESS.readFile | ACCESS.readDirectory | ACCESS.writeFile | ACCESS.truncate | ACCESS.makeFile | ACCESS.removeFile;
const OF_FILE = ACCESS.execute | ACCESS.readFile | ACCESS.writeFile | ACCESS.truncate;

/**
 * Confines this process, and execs the command.
 * @param command the program's full path, and its arguments.
 * @param directory the only directory in which it may write.
 * @throws Error with the reason why this computer cannot confine it. The program has not run then.
 */
export function execConfined(command: readonly [string, ...string[]], directory: string): never {
  const libc = loadLibc();
  if (libc === null) throw new Error('the optional package koffi cannot be loaded');
  const filter = systemCallFilter(process.arch);
  if (filter === null) throw new Error(`there is no system call filter for ${process.arch}`);
  const program = realpathSync(command[0]);
  // A program in PREFIX/bin has its libraries in PREFIX/lib.
  const own = basename(dirname(program)) === 'bin' ? [join(program, '..', '..', 'lib')] : [];
  const code = [...SYSTEM_CODE, program, ...own];

  const prctl = libc.func('prctl', 'int', ['int', 'long', 'long', 'long', 'long']);
  checked(libc, 'no_new_privs', prctl(PRCTL.setNoNewPrivileges, 1, 0, 0, 0));
  limitFiles(libc, [...code.map((path) => [path, RUN] as const), [directory, WORK]]);
  // struct sock_fprog:  count of instructions (2, padded to 8) | their address (8)
  // The instructions follow in the same buffer, which keeps them alive during the call.
  const header = Buffer.from(new ArrayBuffer(16 + filter.length));
  header.writeUInt16LE(filter.length / 8);
  header.writeBigUInt64LE(libc.addressOf(header) + 16n, 8);
  filter.copy(header, 16);
  const setFilter = libc.func('prctl', 'int', ['int', 'long', 'void *']);
  checked(libc, 'seccomp', setFilter(PRCTL.setSeccomp, PRCTL.modeFilter, header));
  return process.execve!(command[0], [...command], { PATH: '/usr/bin:/bin', TMPDIR: directory });
}

function limitFiles(libc: Libc, rules: readonly (readonly [path: string, rights: bigint])[]): void {
  const createRuleset = libc.func('syscall', 'long', ['long', 'void *', 'long', 'long']);
  const addRule = libc.func('syscall', 'long', ['long', 'long', 'long', 'void *', 'long']);
  const restrictSelf = libc.func('syscall', 'long', ['long', 'long', 'long']);

  const version = checked(libc, 'Landlock', createRuleset(LANDLOCK.createRuleset, null, 0, LANDLOCK.askVersion));
  const known = (1n << BigInt(13 + VERSIONS_WITH_NEW_RIGHT.filter((since) => version >= since).length)) - 1n;
  const handled = Buffer.from(new BigUint64Array([known]).buffer);
  const ruleset = checked(libc, 'Landlock', createRuleset(LANDLOCK.createRuleset, handled, handled.length, 0));
  for (const [path, rights] of rules) {
    if (!existsSync(path)) continue;
    const fd = openSync(path, O_PATH);
    // struct landlock_path_beneath_attr:  rights (8) | descriptor (4)
    const rule = Buffer.alloc(12);
    rule.writeBigUInt64LE(rights & known & (fstatSync(fd).isDirectory() ? known : OF_FILE));
    rule.writeInt32LE(fd, 8);
    checked(libc, `Landlock for ${path}`, addRule(LANDLOCK.addRule, ruleset, LANDLOCK.pathBeneath, rule, 0));
    closeSync(fd);
  }
  checked(libc, 'Landlock', restrictSelf(LANDLOCK.restrictSelf, ruleset, 0));
}

function checked(libc: Libc, what: string, result: number): number {
  if (result < 0) throw new Error(`the kernel refuses ${what} (${getSystemErrorName(-libc.errno())})`);
  return result;
}
