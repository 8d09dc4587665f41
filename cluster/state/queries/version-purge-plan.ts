// Which earlier versions of a file a purge takes while the file stays, and why it may be refused. It changes nothing:
// the command (rules/groups/version-purge.ts) and its preview both begin here.

import { MtError, withCommand } from '../../../codec/errors.ts';
import { parentOf } from '../../../codec/group-path.ts';
import type { EarlierVersion } from '../../../codec/tracker/version-purge-rpc.ts';
import { requireOwner } from '../access/guards.ts';
import { hasLost, lostPrefixesOf, NO_CONTENT, pastPrefixesOf, pastPrefixOf } from '../base/past-contents.ts';
import { ENTRY_KINDS, type File } from '../model/entry.ts';
import type { Group, User } from '../model/records.ts';
import type { Span } from '../model/spans.ts';
import type { State } from '../model/state.ts';
import { snapshotWith } from '../tree/confirmers.ts';
import { hasEndedAt, requireRoomForPurges } from './purge-plan.ts';

/** An earlier version at the file's place, and whether it stays. */
export interface JudgedVersion extends Pick<EarlierVersion, 'stays_for' | 'snapshot'> {
  readonly file: File;
}

export interface VersionPurgePlan {
  readonly current: File;
  /** Oldest first. They include the versions of deleted files that had this name. */
  readonly earlier: readonly JudgedVersion[];
  readonly purged: readonly File[];
  /** The oldest version that `keep` covers, or the current one. Null if there are fewer, so nothing goes. */
  readonly oldestKept: File | null;
  /** The spans with purged contents, under all names that the file has had. The trackers may list no such version. */
  readonly spans: readonly Span[];
  /** The purged contents of which only a hash prefix is left. */
  readonly prefixes: readonly string[];
}

/** Plans a purge of earlier versions. @throws MtError NOT_OWNER, NO_SUCH_FILE, INVALID_ARGUMENT, NEEDS_ATTENTION */
export function planVersionPurge(
  state: State,
  group: Group,
  user: User,
  { path, keep }: { readonly path: string; readonly keep: number },
): VersionPurgePlan {
  requireOwner(group, user);
  const current = requireListedFile(state, group, path);
  const versions = state.entries.versions(current);
  requireNoFallback(current, versions.at(-1));
  requireRoomForPurges(state, group);

  const kept = [...versions.slice(Math.max(0, versions.length - keep)), current];
  const keptHashes = new Set(kept.map(({ content }) => content.manifestHash));
  const reasonFor = (hash: string): Omit<JudgedVersion, 'file'> => {
    if (keptHashes.has(hash)) return { stays_for: 'same_content', snapshot: null };
    const snapshot = snapshotKeeping(state, group, hash);
    return { stays_for: snapshot === null ? null : 'snapshot', snapshot };
  };
  const earlier = versions.map(
    (file): JudgedVersion =>
      kept.includes(file)
        ? { file, stays_for: 'keep', snapshot: null }
        : { file, ...reasonFor(file.content.manifestHash) },
  );
  const purged = earlier.flatMap(({ file, stays_for }) => (stays_for === null ? file : []));
  if (keep > versions.length) return { current, earlier, purged, oldestKept: null, spans: [], prefixes: [] };

  const here = state.spans.at(current).filter(({ kind }) => ENTRY_KINDS[kind] === 'file');
  // A file that has moved away from this name has taken its versions along.
  const deletedIds = [...new Set(here.map(({ id }) => id))].filter((id) => hasEndedAt(state, current, id));
  const own = [current.id, ...deletedIds].flatMap((id) => state.spans.allOfEntry(group, id));
  const spans = own.filter(({ hash }) => hash !== '' && reasonFor(hash).stays_for === null);

  const knownHashes = [...keptHashes, ...versions.map(({ content }) => content.manifestHash)];
  const known = new Set([
    NO_CONTENT,
    ...[...knownHashes, ...[...here, ...own].map(({ hash }) => hash)].map(pastPrefixOf),
  ]);
  const prefixes = pastPrefixesOf(current.past).filter((prefix) => !known.has(prefix));
  return { current, earlier, purged, oldestKept: kept[0]!, spans, prefixes };
}

function requireListedFile(state: State, group: Group, path: string): File {
  const entry = state.entries.at(group, path);
  if (entry?.kind === 'file') return entry as File;
  if (entry !== undefined) {
    const kind = entry.kind === 'link' ? 'a symlink' : 'a directory';
    throw new MtError(
      'INVALID_ARGUMENT',
      `"${path}" is ${kind}, and only a file has earlier versions`,
      'Name one file.',
    );
  }

  for (let above = parentOf(path); above !== ''; above = parentOf(above)) {
    if (state.entries.at(group, above)?.kind !== 'file') continue;
    throw new MtError(
      'NO_SUCH_FILE',
      `"${path}" has no versions of its own, because "${above}" is shared as one item`,
      `Purge the earlier versions of "${above}".`,
    );
  }
  throw new MtError(
    'NO_SUCH_FILE',
    `${group.id} has no file "${path}"`,
    withCommand('To purge a removed file, leave out ', '--earlier-versions', '.'),
  );
}

/** Throws if the file stands in for a lost version, which a returning computer would publish again. */
function requireNoFallback({ fallbackTo, past, path, version }: File, previous: File | undefined): void {
  if (fallbackTo === 0 || lostPrefixesOf(past).length === 0) return;
  // Its predecessor was withdrawn on purpose.
  if (previous?.version === version - 1 && !hasLost(past, previous.content.manifestHash)) return;
  throw new MtError(
    'NEEDS_ATTENTION',
    `Nothing was purged. The current version of "${path}" only stands in for a newer one that was lost`,
    'Wait until a computer brings that version back. To give it up, save a new version of the file.',
  );
}

/** Returns the name of a snapshot that has the content, or null. @throws MtError NEEDS_ATTENTION */
function snapshotKeeping(state: State, group: Group, hash: string): string | null {
  const snapshot = snapshotWith(state, group, hash);
  if (snapshot !== undefined || !state.spans.isPinned(group, hash)) return snapshot?.name ?? null;
  // Daemons would keep a pinned content, and not check it again.
  throw new MtError(
    'NEEDS_ATTENTION',
    'Nothing was purged, because a snapshot is still being removed',
    'Try again in a minute.',
  );
}
