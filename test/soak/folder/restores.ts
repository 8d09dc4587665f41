// The backups and restores of the only tracker in the folder soak. Each restore loses an ignore rule, and suspends the
// upload link.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Folder } from '../../harness/folders.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

/** A restore replays the whole log, beside daemons that keep every core busy. Only one that hangs takes this long. */
const COMMAND_MS_MAX = 600_000;

export class Restores {
  /** The group ignores the files with this ending, by a rule that the next restore loses. */
  ending: string | null = null;
  readonly #world: World;
  readonly #owner: Folder;
  readonly #linkId: string;

  constructor(world: World, owner: Folder, linkId: string) {
    this.#world = world;
    this.#owner = owner;
    this.#linkId = linkId;
  }

  /** Takes about this long. A restore loses half of the time from one backup to the next. */
  async run(count: number, durationMs: number): Promise<void> {
    const world = this.#world;
    const startMs = performance.now();
    const spanMs = durationMs / count;
    const reach = (spans: number) => sleep(Math.max(0, startMs + spans * spanMs - performance.now()));
    for (let index = 0; index < count; index++) {
      const backup = join(world.dir, `backup-${index}`);
      await reach(index + 0.1);
      await this.#trackerd('backup', backup, '--with-key');
      await this.#asOwner('ignore', `*.key${index}`);
      this.ending = `.key${index}`;
      await reach(index + 0.6);
      this.ending = null;
      await world.trackers.get(1)!.kill();
      rmSync(join(world.dir, 'state', 'mini-torrent'), { recursive: true });
      await this.#trackerd('restore', backup, world.trackerInfo, '1');
      await world.startTracker(1);
      await this.#asOwner('link', '--resume', this.#linkId, '--yes');
    }
    await reach(count);
  }

  async #trackerd(...args: string[]): Promise<void> {
    const program = this.#world.spawn(`mt-trackerd ${args[0]}`, this.#world.bins.trackerd, args);
    if ((await program.exit(COMMAND_MS_MAX)).code !== 0) throw new Error(`mt-trackerd ${args[0]}: ${program.stderr}`);
  }

  /** The owner's daemon may be down, or be killed before it answers. */
  async #asOwner(command: string, ...words: string[]): Promise<void> {
    let failure: unknown;
    const attempt = () =>
      this.#owner.ok(command, ...words).catch((error: unknown) => {
        failure = error;
      });
    await until(`mt ${command} succeeds`, attempt, { everyMs: 300 }).catch(() => Promise.reject(failure));
  }
}
