// Folders converge: each equals the group, apart from what its status names. No file holds bytes that nobody wrote.
import type { ControlApi } from '../../../../codec/control/control-api.ts';
import { nullOn } from '../../../../codec/errors.ts';
import type { Result } from '../../../../codec/wire/rpc.ts';
import type { Computer, Folder } from '../world/computer.ts';
import { isWithin } from '../world/disks.ts';
import { GROUP, IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import type { Violation } from './violation.ts';

type Status = Result<ControlApi, 'show_folder'>;

/** Returns what is wrong with the folders now. */
export async function inspectFolders(world: World): Promise<Violation[]> {
  const { disks, computers } = world;
  const found = await Promise.all([...computers.values()].map((computer) => inspectComputer(world, computer)));
  const strange = [...disks.files].filter(([, { hash }]) => !disks.contents.has(hash));
  const messages = [...found.flat(), ...strange.map(([key]) => `nobody wrote what ${key} has`)];
  return messages.map((message) => ({ kind: 'diverged', message }));
}

async function inspectComputer(world: World, computer: Computer): Promise<string[]> {
  computer.isFolderUpToDate = false;
  const folder = world.receiverOf(computer);
  if (!computer.isOnline || !world.group.members.has(computer.name)) return [];
  if (computer.storeBucket) return inspectBucket(world);
  const unpublished = await inspectWatch(world, computer);
  if (!folder) return unpublished;
  const status = await computer.call('show_folder', { ...IN_GROUP, brief: true }).catch(nullOn());
  if (!status) return [`${computer.name} cannot show its folder`];
  computer.isFolderUpToDate = status.status === 'up_to_date';

  const { troubles, waiting = [] } = status;
  const causes = troubles.map(({ file, cause }) => `${file}: ${cause}`);
  const about = `${computer.name}'s ${folder.mode} folder is ${status.status} [${causes}]`;
  const isStopped = status.status === 'attention' && troubles.some(({ file }) => file === null);
  if (status.status === 'paused' || isStopped) return unpublished;
  const isUnexplained = status.status !== 'up_to_date' && troubles.length + waiting.length === 0;
  if (isUnexplained || status.status === 'offline') return [about];

  const hasSource = (name: string): boolean =>
    [...world.computers.values()].every(({ isRunning }) => isRunning) && Boolean(world.group.files.get(name)?.seeders);
  if (troubles.some(({ file, cause }) => cause === 'no_source' && hasSource(file!))) return [`${about}, with a seeder`];
  return [
    ...unpublished,
    ...differencesOf(world, computer, folder, status).map((difference) => `${about}: ${difference}`),
  ];
}

/** The bucket gets each current file that a member offers. */
function inspectBucket({ bucket, computers, group }: World): string[] {
  // A paused folder is listed as a seeder, and serves nothing.
  if (![...computers.values()].every(({ isRunning, isPaused }) => isRunning && !isPaused)) return [];
  const lacking = [...group.files].filter(([, { sha1, seeders }]) => seeders > 0 && !bucket!.has(sha1));
  return lacking.map(([name]) => `the bucket lacks ${name}, which has a seeder`);
}

/** A watch is at rest once nothing waits. The other oracles judge what it has published. */
async function inspectWatch(world: World, computer: Computer): Promise<string[]> {
  if (!computer.folders.some(({ group, mode }) => group === GROUP && mode === 'send')) return [];
  const { watches } = await computer.call('list_watches', {});
  const isBusy = watches.some(({ waiting, problem, failed }) => waiting > 0 && problem === null && failed.length === 0);
  return isBusy && !computer.isPaused && world.group.members.has(computer.name)
    ? [`${computer.name}'s watch has files that wait`]
    : [];
}

function differencesOf({ group, disks, counts }: World, computer: Computer, folder: Folder, status: Status): string[] {
  const wanted = group.tree();
  const present = disks.treeAt(computer.name, folder.path);
  const named = [
    ...status.troubles.flatMap(({ file }) => file ?? []),
    ...(status.waiting ?? []).map(({ path }) => path),
  ];
  const isNamed = (path: string): boolean => named.some((other) => isWithin(path, other) || isWithin(other, path));
  const isInUnknownItem = (path: string): boolean =>
    [...wanted].some(([name, hash]) => isWithin(path, name) && !disks.contents.has(hash));

  const differs = (path: string): boolean => {
    if (present.get(path) === wanted.get(path) || path.endsWith('.key') || isNamed(path) || isInUnknownItem(path))
      return false;
    // A file that its user has stopped sharing stays out of the group until it changes.
    if (!wanted.has(path)) return folder.mode === 'two-way' && !counts.hasStopped(computer.name, present.get(path)!);
    // The group keeps the old path of a move that cannot be published.
    const isMovedTo = (other: string): boolean =>
      disks.hasHad(computer.name, `${folder.path}/${other}`, wanted.get(path)!);
    if (!present.has(path) && named.some(isMovedTo)) return false;
    // A keeper counts the files without a source, and does not name them. It keeps their earlier versions meanwhile.
    const isCounted = status.troubles.some(({ file, cause }) => file === null && cause === 'no_source');
    const lacksSource = [...group.files].some(([name, { seeders }]) => isWithin(path, name) && seeders === 0);
    if (isCounted && lacksSource) return false;
    return isSelected(status, path) && !(computer.hasQuota && status.state === 'full');
  };
  return [...new Set([...wanted.keys(), ...present.keys()])]
    .filter(differs)
    .map(
      (path) =>
        `${path} is ${disks.nameOf(present.get(path))} there, and ${disks.nameOf(wanted.get(path))} in the group`,
    );
}

/** The most specific entry of the selection decides. */
export function isSelected({ only, skip, pinned = [] }: Status, path: string): boolean {
  const depthIn = (list: readonly string[]): number =>
    Math.max(-2, ...list.filter((entry) => isWithin(path, entry)).map((entry) => entry.length));
  return Math.max(depthIn([...only, ...pinned]), only.length > 0 ? -2 : -1) > depthIn(skip);
}
