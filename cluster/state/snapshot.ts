/**
 * The state as a stream of chunks, each one CBOR document of at most 256 KiB:
 *
 *   ['head', format, index, now, version, groups per user, files per user, hash a, hash b, rows in all, elapsed]
 *   ['rows', [row, …]]   …        users, groups, trees, their entries, members, requests, files, shares, retired versions, their shares,
 *                                 events, sessions, clients, replies, failures, devices, invitations, keepers, what operators set,
 *                                 ignore rules, folders, in order
 *   ['end', SHA-256 over the SHA-256 so far and each chunk before this one]
 *
 * It is consistent although commands go on being applied between two chunks: at the start only the list of groups is copied (a few
 * ms for 100,000), a record that is about to change is first asked for its row as it was, and a list for what was in it. Each row
 * is written as it stands, so no second copy of the state exists. Tables have an order that all nodes share: the same state gives the same bytes.
 */
import { encodeCbor } from '../../codec/cbor.ts';
import { invariant } from './bytes.ts';
import { FAILURE_KINDS } from './caller-records.ts';
import type { List, Witness } from './callers.ts';
import type { Row } from './content-hash.ts';
import { SNAPSHOT_CHUNK_BYTES_MAX } from './limits.ts';
import type { Ordered } from './ordered.ts';
import type { File, Group, StateRecord } from './records.ts';
import { RowsChunk } from './rows-chunk.ts';
import { type Shared, storedRows } from './sharer-rows.ts';
import type { State } from './state.ts';
import { TREE_SINCE } from './tree-records.ts';
import type { Sha256, Snapshot } from './types.ts';

/** 1 has no `elapsed`: release 0.1.0 reads it, and so it is what a state under rules 1 is written in. */
export const SNAPSHOT_FORMAT = 2;
/** Some 2,000 rows: written in a millisecond, between two turns of the loop. The largest row, a stored error reply, is a few KiB. */
const ROWS_BYTES_MAX = SNAPSHOT_CHUNK_BYTES_MAX / 4;
const BATCH_RECORDS = 1_024;

/** Starts a snapshot of the state as it is now. One at a time. */
export function takeSnapshot(state: State, sha256: Sha256): Snapshot {
  invariant(state.witness === null, 'one snapshot at a time');
  const earlier = new Map<StateRecord, Row>();
  const lists = new Map<List, readonly StateRecord[]>();
  const shared = new Map<File, Shared>();
  const witness: Witness = {
    changing(record) {
      if (!earlier.has(record)) earlier.set(record, record.row());
    },
    listChanging(list) {
      if (!lists.has(list)) lists.set(list, list.items());
    },
    sharersChanging(file) {
      const { group, name, retired, sharers } = file;
      if (!shared.has(file)) shared.set(file, { group, name, retired, sharers });
    },
  };
  const { index } = state;
  const records = recordsOf(state, lists, shared);
  const head = headOf(state, countRecords(state));
  state.witness = witness;
  state.rowsWritten = 0;
  const close = () => {
    if (state.witness === witness) state.witness = null;
    earlier.clear();
    lists.clear();
    shared.clear();
  };
  const chunks = chunksOf(head, records, earlier, sha256);
  return {
    index,
    next() {
      const { value, done } = chunks.next();
      if (done === true) close();
      return value ?? null;
    },
    close() {
      chunks.return(undefined);
      close();
    },
  };
}

/** Extends the digest of all chunks so far by one more. */
export function extendDigest(digest: Uint8Array, chunk: Uint8Array, sha256: Sha256): Uint8Array {
  const own = sha256(chunk);
  const both = new Uint8Array(digest.length + own.length);
  both.set(digest);
  both.set(own, digest.length);
  return sha256(both);
}

function headOf(state: State, rowCount: number): unknown[] {
  const { index, now, elapsed, version, limits, hash } = state;
  const { groupsPerUser, filesPerUser } = limits;
  const parts = [index, now, version, groupsPerUser, filesPerUser, hash.a, hash.b, rowCount];
  return version < 2 ? ['head', 1, ...parts] : ['head', SNAPSHOT_FORMAT, ...parts, elapsed];
}

function* chunksOf(
  head: unknown[],
  records: Iterable<readonly StateRecord[]>,
  earlier: Map<StateRecord, Row>,
  sha256: Sha256,
): Generator<Uint8Array, undefined, void> {
  let digest: Uint8Array = new Uint8Array(0);
  const seal = (chunk: Uint8Array): Uint8Array => {
    digest = extendDigest(digest, chunk, sha256);
    return chunk;
  };
  // Copies: the encoder's result is a view of a shared pool.
  yield seal(new Uint8Array(encodeCbor(head)));
  const rows = new RowsChunk(ROWS_BYTES_MAX);
  for (const batch of records) {
    for (const record of batch) {
      const row = earlier.get(record) ?? record.row();
      if (rows.add(row)) continue;
      yield seal(rows.take());
      invariant(rows.add(row), 'a row fits a chunk');
    }
  }
  if (rows.count > 0) yield seal(rows.take());
  yield new Uint8Array(encodeCbor(['end', digest]));
}

/** How many rows a snapshot would have now. */
export function countRecords(state: State): number {
  const { users, groups, memberCount, requestCount, fileCount, sharerSets, sessions, clients, replyCount } = state;
  const shareCount = state.version < TREE_SINCE ? state.shareCount : sharerSets.fileCount + sharerSets.sharerCount;
  const failureCount = Object.values(state.failures).reduce((sum, { size }) => sum + size, 0);
  const past = state.retired.size + state.past.size;
  let inTrees = state.trees.size + state.entryCount + state.tombstoneCount + state.folders.size;
  for (const { rules, revisionTimes, timeline } of state.trees)
    inTrees += rules.length + revisionTimes.length + timeline.snapshots.length + timeline.spans.size;
  const inGroups = inTrees + groups.size + memberCount + requestCount + fileCount + shareCount + past;
  const ofOperators = state.ownPolicy === null ? 0 : 1;
  const ofCallers = sessions.size + clients.size + replyCount + failureCount + state.devices.size;
  return users.size + inGroups + ofCallers + state.invitations.size + state.keepers.size + ofOperators;
}

/**
 * Every record as it was at the start, in the order in which a reader can rebuild it: what a row names comes before it. Lists that
 * are long in all (members, files, shares) are read when their turn comes; `lists` and `shared` have those that have changed since. They come in
 * batches, because a generator that is resumed for each of a million records takes longer than all the rest.
 */
function recordsOf(
  state: State,
  lists: ReadonlyMap<List, readonly StateRecord[]>,
  shared: ReadonlyMap<File, Shared>,
): Generator<readonly StateRecord[]> {
  const rowsOf = storedRows(state.version);
  const users = [...state.users.values()];
  const groups = state.groupsInOrder.items();
  const trees = groups.flatMap(({ tree }) => tree ?? []);
  const entries = trees.map(({ feed }) => feed.items());
  const timelines = trees.flatMap(({ timeline }) => [[...timeline.snapshots], timeline.spans.items()]);
  const clients = [...state.clientsByUse.values()];
  const retired = state.retired.items();
  const rest: StateRecord[] = [];
  for (const event of state.past.values()) rest.push(event);
  for (const session of state.sessions.values()) rest.push(session);
  for (const client of clients) rest.push(client);
  for (const client of clients) for (const reply of client.replies.values()) rest.push(reply);
  for (const kind of FAILURE_KINDS) for (const failures of state.failuresByTime[kind].values()) rest.push(failures);
  for (const device of state.devices) rest.push(device);
  rest.push(...state.invitations.values(), ...state.keepers.items());
  if (state.ownPolicy !== null) rest.push(state.ownPolicy);
  for (const { rules, revisionTimes } of trees) rest.push(...rules, ...revisionTimes);
  state.folders.each((folder) => rest.push(folder));
  let batch: StateRecord[] = [];
  const take = (record: StateRecord): void => {
    batch.push(record);
  };
  const takeAll = <T extends StateRecord>(list: Ordered<T, never>): void => {
    const earlier = lists.size === 0 ? undefined : lists.get(list as never);
    if (earlier === undefined) list.each(take);
    else earlier.forEach(take);
  };
  const takeSharers = (file: File): void => {
    for (const row of rowsOf(shared.get(file) ?? file)) batch.push({ row: () => row });
  };
  const isEmpty = (list: List) => (lists.get(list)?.length ?? list.size) === 0;
  function* inBatches<T>(all: readonly T[], each: (one: T) => void): Generator<readonly StateRecord[]> {
    for (const one of all) {
      each(one);
      if (batch.length < BATCH_RECORDS) continue;
      yield batch;
      batch = [];
    }
    yield batch;
    batch = [];
  }
  return (function* () {
    yield users;
    yield groups;
    yield trees;
    yield* entries;
    yield* timelines;
    const asked: Group[] = [];
    const sharing: Group[] = [];
    yield* inBatches(groups, (group) => {
      takeAll(group.members);
      if (!isEmpty(group.requests)) asked.push(group);
      if (!isEmpty(group.files)) sharing.push(group);
    });
    yield* inBatches(asked, ({ requests }) => takeAll(requests));
    yield* inBatches(sharing, ({ files }) => takeAll(files));
    for (const { files } of sharing) {
      yield* inBatches((lists.get(files) as readonly File[] | undefined) ?? files.items(), takeSharers);
    }
    yield retired;
    yield* inBatches(retired, takeSharers);
    yield rest;
  })();
}
