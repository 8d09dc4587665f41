// What tests ask of keepers and their directories.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { ControlApi } from '../../codec/control-api.ts';
import type { Result } from '../../codec/rpc.ts';
import { until } from './until.ts';
import type { Daemon } from './world.ts';

type Kept = Result<ControlApi, 'show_kept'>['kept'][number];

/** Waits until the daemon's only kept group has these values in `show_kept`. */
export async function untilKept(daemon: Daemon, expected: Partial<Kept>): Promise<Kept> {
  let last: Kept | undefined;
  const matches = async (): Promise<Kept | null> => {
    last = (await daemon.ok<{ kept: Kept[] }>('show_kept')).kept[0]!;
    return Object.entries(expected).every(([key, value]) => last![key as keyof Kept] === value) ? last : null;
  };
  return await until(JSON.stringify(expected), matches).catch((error: unknown) => {
    throw new Error(`${error}, but ${JSON.stringify(last)}`);
  });
}

/** The text of every file below a folder's root, outside its private directory. */
export function textsIn(root: string): Record<string, string> {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => relative(root, join(parentPath, name))).sort();
  const visible = paths.filter((path) => !path.startsWith('.mt-kept/'));
  return Object.fromEntries(visible.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
}

/** The number of copies of each file of the group `lab`, by name. */
export async function copiesIn(daemon: Daemon): Promise<Record<string, number>> {
  const { files } = await daemon.ok<{ files: { file_name: string; copies: number }[] }>('list_files', 'lab');
  return Object.fromEntries(files.map(({ file_name, copies }) => [file_name, copies]));
}
