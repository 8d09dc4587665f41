// One member's ignored files in the folder soak. They are in directories that everybody renames and deletes, and must
// reach nobody else.
import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import type { Folder } from '../../harness/folders.ts';
import type { Prng } from '../../sim/cluster/prng.ts';
import { markOf } from './checks.ts';
import { SECRET_PREFIX, someDirectory, unlessRaced } from './worker.ts';

export class Secrets {
  /** Each mark, with the path that it was written to. */
  readonly written = new Map<string, string>();
  readonly #folder: Folder;
  readonly #random: Prng;
  /**
   * The endings that this folder has been seen to ignore by a rule of the group. A restore may have lost that rule
   * since.
   */
  readonly #endings = new Set<string>();

  constructor(folder: Folder, random: Prng) {
    this.#folder = folder;
    this.#random = random;
  }

  /** Writes a secret, unless the daemon is down. @param ending one that the owner has just had the group ignore. */
  async write(ending: string | null): Promise<void> {
    const folder = this.#folder;
    const random = this.#random;
    if (ending !== null && !this.#endings.has(ending) && (await this.#ignores(ending))) this.#endings.add(ending);
    const id = `${SECRET_PREFIX}${folder.member.name}-${this.written.size}`;
    const byGroup = this.#endings.size > 0 && random.chance(0.6) ? random.pick([...this.#endings]) : '';
    const path = folder.path(join('shared', someDirectory(folder.path('shared'), random), id + byGroup));
    // This rule stops matching when a directory above the file is renamed.
    const rule = `/${relative(folder.root, path)}`;
    if (byGroup === '' && !(await folder.ok('ignore', '--local', rule).catch(() => false))) return;
    unlessRaced(() => {
      writeFileSync(path, markOf(id), { flag: 'wx' });
      this.written.set(markOf(id), path);
    });
  }

  /** Takes this member's secrets out of the folder, so that their rules can go. */
  async withdraw(trash: string): Promise<void> {
    const { member } = this.#folder;
    const shared = this.#folder.path('shared');
    // A running daemon could rename a directory between the listing and the move.
    await member.program.kill();
    for (const path of readdirSync(shared, { recursive: true, encoding: 'utf8' }))
      if (basename(path).startsWith(`${SECRET_PREFIX}${member.name}-`))
        renameSync(join(shared, path), join(trash, basename(path)));
    await member.start();
  }

  async #ignores(ending: string): Promise<boolean> {
    const folder = this.#folder;
    const probe = `probe-${folder.member.name}${ending}`;
    writeFileSync(folder.path(probe), '', { flag: 'a' });
    const status = await folder.status().catch(() => null);
    return status?.ignored_paths.some(({ path }) => path === probe) ?? false;
  }
}
