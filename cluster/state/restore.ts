// A snapshot's chunks back into a state. Chunks come from another tracker or from disk: each is checked for its form, each row against
// a schema and against what it names, and at the end the digest of the bytes and the content hash must be those that were written.

import * as v from 'valibot';
import { checkSchema, decodeCbor } from '../../codec/cbor.ts';
import { MtError } from '../../codec/errors.ts';
import type { HistoryType } from '../../codec/file-reads.ts';
import { countSchema } from '../../codec/ids.ts';
import { RULES_VERSION } from '../../codec/logged-commands.ts';
import { folderModeSchema, folderStateSchema } from '../../codec/tree-rpc.ts';
import { Client, FAILURE_KINDS, Failures, StoredReply } from './caller-records.ts';
import { UnknownCommandError } from './commands.ts';
import { addRevisionTime } from './cursors.ts';
import { addFolder } from './folders.ts';
import { addEvent } from './history.ts';
import { addIgnoreRule } from './ignore-rules.ts';
import { addKeeper, Keeper } from './keepers.ts';
import { SNAPSHOT_CHUNK_BYTES_MAX } from './limits.ts';
import { HistoryEvent } from './past-events.ts';
import { Policy } from './policy.ts';
import { Device, File, Group, Invitation, Member, Request, Session, TABLE, User } from './records.ts';
import { addRetired } from './retired.ts';
import type { Sharer, SharerSet } from './sharers.ts';
import { extendDigest, SNAPSHOT_FORMAT } from './snapshot.ts';
import { emptyState, type State } from './state.ts';
import { addSpan } from './timeline.ts';
import { Span, type Stamp, TreeSnapshot } from './timeline-records.ts';
import { addEntry, addTree } from './tree.ts';
import { ENTRY_KINDS, Entry, Folder, IgnoreRule, RevisionTime, Tree } from './tree-records.ts';
import { addSnapshot } from './tree-snapshots.ts';
import type { Sha256 } from './types.ts';

const word = v.pipe(v.number(), v.safeInteger());
const chunkSchema = v.pipe(v.array(v.unknown()), v.minLength(2));
const formatSchema = v.looseTuple([v.literal('head'), countSchema]);
const headSchema = v.tuple([
  v.literal('head'),
  countSchema,
  countSchema,
  countSchema,
  countSchema,
  countSchema,
  countSchema,
  word,
  word,
  countSchema,
  /** Since format 2. */
  v.optional(countSchema),
]);
const endSchema = v.strictTuple([v.literal('end'), v.instance(Uint8Array)]);

type Head = v.InferOutput<typeof headSchema>;
type Kind = 'text' | 'count' | 'flag';
interface Values {
  readonly text: string;
  readonly count: number;
  readonly flag: boolean;
}
/** A row as it is stored: the table's number, then its fields. */
type RowOf<S extends readonly Kind[]> = readonly [number, ...{ readonly [I in keyof S]: Values[S[I]] }];
interface Table {
  readonly kinds: readonly Kind[];
  /** The last one may be missing. */
  readonly isOpen: boolean;
  readonly load: (found: Found, row: never) => void;
}

/** What rows name, found by its id. A name is mostly that of the row before or, as members come in the order of groups, the next. */
class Found {
  readonly state = emptyState();
  /** By their numbers in the snapshot, and the sharers so far of the next one. */
  readonly sharerSets: SharerSet[] = [];
  readonly nextSharers: Sharer[] = [];
  #user: User | null = null;
  #group: Group | null = null;
  readonly #stamps = new Map<number, Stamp>();
  readonly #groups = this.state.groups.values();

  user(id: string): User {
    if (this.#user?.id !== id) this.#user = known(this.state.users.get(id));
    return this.#user;
  }

  group(id: string): Group {
    if (this.#group?.id === id) return this.#group;
    const next = this.#groups.next().value;
    this.#group = next?.id === id ? next : known(this.state.groups.get(id));
    return this.#group;
  }

  version(groupId: string, name: string, retired: number): File {
    const group = this.group(groupId);
    return known(retired === 0 ? group.files.get(name) : this.state.retired.get({ group, name, retired }));
  }

  /** Records of one command share the object. */
  stamp(by: string, at: number): Stamp {
    if (this.#stamps.get(at)?.by !== by) this.#stamps.set(at, { by, at });
    return this.#stamps.get(at)!;
  }

  tree(groupId: string): Tree {
    return known(this.group(groupId).tree ?? undefined);
  }
}

/**
 * Binds the kinds of a row's fields to what is made of it. Checked by hand: a start reads a row for everything that the state holds,
 * and a schema would take as long as all the rest.
 */
function table<const S extends readonly Kind[]>(kinds: S, load: (found: Found, row: RowOf<S>) => void): Table {
  return { kinds, load, isOpen: false };
}

function fits(row: readonly unknown[], { kinds, isOpen }: Table): boolean {
  const count = row.length - 1;
  if (count !== kinds.length && !(isOpen && count === kinds.length - 1)) return false;
  for (let i = 0; i < count; i++) {
    const value = row[i + 1];
    const kind = kinds[i]!;
    if (kind === 'text') {
      if (typeof value !== 'string') return false;
    } else if (kind === 'count') {
      if (!Number.isSafeInteger(value) || (value as number) < 0) return false;
    } else if (typeof value !== 'boolean') return false;
  }
  return true;
}

const VERSION_KINDS = [
  ...(['text', 'text', 'count', 'flag', 'count'] as const),
  ...(['count', 'text', 'count', 'count', 'text'] as const),
  ...(['text', 'text', 'count', 'count'] as const),
] as const;

function versionIn(found: Found, row: readonly [...RowOf<typeof VERSION_KINDS>, ...unknown[]]): File {
  const [, group, name, retired, removed, version, size, sha1, pieceSize, pieceCount, manifestHash] = row;
  const [publisher, by, publishedAt, retiredAt = 0] = [found.user(row[11]), row[12], row[13], row[14]];
  const content = { size, sha1, pieceSize, pieceCount, manifestHash };
  const file = new File(found.group(group), name, content, publisher, publishedAt, { version, publisher });
  return Object.assign(file, { by: by === publisher.id ? publisher.id : by, retired, retiredAt, removed });
}

function addVersion(state: State, file: File): void {
  if (file.retired > 0) addRetired(state, file);
  else state.addFile(file);
}

/** `row()` of each record, read back. */
const TABLES: Readonly<Record<number, Table>> = {
  [TABLE.user]: {
    ...table(
      ['text', 'count', 'count', 'count', 'count', 'text', 'text', 'count', 'count'],
      ({ state }, [, id, createdAt, n, r, p, salt, hash, version, seenAt = 0]) => {
        const user = new User(id, createdAt, { n, r, p, salt, hash, version });
        user.seenAt = seenAt;
        state.addUser(user);
      },
    ),
    isOpen: true,
  },
  [TABLE.group]: {
    ...table(
      ['text', 'count', 'text', 'count', 'flag'],
      (found, [, id, createdAt, owner, epoch, everyoneEdits = false]) => {
        const group = new Group(id, createdAt, found.user(owner), epoch);
        group.everyoneEdits = everyoneEdits;
        found.state.addGroup(group);
      },
    ),
    isOpen: true,
  },
  [TABLE.member]: {
    ...table(['text', 'text', 'count', 'flag'], (found, [, group, user, joined, isReader]) =>
      found.state.addMember(new Member(found.group(group), found.user(user), joined, isReader)),
    ),
    isOpen: true,
  },
  [TABLE.request]: table(['text', 'text', 'count'], (found, [, group, user, at]) =>
    found.state.addRequest(new Request(found.group(group), found.user(user), at)),
  ),
  [TABLE.file]: table(
    ['text', 'text', 'count', 'text', 'count', 'count', 'text', 'text', 'count'],
    (found, [, group, name, size, sha1, pieceSize, pieceCount, manifestHash, publisher, publishedAt]) => {
      const content = { size, sha1, pieceSize, pieceCount, manifestHash };
      found.state.addFile(new File(found.group(group), name, content, found.user(publisher), publishedAt));
    },
  ),
  [TABLE.share]: table(
    ['text', 'text', 'text', 'text', 'flag'],
    (found, [, group, name, user, fingerprint, complete]) => {
      const daemon = found.state.daemonOf(found.user(user), fingerprint);
      found.state.setShare(found.version(group, name, 0), daemon, complete);
    },
  ),
  [TABLE.version]: {
    ...table(VERSION_KINDS, (found, row) => addVersion(found.state, versionIn(found, row))),
    isOpen: true,
  },
  [TABLE.versionShare]: table(
    ['text', 'text', 'count', 'text', 'text', 'flag'],
    (found, [, group, name, retired, user, fingerprint, complete]) => {
      const daemon = found.state.daemonOf(found.user(user), fingerprint);
      found.state.setShare(found.version(group, name, retired), daemon, complete);
    },
  ),
  [TABLE.sharer]: table(['count', 'text', 'text', 'flag'], (found, [, number, user, fingerprint, complete]) => {
    if (number !== found.sharerSets.length) throw damaged('a set of sharers is out of place');
    found.nextSharers.push({ daemon: found.state.daemonOf(found.user(user), fingerprint), complete });
  }),
  [TABLE.sharers]: table(['text', 'text', 'count', 'count'], (found, [, group, name, retired, number]) => {
    const { state, sharerSets, nextSharers } = found;
    if (number === sharerSets.length) sharerSets.push(known(state.sharerSets.of(nextSharers.splice(0))));
    const file = found.version(group, name, retired);
    if (file.sharers.size > 0) throw damaged('a version has two sets of sharers');
    state.setSharers(file, known(sharerSets[number]));
  }),
  [TABLE.event]: {
    ...table(
      ['text', 'count', 'count', 'count', 'text', 'text', 'text', 'count', 'flag'],
      ({ state }, [, group, index, position, at, type, user, file, version, hidden = false]) => {
        const content = { at, type: type as HistoryType, user, file: file === '' ? null : file, version, hidden };
        addEvent(state, new HistoryEvent({ group, index, position }, content));
      },
    ),
    isOpen: true,
  },
  [TABLE.session]: table(
    ['text', 'text', 'text', 'count', 'text', 'count', 'flag', 'count'],
    (found, [, id, user, fingerprint, since, host, port, online, epoch]) => {
      const daemon = found.state.daemonOf(found.user(user), fingerprint);
      if (daemon.session !== null) throw damaged('a daemon has two sessions');
      const session = new Session(id, daemon, since, host, port, epoch);
      session.online = online;
      found.state.addSession(session);
    },
  ),
  [TABLE.client]: table(
    ['text', 'text', 'count', 'count', 'count'],
    ({ state }, [, id, fingerprint, acked, usedIndex, usedAt]) => {
      const client = new Client(id, fingerprint, usedIndex, usedAt);
      client.acked = acked;
      state.addClient(client);
    },
  ),
  [TABLE.reply]: table(['text', 'count', 'text'], ({ state }, [, client, seq, json]) =>
    state.addReply(new StoredReply(known(state.clients.get(client)), seq, json)),
  ),
  [TABLE.failures]: table(
    ['text', 'text', 'count', 'count', 'count'],
    ({ state }, [, kind, key, count, lastAt, lastIndex]) => {
      const known = FAILURE_KINDS.find((other) => other === kind);
      if (known === undefined) throw damaged('a row of failures of nobody');
      const failures = new Failures(known, key, lastAt, lastIndex);
      failures.count = count;
      state.addFailures(failures);
    },
  ),
  [TABLE.device]: table(['text', 'text', 'count'], (found, [, user, fingerprint, usedIndex]) =>
    found.state.addDevice(new Device(found.state.daemonOf(found.user(user), fingerprint), usedIndex)),
  ),
  [TABLE.invitation]: {
    ...table(
      ['text', 'text', 'text', 'text', 'count', 'count', 'flag'],
      (found, [, id, maker, group, secretHash, usesLeft, endsAt, isForReader = false]) => {
        const into = group === '' ? null : found.group(group);
        const invitation = new Invitation(id, found.user(maker), into, secretHash, usesLeft, endsAt);
        found.state.addInvitation(Object.assign(invitation, { isForReader }));
      },
    ),
    isOpen: true,
  },
  [TABLE.keeper]: table(['text', 'text', 'text'], (found, [, group, user, fingerprint]) =>
    addKeeper(found.state, new Keeper(found.group(group), found.state.daemonOf(found.user(user), fingerprint))),
  ),
  [TABLE.policy]: {
    ...table(['count', 'flag', 'count'], ({ state }, [, metadataPerUser, byInvitation, entriesTotal]) => {
      if (state.ownPolicy !== null) throw damaged('operators have set everything twice');
      state.setPolicy(new Policy(metadataPerUser, byInvitation, entriesTotal));
    }),
    isOpen: true,
  },
  [TABLE.tree]: table(
    ['text', 'count', 'count', 'count', 'flag', 'count', 'count'],
    (found, [, group, revision, horizon, lastId, team, start, startAt]) => {
      const tree = Object.assign(new Tree(found.group(group)), { revision, horizon, lastId, team });
      Object.assign(tree.timeline, { start, startAt });
      addTree(found.state, tree);
    },
  ),
  [TABLE.treeSnapshot]: table(['text', 'text', 'count', 'text', 'count'], (found, [, group, name, revision, by, at]) =>
    addSnapshot(found.state, new TreeSnapshot(found.tree(group), name, revision, { by, at })),
  ),
  [TABLE.span]: table(
    [
      ...(['text', 'text', 'count', 'text', 'count'] as const),
      ...(['text', 'count', 'text', 'count', 'flag', 'count', 'flag'] as const),
      ...(['count', 'text', 'count', 'count', 'count'] as const),
    ],
    (found, [, group, path, revision, by, at, kindName, id, content, size, hasTime, time, executable, ...end]) => {
      const [ended, endBy, endAt, exactUntil, exactUntilAt] = end;
      const kind = known(ENTRY_KINDS.find((other) => other === kindName));
      const held = {
        path,
        revision,
        stamp: found.stamp(by, at),
        kind,
        id,
        content,
        size,
        mtime: hasTime ? time : null,
        executable,
      };
      addSpan(
        found.state,
        new Span(found.tree(group), held, { ended, endStamp: found.stamp(endBy, endAt), exactUntil, exactUntilAt }),
      );
    },
  ),
  [TABLE.entry]: table(
    ['text', 'text', 'count', 'count', 'count', 'count', 'text', 'text', 'text', 'text', 'count'],
    (found, [, group, path, revision, code, id, origin, target, maker, past, by, at]) => {
      const fields = {
        kind: known(ENTRY_KINDS[code]),
        id,
        origin,
        target,
        maker: maker === '' ? null : found.user(maker),
        past,
      };
      addEntry(found.state, new Entry(found.tree(group), path, revision, found.stamp(by, at), fields));
    },
  ),
  [TABLE.lockedEntry]: table(
    ['text', 'text', 'count', 'count', 'count', 'text', 'text', 'count', 'count', 'flag', 'text', 'count'],
    (found, [, group, path, revision, id, origin, past, user, since, endsAt, automatic, by, at]) => {
      const lock = { user: found.user(user), since, endsAt, automatic };
      const fields = { kind: 'file', id, origin, target: '', maker: null, past, lock } as const;
      addEntry(found.state, new Entry(found.tree(group), path, revision, found.stamp(by, at), fields));
    },
  ),
  [TABLE.treeVersion]: table([...VERSION_KINDS, 'count', 'flag', 'count', 'flag', 'flag'], (found, row) => {
    const file = versionIn(found, row);
    Object.assign(file, { began: row[15], mtime: row[16] ? row[17] : null, executable: row[18], hidden: row[19] });
    addVersion(found.state, file);
  }),
  [TABLE.ignoreRule]: table(['text', 'count', 'text'], (found, [, group, position, pattern]) =>
    addIgnoreRule(found.state, new IgnoreRule(found.tree(group), position, pattern)),
  ),
  [TABLE.folder]: table(
    ['text', 'text', 'text', 'text', 'text', 'text', 'count', 'count', 'count', 'count'],
    (found, [, group, user, fingerprint, id, mode, name, token, revision, applied, seenAt]) => {
      if (!v.is(folderModeSchema, mode)) throw damaged('a folder has an unknown mode');
      const folder = new Folder(found.group(group), found.state.daemonOf(found.user(user), fingerprint), id);
      addFolder(found.state, Object.assign(folder, { mode, name, token, revision, applied, seenAt }));
    },
  ),
  [TABLE.reportingFolder]: table(
    ['text', 'text', 'text', 'text', 'text', 'text', 'count', 'count', 'count', 'count', 'text', 'count', 'count'],
    (found, [, group, user, fingerprint, id, mode, name, token, revision, applied, seenAt, ...report]) => {
      const [state, versions, evictedAt] = report;
      if (!v.is(folderModeSchema, mode) || !v.is(folderStateSchema, state))
        throw damaged('a folder has an unknown mode or state');
      const folder = new Folder(found.group(group), found.state.daemonOf(found.user(user), fingerprint), id);
      const fields = { mode, name, token, revision, applied, seenAt, state, versions, evictedAt };
      addFolder(found.state, Object.assign(folder, fields));
    },
  ),
  [TABLE.revisionTime]: table(['text', 'count', 'count'], (found, [, group, revision, at]) =>
    addRevisionTime(found.state, new RevisionTime(found.tree(group), revision, at)),
  ),
};

/** Takes the chunks in order; then `finish` gives the state. Throws at the first chunk that is wrong, and is of no use after that. */
export class SnapshotReader {
  readonly #sha256: Sha256;
  readonly #found = new Found();
  #digest: Uint8Array = new Uint8Array(0);
  #head: Head | null = null;
  #rows = 0;
  #ended = false;

  constructor(sha256: Sha256) {
    this.#sha256 = sha256;
  }

  /**
   * @throws MtError INTEGRITY when the chunk is damaged or out of place.
   * @throws UnknownCommandError when a newer program wrote the snapshot.
   */
  push(chunk: Uint8Array): void {
    if (chunk.length > SNAPSHOT_CHUNK_BYTES_MAX) throw damaged('a chunk is too large');
    if (this.#ended) throw damaged('it goes on after its end');
    try {
      this.#read(chunk);
    } catch (error) {
      if (error instanceof MtError && error.code === 'PROTOCOL') throw damaged(error.message);
      throw error;
    }
  }

  /** @throws MtError INTEGRITY when it is not the state that was written. */
  finish(): State {
    const { state } = this.#found;
    if (this.#head === null || !this.#ended) throw damaged('it ends early');
    const [, , , , , , , a, b, rows] = this.#head;
    if (this.#rows !== rows) throw damaged(`${this.#rows} rows instead of ${rows}`);
    if (state.hash.a !== a || state.hash.b !== b) throw damaged('its content does not have the hash that it names');
    state.rowsWritten = 0;
    return state;
  }

  #read(chunk: Uint8Array): void {
    const document = decodeCbor(chunk, chunkSchema, 'snapshot chunk');
    if (document[0] === 'end') {
      const [, digest] = checkSchema(document, endSchema, 'snapshot end');
      if (digest.length !== this.#digest.length || digest.some((byte, i) => byte !== this.#digest[i])) {
        throw damaged('its bytes are not those that were written');
      }
      this.#ended = true;
      return;
    }
    this.#digest = extendDigest(this.#digest, chunk, this.#sha256);
    if (this.#head === null) this.#readHead(document);
    else this.#readRows(document);
  }

  #readHead(document: unknown): void {
    const [, format] = checkSchema(document, formatSchema, 'snapshot head');
    if (format > SNAPSHOT_FORMAT) throw new UnknownCommandError(`Snapshot format ${format}`);
    const head = checkSchema(document, headSchema, 'snapshot head');
    const [, , index, now, version, groupsPerUser, filesPerUser, , , , elapsed = now] = head;
    if (version > RULES_VERSION) throw new UnknownCommandError(`Version ${version} of the log's rules`);
    Object.assign(this.#found.state, { index, now, elapsed, version, limits: { groupsPerUser, filesPerUser } });
    this.#head = head;
  }

  #readRows(document: readonly unknown[]): void {
    const [name, rows] = document;
    if (name !== 'rows' || document.length !== 2 || !Array.isArray(rows)) throw damaged('a chunk is not one of rows');
    for (const row of rows as unknown[]) {
      const number: unknown = Array.isArray(row) ? row[0] : undefined;
      // A number: a name, such as "constructor", would find what every object has.
      const target = typeof number === 'number' ? TABLES[number] : undefined;
      if (target === undefined) throw damaged('a row of an unknown table');
      if (!fits(row as unknown[], target)) throw damaged(`a row of table ${number} has a wrong field`);
      target.load(this.#found, row as never);
      this.#rows++;
    }
  }
}

function known<T>(record: T | undefined): T {
  if (record === undefined) throw damaged('a row names something that is not there');
  return record;
}

function damaged(what: string): MtError {
  return new MtError('INTEGRITY', `The snapshot is damaged: ${what}`);
}
