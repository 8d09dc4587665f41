// Private files that are in another group's folder without a decision to publish them. firm-stories.ts varies these.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Firm } from './firm.ts';
import { scripted } from './script.ts';
import { listing, sh } from './shell.ts';
import { takeDirectory } from './top-folder.ts';

const test = suite('former places');

for (const [state, change] of Object.entries({ paused: { isPaused: true }, ended: { isActive: false } })) {
  test(
    `the copy of an undone move waits after a save (${state} folder)`,
    scripted({ saved: 'saved' }, async (script) => {
      const firm = new Firm(script, 1);
      using _ = { [Symbol.dispose]: () => firm.close() };
      const [home, other] = firm.groups;
      const steps = [
        () => other.bob.computer.configure(change),
        () => firm.move(home, 'saved', other, 'saved'),
        () => sh(other.bob, 'put saved.tmp; mv saved.tmp saved'),
        () => home.bob.computer.command((engine) => engine.undoMoves()),
        () => sh(other.bob, 'put saved.part; mv saved.part saved'),
        () => other.bob.computer.configure({ isPaused: false, isActive: true }, state === 'ended'),
        () => sh(other.bob, 'put note'),
      ];
      await firm.rest();
      for (const step of steps) {
        step();
        await firm.rest();
      }
      assert.is(listing(other.ann), 'note');
      firm.requireWaiting(other, 'saved', 'moved_in');
    }),
  );
}

test(
  'a new file may take the name of a copy that was deleted in an ended folder',
  scripted({ f: 'f' }, async (script) => {
    const firm = new Firm(script, 1);
    using _ = { [Symbol.dispose]: () => firm.close() };
    const [home, other] = firm.groups;
    const steps = [
      () => other.bob.computer.configure({ isActive: false }),
      () => firm.move(home, 'f', other, 'f'),
      () => home.bob.computer.command((engine) => engine.undoMoves()),
      () => sh(other.bob, 'rm f'),
      () => other.bob.computer.configure({ isActive: true }, true),
      () => sh(other.bob, 'put f'),
    ];
    await firm.rest();
    for (const step of steps) {
      step();
      await firm.rest();
    }
    assert.equal(other.ann.content(), { f: 'bob f' });
  }),
);

test(
  "an ended watch's private file waits in another group's folder above it",
  scripted({ f: 'f' }, async (script) => {
    const firm = new Firm(script, 1);
    using _ = { [Symbol.dispose]: () => firm.close() };
    const [home, other] = firm.groups;
    await home.bob.configure({ localRules: ['key'] });
    sh(home.bob, 'put key');
    await home.bob.configure({ mode: 'send', isActive: false, path: `${other.bob.computer.record.path}/scans` });

    other.bob.computer.fs.add('scans', takeDirectory(home.bob.computer));
    sh(other.bob, 'rm scans/.mt-kept');
    await firm.rest();
    assert.is(listing(other.ann), 'scans/f');
    firm.requireWaiting(other, 'scans/key', 'uncovered');
  }),
);

test.run();
