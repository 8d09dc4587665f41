// Data planes of several daemons in one process: real TLS on loopback, real files, real tickets. What trackers would
// say comes from a small directory here that implements the same port as the tracker client.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FetchNotes } from '../../cluster/node/presence/fetch-notes.ts';
import { planSources } from '../../cluster/node/presence/fetch-plan.ts';
import { makeDaemonIdentity, type TlsIdentity } from '../../codec/auth/identity.ts';
import { CLOCK_SKEW_MS, type Grant, signBatchTicket, signTicket } from '../../codec/auth/ticket.ts';
import { encodeManifest, type Manifest, manifestHash } from '../../codec/content/manifest.ts';
import { MtError } from '../../codec/errors.ts';
import type { Address, FileRef } from '../../codec/ids.ts';
import { contentsDigest } from '../../codec/tracker/batch.ts';
import type { FetchNoteParams, FetchNoteResult } from '../../codec/tracker/fetch-hints.ts';
import type { PeerInfo } from '../../codec/tracker/reach.ts';
import { sameBytes } from '../../daemon/base/system/same-bytes.ts';
import type {
  DataPlanePorts,
  LocatedBatch,
  LocatedFile,
  SharePort,
  TrackerPort,
  WatchFileEvent,
} from '../../daemon/network/flow/ports.ts';
import { Bitfield } from '../../daemon/pieces/bitfield.ts';
import { LocalCopies } from '../../daemon/storage/local-content/copies.ts';
import { shareHolder } from '../../daemon/transfers/shares/holder.ts';
import { type DaemonOptions, TestDaemon } from './test-daemon.ts';

export type { TestDaemon };
export const GROUP = 'team';

interface KnownFile {
  readonly name: string;
  readonly manifest: Manifest;
  readonly encoded: Buffer;
  readonly hash: Buffer;
  readonly version?: number;
  /** Who has it: complete or in part. */
  readonly holders: Map<string, { complete: boolean }>;
}

export class DataPlaneWorld {
  readonly dir = mkdtempSync(join(tmpdir(), 'mt-data-plane-'));
  readonly clusterKey: KeyObject = generateKeyPairSync('ed25519').privateKey;
  readonly files = new Map<string, KnownFile>();
  readonly daemons: TestDaemon[] = [];
  readonly #online = new Set<TestDaemon>();
  /** Peers that are no daemon of ours, by the file they are said to have. */
  readonly #outsiders = new Map<string, PeerInfo>();
  readonly #watchers = new Set<{ name: string; onEvent: (event: WatchFileEvent) => void }>();
  readonly #notes = new FetchNotes();
  /** Whether fetches get hints, from the real notes and plan. Each daemon is a site of its own. */
  givesHints = false;
  epoch = 1;
  /** Replaced just after a daemon asked for them, and before it heard the news: what it was told. */
  readonly outdated = new Map<string, KnownFile>();
  /** Users whose port nobody can dial: they can be called. */
  readonly closed = new Set<string>();
  /** Users whose daemon tells no `reach`, as those of release 0.1.0. */
  readonly withoutReach = new Set<string>();
  calls = 0;
  /** Called when all of a download came, before the file gets its name. */
  onWhole = () => {};
  /** How often the trackers were asked who has a file. */
  locates = 0;
  changedHolder: string | null = null;
  batchLocates = 0;
  /** Answers of the trackers fail with this while it is set. */
  trackerError: MtError | null = null;
  /** Why a daemon cannot note what it fetched. */
  noteError: MtError | null = null;
  ticketLifeMs = 600_000;
  /** The cluster's clock before those of the daemons' computers. */
  aheadMs = 0;
  /** Users whom the trackers no longer count as members. */
  readonly removed = new Set<string>();
  /** What daemons told the trackers about their sources. */
  readonly reported: string[] = [];

  async daemon(user: string, options: DaemonOptions = {}): Promise<TestDaemon> {
    const dir = join(this.dir, `${user}-${this.daemons.length}`);
    mkdirSync(join(dir, 'got'), { recursive: true });
    const daemon = new TestDaemon(this, user, await makeDaemonIdentity(Date.now()), dir);
    this.daemons.push(daemon);
    await daemon.start(options);
    return daemon;
  }

  async close(): Promise<void> {
    for (const daemon of this.daemons) if (this.#online.has(daemon)) await daemon.stop();
    rmSync(this.dir, { recursive: true, force: true });
  }

  online(daemon: TestDaemon): void {
    this.#online.add(daemon);
    for (const file of this.files.values()) if (file.holders.has(daemon.identity.fingerprint)) this.#tell(file, daemon);
  }

  offline(daemon: TestDaemon): void {
    this.#online.delete(daemon);
    const down = [daemon.identity.fingerprint];
    for (const { onEvent } of this.#watchers) onEvent({ index: 1, reset: false, up: [], down, removed: false });
  }

  publish(daemon: TestDaemon, name: string, manifest: Manifest, path: string): void {
    const encoded = Buffer.from(encodeManifest(manifest));
    const hash = Buffer.from(manifestHash(encoded));
    const file = this.files.get(name) ?? { name, manifest, encoded, hash, holders: new Map() };
    this.files.set(name, file);
    const stat = statSync(path, { bigint: true });
    daemon.shares.set(name, {
      groupId: GROUP,
      fileName: name,
      path,
      manifest: encoded,
      manifestHash: hash,
      inode: stat.ino,
      sizeBytes: Number(stat.size),
      mtimeNs: stat.mtimeNs,
    });
    this.hold(daemon, name, true);
  }

  /** The trackers know a file by another name from now on. */
  rename(name: string, to: string): void {
    this.files.set(to, { ...this.#file(name), name: to });
    this.files.delete(name);
  }

  hold(daemon: TestDaemon, name: string, complete: boolean): void {
    const file = this.#file(name);
    file.holders.set(daemon.identity.fingerprint, { complete });
    this.#tell(file, daemon);
  }

  /** The trackers name a peer that is no daemon of ours. */
  outsider(name: string, peer: { user: string; identity: TlsIdentity; address: Address }): void {
    const { user, identity, address } = peer;
    this.#outsiders.set(name, {
      user_id: user,
      fingerprint: identity.fingerprint,
      address,
      complete: true,
      reach: { addresses: [] },
    });
  }

  ticket(name: string, holder: { user: string; fingerprint: string }, change: object = {}): Uint8Array {
    const file = { file_name: name, manifest_hash: new Uint8Array(this.#file(name).hash) };
    return signTicket({ ...this.#grant(holder), ...file, ...change }, this.clusterKey);
  }

  batchTicket(hashes: Uint8Array, holder: { user: string; fingerprint: string }, change: object = {}): Uint8Array {
    return signBatchTicket({ ...this.#grant(holder), contents: contentsDigest(hashes), ...change }, this.clusterKey);
  }

  #grant({ user, fingerprint }: { user: string; fingerprint: string }): Grant {
    const nowMs = Date.now() + this.aheadMs;
    const life = { not_before: nowMs - CLOCK_SKEW_MS, expires_at: nowMs + this.ticketLifeMs };
    return { user_id: user, fingerprint, group_id: GROUP, epoch: this.epoch, ...life };
  }

  portsOf(daemon: TestDaemon): DataPlanePorts {
    const { keyPem, certPem, fingerprint } = daemon.identity;
    const shares: SharePort & Parameters<typeof shareHolder>[0] = {
      bundles: (groupId) => [...daemon.shares.values()].filter((share) => share.tree && share.groupId === groupId),
      find: ({ fileName }: FileRef, manifestHash) => {
        const share = daemon.shares.get(fileName);
        return share && (!manifestHash || Buffer.compare(share.manifestHash, manifestHash) === 0) ? share : null;
      },
      namesOf: (_groupId, hash) =>
        [...daemon.shares].filter(([, share]) => sameBytes(share.manifestHash, hash)).map(([name]) => name),
      copyOf: ({ fileName }: FileRef) => daemon.shares.get(fileName) ?? null,
      copiesAt: (_file, path) => {
        this.onWhole();
        return [...daemon.shares.values()].filter((share) => share.path === path);
      },
      newerVersion: () => null,
      reportChanged: ({ fileName }) => void daemon.shares.delete(fileName),
      addDownloaded: async (share) => {
        if (this.noteError) throw this.noteError;
        daemon.shares.set(share.fileName, share);
        this.hold(daemon, share.fileName, true);
        return this.trackerError ? `not recorded: ${this.trackerError.message}` : null;
      },
      isSharedAgain: ({ file, manifestHash }) => shares.find(file, manifestHash) !== null,
      reportCancelled: ({ fileName }) => void this.files.get(fileName)?.holders.delete(fingerprint),
    };
    return {
      trackers: this.#trackersOf(daemon),
      shares,
      copies: new LocalCopies([shareHolder(shares), daemon.folder]),
      sha1States: daemon.sha1States,
      folders: { copiesOf: () => [], isUnpublished: () => false },
      identity: {
        keyPem,
        certPem,
        fingerprint,
        userId: () => daemon.session,
        clusterKeys: () => [this.clusterKey],
        nowMs: () => Date.now() + this.aheadMs,
        groupEpoch: () => this.epoch,
      },
    };
  }

  #trackersOf(daemon: TestDaemon): TrackerPort {
    const check = (name: string): KnownFile => {
      if (this.trackerError) throw this.trackerError;
      if (this.removed.has(daemon.user)) throw new MtError('NOT_MEMBER', `${daemon.user} is not a member`);
      return this.#file(name);
    };
    return {
      locateFile: async ({ fileName }) => {
        this.locates++;
        return this.#locate(this.outdated.get(fileName) ?? check(fileName), daemon);
      },
      locateBatch: async (_groupId, items) => {
        this.batchLocates++;
        if (this.trackerError) throw this.trackerError;
        if (this.removed.has(daemon.user)) throw new MtError('NOT_MEMBER', `${daemon.user} is not a member`);
        return this.#locateBatch(items, daemon);
      },
      noteFetch: async (params) => (this.givesHints ? this.#noteFetch(params, daemon) : null),
      dropCopy: async ({ fileName }) => void this.files.get(fileName)?.holders.delete(daemon.identity.fingerprint),
      hasVersion: async () => true,
      getManifest: async ({ fileName }) => new Uint8Array((this.outdated.get(fileName) ?? check(fileName)).encoded),
      beginDownload: async ({ fileName }) => {
        check(fileName);
        if (!daemon.shares.has(fileName)) this.hold(daemon, fileName, false);
      },
      watchFile: ({ fileName }, onEvent, signal) => {
        this.outdated.delete(fileName);
        const watcher = { name: fileName, onEvent };
        this.#watchers.add(watcher);
        signal.addEventListener('abort', () => this.#watchers.delete(watcher));
        const up = this.#peersOf(this.#file(fileName));
        setImmediate(() => onEvent({ index: 1, reset: true, up, down: [], removed: false }));
      },
      checkBearers: async (holders) => {
        if (this.trackerError) throw this.trackerError;
        return holders.map(({ userId }) => (this.removed.has(userId) ? 'left' : 'valid'));
      },
      callPeer: async ({ groupId: group_id, fileName: file_name }, { fingerprint, ticket, call }) => {
        const sharer = [...this.#online].find(({ identity }) => identity.fingerprint === fingerprint)!;
        const { address: seen, identity } = daemon;
        this.calls++;
        const from = { call, group_id, file_name, fingerprint: identity.fingerprint, ticket: Uint8Array.from(ticket) };
        sharer.plane.onReversalRequest({ ...from, addresses: [seen], seen, meeting: null });
        return { seen: sharer.address, meeting: null };
      },
      localEnd: () => null,
      connectTo: () => Promise.reject(new Error('there is no relay')),
      reportPeer: (_file, { userId }, reason) => this.reported.push(`${userId}: ${reason}`),
      connectionError: () => this.trackerError,
    };
  }

  #locate(file: KnownFile, daemon: TestDaemon): LocatedFile {
    const { manifest, hash, name, version } = file;
    const holder = { user: daemon.user, fingerprint: daemon.identity.fingerprint };
    const nowMs = Date.now();
    return {
      file: {
        ...(version !== undefined && { version }),
        file_name: name,
        size: manifest.size,
        sha1: new Uint8Array(manifest.sha1),
        piece_size: manifest.pieceSize,
        piece_count: manifest.pieceCount,
        manifest_hash: new Uint8Array(hash),
        publisher: 'alice',
        published_at: nowMs,
      },
      peers: this.#peersOf(file),
      ...(this.changedHolder && { changed_holder: this.changedHolder }),
      ticket: new Uint8Array(this.ticket(name, holder, { manifest_hash: new Uint8Array(hash) })),
      ticket_expires_at: nowMs + this.ticketLifeMs,
      index: 1,
    };
  }

  #locateBatch(items: readonly { fileName: string; manifestHash: Uint8Array }[], daemon: TestDaemon): LocatedBatch {
    const files = items.map(({ fileName, manifestHash }) => {
      const file = this.files.get(fileName);
      return file?.hash.equals(manifestHash) ? file : null;
    });
    const sources = new Map<string, { peer: PeerInfo; has: Bitfield }>();
    for (const [index, file] of files.entries()) {
      for (const peer of file ? this.#peersOf(file).filter(({ complete }) => complete) : []) {
        if (!sources.has(peer.fingerprint)) sources.set(peer.fingerprint, { peer, has: new Bitfield(items.length) });
        sources.get(peer.fingerprint)!.has.set(index);
      }
    }
    const hashes = Buffer.concat(files.flatMap((file) => file?.hash ?? []));
    return {
      piece_shifts: Uint8Array.from(files, (file) => (file ? Math.log2(file.manifest.pieceSize) : 0)),
      sources: [...sources.values()].map(({ peer, has }) => ({ peer, items: new Uint8Array(has.toBytes()) })),
      ticket: new Uint8Array(this.batchTicket(hashes, { user: daemon.user, fingerprint: daemon.identity.fingerprint })),
    };
  }

  #noteFetch(
    { items, fetch, neighbours, avoid }: Omit<FetchNoteParams, 'session'>,
    daemon: TestDaemon,
  ): FetchNoteResult {
    const participant = (fingerprint: string) => ({
      fingerprint,
      site: fingerprint,
      isStore: false,
      isIsolated: false,
    });
    const isUsable = ({ fingerprint }: { fingerprint: string }) => !avoid.includes(fingerprint);
    const note = this.#notes.renew(
      { ...participant(daemon.identity.fingerprint), userId: daemon.user },
      fetch,
      Date.now(),
    );
    const contents = items.map(({ manifest_hash }) => Buffer.from(manifest_hash).toString('hex'));

    const hints = new Map<string, FetchNoteResult['hints'][number]>();
    for (const [index, notes] of this.#notes.add(note, GROUP, contents, Date.now()).entries()) {
      const listed = this.#peersOf(this.#file(items[index]!.file_name)).filter(({ complete }) => complete);
      const holders = listed.filter(isUsable).map(({ fingerprint }) => participant(fingerprint));
      const plan = planSources(note, { holders, fetchers: notes.filter(isUsable), others: [] }, neighbours);
      const peers = plan.peers.map(({ fingerprint }) => {
        const complete = listed.some((peer) => peer.fingerprint === fingerprint);
        const { user, address } = this.daemons.find(({ identity }) => identity.fingerprint === fingerprint)!;
        return {
          near: false,
          peer: { user_id: user, fingerprint, address, complete, reach: { addresses: [] } },
        };
      });
      const hint = { any_holder: plan.usesAnyHolder, depth: plan.depth, peers };
      const key = JSON.stringify(hint);
      if (!hints.has(key)) hints.set(key, { ...hint, items: new Uint8Array(Math.ceil(items.length / 8)) });
      hints.get(key)!.items[index >> 3]! |= 0x80 >> (index & 7);
    }
    return { wait: false, hints: [...hints.values()] };
  }

  #peersOf(file: KnownFile): PeerInfo[] {
    const outsider = this.#outsiders.get(file.name);
    return [...this.#online].flatMap((daemon) => this.#peer(file, daemon) ?? []).concat(outsider ?? []);
  }

  #peer(file: KnownFile, { identity, user, address }: TestDaemon): PeerInfo | null {
    const holder = file.holders.get(identity.fingerprint);
    if (!holder) return null;
    const reach = this.withoutReach.has(user) ? {} : { reach: { addresses: [] } };
    const peer = { user_id: user, fingerprint: identity.fingerprint, address, complete: holder.complete, ...reach };
    if (!this.closed.has(user)) return peer;
    return { ...peer, address: { host: '127.0.0.1', port: 9 } };
  }

  #tell(file: KnownFile, daemon: TestDaemon): void {
    const peer = this.#online.has(daemon) ? this.#peer(file, daemon) : null;
    if (!peer) return;
    for (const { name, onEvent } of this.#watchers) {
      if (name === file.name) onEvent({ index: 2, reset: false, up: [peer], down: [], removed: false });
    }
  }

  #file(name: string): KnownFile {
    const file = this.files.get(name);
    if (!file) throw new MtError('NO_SUCH_FILE', `No file "${name}"`);
    return file;
  }
}
