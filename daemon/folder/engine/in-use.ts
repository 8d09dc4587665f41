// The one answer to "is this file in use?", from open handles and SQLite's sidecar files.
import { isErrno } from '../../system/disk-error.ts';
import { MESSAGES } from '../core/messages.ts';
import { join } from '../core/paths.ts';
import type { Disk, OpenHandles } from '../ports/disk.ts';

const SQLITE_HEADER = 'SQLite format 3\0';

/** `replace`: another version takes its name, or it is renamed or removed. `evict`: it leaves this computer. */
export type Action = 'replace' | 'evict';

export class InUse {
  readonly #disk: Disk;
  /** undefined: not read since `reset`. Reading them takes milliseconds. */
  #handles: OpenHandles | null | undefined;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** After a pause. */
  reset(): void {
    this.#handles = undefined;
  }

  /** How another program has a file open, or any file of a bundle. null also where the system does not show that. */
  handleOf(diskPath: string): 'read' | 'write' | null {
    const disk = this.#disk;
    if (disk.stat(diskPath)?.kind !== 'directory') return this.#openHandles()?.(diskPath) ?? null;
    const handles = disk.list(diskPath).map((name) => this.handleOf(join(diskPath, name)));
    return handles.includes('write') ? 'write' : handles.includes('read') ? 'read' : null;
  }

  /**
   * A writer does not delay a replacement: what it writes afterwards returns from the archive as a conflict copy.
   * @returns why the action must wait; null if it need not.
   */
  obstacle(diskPath: string, action: Action): string | null {
    if (this.#isBusyDatabase(diskPath)) return MESSAGES.databaseInUse;
    return action === 'evict' && this.handleOf(diskPath) === 'write' ? MESSAGES.inUse : null;
  }

  #isBusyDatabase(diskPath: string): boolean {
    const disk = this.#disk;
    try {
      if (Buffer.from(disk.readHead(diskPath, SQLITE_HEADER.length)).toString('latin1') !== SQLITE_HEADER) return false;
    } catch (error) {
      if (isErrno(error)) return false;
      throw error;
    }
    // A log with frames belongs to this very file: beside another version it would corrupt that one.
    if (disk.stat(`${diskPath}-wal`)?.size) return true;
    if (this.#openHandles()) return this.handleOf(diskPath) !== null;
    return ['-shm', '-journal'].some((end) => disk.stat(diskPath + end) !== null);
  }

  #openHandles(): OpenHandles | null {
    if (this.#handles === undefined) this.#handles = this.#disk.openHandles();
    return this.#handles;
  }
}
