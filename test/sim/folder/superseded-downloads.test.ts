// A download may wait in the staging area for long, and be the last copy of its version when the group replaces it.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TestFolder } from '../../cluster/state/folder.ts';
import { safety } from '../../harness/safety.ts';
import { removePath } from './people.ts';
import { scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('superseded downloads');

/** Bob has the drawing open, so Ann's second version waits in his staging area. */
function play(name, body, directory = '') {
  const run = scripted({ [`${directory}plan.dwg`]: 'one' }, async (script) => {
    const { sim, ann, bob } = script;
    bob.write({ [`${directory}plan.dwl`]: 'bob' });
    ann.write({ [`${directory}plan.dwg`]: 'two' });
    await sim.rest();
    assert.equal(hiddenCopies(bob, 'two'), ['staged']);
    await body(script);
  });
  test(name, run);
}

function hiddenCopies({ computer: { fs } }, wanted) {
  const paths = fs
    .entries()
    .flatMap(([path, { text }]) => (text === wanted && path.startsWith('.mt-kept/') ? path : []));
  return paths.map((path) => (path.includes('/.staging-') ? 'staged' : 'archived'));
}

play('a staged version that its author overwrites moves to the archive, and counts', async ({ sim, ann, bob }) => {
  ann.write({ 'plan.dwg': 'three' });
  await sim.rest();
  safety.equal(bob.archived(), ['two']);
  assert.equal(new TestFolder(sim.trackers.world, 'ann').copies('plan.dwg'), ['v3:1', 'v2:1', 'v1:1']);
});

const INTERRUPTIONS = {
  'a restart': ({ computer }) => computer.kill(),
  'a pause': (bob) => bob.configure({ isPaused: true }),
  'a failed round': async ({ computer }, sim) => {
    let count = 0;
    computer.fails = (call) => call === 'open' && ++count === 1;
    void computer.engine.rescan().catch(() => {});
    await sim.drain();
    assert.ok(count > 0);
  },
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  play(`a staged version survives ${name} and another save, and counts`, async ({ sim, ann, bob }) => {
    ann.write({ 'plan.dwg': 'three' });
    await interrupt(bob, sim);
    await sim.rest();
    if (!bob.computer.running) bob.computer.start();
    await bob.configure({ isPaused: false });
    await sim.pass(120_000);
    safety.equal(hiddenCopies(bob, 'two'), ['archived']);
    assert.ok(new TestFolder(sim.trackers.world, 'ann').copies('plan.dwg').includes('v2:1'));
  });
}

play('a staged version is installed after a restart while its author is off', async ({ sim, ann, bob }) => {
  for (const { computer } of [ann, bob]) computer.kill();
  sh(bob, 'rm plan.dwl');
  bob.computer.start();
  await sim.rest();
  safety.equal(bob.content(), { 'plan.dwg': 'two' });
});

play('a staged version that a power cut has torn is neither kept nor published', async ({ sim, ann, bob }) => {
  bob.computer.kill();
  bob.computer.fs.entries().find(([, { text }]) => text === 'two')[1].text = 'tw';
  bob.computer.start();
  await sim.rest();
  safety.equal([hiddenCopies(bob, 'tw'), ann.content()], [[], { 'plan.dwg': 'two' }]);
});

test(
  'a download whose flush fails is written again, and survives another save',
  scripted({}, async ({ sim, ann, bob }) => {
    bob.computer.fails = (call, place) => call === 'flush' && place === 'staged';
    ann.write({ notes: 'one' });
    await sim.pass(10_000);
    ann.write({ notes: 'two' });
    await sim.pass(10_000);
    safety.equal(hiddenCopies(bob, 'one'), ['archived']);
  }),
);

const KEEPER_INTERRUPTIONS = {
  'a failed flush': () => true,
  'a kill': ({ computer }) => Boolean(computer.kill()),
};

for (const [name, interrupt] of Object.entries(KEEPER_INTERRUPTIONS)) {
  test(
    `a keeper's download of an earlier version survives ${name} and the loss of its source`,
    scripted({}, async ({ sim, ann, bob }) => {
      for (const notes of ['one', 'two']) {
        bob.write({ notes });
        await sim.rest();
      }
      assert.equal(hiddenCopies(bob, 'one'), []);

      bob.computer.fails = (call) => {
        if (call !== 'flush' || !hiddenCopies(bob, 'one').includes('staged')) return false;
        bob.computer.fails = null;
        ann.computer.kill();
        return interrupt(bob);
      };
      await bob.configure({ mode: 'receive', keep: { roomBytes: null, copies: null, versions: 1 } });
      await sim.pass(120_000);
      assert.not(ann.computer.running);
      if (!bob.computer.running) bob.computer.start();
      await sim.pass(120_000);
      safety.equal(hiddenCopies(bob, 'one'), ['archived']);
    }),
  );
}

play('a staged version that its author deletes moves to the archive', async ({ sim, ann, bob }) => {
  sh(ann, 'rm plan.dwg');
  await sim.rest();
  safety.equal(hiddenCopies(bob, 'two'), ['archived']);
});

play('a staged version that is renamed and then overwritten moves to the archive', async ({ sim, ann, bob }) => {
  sh(ann, 'mv plan.dwg final.dwg');
  await sim.rest();
  ann.write({ 'final.dwg': 'three' });
  await sim.rest();
  safety.equal(hiddenCopies(bob, 'two'), ['archived']);
});

play('a staged version that is only renamed arrives under its new name', async ({ sim, ann, bob }) => {
  sh(ann, 'mv plan.dwg final.dwg');
  await sim.rest();
  sh(bob, 'rm plan.dwl');
  await sim.rest();
  safety.equal(bob.content(), { 'final.dwg': 'two' });
});

play('a staged version that the disk has damaged is not published as an edit', async ({ sim, ann, bob }) => {
  const [, node] = bob.computer.fs.entries().find(([, { text }]) => text === 'two');
  node.text = 'twx';
  sh(ann, 'rm plan.dwg');
  await sim.rest();
  safety.equal(ann.content(), {});
});

play(
  'a staged version is not archived if the group keeps it and this folder stops wanting it',
  async ({ sim, bob }) => {
    sim.trackers.setRules(['*.dwg'], []);
    await sim.rest();
    assert.equal(hiddenCopies(bob, 'two'), []);
  },
);

play('a purge finds a version that was archived during a disk error', async ({ sim, ann, bob }) => {
  let count = 0;
  bob.computer.fails = (call, place) => call === 'stat' && place === 'archived' && ++count === 1;
  ann.write({ 'plan.dwg': 'three' });
  await sim.rest();
  assert.equal([count > 0, hiddenCopies(bob, 'two')], [true, ['archived']]);
  sim.nowMs += 1_000;
  assert.ok(removePath(sim, 'plan.dwg') && sim.purges.purge('plan.dwg'));
  await sim.rest();
  safety.equal(hiddenCopies(bob, 'two'), []);
});

play('a staged version that is purged is deleted', async ({ sim, bob }) => {
  sim.nowMs += 1_000;
  assert.ok(removePath(sim, 'plan.dwg') && sim.purges.purge('plan.dwg'));
  await sim.rest();
  safety.equal(hiddenCopies(bob, 'two'), []);
});

play(
  'a version that was staged before its directory was renamed is not archived beside the installed file',
  async ({ sim, ann, bob }) => {
    sh(ann, 'mv d e');
    await sim.rest();
    sh(bob, 'rm e/plan.dwl');
    await sim.rest();
    assert.equal([bob.content()['e/plan.dwg'], hiddenCopies(bob, 'two')], ['two', []]);
  },
  'd/',
);

play(
  'a version that was staged before its directory was renamed is deleted by a purge',
  async ({ sim, ann, bob }) => {
    sh(ann, 'mv d e');
    await sim.rest();
    sim.nowMs += 1_000;
    assert.ok(removePath(sim, 'e/plan.dwg') && sim.purges.purge('e/plan.dwg'));
    await sim.rest();
    safety.equal(hiddenCopies(bob, 'two'), []);
  },
  'd/',
);

test(
  'a batch that is cancelled because its files were replaced archives those that have arrived',
  scripted({}, async ({ sim, ann, bob }) => {
    bob.computer.fetches = 'stall';
    ann.write({ notes: 'one' });
    await sim.pass(10_000);
    assert.equal(hiddenCopies(bob, 'one'), ['staged']);
    bob.computer.fetches = 'work';
    ann.write({ notes: 'two' });
    await sim.rest();
    safety.equal([bob.content(), bob.archived()], [{ notes: 'two' }, ['one']]);
  }),
);

test.run();
