// Control methods for a group that is larger than the disk (codec/control/space-api.ts). daemon/folder/selective-sync/
// does the work.
import type { ControlParams } from '../../../codec/control/control-api.ts';
import type { spaceApi } from '../../../codec/control/space-api.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { isBelow, parentOf } from '../../../codec/group-path.ts';
import { formatSize } from '../../../codec/text/size-text.ts';
import {
  EVERYTHING,
  shownSelection,
  withDeselected,
  withFreedFile,
  withSelected,
} from '../../folder/core/selection.ts';
import type { Engine } from '../../folder/engine/engine.ts';
import { PRIVATE_DIRECTORY } from '../../folder/rules/ignore.ts';
import { availableBytesAt, previewFetch } from '../../folder/selective-sync/fit.ts';
import { FreeOperation } from '../../folder/selective-sync/free.ts';
import { totalsAt, untilFetched } from '../../folder/selective-sync/pin.ts';
import { requireRunning, type WaitOptions } from '../../folder/selective-sync/progress.ts';
import { listSizes, noSuchPath } from '../../folder/selective-sync/sizes.ts';
import { COMMAND_MS_DEFAULT } from '../../network/trackers/client.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { untilAnnounced } from './folders.ts';

type PathsParams = ControlParams<'free'>;

/** Returns the control handlers for selective sync, such as `pin` and `free`. */
export function spaceHandlers(context: ControlContext): ControlHandlers<keyof typeof spaceApi> {
  const { client, folders, modes, reads, top } = context;

  /** Starts a folder with only these paths in the top folder, if the group has none. A wrong path starts nothing. */
  const startFolder = async ({ group_id, paths, ...rest }: PathsParams, signal: AbortSignal): Promise<void> => {
    await folders.active();
    const topPath = folders.receiver(group_id) ? null : await top.usablePath();
    if (topPath === null) return;

    const wait = callOptions(rest, signal);
    for (const path of paths.filter((named) => named !== '')) {
      const { entry } = await client.read('find_entry', { group_id, path, revision: null }, wait);
      if (entry?.path === path) continue;
      throw entry?.kind === 'bundle' ? insideBundleError(entry.path) : noSuchPath(group_id, path);
    }
    const selection = paths.reduce(withSelected, withDeselected(EVERYTHING, ''));
    const { size, room } = await previewFetch(client, { group_id, path: topPath, selection }, wait);
    if (room !== null && size > room) throw noRoomError({ group_id, paths }, { size, room });

    await top.start(group_id, selection, wait);
    await untilAnnounced(modes.requireReceiver(group_id), signal);
  };

  /** Brings the folder's rows at these paths up to date, and checks the paths. Nothing has changed if it throws. */
  const prepare = async ({ group_id, paths: given, timeout_ms }: PathsParams, signal: AbortSignal) => {
    await folders.active();
    const { engine } = modes.requireReceiver(group_id);
    const timeoutMs = timeout_ms ?? COMMAND_MS_DEFAULT;
    const waiting = {
      signal,
      timeoutMs,
      trackerError: () => (client.tracker ? engine.view.trackerError : client.offlineError),
    };
    // A daemon that has just started has no connection and no error yet.
    if (!client.tracker && !client.connectionError)
      await client.read('list_devices', { group_id }, { timeoutMs, signal });
    const paths = [...new Set(given)].filter(
      (path, _, all) => !all.some((other) => other !== path && isBelow(path, other)),
    );
    await Promise.all(paths.map((path) => engine.refresh(path)));
    await engine.afterQueued();
    requireRunning(engine, signal);
    for (const path of given) requireEntry(engine, path, waiting);
    return { engine, paths, waiting };
  };

  return {
    pin: async ({ detach, ...request }, { signal }) => {
      await startFolder(request, signal);
      const { engine, paths, waiting } = await prepare(request, signal);
      for (const path of paths) requireSynced(engine, path);
      const { missing } = totalsAt(engine, paths);
      const freeBytes = await availableBytesAt(engine.record.path);
      // The archive shrinks to let a download fit.
      if (freeBytes !== null && missing > freeBytes && missing > freeBytes + engine.view.archive.totals().size) {
        throw noRoomError({ group_id: request.group_id, paths }, { size: missing, room: freeBytes });
      }
      await modes.select(request.group_id, (before) => paths.reduce(withSelected, before));
      // A folder that cannot work now says so while the command waits.
      engine.prioritise(paths).catch(() => {});
      if (!detach) await untilFetched(engine, paths, waiting);
      return { ...totalsAt(engine, paths), missing };
    },
    free: async (request, { signal }) => {
      const { engine, paths, waiting } = await prepare(request, signal);
      const freeing = new FreeOperation(engine, paths, waiting);
      const isFile = (path: string): boolean => {
        const { local, remote } = engine.view.rows.get(path);
        return (remote ?? local)?.kind === 'file';
      };
      await modes.select(request.group_id, (before) =>
        paths.reduce((rest, path) => (isFile(path) ? withFreedFile : withDeselected)(rest, path), before),
      );
      await engine.allowEviction(paths);
      await freeing.untilDecided();
      return await freeing.report(client);
    },
    list_sizes: ({ timeout_ms, ...request }, { signal }) => {
      const timeoutMs = timeout_ms ?? COMMAND_MS_DEFAULT;
      const tree = reads.tree({ groupId: request.group_id, revision: null, timeoutMs });
      return listSizes({ ...context, tree }, request, { timeoutMs, signal });
    },
    count_copies: ({ group_id, ...rest }, { signal }) =>
      client.read('directory_totals', { group_id, path: '' }, callOptions(rest, signal)),
    preview_fetch: async ({ group_id, path, selection, ...rest }, { signal }) => {
      await folders.active();
      const wanted = selection ?? shownSelection(folders.receiver(group_id)?.record.selection ?? EVERYTHING);
      return await previewFetch(client, { group_id, path, selection: wanted }, callOptions(rest, signal));
    },
  };
}

/**
 * Checks that the path exists locally or in the group.
 * @throws MtError NO_SUCH_FILE; INVALID_ARGUMENT for a path inside a bundle.
 */
function requireEntry({ view, record }: Engine, path: string, waiting: WaitOptions): void {
  if (path === PRIVATE_DIRECTORY) throw ignoredError(path, PRIVATE_DIRECTORY);
  const { local, remote } = view.rows.get(path);
  if (path === '' || local || remote) return;
  for (let above = parentOf(path); above !== ''; above = parentOf(above)) {
    const row = view.rows.get(above);
    if (row.state === 'ignored') throw ignoredError(path, row.marks.rule);
    if (row.remote?.kind === 'bundle') throw insideBundleError(above);
  }
  throw waiting.trackerError() ?? noSuchPath(record.groupId, path);
}

function requireSynced({ view }: Engine, path: string): void {
  const { state, marks } = view.rows.get(path);
  if (path !== '' && state === 'ignored') throw ignoredError(path, marks.rule);
}

function ignoredError(path: string, rule = ''): MtError {
  return new MtError(
    'INVALID_ARGUMENT',
    `${path} is ignored here, by the rule ${rule}`,
    withCommand('See the rules with: ', 'mt ignore'),
  );
}

function insideBundleError(bundle: string): MtError {
  const message = `${bundle} was shared as one item, so a computer has all of it or nothing`;
  return new MtError(
    'INVALID_ARGUMENT',
    message,
    withCommand(`Name ${bundle}, or read a part of it with `, 'mt cat', '.'),
  );
}

function noRoomError({ group_id, paths }: PathsParams, { size, room }: { size: number; room: number }): MtError {
  const subject = paths.length === 1 ? paths[0] || group_id : 'That';
  return new MtError(
    'DISK_FULL',
    `${subject} does not fit: it needs ${formatSize(size)}, and the disk has room for ${formatSize(room)}`,
    withCommand(
      'Pin a part of it, make room with ',
      'mt free',
      `, or read it with mt mount. See the sizes: mt ls ${group_id} /`,
    ),
  );
}
