// What tests ask of keepers and their directories.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { Result } from '../../codec/wire/rpc.ts';
import { Folder } from './folders.ts';
import { until } from './until.ts';
import type { Daemon } from './world.ts';

type Kept = Result<ControlApi, 'show_kept'>['kept'][number];

/** A daemon stands for its group `lab`. */
export async function keptBy(keeper: Daemon | Folder): Promise<Kept> {
  const [daemon, group] = keeper instanceof Folder ? [keeper.member, keeper.group] : [keeper, 'lab'];
  return (await daemon.ok<{ kept: Kept[] }>('show_kept')).kept.find(({ group_id }) => group_id === group)!;
}

/** Waits until `show_kept` has these values. */
export async function untilKept(keeper: Daemon | Folder, expected: Partial<Kept>): Promise<Kept> {
  let last: Kept | undefined;
  const matches = async (): Promise<Kept | null> => {
    last = await keptBy(keeper);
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

/** The number of copies of each file of the group, by name. */
export async function copiesIn(folder: Folder): Promise<Record<string, number>> {
  const { files } = await folder.ok<{ files: { file_name: string; copies: number }[] }>('list_files');
  return Object.fromEntries(files.map(({ file_name, copies }) => [file_name, copies]));
}
