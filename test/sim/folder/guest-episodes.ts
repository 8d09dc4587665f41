// The episodes of firm-stories.ts in which Cat is a guest with a top folder. They begin and end like those of
// firm-episodes.ts, with Cat's computer off. guests.ts watches her feed.
import { isDeepStrictEqual } from 'node:util';
import type { Stage } from './firm-episodes.ts';
import { removePath } from './people.ts';
import { Desk } from './script.ts';
import { sh } from './shell.ts';
import { provision } from './top-folder.ts';

/** The owner purges a directory or a file, and then adds a guest, who works there. */
async function addGuestAfterPurge(stage: Stage): Promise<void> {
  const { firm, home, top } = stage;
  const { sim, ann, bob } = home;
  const cat = becomeOutsider(stage);
  const staff = `${top}/site/${firm.newName()}`;
  const letter = `${staff}/${firm.newName()}`;
  for (const path of [letter, `${staff}/${firm.newName()}/list`]) firm.save(firm.prng.pick([ann, bob]), path);
  await firm.rest();

  firm.disturb();
  const purged = firm.prng.pick([staff, letter]);
  firm.tell(`purge ${purged}`);
  firm.require(removePath(sim, purged) && sim.purges.purge(purged), 'the purge is refused');
  await firm.pass();
  firm.choose({ 'its parent stays': () => {}, 'its parent is renamed': () => sh(ann, `mv ${top}/site ${top}/web`) });
  await sim.rest();
  await arrive(stage, cat);

  const report = `${top}/${firm.newName()}`;
  const text = firm.save(cat, report);
  firm.choose({ 'the top stays': () => {}, 'ann renames a file': () => sh(ann, `mv ${top}/a ${top}/z`) });
  await firm.rest();
  firm.require(ann.content()[report] === text, "invariant 5: a guest's file does not sync");

  // A purge during the membership must still reach the guest's disk.
  firm.choose({ 'cat is on': () => {}, 'cat is off': () => cat.computer.kill() });
  firm.require(removePath(sim, report) && sim.purges.purge(report), 'the purge is refused');
  cat.computer.start();
  await firm.rest();
  sim.purges.requireGone(cat.computer);
  firm.require(isDeepStrictEqual(cat.content(), ann.content()), "invariant 5: the guest's folder differs");
  cat.computer.kill();
}

/** Bob deselects a directory while only a guest is online to confirm it. */
async function freeBesideGuest(stage: Stage): Promise<void> {
  const { firm, home, top } = stage;
  const { ann, bob } = home;
  const cat = becomeOutsider(stage);
  await arrive(stage, cat);

  const { selection } = bob.computer;
  ann.computer.kill();
  await bob.configure({ selection: { ...selection, skip: [top] } });
  firm.require(`${top}/a` in bob.content(), "invariant 9: a copy was given up on a guest's word");

  ann.computer.start();
  await bob.configure({ selection });
  cat.computer.kill();
}

/** Makes Cat a guest who is not in the group. */
function becomeOutsider({ home: { sim } }: Stage): Desk {
  sim.trackers.remove('cat');
  sim.trackers.setGuest('cat', true);
  return new Desk(sim, sim.computers[2]!);
}

/** Adds the guest, whose top folder then receives the group. */
async function arrive({ firm, home: { sim, ann } }: Stage, cat: Desk): Promise<void> {
  const { computer } = cat;
  firm.require(provision(sim, computer, { isAccepted: true }) === null, 'a guest sees a group that she is not in');
  sim.trackers.add('cat');
  sim.onUserChange(computer);
  if (provision(sim, computer, { isAccepted: false }) === 'stranger') provision(sim, computer, { isAccepted: true });
  await firm.rest();
  firm.require(isDeepStrictEqual(cat.content(), ann.content()), 'invariant 5: the group does not arrive at its guest');
}

export const GUEST_EPISODES = { addGuestAfterPurge, freeBesideGuest };
