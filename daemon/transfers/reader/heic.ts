// Converts HEIC to JPEG with the system's decoder. We ship none, because HEVC is patented. The result still has the
// photo's metadata, so it goes only to thumbnail-worker.ts. The decoder is native code, so it runs confined where the
// system allows that (confinement.ts). libheif before 1.18 refuses some photos from iOS 18.
import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { THUMBNAIL_SOURCE_BYTES_MAX } from '../../../codec/http/pictures.ts';
import { findTool, systemProgram } from '../../../codec/system/base/tools.ts';
import { confinedCommand, environmentIn, whyUnconfined } from './confinement.ts';
import { HEIC_BYTES_MAX, HEIC_CPU_SECONDS_MAX, PIXELS_MAX } from './thumbnail-limits.ts';

/**
 * The wrapper script for the decoders, which need files. It sets their limits, and deletes the files even if this
 * process is killed meanwhile. `ulimit -f` counts 512 bytes. A file with several pictures yields out-1.jpg, out-2.jpg
 * and so on.
 */
const SCRIPT = `directory=$1; shift
trap 'rm -rf "$directory"' EXIT; trap exit HUP INT TERM PIPE
ulimit -c 0; ulimit -t ${HEIC_CPU_SECONDS_MAX}; ulimit -d ${HEIC_BYTES_MAX / 1024}; ulimit -f ${THUMBNAIL_SOURCE_BYTES_MAX / 512}
cat >in.heic && "$@" </dev/null >/dev/null && { cat out.jpg || cat out-1.jpg; }`;

export interface ConvertedHeic {
  readonly jpeg: Buffer;
  /** The orientation tag must be ignored: libheif rotates the pixels, and some versions still keep the tag. */
  readonly isUpright: boolean;
  /** Why the decoder ran unconfined; null if it was confined. */
  readonly unconfined: string | null;
}

export function findHeicDecoder(): string | null {
  return findTool('heif-dec', 'heif-convert', 'sips');
}

/** Converts a HEIC picture to JPEG. @returns null without a decoder, and if it fails or exceeds a limit. */
export async function convertHeic(bytes: Uint8Array, timeoutMs: number): Promise<ConvertedHeic | null> {
  const heic = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const decoder = findHeicDecoder();
  if (decoder === null || declaresTooManyPixels(heic)) return null;
  const isSips = decoder.endsWith('sips');
  const words = isSips ? ['-s', 'format', 'jpeg', 'in.heic', '--out', 'out.jpg'] : ['-q', '90', 'in.heic', 'out.jpg'];
  const unconfined = await whyUnconfined(decoder).catch(() => undefined);
  if (unconfined === undefined) return null;
  const command = unconfined === null ? confinedCommand([decoder, ...words]) : [decoder, ...words];
  const directory = await mkdtemp(join(tmpdir(), 'mt-heic-'));
  try {
    const jpeg = await runLimited(command, directory, heic, timeoutMs);
    return jpeg && { jpeg, isUpright: !isSips, unconfined };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Reports whether any picture or tile exceeds PIXELS_MAX. Each has a box:
 *
 *   size (20) | "ispe" | version, flags (0) | width | height
 */
function declaresTooManyPixels(heic: Buffer): boolean {
  const start = '\0\0\0\x14ispe\0\0\0\0';
  for (let at = heic.indexOf(start); at >= 0 && at + 20 <= heic.length; at = heic.indexOf(start, at + 20))
    if (heic.readUInt32BE(at + 12) * heic.readUInt32BE(at + 16) > PIXELS_MAX) return true;
  return false;
}

function runLimited(
  command: readonly string[],
  directory: string,
  input: Buffer,
  timeoutMs: number,
): Promise<Buffer | null> {
  const child = spawn(systemProgram('sh'), ['-c', SCRIPT, 'sh', directory, ...command], {
    cwd: directory,
    detached: true,
    env: environmentIn(directory),
    stdio: ['pipe', 'pipe', 'ignore'],
  });

  const killAll = (): void => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // All processes have exited.
    }
  };
  const deadline = setTimeout(killAll, timeoutMs);
  // The decoder may have left children.
  child.on('exit', killAll);

  const chunks: Buffer[] = [];
  // Without free descriptors, a child has no streams.
  child.stdin?.on('error', () => {}).end(input);
  child.stdout?.on('data', (chunk: Buffer) => chunks.push(chunk));
  return new Promise<Buffer | null>((resolve) => {
    child.on('error', () => resolve(null)).on('close', (code) => resolve(code === 0 ? Buffer.concat(chunks) : null));
  }).finally(() => clearTimeout(deadline));
}
