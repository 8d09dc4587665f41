// Who is in the group and may write: members, roles, locks and the server's store.

import { HOUR_MS } from '../../../../codec/time.ts';
import type { OnlyCopy } from '../../../../codec/tracker/computer-rpc.ts';
import { IN_GROUP, OTHER_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { BRIEF_MS, type StepKinds, step, withOne } from './step-kind.ts';

export const MEMBER_STEPS: StepKinds = {
  leave: step({
    feature: 'members',
    weight: 0.8,
    draw: () => ({}),
    run: (world, me) => depart(world, [me.name], () => world.run(me, 'leave_group', { ...IN_GROUP, yes: true })),
  }),

  be_removed: step({
    feature: 'members',
    weight: 0.8,
    isOffline: true,
    draw: () => ({}),
    run: (world, { name }) =>
      depart(world, [name], () => world.run(world.eve, 'remove_member', { ...IN_GROUP, user_id: name })),
  }),

  be_added: step({
    feature: 'members',
    weight: 12,
    isOffline: true,
    draw: ({ world, me }) => !world.group.members.has(me.name) && {},
    run: (world, { name }) =>
      admit(world, name, () => world.run(world.eve, 'add_member', { ...IN_GROUP, user_id: name, role: 'member' })),
  }),

  be_removed_together: step({
    feature: 'members',
    weight: 0.4,
    isOffline: true,
    draw: ({ world, random }) => withOne(random, world.group.members, (other) => ({ other })),
    run: (world, { name }, { other }) =>
      depart(world, [name, other], () =>
        world.run(world.eve, 'remove_members', { ...IN_GROUP, user_ids: [name, other] }),
      ),
  }),

  be_added_with_other_group: step({
    feature: 'members',
    weight: 3,
    isOffline: true,
    draw: ({ world, me }) => !world.group.members.has(me.name) && {},
    async run(world, { name }) {
      const { members } = await world.eve.call('list_members', { group_id: OTHER_GROUP });
      for (const { user_id } of members) if (!world.group.members.has(user_id)) world.leaks.admitMembers(user_id);
      const additions = { ...IN_GROUP, user_ids: [name], from: OTHER_GROUP, role: 'member' as const };
      await admit(world, name, () => world.run(world.eve, 'add_members', additions));
    },
  }),

  follow_other_group: step({
    feature: 'members',
    weight: 1,
    isOffline: true,
    draw: ({ random }) => ({ reader: random.chance(0.2) }),
    async run(world, _, { reader }) {
      const { members } = await world.eve.call('list_members', { group_id: OTHER_GROUP });
      const { excluded = [] } = await world.eve.call('list_members', IN_GROUP);
      for (const { user_id } of members) if (!excluded.includes(user_id)) world.leaks.admitMembers(user_id);
      const role = reader ? 'reader' : 'member';
      await world.run(world.eve, 'follow_group', { ...IN_GROUP, from: OTHER_GROUP, role, except: [], yes: true });
      await world.group.readMembers();
    },
  }),

  unfollow_other_group: step({
    feature: 'members',
    weight: 4,
    isOffline: true,
    draw: ({ world, random }) => world.group.indirect.length > 0 && { stay: random.chance(0.5) },
    run: (world, _, { stay }) =>
      depart(world, stay ? [] : world.group.indirect, () =>
        world.run(world.eve, 'unfollow_group', { ...IN_GROUP, from: OTHER_GROUP, stay: stay === true, yes: true }),
      ),
  }),

  // The other steps and the oracles rely on the other group's members, so the person is added again at once.
  leave_and_rejoin_other_group: step({
    feature: 'members',
    weight: 6,
    isOffline: true,
    draw: ({ world, me }) =>
      world.group.indirect.includes(me.name) && !me.folders.some(({ group }) => group === OTHER_GROUP) && {},
    async run(world, { name }) {
      const member = { group_id: OTHER_GROUP, user_id: name };
      const leavers = world.group.indirect.filter((id) => id === name);
      await depart(world, leavers, () => world.run(world.eve, 'remove_member', member));
      await admit(world, name, () => world.run(world.eve, 'add_member', { ...member, role: 'member' }));
    },
  }),

  role: step({
    feature: 'roles',
    weight: 2,
    isOffline: true,
    draw: ({ random }) => ({ reader: random.chance(0.4) }),
    run: (world, { name }, { reader }) =>
      world.run(world.eve, 'change_role', { ...IN_GROUP, user_id: name, role: reader ? 'reader' : 'member' }),
  }),

  lock: step({
    feature: 'locks',
    weight: 2,
    keepsFiles: true,
    draw: ({ world, random }) => withOne(random, world.group.files.keys(), (name) => ({ name })),
    run: (world, me, { name }) => world.run(me, 'lock', { ...IN_GROUP, path: name, life_ms: HOUR_MS }, BRIEF_MS),
  }),

  unlock: step({
    feature: 'locks',
    weight: 2,
    draw: ({ world, random }) => withOne(random, world.group.files.keys(), (name) => ({ name })),
    run: (world, _, { name }) => world.run(world.eve, 'unlock', { ...IN_GROUP, path: name, force: true }),
  }),

  store_on: step({
    feature: 'store',
    weight: 3,
    keepsFiles: true,
    draw: ({ world, random, has }) =>
      !world.group.members.has('store') && { bucket: has('bucket') || random.chance(0.5) },
    async run(world, _, { bucket }) {
      await world.addStore({ isInBucket: bucket === true });
      await admit(world, 'store', () => world.run(world.eve, 'store_group', { ...IN_GROUP, on: true }));
    },
  }),

  store_off: step({
    feature: 'store',
    weight: 1.5,
    draw: ({ world, random }) => world.group.members.has('store') && { force: random.chance(0.3) },
    run: (world, _, { force }) =>
      depart(world, ['store'], () =>
        world.run(world.eve, 'store_group', { ...IN_GROUP, on: false, force: force === true }),
      ),
  }),
};

export async function admit(world: World, who: string, run: () => Promise<unknown>): Promise<void> {
  world.leaks.admitMembers(who);
  await run();
  await world.group.readMembers();
}

/** Runs a departure, which must name each current file that is counted only there. */
export async function depart(
  world: World,
  leavers: readonly string[],
  run: () => Promise<{ only_copies?: OnlyCopy[] | null | undefined } | null>,
): Promise<void> {
  const { group, counts, disks } = world;
  const isOnlyThere = (hash: string): boolean => {
    const holders = disks.isKnown(hash) ? counts.possibleHolders(hash) : [];
    return holders.length > 0 && holders.every((who) => leavers.includes(who));
  };
  const lost = [...group.files]
    .filter(([, { sha1, copies }]) => copies > 0 && copies <= leavers.length && isOnlyThere(sha1))
    .map(([name]) => name);
  const result = await run();
  await group.readMembers();
  for (const who of leavers) if (!group.members.has(who)) counts.release((share) => share.who === who);
  if (!result || result.only_copies === null || !world.wasAtRest) return;
  const unnamed = lost.filter((name) => !result.only_copies?.some(({ path }) => path === name));
  if (unnamed.length > 0)
    world.report('wrong-answer', `the departure of ${leavers} does not name the last copy of ${unnamed}`);
}
