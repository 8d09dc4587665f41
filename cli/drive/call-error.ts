import type { ERRNO } from './protocol.ts';

/** An ordinary failure of a system call, which needs no explanation. */
export class CallError extends Error {
  readonly errno: keyof typeof ERRNO;

  constructor(errno: keyof typeof ERRNO) {
    super(errno);
    this.errno = errno;
  }
}
