// Scripted cases of the real engine: what follows a renamed directory, and how a rename meets a concurrent change.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '../cluster/prng.ts';
import { type Script, scripted } from './script.ts';
import { listing, sh } from './shell.ts';
import { SimDisk } from './sim-disk.ts';
import { IGNORED_NAME } from './users.ts';

const test = suite('directory moves');
/** Each case runs under this many schedules: `SCHEDULES=20` tries more, and `CASE=text` only some cases. */
const SCHEDULES = Number(process.env.SCHEDULES ?? 1);

function play(name: string, start: string, body: (script: Script) => Promise<void>): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  test(name, async () => {
    for (let seed = 0; seed < SCHEDULES; seed++) {
      await scripted({}, async (script) => {
        sh(script.ann, start);
        await script.sim.rest();
        script.sim.prng = new Prng(seed);
        await body(script);
        for (const desk of [script.ann, script.bob]) assert.is(desk.status().status, 'up_to_date');
      })();
    }
  });
}

type Away = 'online' | 'offline' | 'stopped';

/** Both act. If Bob is away, Ann's commands are published one by one before he returns. */
async function meet({ sim, ann, bob }: Script, away: Away, byAnn: string, byBob: string): Promise<void> {
  if (away === 'stopped') bob.computer.kill();
  if (away === 'offline') bob.computer.isOnline = false;
  if (byBob) sh(bob, byBob.replaceAll('#', IGNORED_NAME));
  for (const commands of byAnn ? byAnn.split(' | ') : []) {
    sh(ann, commands);
    await sim.rest();
  }
  if (!bob.computer.isOnline) bob.computer.engine!.onGap();
  bob.computer.isOnline = true;
  bob.computer.start();
  await sim.rest();
}

const AWAYS = ['online', 'offline', 'stopped'] as const;

// `#` is an ignored file. The last column is Bob's folder; Ann's is the same without those.
const MEETINGS = [
  ['put p/new', 'mv p q', 'q/a q/new q/s/b z/c'],
  ['put p/s/t/new', 'mv p z/y/q', 'z/c z/y/q/a z/y/q/s/b z/y/q/s/t/new'],
  ['put p/new', 'mv p a', 'a/a a/new a/s/b z/c'],
  ['rm p/a', 'mv p q', 'q/s/b z/c'],
  ['mv p/a p/e', 'mv p q', 'q/e q/s/b z/c'],
  ['mv z/c p/c', 'mv p q', 'q/a q/c q/s/b z/'],
  ['mv z p/z', 'mv p q', 'q/a q/s/b q/z/c'],
  ['mv p/s s', 'mv p q; put q/s/#', 'q/a s/# s/b z/c'],
  ['mv p q', 'put p/new; mkdir p/s/t', 'q/a q/new q/s/b q/s/t/ z/c'],
  ['mv p z/y/q', 'put p/new; put p/#', 'z/c z/y/q/# z/y/q/a z/y/q/new z/y/q/s/b'],
  ['mv p q', 'mv z p/z', 'q/a q/s/b q/z/c'],
  ['mv p q', 'mv p/s a', 'a/b q/a z/c'],
  ['mv p r', 'mv p q; put q/new; put q/#', 'r/# r/a r/new r/s/b z/c'],
  ['mv p q', 'mv p q; put q/new', 'q/a q/new q/s/b z/c'],
  ['mv p 2026; mkdir p', 'put p/#; put p/s/#', '2026/# 2026/a 2026/s/# 2026/s/b p/ z/c'],
  ['mv p z/old; put p/a; put p/s/b', 'put p/#', 'p/a p/s/b z/c z/old/# z/old/a z/old/s/b'],
  ['mv p q | put p/a', 'put p/#', 'p/a q/# q/a q/s/b z/c'],
  ['mv p q; put p', 'put p/#', 'p q/# q/a q/s/b z/c'],
  ['mv z zz; mv p z; mkdir p', 'put p/#; put z/#', 'p/ z/# z/a z/s/b zz/# zz/c'],
  ['mv p a; mv z p; mkdir z', 'put p/#; put z/#', 'a/# a/a a/s/b p/# p/c z/'],
  ['put p/new', 'mv p q; mkdir p', 'p/ q/a q/new q/s/b z/c'],
] as const;

for (const [byAnn, byBob, expected] of MEETINGS) {
  // Online, either may come first. That decides only whose name wins, and where a path that both use belongs.
  const isRace = byBob.startsWith('mv p q; mkdir') || byAnn === 'mv p r';
  for (const away of AWAYS.slice(isRace ? 1 : 0)) {
    play(`concurrent "${byAnn}" and "${byBob}" merge (${away})`, 'put p/a; put p/s/b; put z/c', async (script) => {
      await meet(script, away, byAnn, byBob);
      assert.is(listing(script.bob), expected);
      assert.is(listing(script.ann), expected.replaceAll(/\S*# /g, ''));
    });
  }
}

play('a new file that reaches the trackers just after the rename', 'put p/a', async ({ sim, ann, bob }) => {
  sh(bob, 'put p/new');
  const freeze = () => {
    bob.computer.isFrozen = bob.computer.engine!.view.rows.get('p/new').state === 'publishing';
    if (bob.computer.isFrozen) sim.onStep.delete(freeze);
  };
  sim.onStep.add(freeze);
  await sim.rest();
  assert.ok(bob.computer.isFrozen);
  sh(ann, 'mv p q');
  await sim.rest();
  bob.computer.isFrozen = false;
  await sim.rest();
  assert.equal([listing(ann), listing(bob)], ['q/a q/new', 'q/a q/new']);
});

for (const [byBob, expected] of [
  ['mv p q', 'p/a p/s/b'],
  ['put p/#; mv p z/q; put z/q/new', 'p/# p/a p/new p/s/b z/'],
  ['mv p q; put p/new', 'p/a p/new p/s/b'],
] as const) {
  for (const away of AWAYS) {
    play(`another member's lock reverts "${byBob}" (${away})`, 'put p/a; put p/s/b', async (script) => {
      const { sim, ann, bob } = script;
      const { id } = sim.trackers.entryAt('p/a')!;
      sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'p/s/b', life_ms: 1e6, automatic: false });
      sim.trackers.onChanged();
      await sim.rest();
      await meet(script, away, '', byBob);
      assert.equal([listing(bob), listing(ann)], [expected, expected.replace('p/# ', '')]);
      assert.is(sim.trackers.entryAt('p/a')!.id, id);
      assert.equal(bob.archived(), []);
    });
  }
}

play('a directory that a program rebuilds within the debounce stays where it is', 'put p/a', async (script) => {
  const { sim, ann, bob } = script;
  await bob.configure({ selection: { only: ['p'], skip: [] } });
  sh(ann, 'mv p p.old; put p/a');
  for (let count = 0; count < 5; count++) {
    await sim.drain();
    sim.nowMs += 200;
  }
  await meet(script, 'online', 'rm p.old', 'put p/#');
  assert.equal([bob.computer.selection.only, listing(bob)], [['p'], 'p/# p/a']);
});

play('a rename that the guard holds does not get its old directory back', 'put p/a', async (script) => {
  const { sim, ann, bob } = script;
  bob.computer.isOnline = false;
  sh(bob, 'mv p q');
  await sim.rest();
  bob.computer.command((engine) => engine.store({ heldAtMs: sim.nowMs } as never));
  await meet(script, 'offline', 'put p/new', '');
  assert.equal([bob.status().status, listing(bob)], ['held', 'q/a']);
  await sim.rest(true);
  assert.is(listing(bob), listing(ann));
  assert.match(listing(bob), /^(q\/a q\/new|p\/a p\/new)$/);
});

play('a file leaves the selected directory that its user has renamed', 'put p/a; put p/b', async (script) => {
  await script.bob.configure({ selection: { only: ['p'], skip: [] } });
  await meet(script, 'online', '', 'mv p q');
  await meet(script, 'online', 'mv q/b z/b', '');
  assert.is(listing(script.bob), 'q/a');
});

const NESTED = Array.from({ length: 20 }, (_, index) => `p/v/f${index}`);

play(
  'events below a deleted directory cost no stat each',
  NESTED.map((path) => `put ${path}`).join('; '),
  async ({ sim, ann, bob }) => {
    const { stat } = SimDisk.prototype;
    const missed: string[] = [];
    SimDisk.prototype.stat = function (path) {
      const found = stat.call(this, path);
      if (!found && NESTED.includes(path)) missed.push(path);
      return found;
    };
    try {
      ann.computer.fs.remove('p');
      for (const path of ['p', ...NESTED]) ann.computer.engine!.onDiskEvent(path, false);
      await sim.rest();
    } finally {
      SimDisk.prototype.stat = stat;
    }
    assert.equal(
      { missed, listing: listing(bob), archived: bob.archived().length },
      { missed: [], listing: '', archived: NESTED.length },
    );
  },
);

const SELECTIONS = [
  [{ only: ['p'] }, 'mv p q', '', { only: ['q'] }, 'q/a q/v/b q/v/c'],
  [{ only: ['p'] }, '', 'mv p q', { only: ['q'] }, 'q/a q/v/b q/v/c'],
  [{ only: ['p/v'] }, 'mv p z/q | mv z/q/v w', '', { only: ['w'] }, 'w/b w/c'],
  [{ only: ['p'] }, 'mv p q; put p/new', '', { only: ['q'] }, 'q/a q/v/b q/v/c'],
  [{ only: ['p'], skip: ['q'] }, 'mv p q', '', { only: ['q'] }, 'q/a q/v/b q/v/c'],
  [{ only: ['p'] }, 'rm p | put p/new', '', { only: ['p'] }, 'p/new'],
  [{ only: ['p'] }, 'mv p t | mv z p | mv t z', '', { only: ['z'] }, 'z/a z/v/b z/v/c'],
  [{ skip: ['p/v'] }, 'mv p q', '', { skip: ['q/v'] }, 'q/a z/d'],
  [{ skip: ['p/v'] }, 'put p/v/new', 'mv p q', { skip: ['q/v'] }, 'q/a z/d'],
  [{ skip: ['p/v'] }, 'mv p/v z/w', '', { skip: ['z/w'] }, 'p/a z/d'],
  [{ skip: ['p/later'] }, 'mv p q | put q/later/x', '', { skip: ['q/later'] }, 'q/a q/v/b q/v/c z/d'],
  [{ skip: ['p'], pinned: ['p/v/b'] }, 'mv p q', '', { skip: ['q'], pinned: ['q/v/b'] }, 'q/v/b z/d'],
  [{ skip: ['p'], pinned: ['p/v/b'] }, 'mv p/v/b p/e', '', { skip: ['p'], pinned: ['p/e'] }, 'p/e z/d'],
] as const;

for (const [before, byAnn, byBob, after, expected] of SELECTIONS) {
  for (const away of AWAYS) {
    const name = `${JSON.stringify(before)} follows ${byAnn} ${byBob && `and Bob's ${byBob}`} (${away})`;
    play(name, 'put p/a; put p/v/b; put p/v/c; put z/d', async (script) => {
      const { sim, bob } = script;
      await bob.configure({ selection: { only: [], skip: [], ...structuredClone(before) } as never });
      await meet(script, away, byAnn, byBob);
      // Neither a restart nor a change of another setting brings the old paths back.
      bob.computer.kill();
      bob.computer.start();
      await bob.configure({ localRules: ['*.o'] });
      await sim.rest();
      assert.equal([bob.computer.selection, listing(bob)], [{ only: [], skip: [], ...after }, expected]);
    });
  }
}

test.run();
