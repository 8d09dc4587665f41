// Applies a move that commit-plan.ts has accepted: entries keep their ids, and files their versions.
import { fileNameOfPath } from '../../codec/group-path.ts';
import { fromHex } from './bytes.ts';
import { hasFolder } from './folders.ts';
import { MOVE_EVENTS_MAX } from './limits.ts';
import { mergePast, NO_CONTENT } from './past-contents.ts';
import type { File, User } from './records.ts';
import { renameFile } from './retired.ts';
import type { Transaction } from './transaction.ts';
import { below, fileOf, makeParents, recordAt, removeEntry, setEntry } from './tree.ts';
import type { Entry } from './tree-records.ts';
import { isHiddenName, placeOf, versionsOf } from './versions.ts';

export function move(tx: Transaction, root: Entry, to: string, user: User): void {
  const { state } = tx;
  const { tree } = root;
  const entries = root.kind === 'directory' ? [root, ...below(tree.entries, root.path)] : [root];
  const isTold = entries.length <= MOVE_EVENTS_MAX;
  makeParents(state, tree, to, { maker: user, origin: state.index });
  // Descendants first, so that no file is left with any and turns into a directory.
  for (const entry of entries.reverse()) {
    const path = to + entry.path.slice(root.path.length);
    const file = entry.kind === 'file' ? fileOf(entry) : null;
    const tombstone = recordAt(tree, path);
    setEntry(state, tree, path, tombstone, { ...entry, past: mergePast(tombstone?.past ?? '', entry.past) });
    removeEntry(state, entry, file?.content.manifestHash ?? NO_CONTENT);
    if (file === null) continue;
    const from = placeOf(file);
    rename(tx, file, fileNameOfPath(path));
    if (!isTold) continue;
    // Older daemons know no moves.
    const { version, content } = file;
    const manifest_hash = fromHex(content.manifestHash);
    tx.emit({ type: 'file_removed', ...from, reason: 'moved', manifest_hash, version });
    tx.emit({ type: 'file_added', ...placeOf(file), user_id: user.id, size: content.size, manifest_hash, version });
  }
  if (isTold) return;
  const about = (path: string) => {
    const name = fileNameOfPath(path);
    return {
      ...placeOf({ group: tree.group, name, hidden: isHiddenName(name) }),
      user_id: user.id,
      entries: entries.length,
    };
  };
  tx.emit({ type: 'directory_removed', ...about(root.path) });
  tx.emit({ type: 'directory_added', ...about(to) });
}

/** Only complete shares of daemons with a folder follow: the others know the file by its old name alone. */
function rename({ state }: Transaction, file: File, name: string): void {
  const { group } = file;
  const hidden = isHiddenName(name);
  for (const version of [...versionsOf(state, group, file.name).earlier, file]) {
    for (const { daemon, complete } of version.sharers.values()) {
      if (!complete || !hasFolder(daemon, group)) state.removeShare(version, daemon);
    }
    renameFile(state, version, name, hidden);
  }
}
