// Extended attributes, which stay on their computer when a new version arrives.
import { setXattr, xattrsOf } from '../../../harness/xattrs.ts';
import { IN_GROUP } from '../world/group.ts';
import { BRIEF_MS, type StepKinds, step, withOne } from './step-kind.ts';

export const ATTRIBUTE_STEPS: StepKinds = {
  /** Tags a file of the user's folder, which a colleague then edits. */
  tag_and_receive: step({
    feature: 'sync',
    weight: 1,
    keepsFiles: true,
    draw: ({ world, me, random, n }) =>
      world.receiverOf(me) && withOne(random, world.group.files.keys(), (name) => ({ name, n })),
    async run(world, me, { name, n }) {
      const folder = world.receiverOf(me);
      const author = [...world.computers.values()].find(
        (other) => other !== me && other.isOnline && world.receiverOf(other)?.mode === 'two-way',
      );
      if (!folder || !author || !world.wasAtRest || !me.isFolderUpToDate) return;
      // A quota may evict the file itself at any moment, and an absent file has no attributes.
      if (me.hasQuota) return;
      const path = `${folder.path}/${name}`;
      const authorsPath = `${world.receiverOf(author)!.path}/${name}`;
      const hash = world.disks.at(me.name, path)?.hash;
      if (hash === undefined || hash !== world.disks.at(author.name, authorsPath)?.hash) return;

      let isTagged = false;
      world.byHand(me, [path], () => (isTagged = setXattr(me.at(path), 'user.tag', String(n))));
      world.byHand(author, [authorsPath], () => world.disks.write(author, authorsPath, { n }));
      for (const computer of [author, me]) await world.run(computer, 'wait_for_folder', IN_GROUP, 2 * BRIEF_MS);

      world.scan();
      const isUntagged = world.disks.at(me.name, path) && xattrsOf(me.at(path))['user.tag'] !== String(n);
      if (isTagged && isUntagged) world.report('lost', `${me.name}'s ${path} has lost its extended attribute`);
    },
  }),
};
