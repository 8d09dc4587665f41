// Control methods of `mt watch`: send-only folders.
import type { ControlParams } from '../../../codec/control/control-api.ts';
import { WAITING_LISTED_MAX } from '../../../codec/limits.ts';
import { requireDirectory } from '../../folder/disk/root.ts';
import { sentenceOf } from '../../folder/rules/failures.ts';
import type { NewWatch } from '../../folder/service/modes.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { findUnpublished } from '../base/unpublished.ts';
import { currentStatus, untilAnnounced } from './folders.ts';
import { digestOf, requireAsListed } from './listed.ts';
import { possiblyPrivatePaths, requireNothingPrivate } from './new-watch.ts';
import { waitingIn } from './returns.ts';

type Methods = 'preview_watch' | 'watch' | 'unwatch' | 'list_watches';

export function watchHandlers(context: ControlContext): ControlHandlers<Methods> {
  const { client, folders, modes } = context;

  /** Returns the watch that a request would start, if any, and the entries that wait in the present one. */
  const plan = async (params: ControlParams<'preview_watch'>, signal: AbortSignal) => {
    const { path, group_id, subdirectories: isDeep = null } = params;
    await folders.active();
    const directory = await requireDirectory(path);
    const group = await modes.settingsOf(group_id, callOptions(params, signal));
    modes.requireUsable(directory.path);
    const { before, newWatch } = modes.planWatch(group_id, group, directory, isDeep);
    // A folder that also receives has `mt sync --confirm`.
    const waiting = before?.record.mode === 'send' ? (await waitingIn(before, signal)).waiting : [];
    return { newWatch, waiting };
  };

  return {
    preview_watch: async (params, { signal }) => {
      const { newWatch, waiting } = await plan(params, signal);
      const unpublished = newWatch ? await possiblyPrivatePaths(context, newWatch, callOptions(params, signal)) : [];
      return {
        unpublished: unpublished.slice(0, WAITING_LISTED_MAX),
        unpublished_count: unpublished.length,
        waiting: waiting.slice(0, WAITING_LISTED_MAX),
        waiting_count: waiting.length,
        ...(waiting.length > 0 && { digest: digestOf(waiting) }),
      };
    },

    watch: async (params, { signal }) => {
      const { path, group_id, subdirectories: isDeep = null, yes, confirm, listed } = params;
      const confirmed = confirm === 'all' ? (await plan(params, signal)).waiting : confirm;
      requireAsListed(confirmed ?? [], listed);

      const wait = callOptions(params, signal);
      const check = yes ? undefined : (watch: NewWatch) => requireNothingPrivate(context, watch, wait);
      const { folder, isNew, subdirectories } = await modes.watch(group_id, path, isDeep, wait, check);
      await untilAnnounced(folder, signal);
      if (confirmed && folder.record.mode === 'send') {
        // Naming the directory has restarted the folder, which must first find again what waits.
        await waitingIn(folder, signal);
        await folder.engine.confirmWaiting(confirmed);
      }
      return { path: folder.record.path, group_id, new_watch: isNew, subdirectories };
    },
    unwatch: async ({ path, group_id, timeout_ms }, { signal }) => {
      await folders.active();
      const publishers = await modes.publishersOf(path, group_id);
      const unpublished = await findUnpublished(publishers, folders.all, { signal, timeoutMs: timeout_ms });
      const ended = await modes.unwatch(path, group_id);
      return { path, group_ids: ended.map(({ record }) => record.groupId), ...unpublished };
    },

    list_watches: async (_params, { signal }) => {
      const senders = (await folders.active()).filter(({ record }) => record.mode !== 'receive');
      const rows = senders.map(async (folder) => {
        const { status } = await currentStatus(client, folder, signal);
        const { pending, missing, problems, failure, notes } = status;
        const { groupId, path, isDeep } = folder.record;
        const own = problems.filter(({ local }) => local !== null);
        const failed = own.map(({ path: file, problem }) => ({ file, code: problem!.code, message: problem!.message }));
        for (const { file, message } of folder.view.privateProblems())
          failed.push({ file, code: 'NEEDS_ATTENTION', message });
        return {
          path,
          group_id: groupId,
          subdirectories: isDeep,
          shared: folder.view.rows.totals().files,
          waiting: Math.max(0, pending - missing),
          failed,
          problem: failure && sentenceOf(failure),
          ...(notes.length > 0 && { notes }),
        };
      });
      return { watches: await Promise.all(rows) };
    },
  };
}
