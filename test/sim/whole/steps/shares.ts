// Single shares: upload_file, stop_share, relocate and scrub.
import { basename, dirname } from 'node:path';
import { nullOn } from '../../../../codec/errors.ts';
import { pathOfFileName } from '../../../../codec/group-path.ts';
import type { Computer } from '../world/computer.ts';
import { fileNamed, GROUP, IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { isUnplugged, ownFiles, type StepKinds, step, withOne } from './step-kind.ts';

export const SHARE_STEPS: StepKinds = {
  publish: step({
    feature: 'singles',
    weight: 8,
    draw({ random, paths, n, has }) {
      const path = `${random.pick(['src', 'src', 'src2', 'dl'])}/${basename(random.pick(paths))}`;
      return {
        path,
        n,
        inPlace: random.chance(0.5),
        large: has('large') && random.chance(0.3),
        force: random.chance(0.8),
      };
    },
    async run(world, me, args) {
      if (isUnplugged(world, me, args.path)) return;
      world.byHand(me, [args.path], () => world.disks.write(me, args.path, args));
      await upload(world, me, args);
    },
  }),

  publish_item: step({
    feature: 'items',
    weight: 4,
    draw: ({ random, n }) => ({
      path: `src/${random.pick(['d', 'i'])}/${random.pick(['a', 'c'])}`,
      n,
      force: random.chance(0.8),
    }),
    async run(world, me, args) {
      if (isUnplugged(world, me, args.path)) return;
      world.byHand(me, [args.path], () => world.disks.write(me, args.path, args));
      await upload(world, me, { ...args, path: dirname(args.path) });
    },
  }),

  upload: step({
    feature: 'singles',
    weight: 2,
    draw(draw) {
      const files = ownFiles(draw).filter((path) => draw.has('nesting') || !draw.world.folderAround(draw.me, path));
      return withOne(draw.random, files, (path) => ({ path, force: draw.random.chance(0.5) }));
    },
    run: upload,
  }),

  stop_share: step({
    feature: 'stop_share',
    weight: 3,
    draw: ({ world, me, random }) =>
      me.folders.length === 0 && withOne(random, world.group.files.keys(), (name) => ({ name })),
    async run(world, me, { name }) {
      if (me.folders.length > 0) return;
      const { downloads } = await me.call('show_downloads', {});
      world.counts.release((share) => share.who === me.name && share.name === name);
      const hashes = (await world.eve.ownContentsOf(fileNamed(name)).catch(nullOn('NO_SUCH_FILE'))) ?? [];
      const isStopped = await world.run(me, 'stop_share', { ...fileNamed(name), yes: true });
      if (isStopped && downloads.every(({ state }) => state === 'complete'))
        world.counts.onStopped(me.name, name, hashes);
    },
  }),

  relocate: step({
    feature: 'moves',
    weight: 0.5,
    keepsFiles: true,
    draw: ({ random, has }) => has('singles') && { path: random.pick(['src', 'dl', 'dl2', 'out']) },
    run: (world, me, { path }) => world.run(me, 'relocate', { ...IN_GROUP, path: me.at(path) }),
  }),

  scrub: step({
    feature: 'singles',
    weight: 0.3,
    keepsFiles: true,
    draw: ({ world, random }) => withOne(random, world.group.files.keys(), (name) => ({ name })),
    async run(world, me, { name }) {
      const current = world.wasAtRest && world.group.files.get(name);
      const { counts } = world;
      const isHolder = current && counts.certainHolders(name, current).includes(me.name);
      const isIntact = isHolder && !counts.mayHaveEditedShare(me.name, name);
      const result = await world.run(me, 'scrub', fileNamed(name));
      // No story damages a disk, so only an edit by the user explains a finding.
      if ((isIntact && world.refusal === 'INTEGRITY') || result?.damaged_pieces)
        world.report('wrong-answer', `scrub objects to ${me.name}'s intact ${name}`);
    },
  }),
};

async function upload(world: World, me: Computer, { path, force }: { path: string; force: boolean }): Promise<void> {
  const { disks, group } = world;
  const files = disks.treeAt(me.name, path);
  const hash = disks.at(me.name, path)?.hash;
  world.leaks.expose(me, path, GROUP);
  world.counts.onSharing(me.name, basename(path));
  const result = await world.run(me, 'upload_file', {
    ...IN_GROUP,
    path: me.at(path),
    replace: true,
    force: force === true,
  });
  // A folder, or a download that was running, may have replaced the file.
  world.scan();
  const folder = world.folderAround(me, path);
  if (!result || (folder && folder.mode !== 'receive') || disks.at(me.name, path)?.hash !== hash) return;
  if (hash === undefined && !disks.items.has(result.sha1)) disks.items.set(result.sha1, files);
  if (folder) return;

  const name = pathOfFileName(result.file_name);
  const isListed = (await group.versionsOf(name)).some(({ sha1 }) => sha1 === (hash ?? result.sha1));
  if (!isListed && world.wasAtRest)
    world.report('wrong-answer', `${name} has no version with the uploaded ${disks.nameOf(hash)}`);
  world.counts.onShared(me, { name, hash: result.sha1, path });
}
