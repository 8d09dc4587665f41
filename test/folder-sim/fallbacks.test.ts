// Scripted cases in which another version stands in for one that no computer is known to have.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TestFolder } from '../state/folder.ts';
import { Desk, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('fallbacks');

function play(name, content, body) {
  if (name.includes(process.env.CASE ?? '')) test(name, scripted(content, body, 10));
}

async function write(sim, desk, content) {
  desk.write(content);
  await sim.rest();
}

async function start(sim, { computer }) {
  computer.start();
  await sim.rest();
}

async function restore(sim) {
  sim.nowMs += 1_000;
  assert.ok(sim.trackers.recover(true));
  await sim.rest();
}

async function guard(sim, { computer }, action) {
  computer.command((engine) => engine.guard(action));
  await sim.rest();
}

/** The folder loses the file and its archive, and is set up again. */
async function wipe(sim, desk, path) {
  desk.computer.kill();
  sh(desk, `rm ${path}; rm .mt-kept`);
  sim.onUserChange(desk.computer);
  await start(sim, desk);
  desk.computer.configure({}, true);
  await sim.rest();
}

const many = (directory) =>
  Object.fromEntries(Array.from({ length: 15 }, (_, index) => [`${directory}/${index}`, `${directory} ${index}`]));
const texts = (desk) => Object.values(desk.content()).filter(Boolean).sort();

for (const mode of ['two-way', 'receive']) {
  play(
    `${mode}: a copy that the restore has forgotten survives a concurrent edit`,
    { p: 'one' },
    async ({ sim, ann, bob }) => {
      const cat = new Desk(sim, sim.computers[2]);
      await start(sim, cat);
      await cat.configure({ mode });
      for (const { computer } of [ann, cat]) computer.kill();
      await write(sim, bob, { p: 'two' });
      sim.trackers.takeBackup();
      await start(sim, cat);
      await bob.configure({ selection: { only: [], skip: ['p'] } });
      assert.equal(texts(bob), []);
      cat.computer.kill();
      await restore(sim);
      ann.write({ p: 'three' });
      await start(sim, ann);
      await start(sim, cat);
      assert.equal([ann.content().p, texts(ann)], ['three', ['three', 'two']]);
    },
  );

  play(
    `${mode}: a copy that the trackers did not count replaces the fallback`,
    { p: 'one' },
    async ({ sim, ann, bob }) => {
      const cat = new Desk(sim, sim.computers[2]);
      await start(sim, cat);
      await cat.configure({ mode });
      ann.computer.kill();
      await write(sim, bob, { p: 'two' });
      cat.computer.kill();
      // As if it had stopped before it declared its copy.
      const { world } = sim.trackers;
      const empty = new TestFolder(world, 'cat').params([]);
      assert.ok(world.run('cat', 'commit', { ...empty, release: [sim.trackers.tree()[0].hash] }).reply.ok);
      await wipe(sim, bob, 'p');
      await start(sim, ann);
      assert.equal(texts(bob), ['one']);
      await start(sim, cat);
      assert.equal(ann.content(), { p: 'two' });
    },
  );
}

play('a returning text replaces the fallback, whatever its mtime', { p: 'one' }, async ({ sim, ann, bob }) => {
  const { fs } = bob.computer;
  ann.computer.kill();
  fs.modify(fs.find('p'), { text: 'second', mtimeMs: fs.find('p').mtimeMs - 5_000 });
  await sim.rest();
  sim.lastCopies.removeMember(bob.computer);
  await start(sim, ann);
  sim.trackers.admit('bob');
  await sim.rest();
  assert.equal(ann.content(), { p: 'second' });
});

play('a fetched fallback does not replace the newer text after a restore', { p: 'one' }, async ({ sim, ann, bob }) => {
  const cat = new Desk(sim, sim.computers[2]);
  ann.computer.kill();
  await write(sim, bob, { p: 'two' });
  sim.trackers.takeBackup();
  sim.trackers.world.at = sim.tick();
  sim.lastCopies.removeMember(bob.computer);
  await start(sim, ann);
  await start(sim, cat);
  for (const { computer } of [ann, cat]) computer.kill();
  await restore(sim);
  await start(sim, cat);
  assert.is(bob.content().p, 'two');
});

for (const [action, expected] of [
  ['confirm', undefined],
  ['undo', 'old 0'],
]) {
  play(`a held deletion meets a fallback: ${action}`, many('old'), async ({ sim, ann, bob, daysPass }) => {
    await write(sim, ann, { 'old/0': 'two' });
    await guard(sim, bob, 'on');
    await daysPass(1);
    sh(bob, 'rm old');
    await sim.rest();
    await wipe(sim, ann, 'old/0');
    assert.equal([bob.status().status, ann.content()['old/0']], ['held', 'old 0']);
    await guard(sim, bob, action);
    assert.equal([ann.content()['old/0'], bob.content()['old/0']], [expected, expected]);
  });
}

play(
  'a missed revert is no fallback, and survives a restore and a rename',
  { 'd/p': 'good' },
  async ({ sim, ann, bob }) => {
    const cat = new Desk(sim, sim.computers[2]);
    await start(sim, cat);
    bob.computer.kill();
    const { fs } = ann.computer;
    const { text, mtimeMs } = fs.find('d/p');
    await write(sim, ann, { 'd/p': 'bad' });
    sim.trackers.takeBackup();
    cat.computer.kill();
    fs.modify(fs.find('d/p'), { text, mtimeMs });
    await sim.rest();
    await start(sim, bob);
    for (const { computer } of [ann, bob]) computer.kill();
    await restore(sim);
    await start(sim, cat);
    sh(cat, 'mv d e');
    await sim.rest();
    await start(sim, bob);
    assert.ok(texts(cat).includes('good'));
  },
);

test.run();
