// What people do to a large file, for benchmarks: each edit as a function of the content and the round.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';

const MIB = 1024 * 1024;
const PAGE_SIZE = 4096;

export interface Edit {
  readonly what: string;
  readonly change: (content: Buffer, round: number) => Buffer;
}

/** @param size of the file, in bytes. */
export function editsOfLargeFile(size: number): readonly Edit[] {
  return [
    {
      what: '8 bytes changed in the middle',
      change: (content, round) => patched(content, [(size / 2 + round * MIB) % size], 8),
    },
    { what: '1 MiB appended', change: (content) => Buffer.concat([content, randomBytes(MIB)]) },
    {
      what: '100 random pages changed',
      change: (content, round) =>
        patched(
          content,
          Array.from({ length: 100 }, (_, i) => (((i + round) * 7919) % (size / PAGE_SIZE - 1)) * PAGE_SIZE),
          PAGE_SIZE,
        ),
    },
    {
      what: '10 bytes inserted at the start',
      change: (content) => Buffer.concat([Buffer.from('0123456789'), content]),
    },
  ];
}

export function editSmallFile(content: Buffer): Buffer {
  return Buffer.concat([Buffer.from('changed'), content]);
}

/**
 * The first half of saving a file as editors do: the new content is on the disk beside it. So no product is measured by
 * the disk that writes out the edit.
 * @returns what is to be renamed to `path`.
 */
export function writeBeside(path: string, content: Buffer): string {
  const beside = `${path}.new`;
  writeFileSync(beside, content, { flush: true });
  return beside;
}

function patched(content: Buffer, places: readonly number[], size: number): Buffer {
  const next = Buffer.from(content);
  for (const at of places) next.set(randomBytes(size), at);
  return next;
}
