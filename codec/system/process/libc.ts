// Linux's C library, for the system calls that Node lacks. Every caller needs a way to work without it.
import { fstatSync } from 'node:fs';
import { orNull } from '../../or-null.ts';
import { loadFfi } from './addons.ts';

/** A `void *` takes a Buffer or null. */
type CType = 'int' | 'long' | 'void *';

/** FFI access to Linux's C library, for the system calls that Node lacks. */
export interface Libc {
  /**
   * Declares a function. A variadic one, such as `fcntl` or `syscall`, is declared with the arguments that it is called
   * with.
   */
  func(name: string, result: 'int' | 'long', parameters: readonly CType[]): (...values: unknown[]) => number;
  /** Runs syncfs(2) in the thread pool. Resolves to its errno, or to null on success. */
  syncfs(fd: number): Promise<number | null>;
  /** Returns the errno of this thread's last call. */
  errno(): number;
  /**
   * Returns a buffer's address, for a pointer inside a structure. The buffer must stay referenced until the call has
   * returned.
   */
  addressOf(buffer: Buffer): bigint;
  /**
   * Makes a descriptor non-blocking, and calls back while it is readable or has failed. Node's streams refuse a device,
   * and a blocking read in the thread pool would keep the process from exiting.
   */
  poll(fd: number, onReady: () => void): { close(): void; unref(): void };
}

let loaded: Libc | null | undefined;

/**
 * Loads the C library once.
 * @returns null except on Linux, and where Koffi's addon is not installed or cannot be loaded.
 */
export function loadLibc(): Libc | null {
  if (loaded === undefined) loaded = process.platform === 'linux' ? orNull(load) : null;
  return loaded;
}

/**
 * As `process.exit`, but without native destructors if Koffi is loaded. Its destructor syncs the standard streams, and
 * never returns if that fails, as with a log file on a failing disk.
 */
export function exitWithoutDestructors(code: number): never {
  process.once('exit', () => loaded?.func('_exit', 'int', ['int'])(code));
  process.exit(code);
}

/**
 * Ends the process after a planned stop. It skips the destructors only if an output may be a file, because a regular
 * exit also restores the modes of pipes and terminals, and writes the profile of `--cpu-prof`.
 */
export function exitAfterStop(code: number): never {
  const mayWriteToFile = [1, 2].some((fd) => orNull(() => fstatSync(fd).isFile()) ?? true);
  return mayWriteToFile ? exitWithoutDestructors(code) : process.exit(code);
}

/**
 * Ends the process without waiting for its threads, one of which may be in a system call that never returns. Without
 * the C library, the exit number is lost.
 */
export function exitWithoutThreads(code: number): void {
  loadLibc()?.func('_exit', 'int', ['int'])(code);
  process.kill(process.pid, 'SIGKILL');
}

function load(): Libc {
  const ffi = loadFfi();
  // musl accepts this name too.
  const library = ffi.load('libc.so.6');
  const syncfs = library.func('syncfs', 'int', ['int']);
  return {
    func: (name, result, parameters) => library.func(name, result, [...parameters]),
    syncfs: (fd) =>
      new Promise((resolve, reject) => {
        syncfs.async(fd, (error: unknown, result: number) => {
          // Koffi provides the other thread's errno only during this callback.
          if (error) reject(error);
          else resolve(result === 0 ? null : ffi.errno());
        });
      }),
    errno: () => ffi.errno(),
    addressOf: (buffer) => ffi.address(buffer),
    poll: (fd, onReady) =>
      ffi.node.poll(fd, { readable: true }, () => {
        onReady();
        // Koffi opens no callback scope, so Node would run the pending microtasks only at its next event.
        setImmediate(() => {});
      }),
  };
}
