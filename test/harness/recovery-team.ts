// A team whose server can be destroyed and replaced at its address, for the stories of a store in a bucket.
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { OffsiteRestoreResult } from '../../cli/server/offsite/restore.ts';
import type { BucketAccess } from '../../codec/control/bucket.ts';
import { bucketFlags } from './bucket-team.ts';
import { writeFiles } from './offsite.ts';
import { forSafety } from './safety.ts';
import { type Computer, onLoopback, withComputers } from './server.ts';
import { until } from './until.ts';
import type { World } from './world.ts';

export const POLL = { everyMs: 500, timeoutMs: 120_000 };

export class Team {
  readonly world: World;
  server: Computer;
  readonly #add: (name: string) => Computer;
  #count = 0;

  constructor(add: (name: string) => Computer, world: World) {
    this.world = world;
    this.#add = add;
    this.server = this.computer();
  }

  get recoveryFile(): string {
    return join(this.world.dir, 'lab.recovery');
  }

  computer(): Computer {
    const computer = this.#add(`computer-${++this.#count}`);
    computer.env.MT_PEERD_ADDRESS = `${this.world.trackerAddress(1).host}:${18000 + this.#count}`;
    return computer;
  }

  /** Starts the server, on which ann owns the stored group lab. @param access null for a directory store. */
  async found(access: BucketAccess | null): Promise<void> {
    const { server } = this;
    const flags = [...onLoopback(server, this.world).options, ...(access ? bucketFlags(server, access) : [])];
    await server.ok('server', 'start', ...flags);
    if (access) copyFileSync(server.path('lab.recovery'), this.recoveryFile);
    await server.ok('create_user', 'ann', 'pw-ann');
    await server.ok('login', 'ann', 'pw-ann');
    await server.ok('create_group', 'lab', '--team');
    await server.text('trackerd', 'groups', 'store', 'lab');
  }

  /** Adds a member who syncs lab in `Team`. */
  async member(user: string): Promise<Computer> {
    const computer = this.computer();
    await computer.ok('join', (await this.server.ok<{ code: string }>('invite', 'lab')).code, user, `pw-${user}`);
    await computer.ok('sync', 'lab', 'Team');
    return computer;
  }

  /** Makes an off-site copy of the present state. The first `run` may join one that began earlier. */
  async copy(): Promise<void> {
    await this.server.mt('offsite', 'run');
    await this.server.ok('offsite', 'run');
  }

  async destroyServer(): Promise<void> {
    await this.server.die();
    rmSync(this.server.state(), { recursive: true });
    this.server = this.computer();
  }

  async restore(recoveryFile = this.recoveryFile): Promise<OffsiteRestoreResult> {
    const restored = await this.server.ok<OffsiteRestoreResult>('offsite', 'restore', recoveryFile, 'back');
    await this.server.ok('server', 'start');
    await this.server.ok('server', 'open');
    await this.server.ok('login', 'ann', 'pw-ann');
    return restored;
  }

  /** Waits until a file of lab, as the server's own daemon reads it, has this text. */
  async expectServed(text: string, ...words: string[]): Promise<void> {
    const isServed = async (): Promise<boolean> => (await this.server.mt('cat', 'lab', ...words)).stdout === text;
    await forSafety(until(`${words.join(' ')} is served`, isServed, POLL));
  }
}

export async function publish(member: Computer, files: Parameters<typeof writeFiles>[1]): Promise<void> {
  writeFiles(member.path('Team'), files);
  await member.ok('wait', 'lab', '--everyone');
}

export function withTeam(body: (team: Team) => Promise<void>): Promise<void> {
  return withComputers((add, world) => body(new Team(add, world)))();
}
