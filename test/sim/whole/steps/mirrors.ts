// download_file DIR/, with --update and --delete.
import { checkTree, withTree } from '../oracles/answers.ts';
import { PEOPLE } from '../story.ts';
import type { Computer } from '../world/computer.ts';
import { IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { prepareDestination } from './downloads.ts';
import { BRIEF_MS, type StepKinds, step, waitMsFor, withOne } from './step-kind.ts';

type Mirror = { name: string; to: string; delete?: boolean; force?: boolean; detach?: boolean };

export const MIRROR_STEPS: StepKinds = {
  mirror: step({
    feature: 'mirrors',
    weight: 10,
    keepsFiles: true,
    draw({ world, me, random, has }) {
      if (world.receiverOf(me) && random.chance(0.8)) return undefined;
      const directories = [...world.group.tree().keys()]
        .filter((path) => path.includes('/'))
        .map((path) => path.split('/')[0]!);
      const isOutdated = (name: string): boolean =>
        `${[...world.disks.treeAt(me.name, `out/${name}`)].sort()}` !== `${filesIn(world.group.tree(), name).sort()}`;
      const mirrored = world.disks.below(me.name, 'out').map(({ path }) => path.split('/')[1]!);
      const names = [...directories, ...mirrored].filter((name) => isOutdated(name) || random.chance(0.1));
      return withOne(random, names, (name) => ({
        name,
        to: `${has('nesting') && random.chance(0.2) ? random.pick(['Team', 'dl', 'src']) : 'out'}/${name}`,
        delete: random.chance(0.8),
        force: random.chance(0.15),
        detach: random.chance(0.04),
      }));
    },
    run: mirror,
  }),

  /** Everybody who has a mirror updates it at the same moment. */
  mirror_together: step({
    feature: 'mirrors',
    weight: 1.5,
    keepsFiles: true,
    draw: ({ world }) => mirroring(world).length > 1 && {},
    run: (world) =>
      Promise.all(mirroring(world).map((me) => mirror(world, me, { name: 'd', to: 'out/d', delete: true }))),
  }),
};

function filesIn(tree: ReadonlyMap<string, string>, directory: string): [string, string][] {
  const files = [...tree].filter(([path]) => path.startsWith(`${directory}/`));
  return files.map(([path, hash]) => [path.slice(directory.length + 1), hash]);
}

function mirroring({ computers, disks }: World): Computer[] {
  return PEOPLE.map((name) => computers.get(name)!).filter(
    (me) => me.isOnline && disks.below(me.name, 'out/d').length > 0,
  );
}

async function mirror(world: World, me: Computer, { name, to, ...flags }: Mirror): Promise<void> {
  const { group, disks } = world;
  if (!prepareDestination(world, me, to)) return;
  world.counts.onSharing(me.name, name);
  const isItem = group.names.has(name);
  world.losses.onDownload(me.name, to, isItem ? 'whole' : 'update');
  const present = disks.treeAt(me.name, to);
  const lacking = filesIn(group.tree(), name).filter(([path, hash]) => present.get(path) !== hash);
  const hasSeeders = lacking.every(([path]) => group.files.get(`${name}/${path}`)?.seeders !== 0);
  const waitMs = hasSeeders
    ? waitMsFor(
        world,
        lacking.map(([, hash]) => hash),
      )
    : BRIEF_MS;

  const { delete: deletes = false, force = false, detach = false } = flags;
  const request = { ...IN_GROUP, path: name, destination: me.at(to), no_target_directory: true, update: true };
  const [result, tree] = await withTree(world, () =>
    world.run(me, 'download_directory', { ...request, delete: deletes, force, detach }, waitMs),
  );
  if (result?.state !== 'complete' || !tree || world.folderAround(me, to)) return;
  checkTree(world, me, to, filesIn(tree, name));
  if (isItem) return;
  for (const [path, hash] of filesIn(tree, name))
    if (present.get(path) !== hash) world.counts.onShared(me, { name: `${name}/${path}`, hash, path: `${to}/${path}` });
}
