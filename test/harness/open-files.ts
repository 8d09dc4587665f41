// Lists a process's file descriptors on Linux.
import { readdirSync, readlinkSync } from 'node:fs';
import { orNull } from '../../codec/or-null.ts';

/** Returns what each descriptor refers to: a path, or a name such as `socket:[123]`. */
export function openFilesOf(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => orNull(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? []);
}
