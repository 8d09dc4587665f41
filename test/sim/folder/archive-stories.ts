// Random stories of a stored group that is archived and reopened, while Bob goes on working in its folder.
//
//   node test/sim/folder/archive-stories.ts --seeds 1000 [--start N]   from a random seed, or from N
import { mock } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { reportArchiving } from '../../../cluster/state/queries/archiving-report.ts';
import { withDeselected } from '../../../daemon/folder/core/selection.ts';
import { ok } from '../../cluster/state/world.ts';
import { Firm } from './firm.ts';
import { EPISODES, handleWaitingFiles, notify, type Stage, workPrivately } from './firm-episodes.ts';
import { type Desk, scriptedWithStore } from './script.ts';
import { sh } from './shell.ts';
import { runStories } from './story-runner.ts';

const G = { group_id: 'g' };

/** Archives the group, and checks after every step that its tree stays as it is. @returns the end of that check. */
function archive({ firm, home }: Stage): () => void {
  const { trackers, onStep } = home.sim;
  ok(trackers.world.run('owner', 'archive_group', { ...G, on: true, force: true }));
  notify(home);
  const tree = trackers.tree();
  firm.require(!tree.some(({ locked_by }) => locked_by), 'a lock has outlasted the archiving');
  const check = (): void => firm.require(isDeepStrictEqual(trackers.tree(), tree), 'the archived tree has changed');
  onStep.add(check);
  return () => {
    check();
    onStep.delete(check);
  };
}

function reopen({ home }: Stage): void {
  ok(home.sim.trackers.world.run('owner', 'archive_group', { ...G, on: false }));
  notify(home);
}

/** Nothing that Bob does meanwhile is lost or published, however the archiving ends. */
async function workMeanwhile(stage: Stage): Promise<void> {
  const { firm, home, other } = stage;
  const { sim, ann, bob } = home;
  const before = ann.content();
  const isRestored = firm.prng.chance(0.25);
  firm.tell(isRestored ? 'until a restore' : `ann locks ${sim.trackers.lockSome('ann')}`);
  if (isRestored) sim.trackers.takeBackup();
  // Only a running daemon learns of an archiving that the restored trackers have forgotten.
  else firm.disturb();
  const endCheck = archive(stage);
  await workPrivately(stage);
  if (isRestored || firm.prng.chance(0.4)) await firm.rest();
  if (isRestored) sim.trackers.recover(firm.prng.chance(0.5));
  else reopen(stage);
  await firm.rest();
  endCheck();
  firm.require(isDeepStrictEqual(ann.content(), before), "Ann's folder has changed");
  for (const path of Object.keys(before)) firm.require(path in bob.content(), `${path} has not come back`);
  firm.require(firm.barredFiles().length === firm.barred.size, 'an edit is lost');
  for (const { path } of firm.barredFiles()) firm.requireWaiting(home, path, 'meanwhile');
  await handleWaitingFiles(stage);
  await firm.confirm();
  // The reopened group meets the other features.
  const top = await populate(firm);
  await firm.prng.pick([EPISODES.regainAccess!, EPISODES.moveToClosedFolder!])({ firm, home, other, top });
  await firm.confirm();
}

/** Bob's daemon gets no notification, so its commit arrives before it has read the feed. */
async function commitUnaware(stage: Stage): Promise<void> {
  const { firm, home, top } = stage;
  const muted = (['onTreeEvent', 'onGap'] as const).map((name) =>
    mock.method(home.bob.computer.engine!, name, () => {}),
  );
  const endCheck = archive(stage);
  firm.barred.add(firm.save(home.bob, `${top}/a`));
  sh(home.bob, `rm ${top}/b`);
  const isReopenedFirst = firm.prng.chance(0.5);
  if (isReopenedFirst) reopen(stage);
  await firm.rest();
  for (const method of muted) method.mock.restore();
  reopen(stage);
  await firm.rest();
  endCheck();
  await firm.confirm();
}

/** Archiving names the files that only Bob has, and they stay listed when his copies go. */
async function loseLastCopies(stage: Stage, store: Desk): Promise<void> {
  const { firm, home, top } = stage;
  const { sim, ann, bob } = home;
  const { world } = sim.trackers;
  const paths = [`${top}/a`, `${top}/site/new`];
  for (const { computer } of [ann, store]) computer.kill();
  for (const path of paths) firm.save(bob, path);
  await firm.rest();
  firm.require(!world.run('owner', 'archive_group', { ...G, on: true }).reply.ok, 'files are stranded unasked');
  const { lacking } = reportArchiving(world.state, world.state.groups.get('g')!, true);
  firm.require(isDeepStrictEqual(lacking, paths), `${lacking} are named as lacking`);
  const endCheck = archive(stage);
  firm.choose<unknown>({
    'bob deletes them': () => sh(bob, paths.map((path) => `rm ${path}`).join('; ')),
    'bob leaves': () => ok(world.run('bob', 'leave_group', G)),
    'bob is removed': () => sim.trackers.remove('bob'),
  });
  notify(home);
  await firm.rest();
  for (const { computer } of [ann, store]) computer.start();
  await firm.rest();
  endCheck();
}

/** Archiving deletes nothing. "Remove from this computer" then keeps exactly what is unpublished or ignored. */
async function removeFromComputer(stage: Stage, store: Desk): Promise<void> {
  const { firm, home, top } = stage;
  const { ann, bob } = home;
  const earlier = ann.content()[`${top}/b`]!;
  firm.save(ann, `${top}/b`);
  await firm.rest();
  const before = ann.content();
  await bob.configure({ localRules: ['key'] });
  firm.disturb();
  const endCheck = archive(stage);
  await firm.rest();
  firm.require(isDeepStrictEqual(bob.content(), before), 'archiving has changed a folder');
  const own = ['a', 'site/key', 'site/sub/letter'].filter(() => firm.prng.chance(0.6));
  for (const path of own) firm.barred.add(firm.save(bob, `${top}/${path}`));
  await firm.rest();
  await bob.configure({ selection: withDeselected(bob.computer.record.selection, '') });
  bob.computer.command((engine) => engine.allowEviction(['']));
  await firm.rest();
  reopen(stage);
  await firm.rest();
  endCheck();
  const left = Object.values(bob.content()).filter(Boolean);
  firm.require(isDeepStrictEqual(new Set(left), firm.barred), `bob is left with: ${left}`);
  firm.require(isDeepStrictEqual(store.content(), before), 'the store lacks a file');
  firm.require(store.archived().includes(earlier), 'the store lacks an earlier version');
  firm.require(bob.archived().length === 0, `bob's archive is left with: ${bob.archived()}`);
}

/** Syncs a new directory with the files that the episodes expect. @returns its name. */
async function populate(firm: Firm): Promise<string> {
  const top = firm.newName();
  for (const path of ['a', 'b', 'site/c', 'site/sub/d']) firm.save(firm.groups[0].ann, `${top}/${path}`);
  await firm.rest();
  return top;
}

const STORIES = [loseLastCopies, removeFromComputer, workMeanwhile, workMeanwhile, commitUnaware];

export function archiveStoryOf(seed: number): () => Promise<void> {
  return scriptedWithStore({}, async (script, store) => {
    const firm = new Firm(script, seed);
    const [home, other] = firm.groups;
    try {
      await STORIES[seed % STORIES.length]!({ firm, home, other, top: await populate(firm) }, store);
    } finally {
      firm.close();
    }
  });
}

if (import.meta.main) await runStories(archiveStoryOf);
