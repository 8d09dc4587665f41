// The scene of most tests: one tracker, people with a daemon each, all of them in the group `lab`.
import { formatAddress } from '../../codec/ids.ts';
import { Relay } from './relay.ts';
import { type Daemon, inWorld, type World } from './world.ts';

/** Runs a test in such a world. @param names the first of them owns the group. */
export function inLab<const N extends string>(
  names: readonly [N, ...N[]],
  body: (people: Record<N, Daemon>, world: World) => Promise<void>,
): () => Promise<void> {
  return inWorld(async (world) => {
    await world.startTracker(1);
    const people = await world.people(...names);
    const [owner, ...members] = names.map((name) => people[name]);
    await world.group('lab', owner!, ...members);
    await body(people, world);
  }, 1);
}

export interface WiredLab {
  readonly alice: Daemon;
  readonly bob: Daemon;
  /** What bob fetches from alice goes through it. */
  readonly wire: Relay;
  /** Starts one of them again, as before. */
  readonly start: (who: Daemon) => Promise<Daemon>;
}

/** The same with two people and a wire between them. */
export function inWiredLab(body: (lab: WiredLab) => Promise<void>): () => Promise<void> {
  return inWorld(async (world) => {
    await world.startTracker(1);
    const alice = world.daemon('alice');
    const bob = world.daemon('bob');
    const near = { ...alice.address, port: alice.address.port + 1 };
    const wire = await Relay.open(near, alice.address);
    const start = (who: Daemon) => (who === alice ? who.start('--announce', formatAddress(near)) : who.start());
    await Promise.all([alice, bob].map(async (who) => (await start(who)).enter()));
    await world.group('lab', alice, bob);
    await body({ alice, bob, wire, start }).finally(() => wire.close());
  }, 1);
}
