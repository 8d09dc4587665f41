// Seeded races between `mt wait` and another computer's backlog. The oracle runs at the step at which the wait returns:
// every awaited computer must have the same files by then. `SEED=7` runs one seed.
import { isDeepStrictEqual } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { waitForFolders } from '../../../daemon/folder/service/wait.ts';
import { Prng } from '../cluster/prng.ts';
import { Desk, type Script, scripted } from './script.ts';
import type { Sim } from './sim.ts';

const test = suite('wait races');
const SEEDS = process.env.SEED ? [Number(process.env.SEED)] : [1, 2, 3, 4, 5, 6, 7, 8];
const STEPS_MAX = 5_000;

async function runUntil(sim: Sim, isDone: () => boolean): Promise<void> {
  for (let step = 0; !isDone(); step++) {
    assert.ok(step < STEPS_MAX, 'the condition never held');
    await sim.run(1);
  }
}

/** Runs Ann's wait to its end. @returns what `observe` saw at that moment. */
async function atEndOfWait<T>({ sim, ann }: Script, userId: string | null, observe: () => T): Promise<T> {
  let isDone = false;
  const outcome = waitForFolders([ann.computer.engine!], {
    userId,
    everyone: userId === null,
    timeoutMs: undefined,
    signal: new AbortController().signal,
    listDevices: async () => sim.trackers.devices('ann'),
  })
    .then(observe)
    .finally(() => {
      isDone = true;
    });
  await runUntil(sim, () => isDone);
  return await outcome;
}

/** Writes old files and fresh ones, which are debounced and so published in a later commit. */
function fill(sim: Sim, desk: Desk): void {
  for (let index = sim.prng.int(0, 8); index > 0; index--) desk.write({ [`old${index % 3}/${index}`]: `old ${index}` });
  sim.nowMs += 60_000;
  for (let index = sim.prng.int(1, 8); index > 0; index--) desk.write({ [`new${index % 3}/${index}`]: `new ${index}` });
}

/** Starts a folder, and returns when `mt sync` would. */
async function startFolder(sim: Sim, { computer }: Desk): Promise<void> {
  computer.scanStepEntries = sim.prng.pick([2, 1_000]);
  computer.start();
  computer.engine!.announce();
  await runUntil(sim, () => !computer.engine!.isAnnouncing);
}

const BACKLOGS: Record<string, (script: Script, cat: Desk) => Promise<void>> = {
  'a first sync that publishes': async ({ sim }, cat) => {
    fill(sim, cat);
    await startFolder(sim, cat);
  },
  'a first sync that fetches': async ({ sim, ann }, cat) => {
    fill(sim, ann);
    await sim.rest();
    await startFolder(sim, cat);
  },
  'a folder that is synced again': async ({ sim }, cat) => {
    await startFolder(sim, cat);
    await sim.rest();
    await cat.configure({ isActive: false });
    fill(sim, cat);
    cat.computer.engine!.announce();
    cat.computer.configure({ isActive: true }, true);
    await runUntil(sim, () => !cat.computer.isCommanded && !cat.computer.engine!.isAnnouncing);
  },
  'a resumed folder': async ({ sim }, cat) => {
    await startFolder(sim, cat);
    await sim.rest();
    await cat.configure({ isPaused: true });
    fill(sim, cat);
    cat.computer.configure({ isPaused: false });
  },
  'a running folder that has begun to publish': async ({ sim }, cat) => {
    await startFolder(sim, cat);
    await sim.rest();
    const { revision } = sim.trackers;
    fill(sim, cat);
    await runUntil(sim, () => sim.trackers.revision > revision);
  },
};

for (const [name, begin] of Object.entries(BACKLOGS)) {
  for (const seed of SEEDS) {
    test(
      `a wait returns only when the awaited folders are equal, beside ${name} (seed ${seed})`,
      scripted(seed % 2 === 0 ? {} : { plan: 'first' }, async (script) => {
        const { sim, ann, bob } = script;
        const cat = new Desk(sim, sim.computers[2]!);
        sim.prng = new Prng(seed);
        await begin(script, cat);
        await sim.run(sim.prng.pick([0, 0, 10, 40]));
        const userId = seed % 3 === 0 ? 'cat' : null;
        const awaited = userId === null ? [bob, cat] : [cat];
        const differing = () =>
          awaited.filter((desk) => !isDeepStrictEqual(desk.content(), ann.content())).map((desk) => desk.computer.name);
        assert.equal(await atEndOfWait(script, userId, differing), []);
      }),
    );
  }
}

const ENDLESS_WORK = { 'adds files': (count: number) => `frame${count}`, 'rewrites one file': () => 'log' };
for (const [name, pathOf] of Object.entries(ENDLESS_WORK)) {
  test(
    `a wait returns although another member ${name} without end`,
    scripted({ plan: 'first' }, async (script) => {
      const { sim, ann, bob } = script;
      let count = 0;
      let dueMs = 0;
      sim.onStep.add(() => {
        if (sim.nowMs < dueMs) return;
        dueMs = sim.nowMs + 1_000;
        bob.write({ [pathOf(++count)]: `text ${count}` });
      });
      ann.write({ plan: 'second' });
      assert.is(await atEndOfWait(script, null, () => bob.content().plan), 'second');
    }),
  );
}

test.run();
