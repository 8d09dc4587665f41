// Scripted cases of the real engine: what syncs while a full scan is running, and what waits for its end.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { hashOf } from './ledger.ts';
import { type Desk, type Script, scripted } from './script.ts';

const test = suite('full scan');
/** Each file counts ten times, so the guard holds from ten files on. */
const WEIGHT = 10;

const files = (directory: string, count: number, text = directory): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${directory}/${index}`, `${text} ${index}`]));

/** The scan reads `a` first and `z` last, with many rounds in between. */
function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  const stopped = async (script: Script) => {
    const { sim, ann, bob } = script;
    for (let index = 0; index < 60; index++) ann.computer.fs.add(`m${index}`, ann.computer.fs.newNode('directory', ''));
    bob.computer.command((engine) => engine.guard('on'));
    await sim.rest();
    bob.computer.kill();
    // The simulated disk lists names in the order of their creation.
    bob.computer.fs.rename('z', 'last');
    bob.computer.fs.rename('last', 'z');
    bob.computer.scanStepEntries = 1;
    sim.lines.length = 0;
    await body(script);
    if (bob.status().status === 'held') return;
    assert.equal([bob.status().status, bob.content()], ['up_to_date', ann.content()]);
  };
  test(name, scripted({ 'a/file': 'a', 'z/file': 'z', ...content }, stopped, WEIGHT));
}

/**
 * Runs Bob's scan to its end, slowly enough for every debounce to pass.
 * @param onStep called while the scan is unfinished.
 */
async function scan({ sim, bob }: Script, onStep: () => unknown = () => {}): Promise<void> {
  bob.computer.start();
  const { view } = bob.computer.engine!;
  const count = view.fullScanCount;
  const listener = () => {
    if (view.fullScanCount > count) return;
    sim.nowMs += 100;
    onStep();
  };
  sim.onStep.add(listener);
  await sim.rest();
  sim.onStep.delete(listener);
}

/** The steps that Bob has committed. */
const stepsOf = ({ sim }: Script): string[] =>
  sim.lines.flatMap((line) => /bob commits \[(.+)\]/.exec(line)?.[1]?.split(', ') ?? []);

const textAt = ({ computer }: Desk, path: string) => computer.fs.find(path)?.text;

play("a member's changes arrive before the scan ends", { 'z/old': 'old', 'z/name': 'name' }, async (script) => {
  const { sim, ann, bob } = script;
  ann.write({ 'z/file': 'edited', 'new/file': 'new' });
  ann.computer.fs.remove('z/old');
  ann.computer.fs.rename('z/name', 'a/name');
  await sim.rest();
  let seen = {};
  await scan(script, () => {
    seen = bob.content();
  });
  assert.equal(seen, ann.content());
});

play('an edit that the watcher reports is published before the scan ends', {}, async (script) => {
  const { ann, bob } = script;
  let seen: unknown[] = [];
  await scan(script, () => {
    if (bob.computer.running!.disk.watched.has('a') && textAt(bob, 'a/file') === 'a')
      bob.write({ 'a/file': 'edited', 'a/new/file': 'new' });
    seen = [textAt(ann, 'a/file'), textAt(ann, 'a/new/file')];
  });
  assert.equal(seen, ['edited', 'new']);
});

play('an edit in a directory that the scan has not reached is published before the scan ends', {}, async (script) => {
  const { ann, bob } = script;
  let stepCount = 0;
  let seen = '';
  await scan(script, () => {
    if (bob.computer.running!.disk.watched.has('a') && ++stepCount === 8) bob.write({ 'z/file': 'edited' });
    seen = textAt(ann, 'z/file')!;
  });
  assert.is(seen, 'edited');
});

play('until the scan ends, the folder is not up to date and confirms no copy', {}, async (script) => {
  const { sim, bob } = script;
  const confirms = () => bob.computer.engine!.confirm([{ hash: hashOf('a'), path: 'a/file' }])[0] === true;
  const stateForOthers = () => sim.trackers.devices('ann').devices.find(({ user_id }) => user_id === 'bob')!.state;
  let seen: unknown;
  await scan(script, () => {
    assert.equal([bob.status().status, confirms()], ['syncing', false]);
    seen = stateForOthers();
  });
  assert.equal(
    { seen, stateForOthers: stateForOthers(), confirms: confirms() },
    { seen: 'syncing', stateForOthers: 'up_to_date', confirms: true },
  );
});

play('a rename to a place that is scanned later is a move', files('a/many', 15), async (script) => {
  const { fs } = script.bob.computer;
  fs.rename('a/file', 'z/moved');
  fs.rename('a/many', 'z/many');
  await scan(script);
  assert.equal(
    stepsOf(script).map((step) => step.split(' ')[0]),
    ['move', 'move'],
  );
});

play('a rename that the watcher reports, from a place that is scanned later, is a move', {}, async (script) => {
  script.bob.computer.start();
  const { fs, running } = script.bob.computer;
  await scan(script, () => running!.disk.watched.has('a') && fs.find('z/file') && fs.rename('z/file', 'a/moved'));
  assert.equal(
    stepsOf(script).map((step) => step.split(' ')[0]),
    ['move'],
  );
});

play('renamed files do not start a hold when an edit is reported', files('a', 15), async (script) => {
  const { bob } = script;
  for (let index = 0; index < 15; index++) bob.computer.fs.rename(`a/${index}`, `z/${index}`);
  await scan(script, () => {
    if (bob.computer.running!.disk.watched.has('a') && textAt(bob, 'a/file') === 'a') bob.write({ 'a/file': 'edited' });
  });
  assert.is(bob.status().status, 'up_to_date');
});

play('the guard judges all changes from before the start', { ...files('a', 6), ...files('z', 6) }, async (script) => {
  const { bob } = script;
  bob.write({ ...files('a', 3, 'encrypted'), 'a/note': 'pay', ...files('z', 6, 'lost') });
  for (const path of ['a/3', 'a/4', 'a/5']) bob.computer.fs.remove(path);
  await scan(script);
  const { deleted, overwritten } = bob.status().held!;
  assert.equal({ steps: stepsOf(script), deleted, overwritten }, { steps: [], deleted: 3, overwritten: 9 });
});

play("a member's edits merge with an unscanned edit, deletion and rename", files('z', 3), async (script) => {
  const { sim, ann, bob } = script;
  ann.write(files('z', 3, 'ann'));
  await sim.rest();
  bob.write({ 'z/0': 'bob' });
  bob.computer.fs.remove('z/1');
  bob.computer.fs.rename('z/2', 'm39/moved');
  await scan(script);
  assert.equal(
    ['z/0', 'z/1', 'z/2', 'm39/moved'].map((path) => textAt(bob, path)),
    ['ann 0', 'ann 1', undefined, 'ann 2'],
  );
  assert.ok(Object.values(bob.content()).includes('bob'));
});

play("a member's new file follows a directory that was renamed before the start", {}, async (script) => {
  const { sim, ann, bob } = script;
  ann.write({ 'a/new': 'new' });
  await sim.rest();
  bob.computer.fs.rename('a', 'z/a');
  await scan(script);
  assert.equal([textAt(bob, 'a'), textAt(bob, 'z/a/new')], [undefined, 'new']);
});

play("a member's rename of a directory takes an unscanned file along", {}, async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.fs.rename('z', 'y');
  await sim.rest();
  bob.write({ 'z/new': 'new' });
  await scan(script);
  assert.equal(
    { oldFile: textAt(bob, 'z'), newFile: textAt(bob, 'y/new'), archived: bob.archived() },
    { oldFile: undefined, newFile: 'new', archived: [] },
  );
});

play("a member's rename of a file leaves it in place while its destination waits", {}, async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.fs.rename('z', 'y');
  await sim.rest();
  ann.computer.fs.rename('a/file', 'y/moved');
  await sim.rest();
  await scan(script, () => assert.is(textAt(bob, 'a/file') ?? textAt(bob, 'y/moved'), 'a'));
  assert.equal(bob.archived(), []);
});

play('a deletion from before the start is published although a selection comes first', {}, async (script) => {
  const { ann, bob } = script;
  bob.computer.fs.remove('z/file');
  await scan(script, () => {
    const { computer } = bob;
    if (computer.running!.disk.watched.has('a') && computer.selection.skip.length === 0)
      computer.configure({ selection: { only: [], skip: ['z'] } }, true);
  });
  assert.is(textAt(ann, 'z/file'), undefined);
  await bob.configure({ selection: { only: [], skip: [] } });
});

play('a command that refreshes the root sees a change that no event reported', {}, async (script) => {
  const { sim, bob } = script;
  await scan(script);
  bob.write({ 'z/new': 'new' });
  bob.computer.running!.events.length = 0;
  let isSeen = false;
  bob.computer.command(async (engine) => {
    await engine.refresh('');
    await engine.afterQueued();
    isSeen = engine.view.rows.get('z/new').local !== null;
  });
  await sim.rest();
  assert.ok(isSeen);
});

play('the time between the steps of a scan does not put off the next scan', {}, async (script) => {
  const { sim, bob, daysPass } = script;
  bob.computer.start();
  const { view } = bob.computer.engine!;
  view.clock.isSliceOver = () => false;
  await scan(script, () => {
    sim.nowMs += 60_000;
  });
  const count = view.fullScanCount;
  await daysPass(0.1);
  assert.is(view.fullScanCount, count + 1);
});

play('a file that is deleted unnoticed is forgotten with its directory', { 'z/other': 'other' }, async (script) => {
  const { sim, ann, bob } = script;
  await scan(script);
  bob.computer.fs.remove('z/file');
  bob.computer.running!.events.length = 0;
  bob.computer.running!.disk.watched.delete('z');
  ann.computer.fs.remove('z');
  await sim.rest();
});

play('a .gitignore that is not read yet protects its file', {}, async (script) => {
  const { sim, ann, bob } = script;
  sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
  await scan(script);
  bob.computer.kill();
  ann.write({ 'z/file': 'edited' });
  await sim.rest();
  bob.write({ 'z/.gitignore': 'file' });
  await scan(script, () => assert.is(textAt(bob, 'z/file'), 'z'));
  bob.computer.fs.remove('z/.gitignore');
  await sim.rest();
});

play('a scan ends although it is asked for again and again', {}, async (script) => {
  const { computer } = script.bob;
  await scan(script, () => computer.command((engine) => engine.rescan()));
  assert.ok(computer.engine!.view.fullScanCount > 0);
});

test(
  'a scan applies a new rule to a file whose stamp is unchanged',
  scripted({ a: 'a', b: 'b' }, async ({ bob }) => {
    await bob.configure({ localRules: ['a'] });
    const stateOf = bob.computer.database.prepare('SELECT state FROM entries WHERE name = ?').pluck();
    assert.equal([stateOf.get('a'), stateOf.get('b')], ['ignored', 'synced']);
  }),
);

test(
  'with events that may be dropped, the scans become rarer until one finds a missed change',
  scripted({ plan: 'first' }, async ({ sim, ann, bob }) => {
    const { running, engine } = ann.computer;
    running!.disk.events = 'lossy';
    void engine!.rescan();
    const scansIn = async (minutes: number): Promise<number> => {
      const before = engine!.view.fullScanCount;
      for (let minute = 0; minute < minutes; minute++) {
        sim.nowMs += 60_000;
        await sim.drain();
      }
      return engine!.view.fullScanCount - before;
    };
    await scansIn(70);
    assert.is(await scansIn(125), 2);
    ann.write({ plan: 'missed' });
    running!.events.length = 0;
    for (let minute = 0; minute <= 62 && textAt(bob, 'plan') === 'first'; minute++) await scansIn(1);
    assert.is(textAt(bob, 'plan'), 'missed');
    assert.ok((await scansIn(10)) >= 2);
  }),
);

test.run();
