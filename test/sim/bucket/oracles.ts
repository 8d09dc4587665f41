// What must hold in every run. The oracles read the bucket and the trackers, and never the keeper's index.
import { listOwnCopies } from '../../../cluster/state/queries/own-copies.ts';
import { listDevices } from '../../../cluster/state/queries/tree-queries.ts';
import { DAY_MS, MINUTE_MS } from '../../../codec/time.ts';
import type { Commit } from '../../../codec/tracker/tree-rpc.ts';
import { UNDO_DAYS_MIN } from '../../../codec/undo-period.ts';
import type { Log } from './log.ts';
import { familyOf, isPart } from './provider.ts';
import type { Process, Server } from './server.ts';
import type { File, Simulation } from './simulation.ts';

const G = { group_id: 'g' };
const UNDO_MS = UNDO_DAYS_MIN * DAY_MS;
/** The lease, and the requests of a content that began within it. */
const OWNER_MS_MAX = MINUTE_MS + 30_000;
const LOST_MS_MAX = 5_000;

/** What has happened in one log of the trackers. */
export class Ledger {
  atMember = new Set<File>();
  /** The contents that this log has known, with the last time at which each was current or restored. */
  currentAt = new Map<File, number>();
  /** Purged in this log, and not published since. */
  purged = new Set<File>();
  /** The contents that a purge may delete, because they once had its path in any log. */
  purgeable = new Set<File>();
  forgotten = new Set<File>();
  /** Current when the last restore's log ended, and retired by that restore. */
  revived = new Set<File>();
  isRestored = false;
  /** The log index at which each content was last saved. */
  savedAt = new Map<File, number>();
  readonly claimed = new Set<File>();
  readonly confirmed = new Set<File>();

  /** @param nowMs when every undo period begins again. Without it, they go on. */
  restored(nowMs?: number): Ledger {
    return Object.assign(new Ledger(), {
      isRestored: true,
      atMember: new Set(this.atMember),
      currentAt: new Map([...this.currentAt].map(([file, atMs]) => [file, nowMs ?? atMs])),
      savedAt: new Map(this.savedAt),
      purged: new Set(this.purged),
      purgeable: new Set(this.purgeable),
    });
  }
}

export class Oracles {
  /** The contents that the provider has damaged, or that were deleted behind a store's back. */
  readonly harmed = new Set<File>();
  /** The logs that went back in time, and whose bucket had later entries at that moment. */
  readonly outdated = new Set<Log>();
  readonly writtenLate = new Set<File>();
  /** The contents whose upload is running. */
  readonly uploading = new Set<File>();
  readonly #doubted = new Set<File>();
  /** The parts that any head of a content has named. */
  readonly #partsEverOf = new Map<File, Set<string>>();
  readonly #sim: Simulation;
  #owner: Server | null = null;
  readonly #ownedUntil = new Map<Server, number>();
  /** By server: the contents whose eviction a log has accepted for a reason. */
  readonly #evicted = new Map<Server, Set<File>>();

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  onOwnerWritten(server: Server): void {
    if (this.#owner) this.#ownedUntil.set(this.#owner, this.#sim.events.nowMs);
    this.#owner = server;
  }

  /** A copy of a store's disk has its token, and continues its deletions. */
  onCloned(original: Server, clone: Server): void {
    this.#evicted.set(clone, new Set(this.#evicted.get(original)));
  }

  onWriteSent({ server }: Process, request: string): void {
    if (!this.#isRecentOwner(server)) this.#sim.fail(`${server.name} sends ${request}, and is not the owner`);
  }

  onWritten(by: Process, file: File, wasWhole: boolean): void {
    const { provider } = this.#sim;
    if (wasWhole && !provider.isWhole(file)) this.onPartDeleted(by, file, 'a PUT');
    const named = this.#partsEverOf.getOrInsert(file, new Set());
    for (const key of provider.partsOf(file)) named.add(key);
  }

  /** A false 404 lets the store release a content. @param file absent for a part, which any content may use. */
  onDenied(file: File | undefined): void {
    for (const doubted of file ? [file] : this.#partsEverOf.keys()) this.#doubted.add(doubted);
  }

  onSegmentSent({ server }: Process): void {
    if (!this.#isRecentOwner(server)) this.#sim.fail(`${server.name} writes a segment, and is not the owner`);
    this.#requirePresent(server, 'writes a segment');
  }

  /** @param file absent for a part. */
  onDeleteSent(process: Process, request: string, file: File | undefined): void {
    this.#requirePresent(process.server, `sends ${request}`);
    this.onWriteSent(process, request);
    if (file && !this.#evicted.get(process.server)?.has(file))
      this.#sim.fail(`${file.name} is deleted without an eviction`);
  }

  /** Judges the deletion of a content's own object. */
  onDeleted(by: Process, file: File): void {
    for (const server of this.#sim.servers) {
      // A second server, or a disk image, has counted its copies before the other store decided to delete one.
      const mustKnow = server === by.server && (server.incarnation === by.incarnation || server.incarnation.isFresh);
      if (mustKnow && server.ledger.claimed.has(file)) this.#sim.fail(`${file.name} is deleted while it is claimed`);
      if (mustKnow) continue;
      this.harmed.add(file);
      if (server === this.#owner && server.ledger.confirmed.has(file) && !this.#ownedUntil.has(server))
        this.#sim.fail(`a former owner's request deletes ${file.name}, which ${server.name} has confirmed`);
    }
  }

  /** Judges a request that has left a whole content without one of its parts. */
  onPartDeleted(by: Process, file: File, cause = 'a sweep'): void {
    const { server, incarnation } = by;
    const { retiredAt, isPinned } = server.standingOf(file);
    const isEvicted = this.#evicted.get(server)?.has(file) === true && !server.ledger.claimed.has(file);
    // Only a listing protects a content that the trackers do not expect.
    const isExpected = retiredAt === null || isPinned || server.ledger.claimed.has(file);
    const isProtected = isExpected || incarnation.shown.has(file);
    if (server.incarnation === incarnation && isProtected && !isEvicted && !this.harmed.has(file))
      this.#sim.fail(`${cause} of ${server.name} destroys ${file.name}`);
    this.onDeleted(by, file);
    this.harmed.add(file);
  }

  /** Reports whether a documented rule lets the store delete a content now. */
  hasReason(server: Server, file: File): boolean {
    const { ledger } = server;
    const { retiredAt, isPinned } = server.standingOf(file);
    if (retiredAt === null || isPinned) return false;
    if (ledger.purgeable.has(file) || ledger.forgotten.has(file)) return true;
    if (ledger.revived.has(file)) return false;
    return this.#sim.events.wallMs - (ledger.currentAt.get(file) ?? Number.POSITIVE_INFINITY) > UNDO_MS;
  }

  /** Applies a commit. A release that a false report excuses must not remove a whole version from the history. */
  keepingVersions<T>(server: Server, released: readonly Uint8Array[], commit: () => T): T {
    const sim = this.#sim;
    const isKnown = (file: File): boolean => server.standingOf(file).retiredAt !== 0;
    const intact = released.map(sim.fileOf).filter((file) => isKnown(file) && !this.harmed.has(file));
    const whole = intact.filter((file) => server.ledger.claimed.has(file) && sim.provider.isWhole(file));
    const result = commit();
    for (const file of whole) if (!isKnown(file)) sim.fail(`a release makes the trackers forget ${file.name}`);
    return result;
  }

  onCommitted(server: Server, commit: Commit, kept: readonly number[], reasons: readonly boolean[]): void {
    const sim = this.#sim;
    const { claimed } = server.ledger;
    const names = (hashes: readonly Uint8Array[]) => hashes.map((hash) => sim.fileOf(hash).name);
    const evicted = commit.evict.map(({ hash }) => hash);
    const { state, applied } = commit.folder;
    sim.trace(`    +${names(commit.hold)} -${names(commit.release)} evicts ${names(evicted)}: ${state} ${applied}`);

    for (const file of commit.hold.map(sim.fileOf)) {
      this.#requireWhole(file, `${server.name} claims`);
      claimed.add(file);
    }
    for (const file of commit.release.map(sim.fileOf)) {
      const isIntact = claimed.delete(file) && !this.harmed.has(file) && !this.#doubted.has(file);
      if (isIntact) sim.fail(`${server.name} releases ${file.name}, which is in the bucket`);
    }
    for (const [index, file] of evicted.map(sim.fileOf).entries()) {
      if (kept.includes(index)) continue;
      if (!reasons[index]) sim.fail(`${file.name} is evicted without a reason`);
      claimed.delete(file);
      sim.counts.evictions++;
      this.#evicted.set(server, (this.#evicted.get(server) ?? new Set<File>()).add(file));
    }

    // This is what `mt wait` relies on.
    for (const { hash, revision } of server.tree().files)
      if (revision <= applied) this.#requireWhole(sim.fileOf(hash!), `${server.name} reports revision ${applied} with`);

    // A restored store may report its first revision before it owns the bucket.
    const isRestored = server.ledger.isRestored || sim.servers.length > 1;
    if (!isRestored && applied > server.log.endIn(sim.provider.objects))
      sim.fail(`${server.name} reports revision ${applied}, which is not archived`);
  }

  /**
   * Judges the state from which a lost server is restored.
   * @param freed the current files that the member had freed.
   * @param isCalm the store has had no trouble for a while.
   */
  onRestored(server: Server, lost: Log, freed: readonly File[], isCalm: boolean): void {
    const { nowMs } = this.#sim.events;
    const firstLost = lost.entries[server.log.entries.length];
    if (isCalm && firstLost && nowMs - firstLost.atMs > LOST_MS_MAX)
      this.#sim.fail(`the restore loses ${nowMs - firstLost.atMs} ms`);
    for (const file of freed)
      if (server.standingOf(file).retiredAt === 0) this.#sim.fail(`the restore loses ${file.name}, which was freed`);
  }

  /**
   * @param wasIntact every object existed at some time during the request.
   * @param savedAt the log index of its last save before the request.
   */
  onConfirmed(server: Server, file: File, wasIntact: boolean, savedAt: number): void {
    const { log, copy } = server;
    this.#requirePresent(server, `confirms ${file.name}`);
    if (!copy || log.reachIn(this.#sim.provider.objects, copy.log.head.index) < savedAt)
      this.#sim.fail(`${server.name} confirms ${file.name}, which a restore would not list`);
    if (!wasIntact) this.#sim.fail(`${server.name} confirms ${file.name}, which is not in the bucket`);
    if (!this.#isRecentOwner(server)) this.#sim.fail(`${server.name} confirms ${file.name}, and is not the owner`);
    server.ledger.confirmed.add(file);
    this.#sim.counts.confirmations++;
  }

  requirePurged(server: Server, isScrubbed: boolean): void {
    const { provider, scenario } = this.#sim;
    const unused = this.#unusedParts();
    for (const file of server.ledger.purged) {
      // Only a listing finds what has arrived late, or what another store has written.
      const isHidden = !isScrubbed && (this.writtenLate.has(file) || this.#sim.isIndexPartial);
      const isGone = server.standingOf(file).retiredAt === 0;
      if (isGone && !isHidden && provider.hasAny(file)) this.#sim.fail(`the purge has left ${file.name}`);
      const hasPart = unused.some((key) => this.#partsEverOf.get(file)?.has(key));
      const mayBeOmitted = !isScrubbed && (scenario.omissionRate > 0 || Boolean(scenario.hiddenRate));
      if (isGone && !isHidden && !mayBeOmitted && hasPart) this.#sim.fail(`the purge has left a part of ${file.name}`);
    }
    if (isScrubbed && unused.length > 0) this.#sim.fail(`no content uses ${provider.describe(unused[0]!)}`);
  }

  /** A sweep may be stopped only by a head that the bucket really lacks, and a purge must then be pending. */
  requireStoppedRightly(server: Server, stoppers: readonly File[]): void {
    const { provider } = this.#sim;
    for (const file of stoppers)
      if (provider.hasHead(file)) this.#sim.fail(`${file.name} stops a sweep, and has a head`);
    const { devices } = listDevices(server.world.state, server.world.actor(server.daemon), G);
    if (devices.find(({ is_caller }) => is_caller)!.state === 'up_to_date') this.requirePurged(server, false);
  }

  /** Returns the parts that no head names, apart from those in a family that has an unfinished upload. */
  #unusedParts(): string[] {
    const { provider, files } = this.#sim;
    const named = new Set(files.values().flatMap((file) => provider.partsOf(file)));
    const headless = files.values().filter((file) => !provider.hasHead(file));
    const unfinished = new Set(headless.flatMap((file) => provider.markersOf(file)).map(familyOf));
    return [...provider.objects.keys()].filter(
      (key) => isPart(key) && !named.has(key) && !unfinished.has(familyOf(key)),
    );
  }

  requireConverged(server: Server): void {
    const sim = this.#sim;
    const { world, ledger } = server;
    const actor = world.actor(server.daemon);
    const { copies } = listOwnCopies(world.state, actor, { ...G, after: null, limit: 1_000 });
    const counted = new Set(copies.filter(({ away }) => !away).map(({ manifest_hash }) => sim.fileOf(manifest_hash)));
    for (const file of counted)
      if (!sim.provider.decrypts(file)) sim.fail(`${file.name} counts, and is not in the bucket`);

    let isComplete = true;
    for (const file of sim.files.values()) {
      const { retiredAt, isPinned } = server.standingOf(file);
      const isNeeded = retiredAt === null || (retiredAt !== 0 && (isPinned || sim.events.wallMs - retiredAt < UNDO_MS));
      if (!isNeeded || counted.has(file)) continue;
      if (ledger.atMember.has(file) || (!this.harmed.has(file) && sim.provider.isWhole(file)))
        sim.fail(`${file.name} is needed and available, and the store does not have it`);
      if (retiredAt === null) isComplete = false;
    }

    const { revision, devices } = listDevices(world.state, actor, G);
    const { applied, state } = devices.find(({ is_caller }) => is_caller)!;
    if (isComplete && (applied !== revision || state !== 'up_to_date'))
      sim.fail(`the store has everything, and reports ${state} at ${applied} of ${revision}`);
  }

  /** @param files were retired more than a whole period ago. */
  requireExpired(files: readonly File[]): void {
    for (const file of files) if (this.#sim.provider.hasAny(file)) this.#sim.fail(`${file.name} has not expired`);
  }

  #requirePresent({ name, log }: Server, does: string): void {
    if (this.outdated.has(log)) this.#sim.fail(`${name} ${does}, although the archive is ahead`);
  }

  #requireWhole(file: File, who: string): void {
    if (!this.harmed.has(file) && !this.#sim.provider.isWhole(file))
      this.#sim.fail(`${who} ${file.name}, which is not in the bucket`);
  }

  #isRecentOwner(server: Server): boolean {
    const untilMs = this.#ownedUntil.get(server) ?? Number.NEGATIVE_INFINITY;
    return server === this.#owner || this.#sim.events.nowMs - untilMs <= OWNER_MS_MAX;
  }
}
