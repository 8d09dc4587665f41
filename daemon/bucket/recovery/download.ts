// Writes one content of a bucket to the disk: a file, or a bundle as its directory. Each segment and part is
// authenticated, with its place in the content, so the bytes need no second check.
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { treeSizeIn } from '../../../codec/content/manifest.ts';
import { decodeTree } from '../../../codec/content/tree.ts';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import { damaged, type StoredContent, type Trailer } from '../objects/format.ts';
import { type GroupObjects, inAnyFormat, type OpenContent } from '../objects/group-objects.ts';

/** @param target must not exist. @throws BucketError, NodeJS.ErrnoException */
export function download(objects: GroupObjects, content: StoredContent, target: string): Promise<Trailer> {
  return inAnyFormat(content, async (format) => {
    const opened = await objects.open(content, format);
    // An attempt in the other format may have written a part of it.
    await rm(target, { recursive: true, force: true });
    return await write(content, opened, target);
  });
}

async function write(content: StoredContent, { trailer, chunks }: OpenContent, target: string): Promise<Trailer> {
  const take = readerOf(Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]());
  const writeFile = async (path: string, size: number, isExecutable: boolean): Promise<void> => {
    await using file = await open(path, 'wx', isExecutable ? 0o777 : 0o666);
    for await (const bytes of take(size)) await file.writeFile(bytes);
  };
  const treeSize = treeSizeIn(trailer.manifest);
  if (!treeSize) {
    await writeFile(target, content.size, false);
    return trailer;
  }

  await mkdir(target);
  for (const { path, kind, size } of decodeTree(await buffer(take(treeSize))).entries) {
    if (path.split('/').some((name) => isRefusedName(name)))
      throw Object.assign(new Error('a name is not allowed here'), { code: 'EINVAL', syscall: 'open' });
    if (kind === 'directory') await mkdir(join(target, path));
    else await writeFile(join(target, path), size, kind === 'executable');
  }
  return trailer;
}

/** Returns a function that yields the next `size` bytes of a sequence of buffers. */
function readerOf(buffers: Iterator<Buffer> | AsyncIterator<Buffer>): (size: number) => AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  return async function* (size) {
    for (let due = size; due > 0;) {
      if (rest.length === 0) rest = (await buffers.next()).value ?? rest;
      if (rest.length === 0) throw damaged();
      const bytes = rest.subarray(0, due);
      rest = rest.subarray(bytes.length);
      due -= bytes.length;
      yield bytes;
    }
  };
}
