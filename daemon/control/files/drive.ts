// Control methods for the drive (codec/control/drive-api.ts).
import { randomUUID } from 'node:crypto';
import type { ExactNode } from '../../../codec/content/file-tree.ts';
import type { DriveEntry, DriveEvent, driveApi } from '../../../codec/control/drive-api.ts';
import { fileNameOfPath, isInsideSymlink, leafName } from '../../../codec/group-path.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import { fixedRuleOf } from '../../folder/rules/ignore.ts';
import type { Receiver, Wanted } from '../../network/flow/folder-ports.ts';
import { COMMAND_MS_DEFAULT, type TrackerClient } from '../../network/trackers/client.ts';
import { versionParamsOf } from '../../network/trackers/tracker-port.ts';
import { type ReadOptions, versionRefOf } from '../../transfers/reader/ports.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';

/** Beyond this many changed paths, listing the directories again is cheaper than reading the feed. */
const CHANGED_PATHS_MAX = 2_000;

type DriveContext = Pick<ControlContext, 'client' | 'copies' | 'reads' | 'dataPlane'>;
type SmallFile = Wanted & { readonly index: number };

export function driveHandlers(context: DriveContext): ControlHandlers<keyof typeof driveApi> {
  const { client, copies, reads, dataPlane } = context;
  return {
    watch_drive: async (params, { signal, emit }) => {
      const { group_id, is_read_only: isReadOnly = false, timeout_ms: timeoutMs = COMMAND_MS_DEFAULT } = params;
      await reads.untilOutdated({ groupId: group_id, isReadOnly }, signal, (current) => {
        if (group_id !== null) return followChanges(client, group_id, { signal: current, timeoutMs }, emit);
        emit({ revision: 0, paths: null });
        return new Promise(() => {});
      });
      return {};
    },

    list_drive: async ({ group_id, path, revision, cursor, timeout_ms = COMMAND_MS_DEFAULT }, { signal }) => {
      const tree = reads.tree({ groupId: group_id, revision, timeoutMs: timeout_ms });
      // A member's `.git` could make git run a program of that member's choice, and a symlink could lead anywhere.
      const hidden = new Set<string>();
      const { nodes, next } = await tree.listExactly(path, cursor, signal, (row) => {
        const leadsOutside = row.kind === 'link' && !isInsideSymlink(row.path, row.target!);
        if (leadsOutside || fixedRuleOf(row.path) !== null) hidden.add(row.path);
      });
      return { entries: nodes.flatMap((node) => (hidden.has(node.path) ? [] : entryOf(node, revision))), next };
    },

    is_only_source: async ({ group_id, file_name, hash, path, ...rest }, { signal }) => {
      const content = versionRefOf({ groupId: group_id, fileName: file_name, hash });
      if (!(await copies.isOnlyAt(content, path))) return { is_only_source: false };
      const { peers } = await client.read('locate_file', versionParamsOf(content), callOptions(rest, signal));
      return { is_only_source: !peers.some(({ complete }) => complete) };
    },

    read_bytes: async ({ group_id, file_name, hash, first, length, local_only, timeout_ms }, { signal }) => {
      const ref = { groupId: group_id, fileName: file_name, hash };
      const wait = { signal, timeoutMs: timeout_ms ?? COMMAND_MS_DEFAULT };
      return { bytes: await reads.readBytes(ref, { first, length, isLocalOnly: local_only }, wait) };
    },

    read_small_files: async ({ group_id, files }, { signal }) => {
      const contents = files.map((): Buffer<ArrayBuffer> | null => null);
      const wanted = files.map(({ file_name, hash, size }, index): SmallFile => {
        return { fileName: file_name, hash, sizeBytes: size, basis: null, isBundle: false, index };
      });
      const receiver: Receiver<SmallFile> = {
        write: ({ index }, bytes) => {
          contents[index] = Buffer.from(bytes);
        },
        finish: async () => {},
      };
      // Until its signal aborts, a batch is announced to peers as a source.
      const done = new AbortController();
      const order = { groupId: group_id, priority: 'interactive', lane: randomUUID(), receiver } as const;
      await dataPlane.fetches
        .request(wanted, { ...order, signal: AbortSignal.any([signal, done.signal]) })
        .finally(() => done.abort());
      return { contents };
    },
  };
}

function entryOf(node: ExactNode, revision: number): DriveEntry {
  const { path, changed_at } = node;
  const name = leafName(path);
  if (node.kind === 'directory') return { name, changed_at, size: 0, kind: 'directory' };
  if (node.kind === 'link') {
    return { name, changed_at, size: Buffer.byteLength(node.target), kind: 'link', target: node.target };
  }
  const { size, executable, hash, offset, thinned, file_name } = node;
  const source = file_name === fileNameOfPath(path) ? null : file_name;
  return { name, changed_at, size, kind: 'file', executable, hash, offset, thinned, source, revision };
}

/** Emits a group's revision, and then its changes. It returns if they cannot be continued. */
async function followChanges(
  client: TrackerClient,
  group_id: string,
  wait: ReadOptions,
  emit: (event: DriveEvent) => boolean,
): Promise<void> {
  const { revision } = await client.read('find_entry', { group_id, path: '', revision: null }, wait);
  let newest = revision;
  let woken = Promise.withResolvers<void>();
  const onEvent = (event: { revision: number }): void => {
    newest = Math.max(newest, event.revision);
    woken.resolve();
  };
  const refused = new AbortController();
  client.watch('watch_tree', { group_id }, onEvent, wait.signal).catch((error: unknown) => refused.abort(error));
  const watching = AbortSignal.any([wait.signal, refused.signal]);

  for (let event: DriveEvent = { revision, paths: null }; emit(event);) {
    while (newest <= event.revision) {
      await unlessAborted(woken.promise, watching);
      woken = Promise.withResolvers();
    }
    const announced = newest;
    event = await changesSince(client, { group_id, since: event.revision }, wait);
    // Trackers that were restored from a backup have lost revisions.
    if (event.revision < announced) return;
  }
}

async function changesSince(
  client: TrackerClient,
  request: { group_id: string; since: number },
  wait: ReadOptions,
): Promise<DriveEvent> {
  const paths: string[] = [];
  for (let after: string | null = null; ;) {
    const page = await client.read('changes', { ...request, after }, wait);
    const { revision, horizon } = page;
    paths.push(...page.changes.map(({ path }) => path));
    if (horizon > request.since || paths.length > CHANGED_PATHS_MAX) return { revision, paths: null };
    if (page.next === null) return { revision, paths };
    after = page.next as string;
  }
}
