// Control methods that show what a first sync would publish, what an ignore rule would match, and what an archive limit
// would delete. They change nothing.
import type { previewApi } from '../../../codec/control/preview-api.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { diskAnswers, requireAnswer } from '../../base/system/network-disks.ts';
import { fixedRuleOf, IgnoreRules } from '../../folder/rules/ignore.ts';
import { patternMatcher } from '../../folder/rules/matcher.ts';
import type { Folder } from '../../folder/service/folder.ts';
import {
  diskEntries,
  ENTRIES_MAX,
  type Entry,
  readGitignore,
  syncedEntries,
} from '../../folder/service/preview-walk.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { firstSyncHandlers } from './first-sync.ts';
import { findOuterGitignore } from './outer-gitignore.ts';

/** A lower limit on the entries scanned for the outer .gitignore warning, since every status repeats that scan. */
const STATUS_ENTRIES_MAX = 20_000;

export function previewHandlers(context: ControlContext): ControlHandlers<keyof typeof previewApi> {
  const { client, folders, modes } = context;
  const activeFoldersOf = async (groupId: string): Promise<Folder[]> =>
    (await folders.active()).filter(({ record }) => record.groupId === groupId);

  async function* groupEntries(group_id: string, wait: CallSettings): AsyncGenerator<Entry> {
    for await (const { changes } of pagesOf((after) => client.read('changes', { group_id, since: 0, after }, wait))) {
      for (const { path, kind } of changes) if (kind !== 'removed') yield { path, isDirectory: kind === 'directory' };
    }
  }

  /** Yields the files that a folder at `root` would sync, or none unless it applies .gitignore files. */
  async function* syncedFiles(
    root: string,
    folder: Folder | undefined,
    { groupId, entriesMax }: { groupId: string; entriesMax: number },
    wait: CallSettings,
    signal: AbortSignal,
  ): AsyncGenerator<string> {
    const known = client.tracker ? null : folder?.view.progress.settings;
    const group = known ?? (await modes.settingsOf(groupId, wait));
    const rules = new IgnoreRules({
      isTeam: group.team,
      group: group.rules,
      local: folder?.record.localRules ?? [],
      nested: [],
      kept: folder?.view.progress.keptRules,
      mode: 'two-way',
      isDeep: folder?.record.isDeep ?? true,
    });
    if (!rules.usesGitignore) return;

    let count = 0;
    for await (const entry of syncedEntries(root, { rules }, signal)) {
      if (count++ === entriesMax) return;
      if (!entry.isDirectory) yield entry.path.normalize();
    }
  }

  return {
    ...firstSyncHandlers(context),
    preview_outer_gitignore: async ({ group_id, path, ...rest }, { signal }) => {
      const own = await activeFoldersOf(group_id);
      const roots =
        path === null ? own.flatMap(({ record }) => (record.mode === 'receive' ? [] : record.path)) : [path];
      const entriesMax = path === null ? STATUS_ENTRIES_MAX : ENTRIES_MAX;
      for (const root of roots) {
        if (!(await diskAnswers(root))) continue;
        const folder = own.find(({ record }) => record.path === root);
        const files = () =>
          syncedFiles(root, folder, { groupId: group_id, entriesMax }, callOptions(rest, signal), signal);
        const found = await findOuterGitignore(root, files, readGitignore);
        if (found) return { found };
      }
      return { found: null };
    },

    preview_archive: async ({ group_id, bytes }) => {
      await folders.active();
      return await modes.requireReceiver(group_id).engine.previewArchiveLimit(bytes);
    },

    count_matches: async ({ group_id, patterns, ...rest }, { signal }) => {
      const matchers = patterns.map((pattern) => patternMatcher(pattern.replace(/^!/, '')));
      const counts = patterns.map(() => 0);
      /** Counts the matches of the patterns that have none so far. @returns whether it saw every entry. */
      const count = async (entries: AsyncIterable<Entry>): Promise<boolean> => {
        const open = [...counts.keys()].filter((at) => counts[at] === 0);
        let triesLeft = ENTRIES_MAX;
        if (open.length === 0) return true;
        for await (const { path, isDirectory } of entries) {
          for (const at of open) if (matchers[at]!(path.normalize(), isDirectory)) counts[at]!++;
          triesLeft -= open.length;
          if (triesLeft <= 0) return false;
        }
        return true;
      };

      let isComplete = true;
      const records = (await activeFoldersOf(group_id)).map(({ record }) => record);
      for (const { path } of records) {
        await requireAnswer(path);
        if (!(await count(diskEntries(path, (entry) => fixedRuleOf(entry.path) === null, signal)))) isComplete = false;
      }
      // A folder lacks deselected entries, so search the group too. Without a tracker, the folder's count stands.
      const canQuery = records.length === 0 || client.tracker !== null;
      if (canQuery && !(await count(groupEntries(group_id, callOptions(rest, signal))))) isComplete = false;
      // An incomplete search cannot tell that a pattern matches nothing.
      return { counts: counts.map((found) => (found > 0 || isComplete ? found : null)) };
    },
  };
}
