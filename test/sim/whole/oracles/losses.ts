// The product destroys no content, unless a user's purge, quota or download has asked for that.
import { getOrInsert } from '../../../../codec/maps.ts';
import { type DiskFile, isInternal, isWithin } from '../world/disks.ts';
import type { World } from '../world/world.ts';

/** A command that may replace files at its destination (docs/reference/downloads.md). */
interface Download {
  readonly who: string;
  readonly path: string;
  /** `force`: a single file with `--force`. `whole`: a snapshot or an item, which is replaced as a whole. */
  readonly kind: 'update' | 'force' | 'whole';
}

export class Losses {
  /** The contents that a purge has named. */
  readonly #purged = new Set<string>();
  /** Each path's contents. The trackers do not list one that has left with a member. */
  readonly #listed = new Map<string, Set<string>>();
  /** The computers whose users have ever given a keeper a quota, which limits its earlier versions. */
  readonly #limited = new Set<string>();
  readonly #world: World;
  /** The latest download to each destination. */
  readonly #downloads = new Map<string, Download>();
  /** The copy of each content that was the latest to vanish, unless a user deleted it. */
  readonly #gone = new Map<string, DiskFile>();
  /** The folders when the current step began, which may move one. */
  #folders: readonly { who: string; path: string }[] = [];
  /** The group's contents when the current step began, if only that step can have changed them since. */
  #current: ReadonlySet<string> = new Set();

  constructor(world: World) {
    this.#world = world;
  }

  /** Records a download that begins. */
  onDownload(who: string, path: string, kind: Download['kind']): void {
    const { group, wasAtRest } = this.#world;
    // Deleting a last copy can take its file out of the group, which would hide the loss.
    if (wasAtRest) this.#current = new Set(group.tree().values());
    this.#downloads.set(`${who}/${path}/${kind}`, { who, path, kind });
  }

  /** Records the versions of a path that is about to be purged. */
  async onPurge(path: string): Promise<void> {
    const { group, disks } = this.#world;
    for (const [name, hashes] of this.#listed)
      if (isWithin(name, path)) for (const hash of hashes) this.#purged.add(hash);
    for (const name of [...group.names].filter((other) => isWithin(other, path)))
      for (const { sha1 } of await group.versionsOf(name))
        for (const hash of disks.partsOf(sha1)) this.#purged.add(hash);
  }

  /**
   * Records a purge of a file's earlier versions. It covers what the file has had under any name, except `staying`.
   * @param purged the versions that the trackers have listed.
   */
  onVersionPurge(path: string, { purged, staying }: { purged: readonly string[]; staying: ReadonlySet<string> }): void {
    const own = [...this.#listed].flatMap(([name, hashes]) => (isWithin(name, path) ? [...hashes] : []));
    const formerNames = [...this.#listed.values()].filter((hashes) => own.some((hash) => hashes.has(hash)));
    const parts = purged.flatMap((hash) => this.#world.disks.partsOf(hash));
    for (const hash of [...parts, ...formerNames.flatMap((hashes) => [...hashes])])
      if (!staying.has(hash)) this.#purged.add(hash);
  }

  onStep(): void {
    for (const { name, hasQuota } of this.#world.computers.values()) if (hasQuota) this.#limited.add(name);
    this.#current = new Set();
    this.#folders = [...this.#world.computers.values()].flatMap(({ name, folders }) =>
      folders.map(({ path }) => ({ who: name, path })),
    );
  }

  onGone(file: DiskFile, isByHand: boolean): void {
    if (isByHand) this.#gone.delete(file.hash);
    else if (this.#world.disks.contents.has(file.hash)) this.#gone.set(file.hash, file);
  }

  /** Judges each content that is on no disk any more. */
  check(): void {
    const { disks, group } = this.#world;
    for (const [path, hash] of group.tree()) getOrInsert(this.#listed, path, () => new Set()).add(hash);
    if (this.#gone.size === 0) return;
    // A scan can miss a file that a daemon's thread is moving.
    const present = new Set<string>();
    for (let scans = 0; scans < 2; scans++) {
      for (const { hash } of disks.files.values()) present.add(hash);
      this.#world.scan();
    }
    for (const [hash, file] of this.#gone) {
      const reason = present.has(hash) ? null : this.#objectionTo(file);
      if (reason) this.#world.report('lost', `${disks.nameOf(hash)} was last at ${file.who}/${file.path}. ${reason}`);
      if (!present.has(hash) || disks.has(file.who, hash)) this.#gone.delete(hash);
    }
  }

  /** Returns why this last copy had to stay, or null if a rule allows its end. */
  #objectionTo(file: DiskFile): string | null {
    const { who, path, hash } = file;
    const { disks, computers } = this.#world;
    const downloads = this.#downloadsAround(file);
    // A download's own temporary file, which ends with it.
    if (isInternal(path) && !path.includes('.mt-kept')) return null;
    const isForced = downloads.some((download) => download.kind === 'force' && download.path === path);
    if (!disks.contents.get(hash)!.isPublished) return isForced ? null : 'The group never received it';

    const need = this.#needFor(hash);
    if (need) return need;
    const wasInFolder = this.#folders.some((folder) => folder.who === who && isWithin(path, folder.path));
    const isInFolder = wasInFolder || path.includes('.mt-kept') || this.#world.folderAround(computers.get(who)!, path);
    if (downloads.length > 0 && !path.includes('.mt-kept')) return null;
    const isLimited = this.#limited.has(who) || computers.get(who)!.hasQuota;
    return isInFolder && (isLimited || this.#purged.has(hash)) ? null : 'No rule lets it be deleted';
  }

  #downloadsAround({ who, path }: DiskFile): Download[] {
    return [...this.#downloads.values()].filter((download) => download.who === who && isWithin(path, download.path));
  }

  #needFor(hash: string): string | null {
    const { group } = this.#world;
    if (this.#current.has(hash) || [...group.tree().values()].includes(hash)) return 'It is a current file';
    const snapshot = [...group.snapshots].find(([, files]) => files && [...files.values()].includes(hash));
    return snapshot ? `The snapshot ${snapshot[0]} has it` : null;
  }
}
