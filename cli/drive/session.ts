// Serves a `FileSystem` to the kernel: it answers each request exactly once, ends the waits of programs that are being
// terminated, and invalidates cached pages.
import { type ErrorCode, type MtError, toMtError } from '../../codec/errors.ts';
import type { FuseDevice } from '../../codec/system/desktop/fuse.ts';
import { isBeingTerminated } from '../../codec/system/process/pending-signals.ts';
import { CallError } from './call-error.ts';
import type { FileSystem } from './file-system.ts';
import * as fuse from './protocol.ts';

/**
 * How often an interrupted thread's signals are checked. The kernel interrupts a call only once, and also for a timer
 * or a resize. A program that gets EINTR for those may take a directory for empty.
 */
const SIGNAL_CHECK_MS = 100;
const NOTHING = new Uint8Array();

type Errno = keyof typeof fuse.ERRNO;

/** Every other failure is EIO. It is never ENOENT, for which a mirroring program would delete its copy. */
const ERRNO_OF: Partial<Record<ErrorCode, Errno>> = {
  NOT_LOGGED_IN: 'EACCES',
  NOT_MEMBER: 'EACCES',
  FORBIDDEN: 'EACCES',
  DISK_FULL: 'ENOSPC',
};

export class Session {
  /** Resolves when somebody has unmounted the file system. */
  readonly unmounted: Promise<void>;
  readonly #device: FuseDevice;
  readonly #files: FileSystem;
  readonly #onError: (error: MtError) => void;
  /** The requests that have no reply yet, each with its thread. */
  readonly #waiting = new Map<number, number>();
  #invalidating: Promise<void> = Promise.resolve();
  #isClosing = false;

  constructor(device: FuseDevice, files: FileSystem, onError: (error: MtError) => void) {
    this.#device = device;
    this.#files = files;
    this.#onError = onError;
    files.onOutdated = (nodeIds) => this.#invalidate(nodeIds);
    this.unmounted = device.listen((bytes) => this.#onRequest(fuse.decodeRequest(bytes)));
  }

  /** Fails all calls, and closes the device. A running invalidation may wait for a read, so those are failed first. */
  async close(): Promise<void> {
    this.#isClosing = true;
    for (const unique of this.#waiting.keys()) this.#reply(unique, 'EIO');
    await this.#invalidating;
    this.#device.close();
  }

  #onRequest(request: fuse.Request): void {
    const { unique } = request;
    if (request.op === 'FORGET') {
      for (const { id, count } of request.nodes) this.#files.forget(id, count);
    } else if (request.op === 'INTERRUPT') {
      this.#onInterrupt(request.interrupted);
    } else {
      this.#waiting.set(unique, request.threadId);
      this.#answer(request).then(
        (body) => this.#reply(unique, body) || this.#undo(request, body),
        (error: unknown) => this.#reply(unique, this.#errnoOf(error)),
      );
    }
  }

  #onInterrupt(unique: number): void {
    const threadId = this.#waiting.get(unique);
    if (threadId === undefined) return;
    if (isBeingTerminated(threadId)) this.#reply(unique, 'EINTR');
    else setTimeout(() => this.#onInterrupt(unique), SIGNAL_CHECK_MS).unref();
  }

  async #answer(request: fuse.Request): Promise<Uint8Array> {
    const files = this.#files;
    const { nodeId } = request;
    if (this.#isClosing) throw new CallError('EIO');
    switch (request.op) {
      case 'INIT':
        return fuse.encodeInit(request);
      case 'LOOKUP':
        return fuse.encodeEntry(await files.lookup(nodeId, request.name));
      case 'GETATTR':
        // The kernel also asks when a read reaches the end of a file, whose opening has been checked already.
        if (request.isOfOpenFile) return fuse.encodeAttributes(files.attributes(nodeId));
        return fuse.encodeAttributes(await files.stat(nodeId, request.threadId));
      case 'READLINK':
        return Buffer.from(files.target(nodeId));
      case 'OPEN':
        return fuse.encodeOpen(await files.open(nodeId, request.threadId, request.flags));
      case 'OPENDIR':
        return fuse.encodeOpen({ handle: await files.openDirectory(nodeId), keepsCache: false });
      case 'READ':
        return await files.read(request.handle, { first: request.offset, length: request.size });
      case 'READDIRPLUS':
        return fuse.encodeRows(await files.readDirectory(request.handle, request), request.offset);
      case 'RELEASE':
        files.release(request.handle);
        return NOTHING;
      case 'STATFS':
        return fuse.encodeStatfs(files.space(nodeId));
      case 'ACCESS':
        await files.access(nodeId, request.mask);
        return NOTHING;
      case 'WRITE':
        // The content is in the device's buffer, so nothing may wait before this call.
        return fuse.encodeWritten(files.write(request.handle, request.offset, request.bytes));
      default:
        return ((await this.#answerChange(request)) as Uint8Array | undefined) ?? NOTHING;
    }
  }

  async #answerChange(request: fuse.Request): Promise<unknown> {
    const files = this.#files;
    switch (request.op) {
      case 'CREATE': {
        const { found, handle } = await files.create(request, request);
        return Buffer.concat([fuse.encodeEntry(found), fuse.encodeOpen({ handle, keepsCache: false })]);
      }
      case 'MKDIR':
        return fuse.encodeEntry(await files.makeDirectory(request, request.mode));
      case 'SYMLINK':
        return fuse.encodeEntry(await files.makeSymlink(request, request.target));
      case 'SETATTR':
        return fuse.encodeAttributes(await files.setAttributes(request.nodeId, request.attributes));
      case 'UNLINK':
      case 'RMDIR':
        return await files.remove(request, request.op === 'RMDIR');
      case 'RENAME':
        return await files.rename(request, request.to, request.flags);
      case 'FSYNC':
        return await files.flush(request.handle, request.isDataOnly);
      case 'FSYNCDIR':
        return await files.flushDirectory(request.nodeId);
      case 'MKNOD':
      case 'LINK':
        // A group has neither special files nor hard links.
        throw new CallError('EPERM');
      default:
        throw new CallError('ENOSYS');
    }
  }

  /** @returns false if the request already has its reply. */
  #reply(unique: number, result: Uint8Array | Errno): boolean {
    if (!this.#waiting.delete(unique)) return false;
    this.#device.reply(fuse.encodeReply(unique, result));
    return true;
  }

  /** Releases the handle of an interrupted call. Its work is not cancelled, so that a repeated call gets further. */
  #undo({ op }: fuse.Request, body: Uint8Array): void {
    if (op !== 'OPEN' && op !== 'OPENDIR' && op !== 'CREATE') return;
    // Each of these replies ends with a fuse_open_out.
    this.#files.release(Number((body as Buffer).readBigUInt64LE(body.length - 16)));
  }

  #errnoOf(error: unknown): Errno {
    if (error instanceof CallError) return error.errno;
    // A hidden folder's disk has refused the call. Its ENOENT means that the kernel's name is outdated.
    const { code = '', syscall } = error as NodeJS.ErrnoException;
    if (syscall && Object.hasOwn(fuse.ERRNO, code)) return code === 'ENOENT' ? 'ESTALE' : (code as Errno);
    const failure = toMtError(error);
    if (!this.#isClosing) this.#onError(failure);
    return ERRNO_OF[failure.code] ?? 'EIO';
  }

  #invalidate(nodeIds: readonly number[]): void {
    this.#invalidating = this.#invalidating.then(async () => {
      for (const id of nodeIds) if (!this.#isClosing) await this.#device.notify(fuse.encodeInvalidation(id));
    });
  }
}
