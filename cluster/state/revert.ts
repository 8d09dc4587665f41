// The command `revert` (codec/rewind-rpc.ts): one batch of a rewind. Each path becomes steps of a commit, which pass the same checks.
import { fileNameOfPath } from '../../codec/group-path.ts';
import type { Revert } from '../../codec/rewind-rpc.ts';
import { fromHex } from './bytes.ts';
import { applyStep } from './commit.ts';
import type { LoggedStep } from './commit-payload.ts';
import { refusalsOf } from './commit-plan.ts';
import { memberOf, tellVersion } from './files.ts';
import { requireTreeRules } from './guards.ts';
import { inheritFrom, inheritHolders } from './holding.ts';
import { makeMetadataRoom } from './metadata-room.ts';
import { type Daemon, File, type Group, type User } from './records.ts';
import { recordsAt, requireKnown, sourceOf, stateAt } from './timeline-queries.ts';
import type { PathState } from './timeline-records.ts';
import type { Rules, Transaction } from './transaction.ts';
import { entryOf, touchEntry } from './tree.ts';
import { addVersion, isHiddenName, makeRoom, mayEdit, succeed, versionsOf } from './versions.ts';

export const revertRules = {
  revert(tx, { group_id, reverts }) {
    requireTreeRules(tx.state, 'A rewind');
    const { daemon, group } = memberOf(tx, group_id);
    for (const { revision } of reverts) requireKnown(group, revision);
    const publishers = new Set<User>([daemon.user]);
    const refused: { index: number; reason: string }[] = [];
    for (const [index, revert] of reverts.entries()) {
      const reason = group.tree === null ? 'stale' : revertPath(tx, { group, daemon, publishers }, revert);
      if (reason !== null) refused.push({ index, reason });
    }
    for (const publisher of publishers) makeMetadataRoom(tx.state, publisher);
    const author = { user_id: daemon.user.id, fingerprint: daemon.fingerprint };
    tx.emit({ type: 'committed', group_id, ...author, steps: reverts.length - refused.length, reported: false });
    return { refused };
  },
} satisfies Partial<Rules>;

interface Context {
  readonly group: Group;
  readonly daemon: Daemon;
  /** Collects the users whose metadata may have grown. */
  readonly publishers: Set<User>;
}

/** @returns the reason if it is refused; then nothing has changed. */
function revertPath(tx: Transaction, context: Context, { path, expect, revision, from }: Revert): string | null {
  const { group, daemon, publishers } = context;
  const records = recordsAt(group.tree!, path);
  const goal = stateAt(records, revision);
  // A file that moved back has made its parents already.
  if (goal?.kind === 'directory' && records.entry?.kind === 'directory') return null;
  if ((records.entry?.revision ?? 0) !== expect) return 'stale';
  // A rewind moves files one by one. A directory would escape the limit on what one command moves.
  if (from && group.tree!.entries.get(from.path)?.kind === 'directory') return 'stale';
  const present = group.files.get(fileNameOfPath(from?.path ?? path));
  const isSameContent = goal?.kind === 'file' && present?.content.manifestHash === goal.content;
  const source = isSameContent ? present : goal?.kind === 'file' ? sourceOf(group, goal, true) : null;
  if (source === undefined) return 'unavailable';
  if (source !== null && records.entry?.kind !== 'file' && !mayEdit(source, daemon.user)) return 'forbidden';

  const write = (expected: number): LoggedStep => stepTo(goal, source, { path, expect: expected });
  const isDirectoryInTheWay = records.entry?.kind === 'directory' && goal !== null && goal.kind !== 'directory';
  const inPlace = isDirectoryInTheWay ? [{ op: 'remove', path, expect } as const, write(0)] : [write(expect)];
  const check = (steps: LoggedStep[]) =>
    refusalsOf(tx.state, group, { daemon, shareLimit: Number.MAX_SAFE_INTEGER }, steps)[0]?.reason;
  let steps: LoggedStep[] = from ? [{ op: 'move', ...from, to: path }, write(from.expect)] : inPlace;
  let reason = check(steps);
  if (from && reason === 'unmovable') {
    steps = [...inPlace, { op: 'remove', ...from }];
    reason = check(steps);
  }
  if (reason !== undefined) return reason;
  for (const step of steps) {
    if (step.op === 'put') publishers.add(restore(tx, context, goal!, source!));
    else applyStep(tx, group, daemon, step, publishers);
  }
  return null;
}

function stepTo(goal: PathState | null, source: File | null, at: { path: string; expect: number }): LoggedStep {
  if (goal === null) return { op: 'remove', ...at };
  if (goal.kind === 'link') return { op: 'link', ...at, target: goal.content };
  if (source === null) return { op: 'mkdir', ...at };
  const { size, sha1, pieceSize: piece_size, pieceCount: piece_count, manifestHash } = source.content;
  const content = { manifest_hash: fromHex(manifestHash), sha1: fromHex(sha1), size, piece_size, piece_count };
  return { op: 'put', ...at, ...content, mtime_ms: goal.mtime ?? 0, executable: goal.executable };
}

/** Unlike a commit's `put`, it does not make the caller a holder, and a deleted file returns to its publisher, whom it returns. */
function restore(tx: Transaction, { group, daemon, publishers }: Context, goal: PathState, source: File): User {
  const { state } = tx;
  const { path, mtime, executable } = goal;
  const name = fileNameOfPath(path);
  const listed = group.files.get(name);
  if (listed?.content.manifestHash === goal.content) {
    const mtime_ms = mtime ?? listed.mtime;
    const isChanged = mtime_ms !== null && (mtime_ms !== listed.mtime || executable !== listed.executable);
    if (isChanged) applyStep(tx, group, daemon, { op: 'touch', path, expect: 0, mtime_ms, executable }, publishers);
    return listed.publisher;
  }
  const { publisher } = listed ?? source;
  const attributes = { mtime, executable, hidden: listed?.hidden ?? isHiddenName(name) };
  const before = listed ?? versionsOf(state, group, name).removed.at(-1);
  const file = before
    ? succeed(tx, before, source.content, daemon.user, publisher, attributes)
    : new File(group, name, source.content, daemon.user, tx.now, { version: 1, publisher });
  if (!before) addVersion(state, file, attributes);
  // It is the deleted file itself, so all versions of the name are its own.
  if (!listed && source.name === name) touchEntry(state, entryOf(file)!, { origin: 1 });
  tellVersion(tx, 'file_restored', file, daemon);
  inheritFrom(tx, file, source);
  inheritHolders(tx, file);
  makeRoom(state, file);
  return publisher;
}
