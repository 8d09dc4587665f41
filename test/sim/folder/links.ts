// Links to directories, and the oracle that a link shows only its own: a computer publishes below a working link only
// what has been in the directory that this computer had there when the link was made, and nothing that its user wrote
// while that was another entry of the group.
import { toHex } from '../../../cluster/state/base/bytes.ts';
import type { LoggedStep } from '../../../cluster/state/log/commit-payload.ts';
import { isBelow, parentOf } from '../../../codec/group-path.ts';
import type { LinkMode } from '../../../codec/tracker/link-api.ts';
import type { Change } from '../../../codec/tracker/tree-rpc.ts';
import { fingerprintOf, ok, secretHashOf } from '../../cluster/state/world.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import { isInformed } from './people.ts';
import type { Sim } from './sim.ts';
import { visibleEntries } from './users.ts';

/** @returns the link's id. */
export function makeLink({ trackers: { world } }: Sim, path: string, mode: LinkMode, live = false): string {
  const secret = `${path} ${mode} ${live} ${world.index}`;
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  ok(
    world.run('owner', 'create_link', {
      group_id: 'g',
      path,
      mode,
      life_ms: 86_400_000,
      files_max: 1,
      bytes_max: 1,
      password: null,
      secret_hash: secretHashOf(secret),
      fingerprint: fingerprintOf(secret),
      ...(live && { live }),
    }),
  );
  return toHex(secretHashOf(secret)).slice(0, 12);
}

/** Its path while it works. */
export function standing({ trackers }: Sim, id: string): string {
  const link = trackers.world.state.gateway.links.get(id);
  return !link ? 'ended' : link.suspension ? 'suspended' : link.terms.path;
}

/** By its path in the group, in whatever Unicode form the disk has it. */
function nodeAt(fs: Computer['fs'], path: string): Node | undefined {
  return fs.find(path) ?? fs.entries().find(([diskPath]) => diskPath.normalize() === path)?.[1];
}

/** One link, as one computer knows its directory. */
interface Watch {
  readonly id: string;
  readonly computer: Computer;
  readonly folder: Node;
  readonly directory: Node;
  path: string;
  /** The relative paths and the hashes of whatever has been in the directory. */
  readonly own: Set<string>;
}

export class Links {
  #watches: Watch[] = [];
  /**
   * By the hash of a text that is not published: the directories above it when it was written, with their ids in the
   * group.
   */
  readonly #origins = new Map<string, Map<Node, number>>();
  /** Computers whose bases may still have the ids from before a restore. */
  readonly #unaware = new Set<Computer>();
  /**
   * The ids under which computers have created their own directories in the present log. Their bases learn them later.
   */
  #created = new WeakMap<Node, number>();
  readonly #sim: Sim;

  constructor(sim: Sim) {
    this.#sim = sim;
  }

  /** Makes a link to each directory of a computer that has nothing to publish, unless the directory has one. */
  makeFor(computer: Computer, isLive: boolean): void {
    const { trackers } = this.#sim;
    const { engine, fs } = computer;
    if (engine?.status(trackers.revision).status !== 'up_to_date' || engine.isBusy || computer.unplugged) return;
    for (const [name, directory] of visibleEntries(computer)) {
      const path = name.normalize();
      const { state, base } = engine.view.rows.get(path);
      const isKnown = base?.local.kind === 'directory' && Number(base.local.ctime.slice(0, -6)) === directory.birthMs;
      if (state !== 'synced' || !isKnown || base.remote.id !== trackers.entryAt(path)?.id) continue;
      if (this.#watches.some((watch) => watch.directory === directory)) continue;
      const id = makeLink(this.#sim, path, 'newest', isLive);
      this.#sim.trace(`  link to ${path}${isLive ? ', live' : ''}`);
      this.#watches.push({ id, computer, folder: fs.root, directory, path, own: new Set() });
    }
    this.observe();
  }

  onWritten(computer: Computer, path: string, text: string): void {
    const { engine, fs } = computer;
    if (this.#unaware.has(computer)) return;
    const ids = new Map<Node, number>();
    for (let above = parentOf(path); engine && above !== ''; above = parentOf(above)) {
      const { base } = engine.view.rows.get(above.normalize());
      const directory = fs.find(above)!;
      const isKnown = base?.local.kind === 'directory' && Number(base.local.ctime.slice(0, -6)) === directory.birthMs;
      const { id } = this.#sim.trackers.entryAt(above.normalize()) ?? {};
      if (isKnown && base.remote.id !== 0)
        ids.set(directory, id !== undefined && id === this.#created.get(directory) ? id : base.remote.id);
    }
    this.#origins.set(hashOf(text), ids);
  }

  /**
   * The same directory may be published again under another id, so the ids of two logs cannot be compared. The watches
   * go on.
   */
  onRestore(): void {
    this.#origins.clear();
    this.#created = new WeakMap();
    for (const computer of this.#sim.computers) this.#unaware.add(computer);
  }

  /** When nothing happens any more. */
  onRest(): void {
    for (const computer of this.#unaware) if (isInformed(this.#sim, computer)) this.#unaware.delete(computer);
  }

  /** A user has put the text somewhere else. */
  onHandled(text: string): void {
    this.#origins.delete(hashOf(text));
  }

  /** Before and after whatever may change a linked directory. */
  observe(): void {
    // A link that somebody else has moved may merge with a directory that this computer has at the new path.
    this.#watches = this.#watches.filter(
      ({ id, computer, folder, path }) => standing(this.#sim, id) === path && computer.fs.root === folder,
    );
    for (const { computer, directory, own } of this.#watches)
      for (const [path, { text }] of computer.fs.entries(directory)) own.add(`/${path.normalize()}`).add(hashOf(text));
  }

  /**
   * The daemon has put a directory at this path, or has removed one. Whatever is there later is no replacement by the
   * user.
   */
  onDaemonChanged(computer: Computer, diskPath: string): void {
    const path = diskPath.normalize();
    const isAffected = (watch: Watch) => watch.computer === computer && `${watch.path}/`.startsWith(`${path}/`);
    this.#watches = this.#watches.filter((watch) => !isAffected(watch));
  }

  /** @param before the group's tree. */
  onCommitted(computer: Computer, steps: readonly LoggedStep[], before: readonly Change[]): void {
    this.#requireSameEntries(computer, steps, before);
    for (const watch of this.#watches.filter((one) => one.computer === computer)) {
      const root = standing(this.#sim, watch.id);
      if (root === 'ended' || root === 'suspended') continue;
      watch.path = root;
      for (const step of steps) {
        const path = step.op === 'move' ? step.to : step.path;
        if (step.op === 'remove' || !isBelow(path, root)) continue;
        const hash = step.op === 'put' && toHex(step.manifest_hash);
        const isOwn = watch.own.has(hash && !this.#sim.bundles.has(hash) ? hash : path.slice(root.length));
        // A conflict copy is made in the group, of what the link has shown already.
        const isWithin = step.op === 'move' && isBelow(step.path, root);
        if (!isOwn && !isWithin)
          this.#sim.fail(`a link to ${root} shows ${computer.name}'s ${path}, which was never in its directory`);
      }
    }
  }

  #requireSameEntries({ name, fs }: Computer, steps: readonly LoggedStep[], before: readonly Change[]): void {
    const { trackers } = this.#sim;
    // A directory that this computer has created in the group is its own.
    for (const { path, id, kind } of trackers.tree()) {
      const directory = kind === 'directory' && !before.some((entry) => entry.id === id) && nodeAt(fs, path);
      if (directory) this.#created.set(directory, id);
      for (const ids of directory ? this.#origins.values() : []) if (ids.has(directory)) ids.set(directory, id);
    }
    for (const step of steps.filter((one) => one.op === 'put')) {
      const ids = this.#origins.get(toHex(step.manifest_hash));
      this.#origins.delete(toHex(step.manifest_hash));
      for (const link of ids ? trackers.world.state.gateway.links.keys() : []) {
        const root = standing(this.#sim, link);
        const id = isBelow(step.path, root) && ids!.get(nodeAt(fs, root)!);
        if (id && id !== trackers.entryAt(root)!.id)
          this.#sim.fail(`a link to ${root} shows ${name}'s ${step.path}, which was written in an earlier ${root}`);
      }
    }
  }
}
