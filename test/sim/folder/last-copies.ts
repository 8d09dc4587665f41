// The oracles about last copies: who may confirm one, what a snapshot needs, and what may leave with a member or a
// bundle.
import type { LoggedStep } from '../../../cluster/state/log/commit-payload.ts';
import { history } from '../../../cluster/state/queries/version-queries.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import type { Change } from '../../../codec/tracker/tree-rpc.ts';
import type { Computer } from './computer.ts';
import { groupPicture } from './invariants.ts';
import { filesOn, hashesOnDisks, hashOf } from './ledger.ts';
import { Operator, type Removal } from './operator.ts';
import { type Sim, Violation } from './sim.ts';
import { visibleEntries } from './users.ts';

const PAGE = { group_id: 'g', after: null, limit: 1_000 };

const hexOf = (hash: Change['hash']) => (hash ? Buffer.from(hash).toString('hex') : '');

export class LastCopies {
  /** The contents that have left with a member. */
  readonly left = new Set<string>();
  /** The entries that went back to an earlier version then, by id. */
  readonly fallenBack = new Set<number>();
  /** By name, the contents of each snapshot that was ever taken. */
  readonly #snapshots = new Map<string, Set<string>>();
  /** `<computer> <hash>`: a snapshot had the content when that computer last asked who has it. */
  readonly #askedInSnapshot = new Set<string>();
  /** The files of a bundle that the computer which has unpacked it has not published yet. */
  #unpacked: { computer: Computer; path: string; text: string }[] = [];
  readonly operator: Operator;
  readonly #sim: Sim;

  constructor(sim: Sim) {
    this.#sim = sim;
    this.operator = new Operator(sim);
  }

  onSnapshot(name: string): void {
    const files = this.#sim.trackers.tree().filter(({ kind }) => kind === 'file');
    this.#snapshots.set(name, new Set(files.map(({ hash }) => hexOf(hash))));
  }

  onLocated({ name }: Computer, hashes: readonly string[]): void {
    const inSnapshots = this.#inSnapshots();
    for (const hash of hashes) this.#askedInSnapshot[inSnapshots.has(hash) ? 'add' : 'delete'](`${name} ${hash}`);
  }

  /**
   * Whether the asker may delete its copy on this confirmation.
   * @param confirmer undefined: the owner, who has only single shares.
   */
  isProof(asker: Computer, confirmer: Computer | undefined, hash: string): boolean {
    const { mode, isActive } = confirmer?.engine?.record ?? {};
    if (!confirmer || !isActive || mode === 'send') return false;
    if (mode === 'receive' || !this.#askedInSnapshot.has(`${asker.name} ${hash}`)) return true;
    return filesOn(confirmer).some(([path, { text }]) => path.startsWith('.mt-kept/') && hashOf(text) === hash);
  }

  /** A snapshot's version is on some disk, unless a user has destroyed a copy that no daemon may have relied on. */
  requireSnapshots(): void {
    const { ledger, purges } = this.#sim;
    const present = hashesOnDisks(this.#sim);
    // A restore may bring back a snapshot that was removed before a purge.
    const wasDestroyed = (hash: string) => ledger.isExcusedInSnapshot(hash) || purges.mayBeDestroyed(hash);
    const lost = [...this.#inSnapshots()].find((hash) => !present.has(hash) && !wasDestroyed(hash));
    if (lost) throw new Violation(`invariant 9: no disk has ${lost.slice(0, 8)}, which a snapshot has`);
  }

  /**
   * A last copy leaves with a member only if the answer names it, and the history then has it as lost.
   * @returns the named paths.
   */
  removeMember(computer: Computer, removal: Removal = 'remove_member'): string[] {
    const { trackers, ledger } = this.#sim;
    const { world } = trackers;
    const before = trackers.tree();
    const index = world.index;
    const named = this.operator.remove(computer, removal);
    const after = { ...PAGE, file_name: null, after: `${index + 1}.0` };
    const events = history(world.state, world.actor('owner'), after).events;
    const lost = events.flatMap(({ type, file_name }) => (type === 'lost' ? pathOfFileName(file_name!) : []));
    const visible = new Set(visibleEntries(computer).map(([, { text }]) => text));
    // The group lacks these parts of a bundle although nobody has deleted them.
    if (this.#unpacked.some(({ text }) => visible.has(text))) this.#sim.onGivingBack(computer);
    for (const { path, hash, id } of before) {
      if (!hash || trackers.entryAt(path)?.hash === hexOf(hash)) continue;
      if (!named.includes(path)) this.#sim.fail(`${path} left with ${computer.name}, and the answer did not name it`);
      if (!lost.includes(path)) this.#sim.fail(`${path} left with ${computer.name}, and is not in the history as lost`);
      this.left.add(hexOf(hash));
      if (trackers.entryAt(path)) this.fallenBack.add(id);
      // A computer that has the file publishes it again.
      const isPart = (text: string) => this.#sim.bundles.get(hexOf(hash))?.entries.some(([, part]) => part === text);
      for (const other of this.#sim.computers) {
        const copies = filesOn(other).filter(([, { text }]) => hashOf(text) === hexOf(hash) || isPart(text));
        if (copies.length > 0) this.#sim.onGivingBack(other);
        // Once another file has the name, each computer's copy becomes a conflict copy of its own.
        for (const [name, node] of copies) if (name.normalize() === path) this.#sim.deletions.onLost(other, node, id);
      }
      // What the member's folder shows returns with the member.
      for (const text of ledger.live) if (hashOf(text) === hexOf(hash) && !visible.has(text)) ledger.live.delete(text);
    }
    return named;
  }

  /** @param before the group's tree before the commit. */
  onCommitted(computer: Computer, steps: readonly LoggedStep[], before: readonly Change[]): void {
    for (const { path: root } of steps.filter(({ op }) => op === 'mkdir')) {
      const bundle = this.#sim.bundles.get(hexOf(before.find(({ path }) => path === root)?.hash ?? null));
      for (const [inner, text] of bundle?.entries ?? []) {
        const path = `${root}/${inner}`;
        if (text !== null) this.#unpacked.push({ computer, path, text });
      }
    }
    // Another member's entry at that path is an edit that was published first.
    const isPublished = (file: { computer: Computer; path: string; text: string }) =>
      steps.some(
        (step) =>
          step.op === 'put' &&
          step.path === file.path &&
          (computer !== file.computer || hexOf(step.manifest_hash) === hashOf(file.text)),
      );
    this.#unpacked = this.#unpacked.filter((file) => !isPublished(file));
  }

  /**
   * Whether the step brings a file, or its directory, that the unpacking computer has unchanged and could not publish
   * yet.
   */
  completesUnpacking(step: LoggedStep): boolean {
    return this.#unpacked.some(({ computer, path, text }) => {
      if (step.op === 'mkdir')
        return path.startsWith(`${step.path}/`) && computer.fs.find(step.path)?.kind === 'directory';
      if (computer.fs.find(path)?.text !== text) return false;
      return step.op === 'put' && step.path === path && hexOf(step.manifest_hash) === hashOf(text);
    });
  }

  /** No unchanged file of a bundle leaves the group because the bundle is unpacked. */
  requireUnpacked(): void {
    const { trackers } = this.#sim;
    for (const { computer, path, text } of this.#unpacked) {
      // A restore has brought the bundle back.
      if (groupPicture(this.#sim).includes(`${path} file ${hashOf(text).slice(0, 8)} false`)) continue;
      const isDone = computer.engine!.status(trackers.revision).status === 'up_to_date';
      if (isDone && visibleEntries(computer).some(([name, node]) => name.normalize() === path && node.text === text))
        throw new Violation(`invariant 2: ${path} left the group when ${computer.name} unpacked its bundle`);
    }
  }

  #inSnapshots(): Set<string> {
    const { snapshots } = this.#sim.trackers.world.state.groups.get('g')!.tree!;
    return new Set(snapshots.flatMap(({ name }) => [...(this.#snapshots.get(name) ?? [])]));
  }
}
