// The real tracker state behind a network that loses requests and answers, and delivers requests late.
import { payloadOfCommit } from '../../cluster/state/commit-payload.ts';
import { changes, checkContents, checkPast } from '../../cluster/state/tree-queries.ts';
import { allWith } from '../../cluster/state/versions.ts';
import { MtError } from '../../codec/errors.ts';
import type { Change, Commit, CommitResult } from '../../codec/tree-rpc.ts';
import type { FolderTrackers } from '../../daemon/folder/tracker-port.ts';
import { ok, restoreFrom, snapshotOf, tokenOf, World } from '../state/world.ts';
import type { Computer } from './computer.ts';
import type { Sim } from './sim.ts';
import type { Process } from './sim-disk.ts';

const G = { group_id: 'g' };
/** Small pages, so that the tree changes between two of them. */
const PAGE_ROWS = 4;

export class Trackers {
  readonly world = World.ofToday();
  /** Commits whose sender has given up, and that may still arrive. */
  readonly late: (() => void)[] = [];
  /** The hashes of all contents that were ever published. */
  readonly received = new Set<string>();
  failureRate = 0;
  /** The group's tree at each revision. */
  readonly trees = new Map<number, Change[]>();
  readonly #sim: Sim;
  readonly #owner = 'owner';
  #epoch = 0;
  #backup: { chunks: Uint8Array[]; index: number } | null = null;

  constructor(sim: Sim, members: readonly string[]) {
    this.#sim = sim;
    this.world.people(this.#owner, ...members);
    for (const member of members) this.world.run(member, 'resume', { address: { host: '127.0.0.1', port: 1 } });
    ok(this.world.run(this.#owner, 'create_group', { ...G, team: true }));
    for (const member of members) this.admit(member);
  }

  admit(user_id: string): void {
    ok(this.world.run(user_id, 'join_group', G));
    ok(this.world.run(this.#owner, 'accept_request', { ...G, user_id }));
  }

  remove(user_id: string): void {
    ok(this.world.run(this.#owner, 'remove_member', { ...G, user_id }));
    this.onChanged();
  }

  allowEdits(everyone: boolean): void {
    ok(this.world.run(this.#owner, 'allow_edits', { ...G, everyone }));
    this.onChanged();
  }

  setRole(user_id: string, role: 'reader' | 'member'): string {
    ok(this.world.run(this.#owner, 'change_role', { ...G, user_id, role }));
    this.onChanged();
    return role;
  }

  lockSome(user: string): string {
    const files = this.tree().filter(({ kind }) => kind === 'file' && this.#sim.prng.chance(0.5));
    const locked = files.filter(
      ({ path }) => this.world.run(user, 'lock', { ...G, path, life_ms: 1, automatic: false }).reply.ok,
    );
    this.onChanged();
    return locked.map(({ path }) => path).join(' ');
  }

  endLocks(): void {
    for (const { path, locked_by } of this.tree()) {
      if (locked_by) ok(this.world.run(this.#owner, 'unlock', { ...G, path, force: true, automatic: false }));
    }
    this.onChanged();
  }

  /** The entries that this user must not change. */
  #protectedFrom(user: string): string {
    const isReader = this.world.state.groups.get('g')!.members.get(user)?.isReader;
    return JSON.stringify(this.tree().filter(({ locked_by = user }) => isReader || locked_by !== user));
  }

  takeBackup(): void {
    this.#backup = { chunks: snapshotOf(this.world.state), index: this.world.index };
  }

  /** Founds the cluster anew from the backup. Revisions then repeat. */
  recover(): boolean {
    if (!this.#backup) return false;
    this.world.state = restoreFrom(this.#backup.chunks);
    this.world.index = this.#backup.index;
    this.#epoch++;
    this.trees.clear();
    this.onChanged();
    return true;
  }

  /** The group's tree. */
  tree(): Change[] {
    const page = changes(this.world.state, this.world.actor(this.#owner), { ...G, since: 0, after: null });
    return page.changes.filter(({ kind }) => kind !== 'removed');
  }

  holdersOf(fileName: string, hash: string): Computer[] {
    const files = allWith(this.world.state, this.world.state.groups.get('g')!, fileName, hash);
    const users = files.flatMap(({ sharers }) => sharers.values().map(({ daemon }) => daemon.user.id));
    return this.#sim.computers.filter(({ name }) => users.includes(name));
  }

  portFor(computer: Computer, process: Process): FolderTrackers {
    const { world } = this;
    const actor = () => world.actor(computer.name);
    const call = async <T>(run: () => T, mayComeLate = false): Promise<T> => {
      await process.gate();
      const isLost = () => !computer.isOnline || this.#sim.prng.chance(this.failureRate);
      if (isLost()) {
        if (mayComeLate) this.late.push(run);
        throw new MtError('OUTCOME_UNKNOWN', 'the request was lost');
      }
      const result = run();
      await process.gate();
      if (isLost()) throw new MtError('OUTCOME_UNKNOWN', 'the answer was lost');
      return result;
    };
    return {
      changes: (since, after) => call(() => this.#page(computer, since, after)),
      commit: (commit) => call(() => this.#commit(computer, { ...G, ...commit }), true),
      checkPast: (items) => call(() => checkPast(world.state, actor(), { ...G, items }).past),
      checkLost: (hashes) => call(() => checkContents(world.state, actor(), { ...G, hashes }).lost),
      checkContents: (hashes) => call(() => checkContents(world.state, actor(), { ...G, hashes })),
    };
  }

  #page({ name }: Computer, since: number, after: string | null) {
    const page = changes(this.world.state, this.world.actor(name), { ...G, since, after });
    const following = page.changes[PAGE_ROWS];
    const next = following ? `${following.revision}/${following.path}` : null;
    return { ...page, epoch: tokenOf(`epoch ${this.#epoch}`), changes: page.changes.slice(0, PAGE_ROWS), next };
  }

  #commit(computer: Computer, commit: Commit): CommitResult {
    if (commit.epoch !== tokenOf(`epoch ${this.#epoch}`)) throw new MtError('VERSION_CONFLICT', 'another epoch');
    const payload = payloadOfCommit(commit);
    this.#sim.activity++;
    this.world.at = this.#sim.nowMs;
    const before = this.#protectedFrom(computer.name);
    const { reply } = this.world.run(computer.name, 'commit', payload);
    if (this.#protectedFrom(computer.name) !== before)
      this.#sim.fail(`${computer.name} changed a file as a reader or without its lock`);
    if (!reply.ok) throw new MtError(reply.error.code as MtError['code'], reply.error.message);
    const result = reply.result as CommitResult;
    const steps = commit.steps.map((step) => `${step.op} ${step.path}${step.op === 'move' ? ` ${step.to}` : ''}`);
    const claims = `+${commit.hold.length} -${commit.release.length + commit.evict.length}`;
    const outcome = result.outcome === 'refused' ? JSON.stringify(result.refusals) : result.outcome;
    this.#sim.trace(`  ${computer.name} commits [${steps.join(', ')}] ${claims}: ${outcome}`);
    if (result.outcome !== 'applied') return result;
    for (const step of payload.steps)
      if (step.op === 'put') this.received.add(Buffer.from(step.manifest_hash).toString('hex'));
    if (steps.length > 0) this.#sim.onPublished(computer, steps);
    this.onChanged();
    return result;
  }

  /** Records the tree, and notifies the folders. */
  onChanged(): void {
    this.trees.set(this.world.state.groups.get('g')!.tree!.revision, this.tree());
    for (const { running } of this.#sim.computers) {
      const revision = this.world.state.groups.get('g')!.tree?.revision ?? 0;
      const progress = running?.engine.space.db.progress;
      if (!running || (progress!.revision === revision && progress!.epoch === tokenOf(`epoch ${this.#epoch}`)))
        continue;
      running.engine.onRemoteChange();
      running.isWoken = true;
    }
  }
}
