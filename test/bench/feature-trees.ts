// Draws a tree like an office's from a seed: names with spaces, accents and other scripts, directories of very
// different sizes and depths, and log-normal file sizes.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Prng } from '../sim/cluster/prng.ts';

const WORDS = 'Invoice offer minutes IMG budget Übersicht Société contract 报告 보고서 draft_v2 Q3'.split(' ');
const ENDINGS = ['pdf', 'pdf', 'docx', 'xlsx', 'jpg', 'txt', 'csv'];
const SEPARATORS = [' ', '-', '_'];
const SIZE = { medianBytes: 3_000, sigma: 1.5, maxBytes: 4 * 2 ** 20 };
const SHARE = { flat: 0.4, newDirectory: 0.08, duplicate: 0.02 };
const DEPTH_MAX = 8;

/** The directory that has the whole tree. */
export const TOP = 'Projects';
/** A directory without subdirectories, whose share of the files is the same at every size. */
export const FLAT = `${TOP}/Scans`;

export interface TreeFile {
  readonly path: string;
  readonly bytes: Buffer;
}

/** @param salt makes the contents differ from another tree's, so that no cache has them. */
export function drawTree(seed: number, fileCount: number, salt: string): TreeFile[] {
  const prng = new Prng(seed);
  const nameAt = (index: number): string => [prng.pick(WORDS), prng.pick(WORDS), index].join(prng.pick(SEPARATORS));
  // A directory is listed once for each of its entries, so large ones grow fastest.
  const directories = [TOP];
  const files: TreeFile[] = [];

  for (let index = 0; index < fileCount; index++) {
    let directory = prng.pick(directories);
    if (prng.chance(SHARE.newDirectory) && directory.split('/').length < DEPTH_MAX) directory += `/${nameAt(index)}`;
    if (index === 0 || prng.chance(SHARE.flat)) directory = FLAT;
    else directories.push(directory);

    const isDuplicate = index > 0 && prng.chance(SHARE.duplicate);
    const bytes = isDuplicate ? prng.pick(files).bytes : Buffer.alloc(drawSize(prng), `${index} ${salt}\n`);
    files.push({ path: `${directory}/${nameAt(index)}.${prng.pick(ENDINGS)}`, bytes });
  }
  return files;
}

export function writeTree(root: string, files: readonly TreeFile[]): void {
  for (const { path, bytes } of files) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), bytes);
  }
}

function drawSize(prng: Prng): number {
  // The Box-Muller transform.
  const normal = Math.sqrt(-2 * Math.log(1 - prng.float())) * Math.cos(2 * Math.PI * prng.float());
  return Math.min(SIZE.maxBytes, Math.round(SIZE.medianBytes * Math.exp(SIZE.sigma * normal)));
}
