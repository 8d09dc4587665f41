// A file descriptor that `using` closes.
import { closeSync, openSync } from 'node:fs';

export function openDescriptor(path: string, flags: string | number, mode?: number): { fd: number } & Disposable {
  const fd = openSync(path, flags, mode);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
