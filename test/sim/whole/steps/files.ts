// What users do to their files, without the product.
import { cpSync, mkdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Computer } from '../world/computer.ts';
import { isWithin } from '../world/disks.ts';
import { GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { type Draw, diskOf, isUnplugged, ownFiles, type StepKinds, step, withOne } from './step-kind.ts';

type Move = { path: string; to: string };

export const FILE_STEPS: StepKinds = {
  write: step({
    feature: 'always',
    weight: 8,
    isOffline: true,
    draw(draw) {
      const { me, random, paths, n } = draw;
      const folders = me.folders.filter(({ mode }) => mode !== 'receive' || random.chance(0.1));
      const choices = random.chance(0.15) ? ownFiles(draw) : folders.map(({ path }) => `${path}/${random.pick(paths)}`);
      const large = draw.has('large') && random.chance(0.3);
      return withOne(random, choices, (path) => ({ path, n, inPlace: random.chance(0.5), large }));
    },
    run(world, me, args) {
      if (!isUnplugged(world, me, args.path))
        world.byHand(me, [args.path], () => world.disks.write(me, args.path, args));
    },
  }),

  rm: step({
    feature: 'deletions',
    weight: 4,
    isOffline: true,
    draw(draw) {
      const { world, me, random } = draw;
      // Deleting a snapshot's file in a folder leaves its content only on the other computers.
      const needed = new Set([...world.group.snapshots.values()].flatMap((files) => [...(files?.values() ?? [])]));
      const risky = ownFiles(draw).filter(
        (path) => world.folderAround(me, path) && needed.has(world.disks.at(me.name, path)!.hash),
      );
      const files = risky.length > 0 ? risky : ownFiles(draw);
      return withOne(random, files, (file) => ({ path: fileOrDirectory(draw, file) }));
    },
    run: (world, me, { path }) => world.byHand(me, [path], () => rmSync(me.at(path), { recursive: true })),
  }),

  rm_downloads: step({
    feature: 'deletions',
    weight: 2,
    isOffline: true,
    draw(draw) {
      const loose = ownFiles(draw).filter((path) => !draw.world.folderAround(draw.me, path));
      return withOne(draw.random, loose, (file) => ({ path: diskOf(file) }));
    },
    run: (world, me, { path }) => world.byHand(me, [path], () => rmSync(me.at(path), { recursive: true })),
  }),

  mv: step({
    feature: 'moves',
    weight: 5,
    isOffline: true,
    draw: drawMove,
    run: (world, me, move) => transfer(world, me, move, renameSync),
  }),

  cp: step({
    feature: 'duplicates',
    weight: 3,
    isOffline: true,
    draw: drawMove,
    run: (world, me, move) => transfer(world, me, move, (from, to) => cpSync(from, to, { recursive: true })),
  }),

  touch: step({
    feature: 'duplicates',
    weight: 1,
    isOffline: true,
    draw: (draw) => withOne(draw.random, ownFiles(draw), (path) => ({ path })),
    run: (world, me, { path }) => world.byHand(me, [path], () => utimesSync(me.at(path), new Date(), new Date())),
  }),
};

function fileOrDirectory({ random }: Draw, file: string): string {
  return dirname(file).includes('/') && random.chance(0.25) ? dirname(file) : file;
}

function drawMove(draw: Draw): Move | undefined {
  const { world, me, random, paths } = draw;
  const inFolders = ownFiles(draw).filter((path) => world.folderAround(me, path));
  const move = withOne(random, inFolders.length > 0 && random.chance(0.7) ? inFolders : ownFiles(draw), (file) => {
    const path = fileOrDirectory(draw, file);
    const disk = random.chance(0.8)
      ? diskOf(path)
      : random.pick([...me.folders.map((folder) => folder.path), 'src', 'dl']);
    return { path, to: `${disk}/${random.pick(path === file ? [...paths, 'm', 'e/m'] : ['d', 'e', 'f'])}` };
  });
  return move && !isWithin(move.to, move.path) ? move : undefined;
}

function transfer(world: World, me: Computer, { path, to }: Move, apply: (from: string, to: string) => void): void {
  if (isUnplugged(world, me, to)) return;
  // Only the main group's rule keeps a file private.
  if (world.folderAround(me, to)?.group !== GROUP)
    for (const { hash } of world.disks.below(me.name, path))
      Object.assign(world.disks.contents.get(hash) ?? {}, { isPrivate: false });
  world.byHand(me, [path, to], () => {
    statSync(me.at(path));
    mkdirSync(dirname(me.at(to)), { recursive: true });
    apply(me.at(path), me.at(to));
  });
}
