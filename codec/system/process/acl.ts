// Reads and writes Linux's ACLs, as the extended attributes in which the kernel shows them (acl(5), nfs4_acl(5)).
import { constants } from 'node:os';
import { loadLibc } from './libc.ts';

/** XATTR_SIZE_MAX of <linux/limits.h>. */
const VALUE_BYTES_MAX = 65_536;
const { ENODATA, ENOTSUP } = constants.errno;

/** `default` is what a directory gives to its new entries. */
const NAMES = {
  access: Buffer.from('system.posix_acl_access\0'),
  default: Buffer.from('system.posix_acl_default\0'),
  nfs4: Buffer.from('system.nfs4_acl\0'),
};
export type AclKind = keyof typeof NAMES;

/** `unsupported`: its disk has no ACLs of this kind. `unknown`: it cannot be read, as without Koffi. */
export type Acl = Buffer | 'none' | 'unsupported' | 'unknown';

let calls: ReturnType<typeof declareCalls> | undefined;

/** Reads the ACL of a path, without following a symlink at its end. */
export function readAcl(path: string, kind: AclKind): Acl {
  calls ??= declareCalls();
  if (!calls) return process.platform === 'linux' ? 'unknown' : 'unsupported';
  const size = calls.get(Buffer.from(`${path}\0`), NAMES[kind], calls.value, VALUE_BYTES_MAX);
  if (size >= 0) return Buffer.from(calls.value.subarray(0, size));
  const errno = calls.errno();
  if (errno === ENODATA) return 'none';
  return errno === ENOTSUP ? 'unsupported' : 'unknown';
}

/** Sets or removes the ACL of an open file. An access ACL sets the mode too. @returns whether the file has it now. */
export function writeAcl(fd: number, kind: AclKind, acl: Acl): boolean {
  calls ??= declareCalls();
  if (!calls || acl === 'unknown' || acl === 'unsupported') return false;
  if (acl !== 'none') return calls.set(fd, NAMES[kind], acl, acl.length, 0) === 0;
  return calls.remove(fd, NAMES[kind]) === 0 || [ENODATA, ENOTSUP].includes(calls.errno());
}

function declareCalls() {
  const libc = loadLibc();
  if (!libc) return null;
  return {
    get: libc.func('lgetxattr', 'long', ['void *', 'void *', 'void *', 'long']),
    set: libc.func('fsetxattr', 'int', ['int', 'void *', 'void *', 'long', 'int']),
    remove: libc.func('fremovexattr', 'int', ['int', 'void *']),
    errno: libc.errno,
    value: Buffer.alloc(VALUE_BYTES_MAX),
  };
}
