// The directory of `--packages`: the output of `npm run package`, checked against its index. An operator may replace
// the files at any time, so each use checks them again. A file is hashed only when its metadata has changed.
import { createHash } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import * as v from 'valibot';
import { isMtError, MtError } from '../../errors.ts';
import { PACKAGE_INDEX_NAME, type PackageIndex, packageIndexSchema } from '../../http/packages.ts';
import type { Servable } from '../../http/send-file.ts';
import { orNull } from '../../or-null.ts';
import { errnoOf } from '../base/errno.ts';

/** The schema's longest index takes about 20 KiB. */
export const INDEX_BYTES_MAX = 64 * 1024;
const CHUNK_SIZE = 256 * 1024;

type PackageFile = PackageIndex['files'][number];

/** The result of verifying the offered installers against their index. */
export interface PackageCheck {
  /** Lists only the intact files; null if there are none. */
  readonly index: PackageIndex | null;
  /** The first fault. It names paths of this computer. */
  readonly problem: MtError | null;
}

/** Throws the first fault of a package directory that a user has just named. @throws MtError INVALID_ARGUMENT */
export async function requireIntactPackages(directory: PackageDirectory): Promise<void> {
  const { problem } = await directory.check();
  if (problem) throw problem;
}

/** The directory of installers that a gateway offers. Each use verifies them against their index. */
export class PackageDirectory {
  readonly #path: string;
  readonly #hashes = new Map<string, { readonly stamp: string; readonly sha256: Promise<string> }>();

  constructor(path: string) {
    this.#path = path;
  }

  async check(): Promise<PackageCheck> {
    const listed = await this.#readIndex().catch((error: unknown) => this.#explain(PACKAGE_INDEX_NAME, error));
    if (listed instanceof MtError) return { index: null, problem: listed };
    const files: PackageFile[] = [];
    let problem: MtError | null = null;
    for (const file of listed.files) {
      try {
        await this.use(file, async () => void files.push(file));
      } catch (error) {
        problem ??= this.#explain(file.name, error);
      }
    }
    return { index: files.length > 0 ? { ...listed, files } : null, problem };
  }

  /**
   * Runs `work` with the verified file. A read fails once the file is overwritten.
   * @throws MtError INVALID_ARGUMENT, or the system's error.
   */
  async use({ name, size, sha256 }: PackageFile, work: (file: Servable) => Promise<void>): Promise<void> {
    await using handle = await this.#open(name);
    const stats = await handle.stat();
    const damaged = (): MtError =>
      this.#fault(name, `does not have the size and SHA-256 that ${PACKAGE_INDEX_NAME} lists`);
    if (stats.size !== size || (await this.#hashOf(name, handle, stats)) !== sha256) throw damaged();
    const read: Servable['read'] = async ({ first, length }, sink) => {
      for await (const chunk of chunksOf(handle, first, length)) {
        if (stampOf(await handle.stat()) !== stampOf(stats)) throw damaged();
        await sink(chunk);
      }
    };
    await work({ size, tag: sha256, changedAtMs: stats.mtimeMs, read });
  }

  async #readIndex(): Promise<PackageIndex> {
    await using handle = await this.#open(PACKAGE_INDEX_NAME);
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(INDEX_BYTES_MAX), 0, INDEX_BYTES_MAX, 0);
    const index = orNull(() => v.parse(packageIndexSchema, JSON.parse(buffer.toString('utf8', 0, bytesRead))));
    if (index?.files.length) return index;
    throw this.#fault(PACKAGE_INDEX_NAME, index ? 'lists no file' : 'is damaged');
  }

  #hashOf(name: string, handle: FileHandle, stats: Stats): Promise<string> {
    const stamp = stampOf(stats);
    const known = this.#hashes.get(name);
    if (known?.stamp === stamp) return known.sha256;
    const sha256 = sha256Of(chunksOf(handle, 0, stats.size));
    this.#hashes.set(name, { stamp, sha256 });
    sha256.catch(() => this.#hashes.delete(name));
    return sha256;
  }

  /** Opens a file of the directory. Without O_NONBLOCK, opening a named pipe would block for ever. */
  #open(name: string): Promise<FileHandle> {
    return open(join(this.#path, name), constants.O_RDONLY | constants.O_NONBLOCK);
  }

  #explain(name: string, error: unknown): MtError {
    if (isMtError(error)) return error;
    const code = errnoOf(error);
    return this.#fault(name, code === 'ENOENT' || code === 'ENOTDIR' ? 'is missing' : `cannot be read (${code})`);
  }

  #fault(name: string, what: string): MtError {
    const advice = '--packages needs a whole copy of the directory dist/packages, which npm run package builds.';
    return new MtError('INVALID_ARGUMENT', `${join(this.#path, name)} ${what}`, advice);
  }
}

function stampOf({ ino, size, mtimeMs, ctimeMs }: Stats): string {
  return `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
}

/** Yields a file's range in chunks, each valid until the next is read. */
async function* chunksOf(handle: FileHandle, first: number, length: number): AsyncGenerator<Buffer> {
  const buffer = Buffer.alloc(CHUNK_SIZE);
  for (let done = 0; done < length; done += CHUNK_SIZE) {
    const { bytesRead } = await handle.read(buffer, 0, Math.min(CHUNK_SIZE, length - done), first + done);
    yield buffer.subarray(0, bytesRead);
  }
}

async function sha256Of(chunks: AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}
