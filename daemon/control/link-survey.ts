// Reads what a link shows, for the answer that its maker gets, and has this computer's folder keep the files of a fixed link.

import type { FileTree, ListCursor } from '../../codec/content/file-tree.ts';
import type { Disclosure } from '../../codec/control/link-control.ts';
import { isMtError } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import type { Version } from '../../codec/http/version-address.ts';
import { LINK_KEPT_BYTES_MAX } from '../../codec/limits.ts';
import type { LinkedFile } from '../../codec/tracker/link-api.ts';
import { IgnoreRules } from '../folder/rules/ignore.ts';
import { hexOf } from '../system/hex.ts';
import { type CallSettings, COMMAND_MS_DEFAULT } from '../trackers/client.ts';
import type { ControlContext } from './context.ts';

/** A list of paths in the answer ends after this many characters, so that the answer fits a frame. */
const NAMED_LENGTH_MAX = 50_000;

/** A gateway has only the client. */
export type LinkParts = Pick<ControlContext, 'client'> & Partial<Pick<ControlContext, 'folders' | 'reads'>>;

interface Surveyed {
  readonly group_id: string;
  readonly link_id: string;
  readonly path: string;
  readonly isFixed: boolean;
}

/** @throws MtError; PROTOCOL_VERSION from trackers of 0.4.0. */
export async function surveyLink(parts: LinkParts, link: Surveyed, wait: CallSettings) {
  const { client, folders } = parts;
  const { group_id, link_id } = link;
  const read = (from: string | null) => client.read('list_linked_files', { group_id, link_id, from }, wait);
  const first = await read(null);
  const isHidden = await hiddenTest(parts, link, wait);
  const engine = link.isFixed ? folders?.receiver(group_id)?.engine : undefined;
  const [hidden, unkept] = [new NamedPaths(), new NamedPaths()];
  const keeping = engine?.keepForLink(link_id, LINK_KEPT_BYTES_MAX);
  let [files, size] = [0, 0];
  for (let page = first; ; page = await read(page.next)) {
    const wanting = link.isFixed ? page.files.filter(({ held }) => held !== 'kept') : [];
    const kept = await keeping?.keep(wanting.map(({ hash }) => hexOf(hash)));
    for (const { path, hash } of wanting) if (!kept?.has(hexOf(hash))) unkept.add(path);
    for (const file of page.files) {
      for (const member of await membersOf(parts, { groupId: group_id, revision: page.revision }, file, wait)) {
        files++;
        size += member.size;
        if (isHidden(member.path)) hidden.add(member.path);
      }
    }
    if (page.next === null) break;
  }
  const disclosure: Disclosure = {
    ...{ files, size, hidden: hidden.paths, hidden_count: hidden.count },
    ...{ unkept: unkept.paths, unkept_count: unkept.count },
  };
  const file = first.entry?.is_directory === false ? first.files[0] : undefined;
  const version: Version = file ? { hash: hexOf(file.hash) } : { revision: first.revision };
  return { entry: first.entry, disclosure, version };
}

class NamedPaths {
  readonly paths: string[] = [];
  count = 0;
  #length = 0;

  add(path: string): void {
    this.count++;
    this.#length += path.length + 4;
    if (this.#length <= NAMED_LENGTH_MAX) this.paths.push(path);
  }
}

/** Whether a file manager or a folder would not show the path. The names above the link's own do not count, since visitors see none. */
async function hiddenTest({ client, folders }: LinkParts, link: Surveyed, wait: CallSettings) {
  const { group_id } = link;
  const { settings } = await client.read('changes', { group_id, since: Number.MAX_SAFE_INTEGER, after: null }, wait);
  const sources = {
    mode: 'two-way',
    isTeam: true,
    group: settings!.rules,
    local: [],
    nested: [],
    isDeep: true,
  } as const;
  const folder = folders?.receiver(group_id);
  const rules = folder?.record.mode === 'two-way' ? folder.view.rules() : new IgnoreRules(sources);
  const start = parentOf(link.path).length;
  return (path: string): boolean => /(^|\/)\./.test(path.slice(start)) || rules.ignoredBy(path, false) !== null;
}

/** Only its holders know the files of a bundle. While none can be asked, it counts as one file. */
async function membersOf(
  { reads }: LinkParts,
  at: { groupId: string; revision: number },
  file: LinkedFile,
  { timeoutMs = COMMAND_MS_DEFAULT, signal = new AbortController().signal }: CallSettings,
): Promise<readonly Pick<LinkedFile, 'path' | 'size'>[]> {
  if (!file.is_bundle || !reads) return [file];
  try {
    const members: Pick<LinkedFile, 'path' | 'size'>[] = [];
    for await (const member of filesBelow(reads.tree({ ...at, timeoutMs }), file.path, signal)) members.push(member);
    return members;
  } catch (error) {
    if (isMtError(error) && !signal.aborted) return [file];
    throw error;
  }
}

async function* filesBelow(
  tree: FileTree,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<Pick<LinkedFile, 'path' | 'size'>> {
  let cursor: ListCursor | null = null;
  do {
    const page = await tree.list(path, cursor, signal);
    for (const node of page.nodes) {
      if (node.kind === 'file') yield node;
      else yield* filesBelow(tree, node.path, signal);
    }
    cursor = page.next;
  } while (cursor !== null);
}
