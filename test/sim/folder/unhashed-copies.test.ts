// A file that its folder cannot hash at the moment may still be its version's last copy.
import { suite } from 'uvu';
import { TestFolder } from '../../cluster/state/folder.ts';
import { safety } from '../../harness/safety.ts';
import { scripted } from './script.ts';

const test = suite('copies that cannot be hashed');

/** Only Ann has the second version, and Bob has the first. */
function play(name, body) {
  const run = scripted({ p: 'one' }, async (script) => {
    const { sim, ann, bob } = script;
    bob.computer.kill();
    ann.write({ p: 'two' });
    await sim.rest();
    const { fs } = ann.computer;
    await body(sim, fs, fs.find('p'));
  });
  test(name, run);
}

play('an unreadable last copy still counts', async (sim, fs, node) => {
  fs.modify(node, { isUnreadable: true });
  await sim.rest();
  safety.equal(new TestFolder(sim.trackers.world, 'ann').copies('p'), ['v2:1', 'v1:1']);
});

play('a last copy that a program is writing causes no fallback', async (sim, fs, node) => {
  for (let count = 0; count < 100; count++) {
    fs.modify(node, { text: `line ${count}`, mtimeMs: sim.tick() });
    await sim.pass(1_000);
  }
  safety.is(sim.trackers.tree()[0].fallback_to, undefined);
});

test.run();
