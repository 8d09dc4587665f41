// How a row of the three trees is stored. A synced row stores its local and remote entries once, in the base.
import { parentOf } from '../../../codec/group-path.ts';
import { originalOf } from '../core/conflict-name.ts';
import {
  type Base,
  hasContent,
  isIdentical,
  isSame,
  type Local,
  type Marks,
  type Problem,
  type Remote,
  type Row,
  type RowState,
} from '../core/entries.ts';

export const READ_COLUMNS = 'parent, name, state, base, local, remote, marks, problem';
export const DERIVED_COLUMNS = 'inode, base_id, held, size, behind, conflict';
export type Stored = [string, string, RowState, ...(string | null)[]];

const AS_IN_BASE = '=';
/** In these states a local change has not been judged yet. Releasing its old content could make the trackers revert the file. */
const UNDECIDED: ReadonlySet<RowState> = new Set(['dirty', 'removing', 'publishing', 'unsettled', 'waiting', 'moving']);
const INACTIVE: ReadonlySet<RowState> = new Set(['synced', 'ignored', 'unselected', 'lingering']);

type LocalTuple = [Local['kind'], string, string, number, string, string, number, string];
type RemoteTuple = [Remote['kind'], string, number, number, number, number, number, number | null, number, string];

export function packLocal(l: Local): LocalTuple {
  return [l.kind, l.content, l.inode, l.size, l.mtime, l.ctime, Number(l.executable), l.note];
}

export function unpackLocal([kind, content, inode, size, mtime, ctime, executable, note]: LocalTuple): Local {
  return { kind, content, inode, size, mtime, ctime, executable: executable === 1, note };
}

function packRemote(r: Remote): RemoteTuple {
  return [
    r.kind,
    r.content,
    r.revision,
    r.id,
    r.began,
    r.version,
    r.size,
    r.mtimeMs,
    Number(r.executable),
    r.publisher,
  ];
}

function unpackRemote(tuple: RemoteTuple): Remote {
  const [kind, content, revision, id, began, version, size, mtimeMs, executable, publisher] = tuple;
  return { kind, content, revision, id, began, version, size, mtimeMs, executable: executable === 1, publisher };
}

export function keyOf(path: string): [parent: string, name: string] {
  return [parentOf(path), path.slice(path.lastIndexOf('/') + 1)];
}

export function decodeRow([parent, name, state, baseText, local, remote, marks, problem]: Stored): Row {
  let base: Base | null = null;
  if (baseText) {
    const pair = JSON.parse(baseText) as [LocalTuple, RemoteTuple];
    base = { local: unpackLocal(pair[0]), remote: unpackRemote(pair[1]) };
  }
  return {
    path: parent === '' ? name : `${parent}/${name}`,
    base,
    local: local === AS_IN_BASE ? base!.local : local ? unpackLocal(JSON.parse(local)) : null,
    remote: remote === AS_IN_BASE ? base!.remote : remote ? unpackRemote(JSON.parse(remote)) : null,
    state,
    problem: problem ? (JSON.parse(problem) as Problem) : null,
    marks: marks ? (JSON.parse(marks) as Marks) : {},
  };
}

/** The values of READ_COLUMNS and DERIVED_COLUMNS. */
export function encodeRow(row: Row): (string | number | null)[] {
  const { base, local, remote } = row;
  const marks = JSON.stringify(row.marks);
  const held = heldBy(row);
  const inode = (base?.local ?? local)?.inode;
  return [
    ...keyOf(row.path),
    row.state,
    base && JSON.stringify([packLocal(base.local), packRemote(base.remote)]),
    local && (base && isIdentical(base.local, local) ? AS_IN_BASE : JSON.stringify(packLocal(local))),
    remote && (base && isIdentical(base.remote, remote) ? AS_IN_BASE : JSON.stringify(packRemote(remote))),
    marks === '{}' ? null : marks,
    row.problem && JSON.stringify(row.problem),
    inode ? inodeKey(inode) : null,
    base?.remote.id || null,
    held === null ? null : contentKey(held),
    hasContent(remote) ? remote!.size : null,
    Number(isBehind(row)),
    local && row.state !== 'ignored' && originalOf(row.path, remote?.publisher) !== null ? 1 : null,
  ];
}

/** Whether the disk lacks the group's state of this path. */
export function isBehind({ base, local, remote, state }: Row): boolean {
  return !INACTIVE.has(state) && (!isSame(remote, base?.remote) || (remote !== null && local === null));
}

/** The content for which the trackers should count this row as a copy. */
export function heldBy({ base, local, state, problem, marks }: Row): string | null {
  if (!base || marks.stopped || !hasContent(base.local)) return null;
  // A row that is being retried was judged before.
  const isUndecided = UNDECIDED.has(state) && problem === null;
  return isSame(local, base.local) || isUndecided ? base.local.content : null;
}

/** Index keys are shortened, so a match is compared in full. */
export function contentKey(hash: string): number {
  return Number.parseInt(hash.slice(0, 12), 16);
}

export function inodeKey(inode: string): number {
  return Number(inode.slice(-15));
}
