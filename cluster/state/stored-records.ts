// Reads each record's `row()` back. A new kind of record needs one loader here, after the loaders of the records that
// it names.

import * as v from 'valibot';
import {
  LINK_ENTRY_SUSPENSIONS,
  LINK_TRUST_SUSPENSIONS,
  linkMakersSchema,
  linkModeSchema,
} from '../../codec/tracker/link-api.ts';
import { roleSchema } from '../../codec/tracker/lock-api.ts';
import { LAPSE_REASONS, providerSchema, UNCONFIRMED_KINDS } from '../../codec/tracker/sign-on-api.ts';
import { folderModeSchema, folderStateSchema } from '../../codec/tracker/tree-rpc.ts';
import { AppPassword } from './model/app-passwords.ts';
import { Client, FAILURE_KINDS, FailureCounter, StoredReply } from './model/caller-records.ts';
import { oldGroupNumber } from './model/directories.ts';
import { GATEWAY_SESSION_KINDS, Link } from './model/gateway-records.ts';
import { addJob, JOB_KINDS, Job } from './model/jobs.ts';
import { addKeeper } from './model/keepers.ts';
import { Policy } from './model/policy.ts';
import {
  COUNTED_KINDS,
  type Daemon,
  Device,
  Group,
  Invitation,
  Member,
  Session,
  TABLE,
  TIES,
  User,
} from './model/records.ts';
import { Authenticator, LoginCode } from './model/second-factors.ts';
import { Provider, Standing } from './model/sign-on.ts';
import type { State } from './model/state.ts';
import { StoreAccount, StoreChoice } from './model/store-records.ts';
import { Folder, Tree } from './model/tree-records.ts';
import { addLock } from './rules/files/locks.ts';
import { addSnapshot } from './rules/files/tree-snapshots.ts';
import { addIgnoreRule } from './rules/groups/ignore-rules.ts';
import { StateDamageError } from './storage/database.ts';
import { addDay } from './tree/expiry.ts';
import { addFolder } from './tree/folders.ts';
import { addRetirement } from './tree/retirements.ts';
import { addTree } from './tree/tree.ts';

type Kind = 'text' | 'count' | 'flag';
interface Values {
  readonly text: string;
  readonly count: number;
  readonly flag: boolean;
}
/** A row as it is stored: the table's number, then its fields. */
export type RowOf<S extends readonly Kind[]> = readonly [number, ...{ readonly [I in keyof S]: Values[S[I]] }];
/** Describes how to validate one kind of stored row and rebuild its in-memory record. */
export interface Loader {
  readonly table: number;
  readonly kinds: readonly Kind[];
  /** The number of mandatory fields. Rows that an earlier release wrote may lack the rest. */
  readonly required: number;
  readonly load: (resolver: RecordResolver, row: never) => void;
}

/** Resolves the ids in stored rows to records that are already loaded. */
export class RecordResolver {
  readonly state: State;

  constructor(state: State) {
    this.state = state;
  }

  user(id: string): User {
    return requireRecord(this.state.users.get(id));
  }

  daemon(userId: string, fingerprint: string): Daemon {
    return this.state.daemonOf(this.user(userId), fingerprint);
  }

  group(id: string): Group {
    return requireRecord(this.state.groups.get(id));
  }

  tree(groupId: string): Tree {
    return requireRecord(this.group(groupId).tree ?? undefined);
  }
}

/** Defines a table's loader from its field types and a function that adds the record to the state. */
export function loader<const S extends readonly Kind[]>(
  table: number,
  kinds: S,
  load: (resolver: RecordResolver, row: RowOf<S>) => void,
): Loader {
  return { table, kinds, required: kinds.length, load };
}

/** As `loader`, for rows that may lack their last fields. @param later the types of those fields. */
export function extendedLoader<const S extends readonly Kind[], const L extends readonly Kind[]>(
  table: number,
  kinds: S,
  later: L,
  load: (resolver: RecordResolver, row: RowOf<readonly [...S, ...L]>) => void,
): Loader {
  return { table, kinds: [...kinds, ...later], required: kinds.length, load };
}

/**
 * Validates a row and loads it. The check is written out, since a schema would double the load time.
 * @throws StateDamageError
 */
export function loadRow(resolver: RecordResolver, target: Loader | undefined, row: readonly unknown[]): void {
  if (target === undefined) throw damageError('a row of an unknown table');
  const { kinds, required } = target;
  const fits = (value: unknown, kind: Kind | undefined): boolean => {
    if (kind === 'count') return Number.isSafeInteger(value) && (value as number) >= 0;
    return kind !== undefined && typeof value === (kind === 'text' ? 'string' : 'boolean');
  };
  if (row.length <= required || !row.every((value, i) => i === 0 || fits(value, kinds[i - 1]))) {
    throw damageError(`a row of table ${target.table} has a wrong field`);
  }
  target.load(resolver, row as never);
}

export const RECORD_LOADERS: readonly Loader[] = [
  extendedLoader(
    TABLE.user,
    ['text', 'count', 'count', 'count', 'count', 'text', 'text', 'count'],
    ['count', 'count', 'count', 'count', 'flag', 'count', 'count', 'flag', 'count'],
    ({ state }, [, id, createdAt, n, r, p, salt, hash, version, ...more]) => {
      const [seenAt = 0, shareCount = 0, metadataBytes = 0, retiredBytes = 0, hasGeneratedPassword = false, ...later] =
        more;
      const [endsAt = 0, expiresAt = 0, isGuest = false, resumed = 0] = later;
      const user = new User(id, createdAt, { n, r, p, salt, hash, version });
      user.isGuest = isGuest;
      user.resumed = resumed;
      if (endsAt > 0) user.passwordExpiry = { endsAt, expiresAt };
      state.addUser(Object.assign(user, { seenAt, shareCount, metadataBytes, retiredBytes, hasGeneratedPassword }));
    },
  ),
  loader(
    TABLE.storeAccount,
    ['text', 'text', 'text', 'count', 'text'],
    (resolver, [, user, codeId, secretHash, endsAt, beside]) => {
      const account = Object.assign(new StoreAccount(resolver.user(user)), { codeId, secretHash, endsAt, beside });
      resolver.state.addStore(account);
    },
  ),
  extendedLoader(
    TABLE.daemon,
    ['text', 'text', 'count'],
    ['text', 'count', 'text', 'count', 'flag'],
    (resolver, [, user, fingerprint, shareCount, ...later]) => {
      const [name = '', seenAt = 0, version = '', evictedAt = 0, reportsCopies = false] = later;
      const fields = { shareCount, name, seenAt, version, evictedAt, reportsCopies };
      resolver.state.records.insert(Object.assign(resolver.daemon(user, fingerprint), fields));
    },
  ),
  extendedLoader(
    TABLE.group,
    ['text', 'count', 'text', 'count'],
    ['flag', 'count'],
    (
      resolver,
      [, id, createdAt, owner, epoch, everyoneEdits = false, number = oldGroupNumber(resolver.state, id, createdAt)],
    ) => {
      const group = new Group({ id, number, createdAt, epoch }, resolver.user(owner));
      resolver.state.addGroup(Object.assign(group, { everyoneEdits }));
    },
  ),
  extendedLoader(
    TABLE.counts,
    ['text', 'count', 'count', 'count'],
    COUNTED_KINDS.slice(1).map(() => 'count' as const),
    (resolver, [, id, forgottenAt, trimmedTo, ...counts]) => {
      const group = resolver.group(id);
      for (const [i, count] of counts.entries()) resolver.state.count(group, COUNTED_KINDS[i]!, count);
      resolver.state.records.insert(Object.assign(group.counts, { forgottenAt, trimmedTo }));
    },
  ),
  extendedLoader(
    TABLE.member,
    ['text', 'text', 'count'],
    ['flag', 'flag', 'text', 'count', 'flag', 'flag', 'text', 'text', 'flag'],
    (resolver, [, group, user, joined, isReader, isAdmin, by, at, isTrusted, ...later]) => {
      const [wasAdded = by !== undefined, through = '', tie = 'direct', hasOwnRole = false] = later;
      const role = isAdmin ? 'admin' : isReader ? 'reader' : 'member';
      const member = new Member(resolver.group(group), resolver.user(user), joined, role);
      if (wasAdded) member.added = { by, at, isTrusted, ...(through !== '' && { through }) };
      member.tie = oneOf(TIES, tie);
      member.hasOwnRole = hasOwnRole;
      resolver.state.addMember(member);
    },
  ),
  extendedLoader(
    TABLE.storeChoice,
    ['text', 'flag', 'flag'],
    ['flag', 'flag', 'flag'],
    (resolver, [, group, isDeclined, isAdmitted, isCleared = false, hasFormerCopy = false, isUnwanted = false]) => {
      const fields = { isDeclined, isAdmitted, isCleared, hasFormerCopy, isUnwanted };
      const choice = Object.assign(new StoreChoice(resolver.group(group)), fields);
      resolver.state.addStoreChoice(choice);
    },
  ),
  loader(TABLE.request, ['text', 'text', 'count'], (resolver, [, group, user, at]) =>
    resolver.state.addRequest(resolver.group(group), resolver.user(user), at),
  ),
  extendedLoader(
    TABLE.session,
    ['text', 'text', 'text', 'count', 'text', 'count', 'flag', 'count'],
    ['text', 'text', 'count', 'flag', 'flag', 'count', 'count', 'count'],
    (resolver, [, id, user, fingerprint, since, host, port, online, epoch, kind = '', ...more]) => {
      const [name, endsAt, isInherited, isByClusterKey, authenticatorVersion, codeAt, freshUntil = 0] = more;
      const daemon = resolver.daemon(user, fingerprint);
      if (daemon.session !== null) throw damageError('a daemon has two sessions');
      const session = Object.assign(new Session(id, daemon, since, host, port, epoch), { online });
      if (isByClusterKey !== undefined) session.proof = { isByClusterKey, authenticatorVersion, codeAt, freshUntil };
      if (kind !== '') session.gateway = { kind: oneOf(GATEWAY_SESSION_KINDS, kind), name, endsAt, isInherited };
      resolver.state.addSession(session);
    },
  ),
  loader(
    TABLE.client,
    ['text', 'text', 'count', 'count', 'count'],
    ({ state }, [, id, fingerprint, acked, usedIndex, usedAt]) =>
      state.addClient(Object.assign(new Client(id, fingerprint, usedIndex, usedAt), { acked })),
  ),
  loader(TABLE.reply, ['text', 'count', 'text'], ({ state }, [, client, seq, json]) =>
    state.addReply(new StoredReply(requireRecord(state.clients.get(client)), seq, json)),
  ),
  loader(
    TABLE.failures,
    ['text', 'text', 'count', 'count', 'count'],
    ({ state }, [, name, key, count, lastAt, lastIndex]) => {
      const failures = new FailureCounter(oneOf(FAILURE_KINDS, name), key, lastAt, lastIndex);
      state.addFailures(Object.assign(failures, { count }));
    },
  ),
  extendedLoader(
    TABLE.device,
    ['text', 'text', 'count'],
    ['flag'],
    (resolver, [, user, fingerprint, usedIndex, mayReturn = false]) => {
      const device = Object.assign(new Device(resolver.daemon(user, fingerprint), usedIndex), { mayReturn });
      resolver.state.addDevice(device);
    },
  ),
  extendedLoader(
    TABLE.invitation,
    ['text', 'text', 'text', 'text', 'count', 'count'],
    ['flag', 'count', 'text', 'flag'],
    (resolver, [, id, maker, group, secretHash, usesLeft, endsAt, ...later]) => {
      const [isForReader = false, expiresAt = 0, further = '', isForGuest = false] = later;
      const into = group === '' ? null : resolver.group(group);
      const invitation = new Invitation(id, resolver.user(maker), into, secretHash, usesLeft, endsAt);
      if (further !== '') invitation.furtherGroups = further.split(' ').map((groupId) => resolver.group(groupId));
      resolver.state.addInvitation(Object.assign(invitation, { isForReader, isForGuest, expiresAt }));
    },
  ),
  loader(
    TABLE.authenticator,
    ['text', 'text', 'count', 'count', 'text', 'count', 'count'],
    (resolver, [, user, secret, version, lastStep, hashes, wrongCount, wrongUnder]) => {
      const app = new Authenticator(resolver.user(user), secret, version);
      Object.assign(app, { lastStep, recoveryHashes: hashes.split(' '), wrongCount, wrongUnder });
      resolver.state.factors.setAuthenticator(app);
    },
  ),
  extendedLoader(
    TABLE.loginCode,
    ['text', 'text', 'text', 'count', 'text', 'count', 'count', 'flag', 'flag'],
    ['flag'],
    (resolver, [, id, user, secretHash, index, session, endsAt, expiresAt, isSpent, isByClusterKey, isSufficient]) => {
      const code = new LoginCode({
        id,
        user: resolver.user(user),
        secretHash,
        index,
        session,
        endsAt,
        expiresAt,
        isByClusterKey,
        isSufficient: isSufficient === true,
      });
      resolver.state.factors.addCode(Object.assign(code, { isSpent }));
    },
  ),
  extendedLoader(
    TABLE.provider,
    ['text', 'text', 'text', 'text', 'text', 'text', 'count', 'count', 'text', 'count', 'count'],
    ['text'],
    ({ state }, [, issuer, client_id, secret, label, claim, value, version, uncountedMs, ...more]) => {
      const [problem, since, spentThrough, details = '{}'] = more;
      const require = claim === '' ? null : { claim, value };
      const settings = { issuer, client_id, secret, label, require, ...providerDetailsIn(details) };
      const provider = Object.assign(new Provider(settings, { version, uncountedMs }), { spentThrough });
      if (problem !== '') provider.outage = { problem, since };
      state.signOn.setProvider(provider);
    },
  ),
  extendedLoader(
    TABLE.standing,
    ['text', 'text', 'flag', 'count', 'count', 'text', 'count', 'count', 'text', 'count', 'count'],
    ['text', 'text', 'text'],
    (resolver, [, user, subject, isExempt, since, redeemedAt, id, tracker, uncheckedSince, ...rest]) => {
      const [why, at, lapsedSince, identity = '', kind = '', problem = ''] = rest;
      const fields = { subject, identity, isExempt, since, redeemedAt, uncheckedSince };
      const standing = Object.assign(new Standing(resolver.user(user)), fields);
      const mark = kind === '' ? {} : { unconfirmed: { kind: oneOf(UNCONFIRMED_KINDS, kind), problem } };
      if (id !== '') standing.token = { id, tracker, ...mark };
      if (why !== '') standing.lapse = { reason: oneOf(LAPSE_REASONS, why), at, since: lapsedSince };
      resolver.state.signOn.addStanding(standing);
    },
  ),
  loader(TABLE.operator, ['text', 'count'], (resolver, [, user, authenticatorVersion]) =>
    resolver.state.operators.set(resolver.user(user), authenticatorVersion),
  ),
  loader(TABLE.suspendedAccount, ['text', 'count', 'text'], (resolver, [, user, at, onlyCopies]) =>
    resolver.state.suspensions.set(resolver.user(user), { at, onlyCopies: JSON.parse(onlyCopies) }),
  ),
  loader(TABLE.exclusion, ['text', 'text'], ({ state }, [, invitation, user]) =>
    state.addExclusion(requireRecord(state.invitations.get(invitation)), user),
  ),
  loader(TABLE.redemption, ['text', 'text'], ({ state }, [, invitation, user]) =>
    state.addRedemption(requireRecord(state.invitations.get(invitation)), user),
  ),
  loader(TABLE.retirement, ['text', 'text', 'count', 'text'], (resolver, [, group, key, index, session]) =>
    addRetirement(resolver.state, resolver.group(group), key, index, session),
  ),
  loader(TABLE.watchRules, ['text', 'text'], (resolver, [, group, user]) =>
    resolver.state.addWatchRules(resolver.group(group), resolver.user(user)),
  ),
  loader(TABLE.watchMarks, ['text', 'text'], (resolver, [, group, user]) =>
    resolver.state.addWatchMarks(resolver.group(group), resolver.user(user)),
  ),
  loader(TABLE.following, ['text', 'text', 'text', 'text', 'text'], (resolver, [, group, source, claim, value, role]) =>
    resolver.state.followings.set({
      group: resolver.group(group),
      source: source === '' ? null : resolver.group(source),
      value: source === '' ? { claim, value } : null,
      role: oneOf(roleSchema.options, role),
    }),
  ),
  loader(TABLE.groupExclusion, ['text', 'text'], (resolver, [, group, user]) =>
    resolver.state.followings.setExcluded(resolver.group(group), resolver.user(user), true),
  ),
  loader(TABLE.claimValue, ['text', 'text', 'flag'], (resolver, [, group, user, isMissing]) =>
    resolver.state.followings.setValue(resolver.group(group), resolver.user(user), isMissing ? 'missing' : 'given'),
  ),
  loader(TABLE.keeper, ['text', 'text', 'text'], (resolver, [, group, user, fingerprint]) =>
    addKeeper(resolver.state, resolver.group(group), resolver.daemon(user, fingerprint)),
  ),
  extendedLoader(TABLE.policy, ['count', 'flag'], ['count', 'count', 'flag', 'count'], ({ state }, [, ...fields]) =>
    state.setPolicy(new Policy(...fields)),
  ),
  extendedLoader(
    TABLE.tree,
    ['text', 'count', 'count', 'count', 'flag', 'count', 'count'],
    ['count', 'count', 'count', 'count'],
    (resolver, [, group, revision, horizon, lastId, team, start, startAt, ...later]) => {
      const [purged = 0, purgeCount = 0, archivedAt = 0, reopened = 0] = later;
      const fields = { revision, horizon, lastId, team, start, startAt, purged, purgeCount, archivedAt, reopened };
      addTree(resolver.state, Object.assign(new Tree(resolver.group(group)), fields));
    },
  ),
  loader(
    TABLE.treeSnapshot,
    ['text', 'text', 'count', 'text', 'count'],
    (resolver, [, group, name, revision, by, at]) =>
      addSnapshot(resolver.state, resolver.tree(group), name, revision, { by, at }),
  ),
  loader(TABLE.ignoreRule, ['text', 'count', 'text'], (resolver, [, group, position, pattern]) =>
    addIgnoreRule(resolver.state, resolver.tree(group), position, pattern),
  ),
  loader(
    TABLE.lock,
    ['text', 'count', 'text', 'count', 'count', 'flag'],
    (resolver, [, group, entry, user, since, endsAt, automatic]) =>
      addLock(resolver.state, {
        tree: resolver.tree(group),
        entry,
        user: resolver.user(user),
        since,
        endsAt,
        automatic,
      }),
  ),
  extendedLoader(
    TABLE.folder,
    ['text', 'text', 'text', 'text', 'text', 'text', 'count', 'count', 'count', 'count'],
    ['text', 'count', 'count', 'flag', 'flag', 'flag'],
    (resolver, [, group, user, fingerprint, id, mode, name, token, revision, applied, seenAt, ...report]) => {
      const [reported = '', versions = 0, evictedAt = 0, isWriteBack = false, isFull = false, hasWatchRules = null] =
        report;
      const state = reported === '' ? null : reported;
      if (!v.is(folderModeSchema, mode) || !v.is(v.nullable(folderStateSchema), state)) {
        throw damageError('a folder has an unknown mode or state');
      }
      const folder = new Folder(resolver.group(group), resolver.daemon(user, fingerprint), id);
      Object.assign(folder, { mode, name, token, revision, applied, seenAt, state, versions, evictedAt });
      Object.assign(folder, { isWriteBack, isFull, hasWatchRules });
      addFolder(resolver.state, folder);
    },
  ),
  loader(
    TABLE.job,
    ['text', 'count', 'text', 'text', 'count', 'text', 'count'],
    ({ state }, [, name, tree, subject, by, until, cursor, turn]) => {
      const job = new Job({ kind: oneOf(JOB_KINDS, name), tree, subject });
      addJob(state, Object.assign(job, { by, until, cursor, turn }));
    },
  ),
  extendedLoader(
    TABLE.link,
    [
      ...(['text', 'text', 'text', 'text', 'text', 'text', 'flag', 'text', 'count'] as const),
      ...(['count', 'count', 'count', 'count', 'count', 'count'] as const),
    ],
    [
      ...(['count', 'count', 'count', 'text', 'text'] as const),
      ...(['text', 'flag', 'text', 'text', 'flag', 'count', 'text', 'text', 'text', 'flag', 'flag'] as const),
    ],
    (resolver, [, id, group, maker, secretHash, fingerprint, path, isDirectory, mode, revision, ...more]) => {
      const [endsAt, expiresAt, filesMax, bytesMax, files, bytes, n = 0, r, p, salt, hash, ...later] = more;
      const [computer = '', isLive = false, loss, doubt, isPartial = false, purged = 0, ...texts] = later;
      const [directories, title = '', note = '', showsHidden = false, isExpired = false] = texts;
      const link = new Link({
        id,
        group: resolver.group(group),
        maker: resolver.user(maker),
        secretHash,
        fingerprint,
        path,
        isDirectory,
        revision,
        endsAt,
        expiresAt,
        filesMax,
        bytesMax,
        computer,
        isLive,
        title,
        note,
        showsHidden,
        mode: oneOf(linkModeSchema.options, mode),
        password: n === 0 ? null : { n, r, p, salt, hash, version: 0 },
      });
      if (loss) link.loss = oneOf(LINK_ENTRY_SUSPENSIONS, loss);
      if (doubt) link.doubt = oneOf(LINK_TRUST_SUSPENSIONS, doubt);
      link.losses = { isPartial, purged };
      const pairs = directories ? directories.split(' ').map((pair) => pair.split(':')) : [];
      link.directories = new Map(pairs.map(([key, entryId]) => [key!, Number(entryId)]));
      resolver.state.gateway.addLink(Object.assign(link, { files, bytes, isExpired }));
    },
  ),
  extendedLoader(
    TABLE.appPassword,
    ['text', 'text', 'text', 'text', 'text', 'text', 'count', 'text', 'count', 'flag', 'count', 'count', 'count'],
    ['flag', 'flag'],
    (resolver, [, secretHash, user, group, fingerprint, computer, name, entry, firstPath, revision, ...more]) => {
      const [isWritable, endsAt, expiresAt, usedAt, isAddOnly = false, readsSnapshots = false] = more;
      const app = new AppPassword({
        secretHash,
        user: resolver.user(user),
        group: resolver.group(group),
        fingerprint,
        computer,
        name,
        entry,
        firstPath,
        revision,
        isWritable,
        isAddOnly,
        readsSnapshots,
        endsAt,
        expiresAt,
      });
      resolver.state.appPasswords.add(Object.assign(app, { usedAt }));
    },
  ),
  loader(TABLE.linkPolicy, ['text', 'text'], ({ state }, [, group, makers]) =>
    state.gateway.setMakers(group, oneOf(linkMakersSchema.options, makers)),
  ),
  loader(TABLE.lastPurge, ['count'], ({ state }, [, index]) => state.gateway.setLastPurge(index)),
  loader(TABLE.gatewayUrl, ['text'], ({ state }, [, url]) => state.gateway.setUrl(url)),
  loader(TABLE.logo, ['text'], ({ state }, [, base64]) => state.gateway.setLogo(base64)),
  loader(TABLE.gatewayKeys, ['text'], ({ state }, [, keys]) => state.gateway.setKeys(keys ? keys.split(' ') : [])),
  loader(TABLE.displayName, ['text', 'text', 'text'], (resolver, [, kind, id, name]) => {
    if (kind !== 'user' && kind !== 'group' && kind !== 'server')
      throw damageError('a display name of an unknown kind');
    const of = kind === 'server' ? ({ kind } as const) : ({ kind, id: resolver[kind](id).id } as const);
    resolver.state.displayNames.set(of, name);
  }),
  loader(TABLE.day, ['count', 'count'], ({ state }, [, index, elapsed]) => addDay(state, index, elapsed)),
];

/** Returns a record that a stored row refers to. @throws StateDamageError if it is missing. */
export function requireRecord<T>(record: T | undefined): T {
  if (record === undefined) throw damageError('a row names something that is not there');
  return record;
}

/** Returns a stored text as a member of its enumeration. @throws StateDamageError if it is none. */
export function oneOf<T extends string>(known: readonly T[], text: string): T {
  return requireRecord(known.find((member) => member === text));
}

/** Builds the error for corruption found in the stored state. */
export function damageError(what: string): StateDamageError {
  return new StateDamageError(`the stored state (${what})`);
}

/** Parses the provider's settings that are stored as JSON. @throws StateDamageError */
function providerDetailsIn(text: string) {
  const details = v.omit(providerSchema, ['issuer', 'client_id', 'secret', 'label', 'require']);
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), details), text);
  if (!parsed.success) throw damageError("the sign-on provider's settings are not valid");
  return parsed.output;
}
