// Control methods that purge the earlier versions of a file that stays. Afterwards the current version is all that is
// left of the file, so they first need fresh proof of it.

import type { VersionPurgeResult, versionPurgeApi } from '../../../codec/control/purge-api.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { PURGED_ITEMS_MAX } from '../../../codec/tracker/purge-rpc.ts';
import { changedSincePreview } from '../../../codec/tracker/version-purge-rpc.ts';
import { unconfirmedError } from '../../../codec/unconfirmed.ts';
import type { Params } from '../../../codec/wire/rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { hasDurableCopy } from '../../transfers/proof/durable-copy.ts';
import type { ProofContext } from '../../transfers/proof/find-copies.ts';
import { type ControlHandlers, callOptions } from '../base/context.ts';
import { itemReaderOf, type PurgeDeps, waitingComputersOf } from './purge.ts';
import { fileClassesOf, judgeItems, sortItems } from './purge-items.ts';

type Request = Omit<Params<typeof versionPurgeApi, 'purge_versions'>, 'timeout_ms'>;

export type VersionPurgeDeps = PurgeDeps & ProofContext;

export function versionPurgeHandlers(deps: VersionPurgeDeps): ControlHandlers<keyof typeof versionPurgeApi> {
  return {
    preview_purge_versions: async ({ timeout_ms, ...request }, { signal }) =>
      (await preview(deps, request, callOptions({ timeout_ms }, signal))).result,
    purge_versions: ({ timeout_ms, ...request }, { signal }) =>
      purgeVersions(deps, request, callOptions({ timeout_ms }, signal)),
  };
}

/** Permanently deletes a file's earlier versions from the group. @throws MtError */
export async function purgeVersions(
  deps: VersionPurgeDeps,
  request: Request,
  wait: CallSettings,
): Promise<VersionPurgeResult> {
  const { group_id, path, keep = 0, expect, yes } = request;
  const { result, taken, readFileClasses } = await preview(deps, request, wait);
  const { revision, versions } = result;
  if (expect && (expect.revision !== revision || expect.versions !== versions)) throw changedSincePreview(path);
  if (!yes) throw unconfirmedError(`This deletes the earlier versions of "${path}" for good`);

  const items = taken.map((item) => ({ path: item.path, hash: item.hash }));
  const file_classes = await readFileClasses();
  // The first command takes the file's own versions. Only further items need more.
  let ownCount = versions - taken.length;
  do {
    const step = { items: items.splice(0, PURGED_ITEMS_MAX), file_classes: file_classes.splice(0) };
    const target = { group_id, path, keep, expect: { revision, versions: ownCount } };
    await deps.client.command('purge_versions', { ...target, ...step }, wait);
    ownCount = 0;
  } while (items.length > 0);
  return result;
}

async function preview(deps: VersionPurgeDeps, { group_id, path, keep = 0, with_item }: Request, wait: CallSettings) {
  const { client } = deps;
  const plan = await client.read('preview_purge_versions', { group_id, path, keep }, wait);
  const { revision, current, earlier, ended_links, has_leftover } = plan;
  const reader = itemReaderOf(deps, group_id, wait);

  const copy = { groupId: group_id, hash: hexOf(plan.hash), keepers: plan.keepers, isKeeper: plan.is_keeper };
  if (!(await hasDurableCopy(deps, copy, reader.wait.signal))) throw unprovenError(group_id, path);

  const judged = await judgeItems(reader, path, plan.items, new Set(plan.staying_sha1s));
  const { taken, staying, rows } = sortItems(judged, with_item);
  // An empty file reveals nothing.
  const isInSnapshot = earlier.some(({ stays_for, size }) => stays_for === 'snapshot' && size > 0);
  const result: VersionPurgeResult = {
    revision,
    current,
    earlier,
    versions: earlier.filter(({ stays_for }) => stays_for === null).length + taken.length,
    kept: [...plan.kept, ...taken.flatMap(({ version, twin }) => (twin ? { version, ...twin } : []))],
    ended_links,
    item_versions: rows,
    has_leftover,
    is_complete: !isInSnapshot && staying.length === 0 && !has_leftover,
    waiting: await waitingComputersOf(client, group_id, wait),
  };
  return { result, taken, readFileClasses: () => fileClassesOf(reader, [...taken, ...plan.whole_items]) };
}

function unprovenError(groupId: string, path: string): MtError {
  return new MtError(
    'NEEDS_ATTENTION',
    `Nothing was purged, because the current version of "${path}" is not safe yet. The server, a keeper or two computers must confirm that they have it`,
    withCommand(
      'Let another computer that is online fetch it, and wait for that: ',
      `mt wait ${groupId} --everyone`,
      '. A server that has just taken over a bucket confirms nothing for 21 minutes.',
    ),
  );
}
