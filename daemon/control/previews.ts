// Control methods that show what a first sync would publish, what an ignore rule would match, and what an archive limit would delete. They only read names, sizes and .gitignore files.
import { createReadStream } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { FirstSync, previewApi } from '../../codec/control/preview-api.ts';
import { pagesOf } from '../../codec/pages.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import { hasMarker, requireDirectory } from '../folder/disk/root.ts';
import { GITIGNORE, GITIGNORE_BYTES_MAX, parseGitignore } from '../folder/rules/gitignore.ts';
import { fixedRuleOf, IgnoreRules } from '../folder/rules/ignore.ts';
import { patternMatcher } from '../folder/rules/matcher.ts';
import type { CallSettings } from '../trackers/client.ts';
import { type ControlContext, waitOf } from './context.ts';
import { findOuterGitignore } from './outer-gitignore.ts';

/** Somebody waits for the answer. This many take a few seconds. */
const ENTRIES_MAX = 200_000;
/** For a warning that every status repeats. */
const STATUS_ENTRIES_MAX = 20_000;

interface Entry {
  readonly path: string;
  readonly isDirectory: boolean;
}

export function previewHandlers({
  client,
  folders,
  modes,
}: ControlContext): Pick<Handlers<ControlApi>, keyof typeof previewApi> {
  const recordsOf = async (groupId: string) =>
    (await folders.active()).map(({ record }) => record).filter((record) => record.groupId === groupId);

  async function* groupEntries(group_id: string, wait: CallSettings): AsyncGenerator<Entry> {
    for await (const { changes } of pagesOf((after) => client.read('changes', { group_id, since: 0, after }, wait))) {
      for (const { path, kind } of changes) if (kind !== 'removed') yield { path, isDirectory: kind === 'directory' };
    }
  }

  return {
    preview_sync: async ({ group_id, path, ...rest }, { signal }) => {
      const own = (await folders.active()).filter(({ record }) => record.groupId === group_id);
      const wait = waitOf(rest, signal);
      const settings = await modes.settingsOf(group_id, wait);
      const current = own.filter((folder) => !folder.predates(settings));
      const synced = current.find(({ record }) => record.mode === 'two-way')?.record;
      if (synced && (synced.path === path || hasMarker(path, synced))) return { first: null };
      const members = await client.listAll('list_members', { group_id }, wait);
      const { team, rules: group, owner, admin } = settings;
      const directory = await requireDirectory(path).catch(() => ({ path, inode: 0n }));
      const { localRules: local, keptRules: kept } =
        current.find(({ record }) => record.path === directory.path)?.view.inheritable() ??
        (await modes.inheritanceAt(group_id, settings, directory, wait));
      const sources = { isTeam: team, group, local, kept, nested: [], data: folders.dataIn(path) };
      const rules = new IgnoreRules({ ...sources, mode: 'two-way', isDeep: true });
      const first: FirstSync = { files: 0, size: 0, is_complete: true, others: members.length - 1 };
      const onGitignore = (): void => {
        if (!rules.usesGitignore)
          first.unused_gitignore = { owner, may_turn_on: admin === true || owner === folders.userId };
      };
      for await (const entry of syncedEntries(path, rules, signal, onGitignore)) {
        const stats = entry.isDirectory ? null : await lstat(join(path, entry.path)).catch(() => null);
        if (!stats?.isFile()) continue;
        if (first.files === ENTRIES_MAX) return { first: { ...first, is_complete: false } };
        first.files++;
        first.size += stats.size;
      }
      return { first };
    },
    preview_outer_gitignore: async ({ group_id, path, ...rest }, { signal }) => {
      const own = (await folders.active()).filter(({ record }) => record.groupId === group_id);
      const roots =
        path === null ? own.flatMap(({ record }) => (record.mode === 'receive' ? [] : record.path)) : [path];
      for (const root of roots) {
        const folder = own.find(({ record }) => record.path === root);
        const files = async function* (): AsyncGenerator<string> {
          const known = client.tracker ? null : folder?.view.progress.settings;
          const group = known ?? (await modes.settingsOf(group_id, waitOf(rest, signal)));
          const sources = {
            isTeam: group.team,
            group: group.rules,
            local: folder?.record.localRules ?? [],
            nested: [],
          };
          const kept = folder?.view.progress.keptRules;
          const rules = new IgnoreRules({ ...sources, kept, mode: 'two-way', isDeep: folder?.record.isDeep ?? true });
          if (!rules.usesGitignore) return;
          let count = 0;
          for await (const entry of syncedEntries(root, rules, signal)) {
            if (count++ === (path === null ? STATUS_ENTRIES_MAX : ENTRIES_MAX)) return;
            if (!entry.isDirectory) yield entry.path.normalize();
          }
        };
        const found = await findOuterGitignore(root, files, readGitignore);
        if (found) return { found };
      }
      return { found: null };
    },
    preview_archive: async ({ group_id }) => {
      await folders.active();
      return modes.requireReceiver(group_id).engine.view.archiveTotals();
    },
    count_matches: async ({ group_id, patterns, ...rest }, { signal }) => {
      const matchers = patterns.map((pattern) => patternMatcher(pattern.replace(/^!/, '')));
      const counts = patterns.map(() => 0);
      /** Counts for the patterns that match nothing so far. @returns whether it saw every entry. */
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
      const records = await recordsOf(group_id);
      for (const { path } of records) {
        if (!(await count(diskEntries(path, (entry) => fixedRuleOf(entry.path) === null, signal)))) isComplete = false;
      }
      // A folder lacks what is deselected. Without a tracker, the folder's answer stands.
      const canAsk = records.length === 0 || client.tracker !== null;
      if (canAsk && !(await count(groupEntries(group_id, waitOf(rest, signal))))) isComplete = false;
      return { counts: counts.map((found) => (found > 0 || isComplete ? found : null)) };
    },
  };
}

/** The entries that neither the rules nor, if they count, the directory's .gitignore files exclude. */
function syncedEntries(
  root: string,
  rules: IgnoreRules,
  signal: AbortSignal,
  onGitignore?: () => void,
): AsyncGenerator<Entry> {
  const gitignores = new Map<string, string[]>();
  const isWanted = ({ path, isDirectory }: Entry): boolean =>
    rules.ignoredBy(path.normalize(), isDirectory, (directory) => gitignores.get(directory)) === null;
  return diskEntries(root, isWanted, signal, async (directory) => {
    onGitignore?.();
    if (rules.usesGitignore) gitignores.set(directory.normalize(), await readGitignore(join(root, directory)));
  });
}

async function readGitignore(directory: string): Promise<string[]> {
  const file = join(directory, GITIGNORE);
  if (!(await lstat(file).catch(() => null))?.isFile()) return [];
  const head = createReadStream(file, { end: GITIGNORE_BYTES_MAX });
  return await buffer(head).then(parseGitignore, () => []);
}

/** The wanted entries below a directory, level by level. It follows no link, and skips what it cannot read. */
async function* diskEntries(
  root: string,
  isWanted: (entry: Entry) => boolean,
  signal: AbortSignal,
  onGitignore?: (directory: string) => Promise<void>,
): AsyncGenerator<Entry> {
  const directories = [''];
  for (const directory of directories) {
    signal.throwIfAborted();
    const listing = await readdir(join(root, directory), { withFileTypes: true }).catch(() => []);
    if (listing.some((found) => found.name === GITIGNORE && found.isFile())) await onGitignore?.(directory);
    for (const found of listing) {
      const entry = {
        path: directory === '' ? found.name : `${directory}/${found.name}`,
        isDirectory: found.isDirectory(),
      };
      if (!isWanted(entry)) continue;
      if (entry.isDirectory) directories.push(entry.path);
      yield entry;
    }
  }
}
