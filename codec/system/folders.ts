// The platform differences of synced folders: mount points, open files, file watching, and hiding a directory.

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { SYSTEM } from './kind.ts';
import { CAN_HOLD } from './open-files.ts';
import { systemProgram } from './tools.ts';

/** Windows and macOS watch a whole tree with one handle. A handle for each directory would block renames on Windows. */
export const HAS_RECURSIVE_WATCH = SYSTEM !== 'linux';

/** What to do when the kernel refuses another watch. */
export const WATCH_LIMIT_ADVICE = 'Raise the limit with: sysctl fs.inotify.max_user_watches=1048576';

/** The absolute paths of all mount points, bind mounts included. Empty where only device numbers reveal them. */
export function mountPoints(): Set<string> {
  if (!CAN_HOLD) return new Set();
  // proc(5): the fifth field, with space, tab, newline and backslash as octal escapes.
  const unescaped = (field: string): string =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return new Set(lines.map((line) => unescaped(line.split(' ')[4] ?? '')));
}

/** Whether another process of this user has the file open. null if this system cannot tell. @param path absolute, without links */
export function isOpenElsewhere(path: string): boolean | null {
  if (!CAN_HOLD) return null;
  const others = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && name !== String(process.pid));
  return others.some((pid) => openFilesOf(pid).includes(path));
}

function openFilesOf(pid: string): string[] {
  const orNothing = <T>(read: () => T[]): T[] => {
    try {
      return read();
    } catch {
      return []; // another user's process, or one that has ended
    }
  };
  const descriptors = orNothing(() => readdirSync(`/proc/${pid}/fd`));
  return descriptors.flatMap((fd) => orNothing(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]));
}

/** A leading dot hides nothing on Windows. A failure leaves the directory visible, which does no harm. */
export function hideDirectory(path: string): void {
  if (SYSTEM === 'windows') execFile(systemProgram('attrib'), ['+h', path], { windowsHide: true }, () => {});
}
