// A state of rules 1 to 3 as releases 0.1.0 to 0.3.0 have it: their rows, their state hash and their snapshot. The
// product only reads that form. differential.test.ts checks this file against the released program, so other tests may
// rely on it.
import { lockOf } from '../../../cluster/state/access/access.ts';
import { FAILURE_KINDS } from '../../../cluster/state/model/caller-records.ts';
import { ENTRY_KINDS, type Entry } from '../../../cluster/state/model/entry.ts';
import { TABLE } from '../../../cluster/state/model/records.ts';
import type { State } from '../../../cluster/state/model/state.ts';
import { OLD_TABLE, SnapshotImport } from '../../../cluster/state/old-rules/snapshot-import.ts';
import { ContentHash, type Row } from '../../../cluster/state/storage/content-hash.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { emptyState, sha256 } from './world.ts';

const ROWS_PER_CHUNK = 200;

/** The releases leave out a last field that is 0 or false. */
const open = (row: Row, length: number): Row => row.slice(0, row[length] ? length + 1 : length);

function entryRow(entry: Entry): Row {
  const { group, path, revision, kind, id, origin, target, past, stamp } = entry;
  const lock = lockOf(entry);
  const maker = kind === 'file' ? '' : (entry.publisher?.id ?? '');
  if (!lock)
    return [
      OLD_TABLE.entry,
      group.id,
      path,
      revision,
      ENTRY_KINDS.indexOf(kind),
      id,
      origin,
      target,
      maker,
      past,
      stamp.by,
      stamp.at,
    ];
  const terms = [lock.user.id, lock.since, lock.endsAt, lock.automatic];
  return [OLD_TABLE.lockedEntry, group.id, path, revision, id, origin, past, ...terms, stamp.by, stamp.at];
}

function versionRow(file: Entry): Row {
  const { group, name, retired, removed, version, by, publishedAt, retiredAt, began, mtime, hidden } = file;
  const { size, sha1, pieceSize, pieceCount, manifestHash } = file.content;
  const content = [size, sha1, pieceSize, pieceCount, manifestHash];
  const fields = [
    group.id,
    name,
    retired,
    removed,
    version,
    ...content,
    file.publisher!.id,
    by,
    publishedAt,
    retiredAt,
  ];
  if (began > 0 || hidden)
    return [OLD_TABLE.treeVersion, ...fields, began, mtime !== null, mtime ?? 0, file.executable, hidden];
  if (version > 1 || retired > 0) return open([OLD_TABLE.version, ...fields], fields.length);
  return [OLD_TABLE.file, group.id, name, ...content, file.publisher!.id, publishedAt];
}

/** Each row as it is stored, and as it is hashed; null if it is not. */
function* rowsOf(state: State): Generator<readonly [Row, Row | null]> {
  const same = (rows: Iterable<Row>) => Array.from(rows, (row) => [row, row] as const);
  const groups = state.groupsInOrder.items();
  const trees = groups.flatMap(({ tree }) => tree ?? []);
  const entries = state.entries.select(null, 'true');
  const files = entries.filter(({ kind }) => kind === 'file');
  const daemons = [...state.users.values()].flatMap((user) => user.daemons.items());
  const clients = [...state.clientsByUse.values()];
  yield* same([...state.users.values()].map((user) => open(user.row(), 9)));
  yield* same(groups.map((group) => open(group.row(), 5)));
  yield* same(trees.flatMap((tree) => [tree.row(), ...tree.snapshots.map((snapshot) => snapshot.row())]));
  yield* same(entries.filter(({ retired, group }) => retired === 0 && group.tree).map(entryRow));
  yield* same(
    state.spans.table.select(null, 'true').map((span) => {
      const { group, prefix } = state.directories.get(span.dir);
      const held = [
        ENTRY_KINDS[span.kind]!,
        span.id,
        span.hash || span.target,
        span.size,
        span.mtime > 0,
        Math.max(0, span.mtime - 1),
        span.executable,
      ];
      const end = [span.ended, span.end_author, span.end_at, span.exact_until, span.exact_until_at];
      return [OLD_TABLE.span, group.id, prefix + span.name, span.revision, span.author, span.at, ...held, ...end];
    }),
  );
  yield* same(
    groups.flatMap(({ members, requests }) => [...members.items(), ...requests.items()].map((one) => one.row())),
  );
  yield* same(files.map(versionRow));
  const numbers = new Map<string, number>();
  for (const { group, name, retired, sharers } of files) {
    const shares = sharers.values().map(({ daemon, complete }) => [daemon.user.id, daemon.fingerprint, complete]);
    const place = retired > 0 ? [OLD_TABLE.versionShare, group.id, name, retired] : [OLD_TABLE.share, group.id, name];
    if (state.version < 3) yield* same(shares.map((share) => [...place, ...share]));
    if (state.version < 3 || shares.length === 0) continue;
    const key = shares.join();
    if (!numbers.has(key)) {
      for (const share of shares) yield [[OLD_TABLE.sharer, numbers.size, ...share], null];
      numbers.set(key, numbers.size);
    }
    const hash = new ContentHash();
    for (const share of shares) hash.add(share);
    const named = [OLD_TABLE.sharers, group.id, name, retired];
    yield [
      [...named, numbers.get(key)!],
      [...named, hash.a >>> 0, hash.b >>> 0],
    ];
  }
  yield* same(
    state.events.table
      .select(null, 'true ORDER BY rowid')
      .map(({ tree, log_index, position, at, type, user, file, version, hidden }) =>
        open(
          [
            OLD_TABLE.event,
            state.groupsByNumber.get(tree)!.id,
            log_index,
            position,
            at,
            type,
            user,
            file,
            version,
            hidden,
          ],
          9,
        ),
      ),
  );
  const records = [
    ...state.sessions.values(),
    ...clients,
    ...FAILURE_KINDS.flatMap((kind) => [...state.failuresByTime[kind].values()]),
    ...daemons.flatMap(({ device }) => device ?? []),
    ...state.invitations.values(),
    ...state.keepers.items(),
    ...trees.flatMap(({ rules }) => rules),
  ];
  yield* same(records.map((record) => record.row()));
  for (const reply of clients.flatMap(({ replies }) => [...replies.values()])) {
    const isRefusal = reply.json.includes('"outcome":"refused"');
    const withoutMessages = reply.json.replaceAll(/,"message":"(?:[^"\\]|\\.)*"/g, '');
    yield [reply.row(), isRefusal ? [TABLE.reply, reply.client.id, reply.seq, withoutMessages] : reply.hashedRow()];
  }
  if (state.ownPolicy) yield* same([open(state.ownPolicy.row(), 3)]);
  yield* same(state.folders.items().map((folder) => folder.row().slice(0, 11)));
}

export function hashedRowsOf(state: State): Row[] {
  return Array.from(rowsOf(state), ([, hashed]) => hashed).filter((row) => row !== null);
}

function contentHashOf(rows: readonly Row[]): ContentHash {
  const hash = new ContentHash();
  for (const row of rows) hash.add(row);
  return hash;
}

/** `state_hash` of the released `mt-trackerd replay --json`. */
export function releasedHashOf(state: State): string {
  const { index, now, elapsed, version, limits } = state;
  const { a, b } = contentHashOf(hashedRowsOf(state));
  const parts = [
    'mini-torrent state',
    index,
    now,
    version,
    limits.groupsPerUser,
    limits.filesPerUser,
    a >>> 0,
    b >>> 0,
  ];
  return Buffer.from(sha256(encodeCbor(version < 2 ? parts : [...parts, elapsed]))).toString('hex');
}

export function releasedSnapshotOf(state: State): Uint8Array[] {
  const { index, now, elapsed, version, limits } = state;
  const rows = Array.from(rowsOf(state));
  // Release 0.1.0 hashes the sentences of errors too.
  const { a, b } = contentHashOf(rows.flatMap(([row, hashed]) => (hashed ? [version < 2 ? row : hashed] : [])));
  const head = [index, now, version, limits.groupsPerUser, limits.filesPerUser, a, b, rows.length];
  const documents: unknown[] = [version < 2 ? ['head', 1, ...head] : ['head', 2, ...head, elapsed]];
  for (let at = 0; at < rows.length; at += ROWS_PER_CHUNK)
    documents.push(['rows', rows.slice(at, at + ROWS_PER_CHUNK).map(([row]) => row)]);
  const chunks = documents.map((document) => new Uint8Array(encodeCbor(document)));
  const digest = chunks.reduce(
    (sum: Uint8Array, chunk) => sha256(Buffer.concat([sum, sha256(chunk)])),
    new Uint8Array(0),
  );
  return [...chunks, new Uint8Array(encodeCbor(['end', digest]))];
}

export function converted(chunks: readonly Uint8Array[], state = emptyState()): State {
  const reader = new SnapshotImport(state, sha256);
  for (const chunk of chunks) reader.push(chunk, () => null);
  reader.finish();
  return state;
}
