// Mounts a FUSE file system on Linux as an ordinary user. The setuid program fusermount3 opens /dev/fuse, mounts it,
// and passes the descriptor back over a socket, which Node cannot receive by itself.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, readSync, write, writevSync } from 'node:fs';
import type { Socket } from 'node:net';
import { READ_BYTES_MAX } from '../../control/drive-api.ts';
import { MtError } from '../../errors.ts';
import { orNull } from '../../or-null.ts';
import { SYSTEM } from '../base/kind.ts';
import { findTool, runTool } from '../base/tools.ts';
import { readMounts } from '../files/mounts.ts';
import { type Libc, loadLibc } from '../process/libc.ts';
import type { MountTable } from './webdav-client.ts';

const AF_UNIX = 1;
const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0o2000000;
const MSG_CMSG_CLOEXEC = 0x40000000;
/** The most bytes in one write of the kernel. */
export const WRITE_BYTES_MAX = 1024 * 1024;
/** The longest request is a write with its headers. */
const REQUEST_BYTES_MAX = WRITE_BYTES_MAX + 4096;
/** Without `allow_other`, the kernel admits only this user. */
const OPTIONS = `nosuid,nodev,max_read=${READ_BYTES_MAX},subtype=mini-torrent`;
/**
 * Waits for the end of its input, and then unmounts $3 with $1 if the source $2 is still mounted. The option
 * `auto_unmount` does that only for root: fusermount3 3.14 tests the mount as root, whom a user's mount refuses.
 */
const WATCHDOG = `read -r _
while read -r line; do case $line in *" $2 "*) exec "$1" -u -z -- "$3";; esac; done </proc/self/mountinfo`;

/** The kernel's end of a mounted file system. */
export interface FuseDevice {
  /** Delivers each request until the file system is unmounted, and then resolves. The bytes are reused. */
  listen(onRequest: (bytes: Uint8Array) => void): Promise<void>;
  /** Sends a reply. The kernel may no longer wait for it. */
  reply(parts: readonly Uint8Array[]): void;
  /** Sends a notification from another thread, because the kernel may first wait for replies. */
  notify(bytes: Uint8Array): Promise<void>;
  /** Fails all further calls of programs. No notification may be running. */
  close(): void;
}

export const FUSE_MOUNTS: MountTable = {
  usesDriveLetters: false,
  // The topmost mount at a path is listed last.
  sourceAt: async (path) => orNull(readMounts)?.findLast((mounted) => mounted.path === path)?.source ?? null,
  unmount: async (path) => void (await runTool(findFusermount() ?? 'fusermount3', ['-u', '-z', '--', path])),
};

/** Returns what this computer lacks for mounting, as advice; null if nothing. */
export function whyNoFuse(): string | null {
  if (!findFusermount()) return 'Install fuse3, on Debian with: apt install fuse3';
  return loadLibc() ? null : 'Mounting needs the optional package koffi, which could not be loaded.';
}

/** Reports whether this computer can mount a drive that takes saves. */
export function canSaveInDrive(): boolean {
  return SYSTEM === 'linux' && whyNoFuse() === null;
}

/** Checks that this computer can mount a drive that takes saves. @throws MtError INVALID_ARGUMENT, PERMISSION */
export function requireDriveSaves(): void {
  if (SYSTEM !== 'linux') {
    const advice = 'Sync a folder instead, and choose its files with mt pin and mt free.';
    throw new MtError('INVALID_ARGUMENT', 'Programs can save in the drive only on Linux', advice);
  }
  const advice = whyNoFuse();
  if (advice !== null) throw new MtError('PERMISSION', 'The drive cannot be mounted on this computer', advice);
}

/**
 * Mounts a file system. Calls to it wait until the device is listened to.
 * @param source its name in the mount table, without a comma or a space. No other mount may have it.
 * @param isWritable the kernel then leaves all checks of permissions to the file system.
 * @throws MtError PERMISSION
 */
export async function mountFuse(path: string, source: string, isWritable: boolean): Promise<FuseDevice> {
  const libc = loadLibc()!;
  const refusal = (why: string): MtError => {
    const advice = 'Mounting needs /dev/fuse. Without a directory, mt mount only prints an address for WebDAV clients.';
    return new MtError('PERMISSION', `fusermount3 could not mount ${path}: ${why}`, advice);
  };
  const pair = Buffer.alloc(8);
  const socketpair = libc.func('socketpair', 'int', ['int', 'int', 'int', 'void *']);
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0) throw refusal(`errno ${libc.errno()}`);
  const ours = pair.readInt32LE(0);
  const theirs = pair.readInt32LE(4);

  const access = isWritable ? 'rw' : 'ro,default_permissions';
  const child = spawn(findFusermount()!, ['-o', `${access},${OPTIONS},fsname=${source}`, '--', path], {
    env: { ...process.env, _FUSE_COMMFD: '3' },
    cwd: '/',
    stdio: ['ignore', 'ignore', 'pipe', theirs],
  });
  closeSync(theirs);
  let output = '';
  child.stderr!.setEncoding('utf8').on('data', (text: string) => (output += text));
  const exited = once(child, 'close').catch((error: Error) => (output = error.message));

  const fd = await receiveDescriptor(libc, ours);
  closeSync(ours);
  if (fd !== null) return deviceOf(libc, fd, startWatchdog(path, source));
  await exited;
  throw refusal(output.trim().replace(/^\S*fusermount3?: /, ''));
}

/** Starts the process that removes the mount if this one is killed. @returns its input, whose end triggers it. */
function startWatchdog(path: string, source: string): Socket {
  const words = ['-c', WATCHDOG, 'mt-unmount', findFusermount()!, source, path];
  // In a session of its own, it outlives a kill of the process group.
  const child = spawn('/bin/sh', words, { cwd: '/', detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  child.on('error', () => {}).unref();
  return (child.stdin as Socket).on('error', () => {}).unref();
}

function findFusermount(): string | null {
  return findTool('fusermount3', 'fusermount');
}

/** Receives a descriptor (unix(7), SCM_RIGHTS). @returns null if the sender has closed the socket instead. */
async function receiveDescriptor(libc: Libc, socket: number): Promise<number | null> {
  const readable = Promise.withResolvers<void>();
  const poll = libc.poll(socket, () => readable.resolve());
  await readable.promise;
  poll.close();

  // One buffer has the structures of a 64-bit system:
  //   0 msghdr: name, its length, 16 iov, 24 their count, 32 control, 40 its length, flags
  //  64 iovec: base, 72 length       80 one byte of data       96 cmsghdr: length, level, type, 112 the descriptor
  const message = Buffer.allocUnsafeSlow(128).fill(0);
  const base = libc.addressOf(message);
  const fields = { 16: base + 64n, 24: 1n, 32: base + 96n, 40: 24n, 64: base + 80n, 72: 1n };
  for (const [at, value] of Object.entries(fields)) message.writeBigUInt64LE(value, Number(at));
  const received = libc.func('recvmsg', 'long', ['int', 'void *', 'int'])(socket, message, MSG_CMSG_CLOEXEC);
  return received > 0 && message.readUInt32LE(96) > 0 ? message.readInt32LE(112) : null;
}

function deviceOf(libc: Libc, fd: number, watchdog: Socket): FuseDevice {
  const buffer = Buffer.allocUnsafeSlow(REQUEST_BYTES_MAX);
  let poll: { close(): void } | null = null;
  let isOpen = true;
  const stopPolling = (): void => {
    poll?.close();
    poll = null;
  };

  return {
    listen: (onRequest) =>
      new Promise((resolve) => {
        poll = libc.poll(fd, () => {
          let size: number;
          try {
            size = readSync(fd, buffer, 0, buffer.length, null);
          } catch (error) {
            // The request was withdrawn, or a signal came.
            if (['EAGAIN', 'ENOENT', 'EINTR'].includes((error as NodeJS.ErrnoException).code!)) return;
            stopPolling();
            return resolve();
          }
          onRequest(buffer.subarray(0, size));
        });
      }),
    reply: (parts) => void (isOpen && orNull(() => writevSync(fd, parts))),
    notify: (bytes) => new Promise((resolve) => (isOpen ? write(fd, bytes, () => resolve()) : resolve())),
    close: () => {
      isOpen = false;
      stopPolling();
      closeSync(fd);
      watchdog.destroy();
    },
  };
}
