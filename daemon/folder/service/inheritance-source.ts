// What a folder passes on to another one, including the group's rules that it has not yet found to be lost.

import { isDeepStrictEqual } from 'node:util';
import type { GroupSettings } from '../../../codec/tracker/tree-rpc.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import { type InheritanceSource, keepFormerRules } from '../rules/inheritance.ts';
import type { Folder } from './folder.ts';

/**
 * Returns what other folders inherit from this one.
 * @param group the settings just read from the trackers.
 * @throws MtError
 */
export async function inheritanceSourceOf(
  folder: Folder,
  group: GroupSettings,
  client: TrackerClient,
  wait: CallSettings,
): Promise<InheritanceSource> {
  const source = folder.view.inheritable();
  const known = folder.view.progress.settings;
  if (!known) return source;
  const keptRules = keepFormerRules(source.keptRules, known, group);
  if (isDeepStrictEqual(keptRules, source.keptRules)) return source;
  return folder.predates(group) || (await isOfOtherLog(folder, client, wait)) ? { ...source, keptRules } : source;
}

/**
 * Reports whether the folder's settings come from another log. That distinguishes a restore from the owner's change, as
 * the folder will when it next reads the feed.
 */
async function isOfOtherLog({ record, view }: Folder, client: TrackerClient, wait: CallSettings): Promise<boolean> {
  const { epoch, cursor, revision, isForgotten, hasOlderLogSettings } = view.progress;
  if (isForgotten || hasOlderLogSettings) return true;
  const request = { group_id: record.groupId, since: Number.MAX_SAFE_INTEGER, after: null };
  const page = await client.read('changes', { ...request, ...(cursor && { cursor }) }, wait);
  return page.epoch !== epoch || page.forked === true || page.revision < revision;
}
