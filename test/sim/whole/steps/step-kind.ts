// What a feature declares for each of its steps, and what the draws share.
import { existsSync } from 'node:fs';
import type { Prng } from '../../cluster/prng.ts';
import type { Step } from '../story.ts';
import type { Computer } from '../world/computer.ts';
import type { World } from '../world/world.ts';

/** The story that is being drawn, and the computer whose turn it is. */
export interface Draw {
  readonly world: World;
  readonly me: Computer;
  readonly random: Prng;
  /** The story's few paths in a folder. */
  readonly paths: readonly string[];
  /** A number that no other step has. */
  readonly n: number;
  has(feature: string): boolean;
}

export interface StepKind<Args = Step['args']> {
  /** A story uses a random subset of the features. */
  readonly feature: string;
  readonly weight: number;
  /** The user takes the step without a daemon. Any other step is skipped while the computer is offline. */
  readonly isOffline?: true;
  /** The step must not take a file out of the group. */
  readonly keepsFiles?: true;
  /** Returns the arguments, or nothing if the step makes no sense now. */
  draw(draw: Draw): Args | undefined | false;
  /** Takes the step, and checks its answer. Shrinking removes earlier steps, so it must accept any state. */
  run(world: World, me: Computer, args: Args): unknown;
}

export type StepKinds = Readonly<Record<string, StepKind>>;

/** Declares a kind of step, whose `run` takes what its `draw` returns. */
export function step<Args extends Step['args']>(kind: StepKind<Args>): StepKind {
  return kind;
}

/** The user soon interrupts a command that waits for a computer that is offline. */
export const BRIEF_MS = 250;

/** Picks an item, and makes a step's arguments of it. */
export function withOne<T, Args>(random: Prng, items: Iterable<T>, toArgs: (item: T) => Args): Args | undefined {
  const all = [...items];
  return all.length > 0 ? toArgs(random.pick(all)) : undefined;
}

/** Returns the files that a user may pick. A private one only moves with its directory. */
export function ownFiles({ world, me }: Draw): string[] {
  return world.disks
    .below(me.name)
    .map(({ path }) => path)
    .filter((path) => !path.endsWith('.key'))
    .sort();
}

/** Returns the directory of the home that a path is in. Each is a disk of its own. */
export function diskOf(path: string): string {
  return path.split('/')[0]!;
}

export function isUnplugged(world: World, me: Computer, path: string): boolean {
  return existsSync(world.disks.unpluggedAt(me.name, diskOf(path)));
}

/** Returns how long the user waits for a command that needs these contents. undefined is the default. */
export function waitMsFor(world: World, hashes: Iterable<string>): number | undefined {
  const sources = [...world.computers.values()].filter(
    ({ name, isOnline }) => isOnline && world.group.members.has(name),
  );
  const isAvailable = (hash: string): boolean => sources.some(({ name }) => world.disks.has(name, hash));
  return [...hashes].every(isAvailable) ? 6 * BRIEF_MS : BRIEF_MS;
}
