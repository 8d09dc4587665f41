// Pictures for tests, drawn by the library that also decodes them.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32, deflateSync } from 'node:zlib';
import Vips from 'wasm-vips';
import { findTool } from '../../codec/system/base/tools.ts';
import { childrenOf } from './mounts.ts';

export type { Vips };

/** The caller ends its threads with `shutdown`. */
export async function startVips(): Promise<typeof Vips> {
  const vips = await Vips({ dynamicLibraries: [] });
  vips.concurrency(1);
  return vips;
}

/** The process id of a program's decoder, if one runs. */
export function decoderOf(pid: number): number | undefined {
  return childrenOf(pid).find(
    (child) => child > 0 && readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('thumbnail-worker'),
  );
}

/** A whole, black PNG with one bit for each pixel: 30,000 × 30,000 take 500 KB. */
export function blackPng(width: number, height: number, { isInterlaced = false } = {}): Buffer {
  const chunk = (type: string, data: Buffer) => {
    const whole = Buffer.concat([Buffer.alloc(4), Buffer.from(type), data, Buffer.alloc(4)]);
    whole.writeUInt32BE(data.length);
    whole.writeUInt32BE(crc32(whole.subarray(4, -4)), whole.length - 4);
    return whole;
  };
  const header = Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 1, 3, 0, 0, Number(isInterlaced)]);
  header.writeUInt32BE(width);
  header.writeUInt32BE(height, 4);
  // Interlacing has more rows, each with a filter byte and padding. Decoders ignore what is left over.
  const rows = Buffer.alloc((Math.ceil(width / 8) + (isInterlaced ? 4 : 1)) * height);
  const chunks = { IHDR: header, PLTE: Buffer.alloc(6), IDAT: deflateSync(rows, { level: 1 }), IEND: Buffer.alloc(0) };
  return Buffer.concat([Buffer.from('89504e470d0a1a0a', 'hex'), ...Object.entries(chunks).map((one) => chunk(...one))]);
}

const HEIC_ENCODER = findTool('heif-enc');
export const noHeic = HEIC_ENCODER === null ? 'there is no heif-enc here (install libheif-examples)' : null;

/** With the JPEG's metadata and orientation. */
export function heicOf(jpeg: Uint8Array, cwd: string, pictureCount = 1): Buffer {
  writeFileSync(join(cwd, 'in.jpg'), jpeg);
  execFileSync(HEIC_ENCODER!, ['-p', 'preset=ultrafast', '-o', 'out.heic', ...Array(pictureCount).fill('in.jpg')], {
    cwd,
  });
  return readFileSync(join(cwd, 'out.heic'));
}

/** The first box of a phone's HEIC file. */
export const HEIC = Buffer.concat([Buffer.from('\0\0\0\x18ftypheic\0\0\0\0mif1heic', 'latin1'), Buffer.alloc(2_000)]);
