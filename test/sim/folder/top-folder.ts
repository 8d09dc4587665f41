// A computer's top folder, in which the directories of a firm's groups are neighbours. The real decision and the real
// list of groups say which folder arrives or follows its directory. The real provisioner and mover need a real disk, so
// test/e2e/folders/ covers those.
import { listOwnGroups } from '../../../cluster/state/queries/people-queries.ts';
import { decideProvisioning, type ProvisioningFacts } from '../../../daemon/folder/core/arrival.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import type { Sim } from './sim.ts';

/** Gives the computer a new, empty folder if its top folder would. @returns the decision; null without a membership. */
export function provision(sim: Sim, computer: Computer, { isAccepted }: { isAccepted: boolean }) {
  const decision = decide(sim, computer, { folder: 'none', isAccepted });
  if (decision !== 'place') return decision;

  computer.reinstall();
  takeDirectory(computer);
  computer.record = { ...computer.record, isArrived: true };
  computer.start();
  return decision;
}

/** Takes the folder's directory away from its path, and returns it. The folder is then missing. */
export function takeDirectory(computer: Computer): Node {
  const { root } = computer.fs;
  const empty = computer.fs.newNode('directory', '');
  // By this the engine knows that birth times are real.
  empty.ctimeMs++;
  computer.setRoot(empty);
  return root;
}

/** Moves the folder's directory while the daemon runs. The folder is missing until the top folder has followed it. */
export async function moveDirectory(sim: Sim, computer: Computer, to: 'another name' | 'another disk'): Promise<void> {
  const before = takeDirectory(computer);
  await sim.rest();
  if (decide(sim, computer, { folder: 'moved', isAccepted: false }) !== 'follow')
    sim.fail(`${computer.name}'s top folder does not follow a moved directory`);

  const { path, inode } = computer.record;
  const isCopy = to === 'another disk';
  computer.setRoot(isCopy ? computer.fs.copy(before) : before);
  computer.configure({ path: `${path}-moved`, inode: isCopy ? inode + 1n : inode }, true);
  await sim.rest();
}

function decide(
  { trackers: { world } }: Sim,
  { name }: Computer,
  facts: Pick<ProvisioningFacts, 'folder' | 'isAccepted'>,
) {
  const [group] = listOwnGroups(world.state, world.actor(name), { after: null, limit: 1 }).groups;
  if (!group) return null;
  return decideProvisioning({
    ...facts,
    isStore: false,
    isTeam: group.team,
    isArchived: group.archived === true,
    isPreapproved: group.arrives_unasked,
    hasDirectory: false,
    sizeBytes: 0,
    askAboveBytes: null,
    roomBytes: null,
  });
}
