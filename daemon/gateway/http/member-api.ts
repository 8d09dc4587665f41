// The allow-list of control methods about files, links and ignore rules that the page may call at a gateway. Each is
// served without a folder, under the browser's own session. The purges themselves are in logins.ts.
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import type { ControlParams, ControlResult } from '../../../codec/control/control-api.ts';
import { PageSelector, sortKeyOf } from '../../../codec/entry-order.ts';
import { MtError } from '../../../codec/errors.ts';
import { pathProblem } from '../../../codec/group-path.ts';
import type { ListedEntry } from '../../../codec/tracker/browse-rpc.ts';
import { conflictOriginalOf } from '../../base/system/conflict-name.ts';
import { leftoverHandlers } from '../../control/accounts/store-leftover.ts';
import { type ControlHandlers, callOptions } from '../../control/base/context.ts';
import { DEFAULT_RULES, ignoredPathError, readGroupRules } from '../../control/base/group-lookups.ts';
import { activityHandlers, type FolderlessMethod } from '../../control/files/activity.ts';
import { entryEditHandlers } from '../../control/files/entry-edits.ts';
import { purgeHandlers } from '../../control/files/purge.ts';
import { type VersionPurgeDeps, versionPurgeHandlers } from '../../control/files/purge-versions.ts';
import { snapshotHandlers } from '../../control/files/rewind.ts';
import { resolveRuleChange, ruleListingOf } from '../../control/folders/ignore.ts';
import { linkHandlers } from '../../control/links/links.ts';
import { trackersOfGroup } from '../../folder/rewind/trackers.ts';
import { type IgnoreRules, isTemporaryRule } from '../../folder/rules/ignore.ts';
import type { ProofContext } from '../../transfers/proof/find-copies.ts';
import { requestProof } from '../../transfers/proof/requester.ts';
import type { Browser } from '../access/browser.ts';
import type { RouteContext } from './context.ts';
import { boundedRewind } from './rewinds.ts';

/** The maximum number of events in a response. A group's history may have millions. */
const HISTORY_ROWS_MAX = 10_000;

type MemberMethod =
  | FolderlessMethod
  | `${'list_entries' | 'make_directory' | 'move_entry' | 'delete_entry' | 'edit_selection'}`
  | `${'history' | 'rewind' | 'snapshot' | 'list_snapshots'}`
  | `${'ignore' | 'explain_ignore' | 'lock' | 'unlock' | 'preview_purge' | 'preview_purge_versions'}`
  | `${'create' | 'revoke' | 'preview'}_link`
  | 'list_links'
  | 'delete_leftover';

export function memberHandlers(context: RouteContext, browser: Browser): ControlHandlers<MemberMethod> {
  const { client, userId } = browser;
  const proof = proofContextOf(browser);
  const list = async ({ group_id, timeout_ms, ...query }: ControlParams<'list_entries'>, signal?: AbortSignal) => {
    const wait = callOptions({ timeout_ms }, signal);
    const selector = new PageSelector<ListedEntry>(query);
    let total = 0;
    let isCut = false;
    let from = null as string | null;
    do {
      const range = await client.read('browse', { group_id, from, ...query }, wait);
      for (const entry of range.entries) selector.add(sortKeyOf(entry, query.order), entry);
      total += range.total;
      isCut ||= range.has_more;
      from = range.resume;
    } while (from !== null);

    const { items, lastKey, hasMore } = selector.page();
    // Most listings have no temporary name, and need no read of the group's rules.
    const hasTemporaryName = items.some((entry) => temporaryNameNote(DEFAULT_RULES, entry));
    const rules = hasTemporaryName ? await readGroupRules(client, group_id, wait) : null;
    const entries = items.map(
      ({ revision: _revision, ...entry }): EntryRow => ({
        ...entry,
        state: conflictOriginalOf(entry.path, entry.file?.publisher) === null ? 'remote' : 'conflict',
        note: rules && temporaryNameNote(rules, entry),
        local_path: null,
      }),
    );
    return { entries, total, next: hasMore || isCut ? lastKey : null, is_offline: false };
  };

  return {
    ...linkHandlers({ client }),
    list_entries: (query, { signal }) => list(query, signal),
    history: async ({ group_id, file_name, since, after, ...rest }, { signal }) => {
      const wait = callOptions(rest, signal);
      let events: ControlResult<'history'>['events'] = [];
      let cursor = after;
      for await (const page of client.pages('history', { group_id, file_name, since }, wait, after)) {
        const changes = page.events.filter(({ type }) => type !== 'fetched');
        // A key begins with the index of the log entry.
        const rows = changes.map(({ key, ...event }) => ({ ...event, revision: Number.parseInt(key, 10) }));
        events = [...events, ...rows].slice(-HISTORY_ROWS_MAX);
        cursor = page.events.at(-1)?.key ?? cursor;
      }
      return { events, cursor };
    },
    ...activityHandlers(proof),
    ...snapshotHandlers(proof),
    delete_leftover: leftoverHandlers(proof).delete_leftover,
    rewind: ({ group_id, ...request }, { signal }) =>
      boundedRewind(trackersOfGroup(proof, group_id, callOptions(request, signal)), userId, request),
    ...entryEditHandlers({ client, list }),
    make_directory: async ({ group_id, path, ...rest }) => {
      const wait = callOptions(rest);
      const problem = pathProblem(path);
      if (problem !== null) throw new MtError('INVALID_NAME', `A group cannot have this name. ${problem}`);
      const rule = (await readGroupRules(client, group_id, wait)).ignoredBy(path, true);
      if (rule !== null) throw ignoredPathError(path, rule);
      return await client.command('edit_tree', { group_id, path, to: null }, wait);
    },

    ignore: async ({ group_id, add, remove, local, ...rest }, { signal }) => {
      if (local) throw new MtError('INVALID_ARGUMENT', 'A browser has no folder, so it has no ignore rules of its own');
      const readRules = () => readGroupRules(client, group_id, callOptions(rest, signal));
      if (add.length + remove.length > 0) {
        const change = resolveRuleChange((await readRules()).rules, 'group', add, remove);
        await client.command('change_ignore_rules', { group_id, ...change }, callOptions(rest));
      }
      return ruleListingOf(await readRules());
    },

    explain_ignore: async ({ group_id, path, ...rest }, { signal }) => {
      if (pathProblem(path) !== null) throw new MtError('INVALID_NAME', 'This is not a path in a group');
      const rule = (await readGroupRules(client, group_id, callOptions(rest, signal))).ignoredBy(path, false);
      return { path, ignored: rule !== null, rule };
    },

    lock: async ({ timeout_ms, ...terms }) => ({
      ...(await client.command('lock', { ...terms, automatic: false }, callOptions({ timeout_ms }))),
      group_id: terms.group_id,
      is_here: false,
    }),
    unlock: async ({ timeout_ms, ...terms }) => {
      const { user_id } = await client.command('unlock', { ...terms, automatic: false }, callOptions({ timeout_ms }));
      return { group_id: terms.group_id, path: terms.path, user_id };
    },
    preview_purge: purgeHandlers(purgeDepsOf(context, browser)).preview_purge,
    preview_purge_versions: versionPurgeHandlers(purgeDepsOf(context, browser)).preview_purge_versions,
  };
}

function proofContextOf({ client, access }: Browser): ProofContext {
  return { client, dataPlane: { requestProof: (...request) => requestProof(access.fetching, ...request) } };
}

export function purgeDepsOf({ downloads }: RouteContext, browser: Browser): VersionPurgeDeps {
  const { access } = browser;
  return { ...proofContextOf(browser), reads: { tree: (options) => downloads.treeOf({ ...options, access }) } };
}

/** Returns why a file with a temporary name, such as rclone publishes, is in no folder; null for any other entry. */
function temporaryNameNote(rules: IgnoreRules, { path, kind }: Pick<ListedEntry, 'path' | 'kind'>): string | null {
  const rule = kind === 'file' ? rules.ignoredBy(path, false) : null;
  return rule !== null && isTemporaryRule(rule) ? `Not synced to folders, which ignore ${rule}` : null;
}
