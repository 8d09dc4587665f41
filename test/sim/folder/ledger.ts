// What the users did to each text, and the oracles that are checked at the moment of a step. Every text is written
// once, so it identifies a content.

import { hasCause } from '../../../codec/causes/causes.ts';
import type { Reason } from '../../../codec/errors.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import type { CopyClaim } from '../../../daemon/storage/local-content/holder.ts';
import { bundleOf } from './bundles.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import type { Sim } from './sim.ts';

const hashes = new Map<string, string>();

export function hashOf(text: string): string {
  if (!hashes.has(text)) hashes.set(text, hashBytes(Buffer.from(text)).hash);
  return hashes.get(text)!;
}

/** In the folder, in its archive, or on its disk that is not mounted. */
export function filesOn({ fs, unplugged }: Computer): [string, Node][] {
  const all = [...fs.entries(), ...(unplugged ? fs.entries(unplugged) : [])];
  return all.filter(
    ([path, { kind }]) => kind === 'file' && !path.includes('/.staging-') && !path.includes('/.folder-'),
  );
}

export function hashesOnDisks({ computers }: Sim): Set<string> {
  return new Set(computers.flatMap(filesOn).map(([, { text }]) => hashOf(text)));
}

/** The paths of which the status says that no computer has their current version. */
export function namedAsLost({ engine }: Computer): string[] {
  const isLoss = (reason: Reason) => hasCause(reason, 'lost', 'missing_there');
  return engine!
    .status(0)
    .troubles.filter(isLoss)
    .map(({ file }) => file!);
}

/**
 * The content of files such as `.DS_Store`, which are deleted with their directory. It begins as an AppleDouble file
 * does.
 */
export const LITTER_TEXT = '\0\x05\x16\x07litter';

export class Ledger {
  /** The hashes of the contents that were copied to an archive for a link. */
  readonly linkCopies = new Set<string>();
  /** Texts that a user has written and no user has overwritten or deleted. */
  readonly live = new Set<string>();
  /** Texts that were written to an ignored path, by hash. */
  readonly secrets = new Set<string>();
  /** Published texts that a user has renamed to a name that the group refuses, with the path that was renamed. */
  readonly misnamed = new Map<string, string>();
  /** Texts that a user has confirmed to the guard. */
  readonly confirmed = new Set<string>();
  /** `<computer> <hash>`: a backup of its folder has brought that text back. With `/<path>`: that directory. */
  readonly restored = new Set<string>();
  /**
   * `<hash> <entry id>`: a user destroyed a copy of that entry. With `/<path>` for the id: of one whose commit was
   * under way. Alone: of any entry.
   */
  readonly #excused = new Set<string>();
  /** The copies that users have renamed, as in `#excused`. */
  readonly #moved = new Set<string>();
  /** By hash, when a user last destroyed a copy. */
  readonly #destroyedAtMs = new Map<string, number>();
  /** By `<computer> <hash>`, when another daemon last confirmed its copy to that computer. */
  readonly #provenAtMs = new Map<string, number>();
  readonly #purged = new Set<string>();
  /** The contents of which a daemon has destroyed a copy that the group did not need then. */
  readonly #retired = new Set<string>();
  readonly #goneAtRestore = new Set<string>();
  readonly #sim: Sim;
  #count = 0;

  constructor(sim: Sim) {
    this.#sim = sim;
  }

  /** Unique, and always of one length, so that a size tells nothing. */
  newText(): string {
    const text = `t${String(++this.#count).padStart(3, '0')}`;
    this.live.add(text);
    return text;
  }

  /** A user overwrites or deletes a file. @param path null: it is not known which entry of the group that file is. */
  onUserDestroys(text: string, path: string | null): void {
    const hash = hashOf(text);
    const entry = path === null ? null : this.#sim.trackers.entryAt(path.normalize());
    this.live.delete(text);
    this.#excused.add(entry?.hash === hash ? `${hash} ${entry.id}` : hash);
    for (const moved of this.#moved) if (moved.startsWith(hash)) this.#excused.add(moved);
    this.#destroyedAtMs.set(hash, this.#sim.nowMs);
  }

  /**
   * A user renames a file. While that is ignored or held, the group keeps its entry at the old path, and the user may
   * destroy its copy.
   */
  onCopyMoved(text: string, path: string): void {
    const entry = this.#sim.trackers.entryAt(path.normalize());
    this.#moved.add(`${hashOf(text)} ${entry?.hash === hashOf(text) ? entry.id : `/${path.normalize()}`}`);
  }

  /** The owner purges the group's last use of a text. */
  onPurged(text: string): void {
    this.#excused.add(hashOf(text));
    this.#purged.add(hashOf(text));
  }

  wasPurged(hash: string): boolean {
    return this.#purged.has(hash);
  }

  /**
   * A backup may list a content whose last copy a user has destroyed since, or a daemon when the group did not need it.
   */
  onRestore(): void {
    const present = hashesOnDisks(this.#sim);
    for (const hash of [...this.#destroyedAtMs.keys(), ...this.#retired]) {
      if (!present.has(hash)) this.#goneAtRestore.add(hash);
    }
  }

  /** @param confirmer undefined: the owner. */
  onConfirmed(asker: Computer, confirmer: Computer | undefined, { hash, path }: CopyClaim): void {
    const members = this.#sim.bundles.get(hash)?.entries.filter(([, text]) => text !== null);
    const files = members?.map(([inner, text]) => [`${path}/${inner}`, hashOf(text!)]) ?? [[path, hash]];
    const fold = (name: string) => (confirmer!.fs.ignoresCase ? name.toLowerCase() : name).normalize();
    const isAt = (name: string, at: string) => fold(name) === fold(at);
    const isThere = ([at, content]: (typeof files)[number]) =>
      filesOn(confirmer!).some(
        ([name, node]) =>
          hashOf(node.text) === content && (path === null || isAt(name, at!) || name.startsWith('.mt-kept/')),
      );
    const isTrue = !confirmer || (!confirmer.unplugged && files.every(isThere));
    if (!isTrue) this.#sim.fail(`invariant 9: ${confirmer.name} confirmed ${path}, which it has not`);
    if (this.#sim.lastCopies.isProof(asker, confirmer, hash))
      this.#provenAtMs.set(`${asker.name} ${hash}`, this.#sim.nowMs);
    else this.#provenAtMs.delete(`${asker.name} ${hash}`);
  }

  /** Whether a user's action or a restore explains that no disk has a snapshot's content. */
  isExcusedInSnapshot(hash: string): boolean {
    return this.#destroyedAtMs.has(hash) || this.#purged.has(hash) || this.#goneAtRestore.has(hash);
  }

  /** Whether a user's action or a restore explains that no disk has this version. */
  isExcused(hash: string, id: number, path: string): boolean {
    return (
      [hash, `${hash} ${id}`, `${hash} /${path}`].some((key) => this.#excused.has(key)) || this.#goneAtRestore.has(hash)
    );
  }

  /**
   * Invariant 9: one of the reasons in docs/reference/rules.md must hold.
   * @param whole what was unlinked: the file, or its bundle.
   */
  onDaemonDestroyed(computer: Computer, node: Node, whole: Node): void {
    const problem = this.#whyNot(computer, node, whole);
    if (problem) this.#sim.fail(`invariant 9: ${computer.name} destroyed ${node.text}, ${problem}`);
    if (!this.#sim.trackers.wasNeeded(computer, hashOf(node.text))) this.#retired.add(hashOf(node.text));
  }

  /** Invariant 9: a download that has become an earlier version's last copy must move to the archive. */
  onDaemonDiscarded(computer: Computer, { text }: Node): void {
    const { trackers, purges, computers } = this.#sim;
    const hash = bundleOf(this.#sim, hashOf(text)) || hashOf(text);
    if (trackers.wasNeeded(computer, hash) || purges.mayBeDestroyed(hash)) return;
    if (computers.flatMap(filesOn).some(([, other]) => other.text === text)) return;
    this.#sim.fail(`invariant 9: ${computer.name} discarded the last copy of ${text}`);
  }

  #whyNot(computer: Computer, node: Node, whole: Node): string | null {
    const { trackers, computers, nowMs } = this.#sim;
    const bundle = bundleOf(this.#sim, hashOf(node.text));
    const hash = (whole !== node && bundle) || hashOf(node.text);
    const has = (other: Computer) => filesOn(other).filter(([, { text }]) => text === node.text);
    if (node.text === LITTER_TEXT) return null;
    if (computer.fs.handle === node) return 'which a program has open';
    if (has(computer).some(([path]) => path.startsWith('.mt-kept/'))) return null;
    if (this.#sim.purges.mayBeDestroyed(hash)) return null;
    if (this.#sim.purges.mayBeDestroyed(hashOf(node.text)) && !trackers.wasNeeded(computer, hash)) return null;
    // The purge of a bundle reaches those of its files that the group does not need by themselves.
    if (bundle && this.#sim.purges.mayBeDestroyed(bundle) && !trackers.wasNeeded(computer, hash)) return null;
    const isLinkEnded = this.linkCopies.has(hash) && trackers.world.state.gateway.links.size === 0;
    if (isLinkEnded && has(computer).length > 0) return null;
    const provenAtMs = this.#provenAtMs.get(`${computer.name} ${hash}`);
    const isElsewhere = computers.some((other) => other !== computer && has(other).length > 0);
    const isProven = provenAtMs !== undefined && (isElsewhere || (this.#destroyedAtMs.get(hash) ?? 0) >= provenAtMs);
    if (isProven) return null;
    if (trackers.wasNeeded(computer, hash)) return 'a current or pinned version, without proof';
    const { undoDays = 30 } = (computer.engine ?? computer).record.keep;
    if (nowMs - (whole.archivedAtMs ?? nowMs) > undoDays * DAY_MS) return null;
    const isLimited = computer.hasArchiveLimit || computer.fs.capacity < Number.POSITIVE_INFINITY;
    return isLimited && (trackers.received.has(hash) || bundle) ? null : `before its ${undoDays} days were over`;
  }
}
