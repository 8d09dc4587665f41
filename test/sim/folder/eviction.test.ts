// Scripted cases for the safeguards of an eviction: each lets something happen at one step between the proof and the
// deletion.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ok } from '../../cluster/state/world.ts';
import type { FileSystem, Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import { type Desk, type Script, scripted } from './script.ts';
import type { Sim } from './sim.ts';

const test = suite('eviction');

function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  test(name, scripted(content, body));
}

const skip = (desk: Desk, ...paths: string[]) => desk.configure({ selection: { only: [], skip: paths } });
const isHolder = (sim: Sim, { computer }: Desk) => sim.trackers.holdersOf('f', hashOf('text')).includes(computer);

/** Acts once, at the first line of the trace that matches. */
function at(sim: Sim, pattern: RegExp, act: () => void): void {
  const trace = sim.trace;
  sim.trace = (line) => {
    trace.call(sim, line);
    if (!pattern.test(line)) return;
    sim.trace = trace;
    act();
  };
}

/** Acts once, when another daemon has confirmed a copy and its answer is under way. */
function onConfirmation({ ledger }: Sim, act: () => void): void {
  const { onConfirmed } = ledger;
  ledger.onConfirmed = (...args) => {
    ledger.onConfirmed = onConfirmed;
    ledger.onConfirmed(...args);
    act();
  };
}

/**
 * Ann's evicted `f` is in her archive, because she was frozen after the log had accepted its eviction. Bob is paused.
 */
async function withEvictedFile({ sim, ann, bob }: Script): Promise<void> {
  at(sim, /ann commits .* evicts 1/, () => {
    sim.nowMs += 3_600_000;
    bob.computer.configure({ isPaused: true });
  });
  await skip(ann, 'f');
}

for (const isDebounced of [true, false]) {
  const name = `mt free publishes a deletion that is ${isDebounced ? 'being debounced' : 'waiting for the trackers'}`;
  play(name, { 'd/f': 'deleted', 'd/g': 'freed' }, async ({ sim, ann, bob }) => {
    const { computer } = ann;
    computer.isOnline = false;
    computer.fs.remove('d/f');
    await (isDebounced ? sim.drain() : sim.rest());
    computer.configure({ selection: { only: [], skip: ['d'] } });
    await sim.drain();
    computer.command((engine) => engine.allowEviction(['d']));
    await sim.drain();
    computer.isOnline = true;
    computer.engine!.onGap();
    await sim.rest();
    assert.equal([ann.content(), bob.content()], [{}, { d: '', 'd/g': 'freed' }]);
  });
}

play('a file keeps its name if the log refuses its eviction', { f: 'text' }, async ({ sim, ann, bob }) => {
  onConfirmation(sim, () => {
    bob.computer.kill();
    sim.trackers.endFolder(bob.computer);
  });
  await skip(ann, 'f');
  assert.equal([ann.content(), isHolder(sim, ann)], [{ f: 'text' }, true]);
});

play(
  'proof that has aged during the commit deletes nothing, and the copy counts again',
  { f: 'text' },
  async (script) => {
    const { sim, ann, bob } = script;
    await withEvictedFile(script);
    assert.equal(
      { content: ann.content(), archived: ann.archived(), isHolder: isHolder(sim, ann) },
      { content: {}, archived: ['text'], isHolder: true },
    );
    await bob.configure({ isPaused: false });
    assert.equal(ann.archived(), []);
  },
);

play('an archived copy is confirmed at its path, not by an equal file', { f: 'text', twin: 'text' }, async (script) => {
  const { ann, bob } = script;
  await withEvictedFile(script);
  await bob.configure({ localRules: ['f'], isPaused: false });
  await script.daysPass(1);
  assert.equal(ann.archived(), ['text']);
});

play('an archived copy stays if another path begins to fetch it during the proof', { f: 'text' }, async (script) => {
  const { sim, ann, bob } = script;
  await withEvictedFile(script);
  const { gates, disk } = ann.computer.running!;
  let answer: (() => void) | undefined;
  onConfirmation(sim, () => {
    // The scheduler does not get the next step, which delivers the answer.
    gates.push = (gate) => {
      answer = gate;
      return Number(Reflect.deleteProperty(gates, 'push'));
    };
  });
  const passTime = async () => {
    sim.nowMs += 1_000;
    await sim.drain();
  };
  bob.computer.configure({ isPaused: false });
  for (let count = 0; !answer && count < 100; count++) await passTime();
  const flush = disk.flush.bind(disk);
  disk.flush = (files, directories) => ([...files].length > 0 ? new Promise(() => {}) : flush(files, directories));
  bob.write({ twin: 'text' });
  for (let count = 0; count < 4; count++) await passTime();
  assert.is(ann.computer.engine!.view.rows.get('twin').state, 'fetching');
  answer!();
  await sim.drain();
  assert.equal(ann.archived(), ['text']);
});

play('a file that its program opens during the commit stays, and counts again', { f: 'text' }, async ({ sim, ann }) => {
  const { fs } = ann.computer;
  at(sim, /ann commits .* evicts 1/, () => {
    fs.handle = fs.find('f')!;
  });
  await skip(ann, 'f');
  assert.equal([ann.content(), isHolder(sim, ann)], [{ f: 'text' }, true]);
});

play('a crash after the move to the archive is no deletion', { f: 'text' }, async ({ sim, ann, bob }) => {
  at(sim, /ann: rename f /, () => {
    ann.computer.diesIn = 1;
  });
  await skip(ann, 'f');
  assert.is(ann.computer.engine, undefined);
  bob.computer.kill();
  ann.computer.start();
  await sim.drain();
  await skip(ann);
  assert.equal([ann.content(), sim.trackers.entryAt('f')?.hash], [{ f: 'text' }, hashOf('text')]);
});

play('an expired version stays if it is restored before the log has its eviction', { f: 'text' }, async (script) => {
  const { sim, ann, bob, daysPass } = script;
  ann.write({ f: 'new' });
  await sim.rest();
  ann.computer.kill();
  const { disk } = bob.computer.running!;
  const { openHandles } = disk;
  // The collection has heard that it is an earlier version, and looks for its writers.
  disk.openHandles = () => {
    disk.openHandles = openHandles;
    ok(sim.trackers.world.run('ann', 'restore_file', { group_id: 'g', file_name: 'f', version: 1 }));
    sim.trackers.onChanged();
    return disk.openHandles();
  };
  await daysPass(31);
  assert.equal(bob.content(), { f: 'text' });
});

play('deleting a file that waits to leave only frees space', { f: 'text' }, async ({ sim, ann, bob }) => {
  await bob.configure({ isPaused: true });
  await skip(ann, 'f');
  ann.computer.fs.remove('f');
  await sim.rest();
  await bob.configure({ isPaused: false });
  assert.equal(bob.content(), { f: 'text' });
});

play('a directory that its copy has replaced leaves when it is deselected', { 'd/f': 'f' }, async (script) => {
  const { sim, ann, bob } = script;
  const { fs } = bob.computer;
  await bob.configure({ isPaused: true });
  const copy = fs.copy(fs.find('d')!);
  fs.remove('d');
  fs.add('d', copy);
  await sim.rest();
  await skip(bob, 'd');
  await bob.configure({ isPaused: false });
  assert.equal([bob.content(), ann.content()['d/f']], [{}, 'f']);
});

for (const [name, replace] of Object.entries({
  'is replaced by its copy': (fs: FileSystem, node: Node) => fs.copy(node),
  'leaves and returns': (_: FileSystem, node: Node) => node,
})) {
  play(
    `a directory that ${name} leaves if it is deselected during the debounce`,
    { 'd/f': 'f', 'd/g': 'g' },
    async ({ sim, ann, bob }) => {
      const { fs } = bob.computer;
      const directory = replace(fs, fs.find('d')!);
      ann.computer.kill();
      fs.remove('d');
      bob.computer.configure({ selection: { only: [], skip: ['d'] } });
      await sim.drain();
      fs.add('d', directory);
      await sim.rest();
      fs.remove('d/g');
      await sim.rest();
      ann.computer.start();
      await sim.rest();
      assert.equal([bob.content(), ann.content()], [{}, { d: '', 'd/f': 'f', 'd/g': 'g' }]);
    },
  );
}

play(
  '`mt free` of a directory that was just deleted still publishes the deletion',
  { 'd/f': 'f' },
  async ({ sim, ann, bob }) => {
    bob.computer.fs.remove('d');
    bob.computer.configure({ selection: { only: [], skip: ['d'] } });
    await sim.drain();
    assert.ok(bob.computer.command((engine) => engine.allowEviction(['d'])));
    await sim.rest();
    assert.equal(ann.content(), {});
  },
);

play(
  '`mt free` does not turn the removal of a file that waits to leave into a deletion',
  { f: 'text' },
  async ({ sim, ann, bob }) => {
    ann.computer.kill();
    await skip(bob, 'f');
    bob.computer.fs.remove('f');
    bob.computer.command((engine) => engine.refresh('f'));
    await sim.drain();
    assert.ok(bob.computer.command((engine) => engine.allowEviction(['f'])));
    ann.computer.start();
    await sim.rest();
    assert.equal(ann.content(), { f: 'text' });
  },
);

test.run();
