// The oracle that a guest's feed has no path that was purged before the guest joined.
import { directoriesAbove } from '../../../daemon/folder/core/ancestors.ts';
import type { Computer } from './computer.ts';
import type { Sim } from './sim.ts';

export class Guests {
  /** The purged paths that the group has not used again, each with the members that it had at the purge. */
  readonly #purged = new Map<string, ReadonlySet<string>>();
  readonly #sim: Sim;

  constructor(sim: Sim) {
    this.#sim = sim;
  }

  /** @param files the paths of the versions that a purge of `root` has deleted. */
  onPurged(root: string, files: readonly string[]): void {
    const { computers, trackers } = this.#sim;
    const members = new Set(computers.map(({ name }) => name).filter((name) => trackers.isMember(name)));
    const paths = files.flatMap((file) => [file, ...directoriesAbove(file)]);
    for (const path of paths) if (path.length >= root.length) this.#purged.set(path, members);
  }

  onTreeChanged(): void {
    for (const { path } of this.#purged.size > 0 ? this.#sim.trackers.tree() : []) this.#purged.delete(path);
  }

  /** Searches every field of a page of the feed. A name counts under any directory, which may have been renamed. */
  onPage({ name }: Computer, page: object): void {
    if (!this.#sim.trackers.world.state.users.get(name)?.isGuest) return;
    const text = JSON.stringify(page);
    for (const [path, members] of this.#purged) {
      const isNamed = text.includes(`"${path}"`) || text.includes(`/${path.split('/').slice(-2).join('/')}"`);
      if (isNamed && !members.has(name)) this.#sim.fail(`purge: the feed of the later guest ${name} has ${path}`);
    }
  }
}
