// A scenario is everything that a seed decides in advance: the disks, and a list of actions that can be shrunk.
import { Prng } from '../sim/prng.ts';
import { FAULTS } from './faults.ts';
import { USER_ACTIONS } from './users.ts';

export type ActionKind = keyof typeof USER_ACTIONS | keyof typeof FAULTS | 'handOver';

export interface Action {
  readonly kind: ActionKind;
  readonly computer: number;
  /** Decides the action's paths, and the schedule until the next action. */
  readonly seed: number;
  readonly steps: number;
}

export interface Scenario {
  /** One user works at a time, and another takes over only when everything is in sync. The result is then known exactly. */
  readonly isAlone: boolean;
  /** The third computer only receives, and nobody works on it. */
  readonly hasKeeper: boolean;
  /** With 50, the guard holds from two files on. */
  readonly guardWeight: number;
  readonly disks: readonly { ignoresCase: boolean; hasHardLinks: boolean }[];
  readonly actions: readonly Action[];
}

/** From this seed on, users work at the same time, lock files and become readers. */
export const ACCESS_SEEDS_FROM = 1_000_000;
const ACCESS: readonly ActionKind[] = ['makeReader', 'lock', 'lock', 'lock', 'endLocks'];

export function scenarioOf(seed: number): Scenario {
  const prng = new Prng(seed);
  const hasAccess = seed >= ACCESS_SEEDS_FROM;
  const isAlone = prng.chance(0.5) && !hasAccess;
  const disks = [0, 1, 2].map(() => ({ ignoresCase: prng.chance(0.25), hasHardLinks: prng.chance(0.8) }));
  // Each seed leaves some kinds out, so that the others meet more often.
  const some = <T>(kinds: T[]) => kinds.filter(() => prng.chance(0.6));
  const users: ActionKind[] = [
    'create',
    'create',
    'mkdir',
    'edit',
    'rename',
    'remove',
    ...some(Object.keys(USER_ACTIONS) as ActionKind[]),
  ];
  const faults: ActionKind[] = [
    'start',
    'start',
    'start',
    'killSoon',
    'handOver',
    ...some((Object.keys(FAULTS) as ActionKind[]).filter((kind) => !ACCESS.includes(kind))),
  ];
  const faultShare = prng.pick([0, 0.2, 0.4]);
  const actions = Array.from({ length: prng.int(10, 40) }, () => ({
    kind: prng.pick(hasAccess && prng.chance(0.25) ? ACCESS : prng.chance(faultShare) ? faults : users),
    computer: prng.int(0, 2),
    seed: prng.uint32(),
    steps: prng.pick([0, 0, 3, 10, 30, 80]),
  }));
  return { isAlone, disks, actions, hasKeeper: prng.chance(0.3), guardWeight: prng.pick([1, 1, 1, 50]) };
}
