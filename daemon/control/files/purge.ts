// Control methods that take many log entries: removing a directory, and purging. A second run continues an interrupted
// one.

import { prefixReason } from '../../../codec/causes/causes.ts';
import type { PurgeResult, purgeApi } from '../../../codec/control/purge-api.ts';
import { MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { PURGED_ITEMS_MAX, unknownPurgedPath } from '../../../codec/tracker/purge-rpc.ts';
import type { Params } from '../../../codec/wire/rpc.ts';
import { type CallSettings, COMMAND_MS_DEFAULT, type TrackerClient } from '../../network/trackers/client.ts';
import type { DaemonReader } from '../../transfers/reader/daemon-reader.ts';
import { type ControlHandlers, callOptions } from '../base/context.ts';
import { fileClassesOf, type ItemReader, judgeItems, sortItems } from './purge-items.ts';

type Target = Omit<Params<typeof purgeApi, 'purge'>, 'timeout_ms'>;

export interface PurgeDeps {
  readonly client: TrackerClient;
  readonly reads: Pick<DaemonReader, 'tree'>;
}

/** Returns the control handlers that remove a directory, and that delete removed files permanently. */
export function purgeHandlers(deps: PurgeDeps): ControlHandlers<keyof typeof purgeApi> {
  return {
    remove_directory: ({ group_id, path, ...rest }) =>
      removeDirectory(deps.client, { group_id, path }, callOptions(rest)),
    preview_purge: async ({ timeout_ms, ...target }, { signal }) =>
      (await preview(deps, target, callOptions({ timeout_ms }, signal))).result,
    purge: ({ timeout_ms, ...target }) => purgePath(deps, target, callOptions({ timeout_ms })),
  };
}

async function removeDirectory(
  client: TrackerClient,
  target: Pick<Target, 'group_id' | 'path'>,
  wait: CallSettings,
): Promise<{ files: number }> {
  let files = 0;
  for (let isFirst = true; ; isFirst = false) {
    const step = await client.command('remove_directory', target, wait).catch(partWay(isFirst));
    files += step.files;
    if (step.done) return { files };
  }
}

/** Permanently deletes a removed path's versions from the group, in as many commands as that takes. */
export async function purgePath(deps: PurgeDeps, target: Target, wait: CallSettings): Promise<PurgeResult> {
  // The preview raises any refusal before the first change.
  const { result, taken, staying, isUnknown, readFileClasses } = await preview(deps, target, wait);
  const { group_id, path } = target;
  const untraceable = staying.find(({ is_earlier_name }) => is_earlier_name);
  if (untraceable) {
    const message = `Nothing was purged. "${path}" came from "${untraceable.path}", whose version ${untraceable.version} would stay, and no later purge would find that`;
    throw new MtError(
      'NEEDS_ATTENTION',
      message,
      withCommand('Remove any snapshot that has it, and add ', '--with-item', '.'),
    );
  }
  if (isUnknown && taken.length === 0) return result;

  const fileClasses = await readFileClasses();
  const purged = { ...result, files: 0, versions: 0 };
  const purge = async (from: string | null) => {
    const items = taken.splice(0, PURGED_ITEMS_MAX).map((item) => ({ path: item.path, hash: item.hash }));
    // They go with the first step, because a second run would not find the bundles that this one has deleted.
    const file_classes = fileClasses.splice(0);
    const step = {
      group_id,
      path,
      from,
      ...(items.length > 0 && { items }),
      ...(file_classes.length > 0 && { file_classes }),
    };
    const done = await deps.client.command('purge', step, wait).catch(partWay(purged.files + purged.versions === 0));
    purged.files += done.files;
    purged.versions += done.versions;
    return done.next;
  };
  let from = await purge(null);
  while (from !== null || taken.length > 0) from = await purge(from);
  return purged;
}

async function preview(deps: PurgeDeps, { group_id, path, with_item }: Target, wait: CallSettings) {
  const { client } = deps;
  const steps = [];
  for await (const step of pagesOf((from) => client.read('preview_purge', { group_id, path, from }, wait)))
    steps.push(step);
  const { is_unknown: isUnknown, has_leftover } = steps[0]!;

  const reader = itemReaderOf(deps, group_id, wait);
  const candidates = steps.flatMap((step) => step.items);
  const items = await judgeItems(reader, path, candidates);
  if (isUnknown && items.length === 0) throw unknownPurgedPath(group_id, path);
  const { taken, staying, rows } = sortItems(items, with_item);

  const result: PurgeResult = {
    files: steps.reduce((count, { files }) => count + files, 0),
    versions: steps.reduce((count, { versions }) => count + versions, taken.length),
    kept: [...steps.flatMap(({ kept }) => kept), ...taken.flatMap(({ twin }) => (twin ? { path, ...twin } : []))],
    bundles: [...new Set(staying.map((item) => item.path))],
    item_versions: rows,
    has_leftover,
    is_complete: staying.length === 0 && !has_leftover,
    waiting: await waitingComputersOf(client, group_id, wait),
    older: [],
  };
  const going = [...taken, ...steps.flatMap((step) => step.whole_items)];
  return { result, taken, staying, isUnknown, readFileClasses: () => fileClassesOf(reader, going) };
}

/** Returns a reader of the group's items as they are now. */
export function itemReaderOf({ client, reads }: PurgeDeps, groupId: string, wait: CallSettings): ItemReader {
  const { timeoutMs = COMMAND_MS_DEFAULT, signal = new AbortController().signal } = wait;
  return { client, tree: reads.tree({ groupId, revision: null, timeoutMs }), groupId, wait: { timeoutMs, signal } };
}

/** Returns the computers that cannot delete their copies now. */
export async function waitingComputersOf(
  client: TrackerClient,
  group_id: string,
  wait: CallSettings,
): Promise<PurgeResult['waiting']> {
  const { devices } = await client.read('list_devices', { group_id }, wait);
  return devices
    .filter(({ state, online }) => !online || state === undefined || state === 'paused' || state === 'missing')
    .map(({ user_id, name }) => ({ user_id, name }));
}

function partWay(isFirst: boolean): (error: unknown) => never {
  return (caught) => {
    if (isFirst) throw caught;
    const { code, reason } = toMtError(caught);
    throw new MtError(
      code,
      prefixReason('It stopped part of the way. ', reason),
      'Run the command again once that is resolved.',
    );
  };
}
