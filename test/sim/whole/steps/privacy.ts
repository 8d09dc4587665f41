// What must not spread: ignored files, and the files of another group.
import { PEOPLE } from '../story.ts';
import { IN_GROUP, OTHER_GROUP } from '../world/group.ts';
import { begin } from './folders.ts';
import { isUnplugged, type StepKinds, step } from './step-kind.ts';

export const PRIVACY_STEPS: StepKinds = {
  ignore: step({
    feature: 'ignore',
    weight: 4,
    keepsFiles: true,
    draw: ({ world, me, random }) =>
      world.receiverOf(me) && !world.leaks.ignoring.has(me.name) && { local: random.chance(0.5) },
    async run(world, me, { local }) {
      const request = { ...IN_GROUP, add: ['*.key'], remove: [], local: local === true };
      if (!(await world.run(local ? me : world.eve, 'ignore', request))) return;
      for (const name of local ? [me.name] : PEOPLE) world.leaks.ignoring.add(name);
    },
  }),

  write_private: step({
    feature: 'ignore',
    weight: 4,
    isOffline: true,
    draw: ({ world, me, random, n }) =>
      world.leaks.ignoring.has(me.name) && { name: random.pick(['x.key', 'd/x.key']), n },
    run(world, me, { name, n }) {
      const folder = world.receiverOf(me);
      if (!folder || !world.leaks.ignoring.has(me.name) || isUnplugged(world, me, folder.path)) return;
      const path = `${folder.path}/${name}`;
      world.byHand(me, [path], () => {
        world.disks.write(me, path, { n }).isPrivate = true;
      });
    },
  }),

  sync_other: step({
    feature: 'other-group',
    weight: 4,
    keepsFiles: true,
    draw: ({ me }) => me.name !== 'cat' && !me.folders.some(({ group }) => group === OTHER_GROUP) && {},
    run: (world, me) =>
      begin(world, me, 'Side', OTHER_GROUP, () =>
        world.run(me, 'sync', { group_id: OTHER_GROUP, path: me.at('Side') }),
      ),
  }),
};
