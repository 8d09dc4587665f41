// The episodes of firm-stories.ts in which Bob treats the groups in his top folder as ordinary directories. They begin
// and end like those of firm-episodes.ts.
import { isDeepStrictEqual } from 'node:util';
import { isBelow } from '../../../codec/group-path.ts';
import { PRIVATE_DIRECTORY } from '../../../daemon/folder/rules/ignore.ts';
import type { Group } from './firm.ts';
import { handleWaitingFiles, keepPrivate, maybeScanSourceFirst, notify, type Stage } from './firm-episodes.ts';
import { sh } from './shell.ts';
import { moveDirectory, takeDirectory } from './top-folder.ts';

/** Bob gives a group's whole directory, which has a private file, to the other group. */
async function moveWholeFolder(stage: Stage): Promise<void> {
  const { firm, home, top } = stage;
  const { bob } = home;
  const name = firm.newName();
  const entry = firm.prng.pick([name, name, `${top}/${name}`]);
  const path = firm.prng.pick([entry, `${entry}/key`]);
  keepPrivate(stage, entry, '');
  await firm.rest();

  const isSeen = firm.prng.chance(0.6);
  firm.tell(`${path} is ${isSeen ? 'seen' : 'new'}`);
  if (isSeen) firm.barred.add(firm.save(bob, path));
  await firm.rest();
  await firm.choose({ 'mt unsync': () => bob.configure({ isActive: false }), 'it still syncs': async () => {} });
  if (!isSeen) firm.barred.add(firm.save(bob, path));

  await firm.choose({
    dragged: () => dragFolder(stage),
    'synced with the other group': () => syncWithOther(stage),
    'an ended watch below the other folder': () => syncAroundWatch(stage),
  });
  firm.require(`${top}/a` in home.ann.content(), 'invariant 2: moving a whole folder has deleted its files');
}

/** Bob makes the directory the other group's folder, and syncs its own group with an empty one. */
async function syncWithOther({ firm, home, other, top }: Stage): Promise<void> {
  other.bob.computer.setRoot(takeDirectory(home.bob.computer));
  // The directory may have been the other group's in an earlier episode.
  sh(other.bob, `rm ${PRIVATE_DIRECTORY}`);
  for (const { bob } of firm.prng.shuffle([home, other])) {
    bob.computer.configure({ isActive: true }, true);
    await firm.rest();
  }
  firm.require(`${top}/a` in other.ann.content(), 'invariant 5: the other files of a reused directory do not sync');
}

/** The directory was a watch, which has no marker. Bob syncs the directory above it with the other group. */
async function syncAroundWatch({ firm, home: { bob }, other, top }: Stage): Promise<void> {
  const { path } = bob.computer.record;
  const name = firm.newName();
  await other.bob.configure({ isActive: false });
  await bob.configure({ mode: 'send', isActive: false, path: `${other.bob.computer.record.path}/${name}` });
  other.bob.computer.fs.add(name, takeDirectory(bob.computer));
  sh(other.bob, `rm ${name}/${PRIVATE_DIRECTORY}`);
  other.bob.computer.configure({ isActive: true }, true);
  await firm.rest();
  firm.require(`${name}/${top}/a` in other.ann.content(), 'invariant 5: the other files of a former watch do not sync');

  bob.computer.configure({ mode: 'two-way', isActive: true, path }, true);
  await firm.rest();
}

/** Bob drags the directory into the other group's, and deletes its marker as the status advises. */
async function dragFolder({ firm, home: { bob }, other, top }: Stage): Promise<void> {
  const to = firm.newName();
  firm.disturb();
  other.bob.computer.fs.add(to, takeDirectory(bob.computer));
  const syncAgain = async (): Promise<void> => {
    await firm.rest();
    bob.computer.configure({ isActive: true }, true);
    await firm.rest();
  };
  await firm.choose({ 'at once': async () => {}, later: () => firm.rest(), 'after a new mt sync': syncAgain });
  sh(other.bob, `rm ${to}/${PRIVATE_DIRECTORY}`);
  await firm.rest();
  await syncAgain();

  firm.require(`${to}/${top}/a` in other.ann.content(), 'invariant 5: the other files of a moved folder do not sync');
}

/** Bob drops an entry into a group that he only reads, perhaps as a guest. Later he may write there. */
async function moveAsReader(stage: Stage): Promise<void> {
  const { firm, home, other } = stage;
  const { trackers } = other.sim;
  const isGuest = firm.prng.chance(0.5);
  if (isGuest) firm.tell('bob is a guest');
  for (const { sim } of firm.groups) sim.trackers.setGuest('bob', isGuest);
  trackers.setRole('bob', 'reader');
  await firm.rest();

  const tree = trackers.tree();
  const to = firm.newName();
  await dropByMistake(stage, to);
  const answer = firm.prng.pick(['undo', 'undo', 'confirm the deletion', 'no answer', 'promoted at once']);
  firm.tell(answer);
  if (answer !== 'promoted at once') {
    await firm.rest();
    if (answer === 'undo') await undo(stage);
    if (answer === 'confirm the deletion') home.bob.computer.command((engine) => engine.confirmWaiting());
    await firm.rest();
    await firm.choose<unknown>({
      'the copy stays': () => {},
      'bob edits the copy': () => firm.barred.add(firm.save(other.bob, firm.prng.pick(firm.barredFiles()).path)),
      'bob renames the copy': () => firm.move(other, to, other, firm.newName()),
      'its folder is renamed': () => moveDirectory(other.sim, other.bob.computer, 'another name'),
      'its folder moves to another disk': () => moveDirectory(other.sim, other.bob.computer, 'another disk'),
    });
    firm.disturb();
  }

  trackers.setRole('bob', 'member');
  await firm.rest();
  firm.require(isDeepStrictEqual(trackers.tree(), tree), 'invariant 2: a name that a reader has moved in is published');
  await handleWaitingFiles(stage);
  for (const { sim } of firm.groups) sim.trackers.setGuest('bob', false);
}

/** Bob undoes a move into a folder that does not publish for another reason. Later that reason ends. */
async function undoMove(stage: Stage): Promise<void> {
  const { firm, other } = stage;
  const { trackers } = other.sim;
  const { computer } = other.bob;
  const to = firm.newName();
  const reopen = firm.choose<() => unknown>({
    'it is paused': () => {
      computer.configure({ isPaused: true });
      return () => computer.configure({ isPaused: false });
    },
    'it has ended': () => {
      computer.configure({ isActive: false });
      return () => computer.configure({ isActive: true }, true);
    },
    'it only receives': () => {
      computer.configure({ mode: 'receive' });
      return () => computer.configure({ mode: 'two-way' });
    },
    'it is ignored there': () => {
      trackers.setRules([to], []);
      return () => trackers.setRules([], [to]);
    },
    'bob was removed there': () => {
      trackers.remove('bob');
      return () => trackers.admit('bob');
    },
  });
  notify(other);
  await firm.rest();

  await dropByMistake(stage, to);
  await firm.rest();
  await workOnCopy(stage);
  await undo(stage);
  await workOnCopy(stage);
  reopen();
  await firm.rest();
  await handleWaitingFiles(stage);
}

/** Bob goes on working with a file that he has moved by mistake. A save may give it a new inode. */
async function workOnCopy({ firm, other }: Stage): Promise<void> {
  for (let count = firm.prng.int(0, 3); count > 0; count--) {
    const { path } = firm.prng.pick(firm.barredFiles().filter(({ group }) => group === other));
    firm.disturb();
    // Only a folder that scans the file can connect a new name with a new inode.
    const mayRename = other.bob.computer.record.isPaused && !path.endsWith('draft');
    firm.choose<unknown>({
      'bob saves the copy': () => firm.barred.add(firm.save(other.bob, path)),
      'the copy stays': () => {},
      ...(mayRename && { 'bob renames the copy': () => firm.move(other, path, other, firm.newName()) }),
    });
    await firm.rest();
  }
}

/** Moves a file or directory into the other group's folder. That group must not get it. */
async function dropByMistake({ firm, home, other, top }: Stage, to: string): Promise<void> {
  const from = `${top}/${firm.prng.pick(['a', 'site'])}`;
  for (const text of textsAt(home, from)) firm.confine(text, home);
  firm.disturb();
  if (from.endsWith('site') && firm.prng.chance(0.5)) firm.confine(firm.save(home.bob, `${from}/sub/draft`), home);
  firm.move(home, from, other, to);
  await maybeScanSourceFirst(firm, other);
}

async function undo({ firm, home: { ann, bob }, top }: Stage): Promise<void> {
  bob.computer.command((engine) => engine.undoMoves());
  await firm.rest();
  const isBack = [ann, bob].every((desk) => ['a', 'site/sub/d'].every((path) => `${top}/${path}` in desk.content()));
  firm.require(isBack, 'invariant 5: --undo has not brought the files back');
}

function textsAt({ bob }: Group, root: string): string[] {
  const entries = Object.entries(bob.content()).filter(([path]) => path === root || isBelow(path, root));
  return entries.map(([, text]) => text).filter((text) => text !== '');
}

export const TOP_FOLDER_EPISODES = { moveWholeFolder, moveAsReader, undoMove };
