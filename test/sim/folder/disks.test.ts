// Scripted cases of the real engine on disks that alter names, ignore renames or are full.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { ok } from '../../cluster/state/world.ts';
import { takeSnapshot } from './rewinds.ts';
import { type Desk, type Script, scripted } from './script.ts';
import { BLOCK_BYTES } from './sim-disk.ts';
import { BAD_NAME } from './users.ts';

const test = suite('disks');
const RESERVE_FILES = 1024;

function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  test(name, scripted(content, body));
}

const troubled = (desk: Desk) => desk.status().troubles.map(({ file }) => file);
const numbered = (name: string, count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${name}${index}`, `${name} ${index}`]));

/** Leaves room for this many more files above the reserve. */
function limit({ computer: { fs } }: Desk, files: number): void {
  fs.capacity = RESERVE_FILES;
  fs.capacity += RESERVE_FILES - fs.freeFiles + files;
  fs.sizeBytes = fs.capacity * BLOCK_BYTES;
}

play('a disk that is unmounted just after it got its marker counts as missing', { a: 'a' }, async ({ sim, bob }) => {
  const { computer } = bob;
  computer.setRoot(computer.fs.newNode('directory', ''));
  await sim.rest();
  const unmount = () => {
    if (computer.fs.find('d') && sim.onStep.delete(unmount)) computer.setRoot(computer.fs.newNode('directory', ''));
  };
  computer.kill();
  sim.computers[0]!.fs.add('d', sim.computers[0]!.fs.newNode('directory', ''));
  computer.start();
  await sim.rest();
  sim.onStep.add(unmount);
  computer.configure({}, true);
  await sim.rest();
  assert.equal({ isMissing: computer.isMissing, entries: computer.fs.entries() }, { isMissing: true, entries: [] });
});

const ALTERED = [
  { stored: (name: string) => name.replace(/[. ]+$/, ''), names: ['Acme Inc.', 'note ', 'plan.'] },
  { stored: (name: string) => name.toLowerCase(), names: ['Acme', 'NOTE', 'Plan'] },
];
for (const { stored, names } of ALTERED) {
  play(`a name that the disk alters is a problem there only: ${names}`, { plan: 'one', old: 'two' }, async (script) => {
    const { sim, ann, bob } = script;
    const [directory, renamed, twin] = names;
    bob.computer.fs.stored = stored;
    ann.write({ [`${directory}/offer`]: 'offer', [twin]: 'twin', other: 'other' });
    ann.computer.fs.rename('old', renamed);
    const content = ann.content();
    await sim.rest();
    assert.equal(bob.content(), { plan: 'one', other: 'other' });
    assert.equal(troubled(bob), names.toSorted());
    bob.computer.fs.remove('plan');
    await sim.rest();
    assert.equal({ ...ann.content(), plan: 'one' }, content);
  });
}

for (const diesIn of [0, 1, 2, 3, 4, 5, 6, 7]) {
  const name = `a change of case that the disk ignores goes by way of another name (killed at step ${diesIn})`;
  play(name, { 'docs/plan': 'plan', readme: 'text' }, async ({ sim, ann, bob }) => {
    Object.assign(bob.computer.fs, { ignoresCase: true, skipsRespelling: true });
    bob.write({ 'docs/own.tmp': 'ignored' });
    await sim.rest();
    bob.computer.diesIn = diesIn;
    ann.computer.fs.rename('docs', 'Docs');
    ann.computer.fs.rename('readme', 'README');
    const content = ann.content();
    await sim.rest();
    bob.computer.start();
    await sim.rest();
    assert.equal(ann.content(), content);
    assert.equal(bob.content(), { ...content, 'Docs/own.tmp': 'ignored' });
  });
}

play('downloads stop above the reserve with one message, and go on when there is space', {}, async (script) => {
  const { sim, ann, bob } = script;
  limit(bob, 5);
  ann.write(numbered('f', 12));
  await sim.rest();
  assert.is(bob.computer.fs.freeFiles, RESERVE_FILES);
  const { status, troubles } = bob.status();
  assert.equal([status, troubles.length], ['attention', 1]);
  assert.match(troubles[0].message, /^7 files are missing.*mt free g/);
  limit(bob, 7);
  await sim.rest();
  assert.equal(bob.content(), ann.content());
});

play('the archive gives as much space as the downloads need', numbered('old', 4), async ({ sim, ann, bob }) => {
  limit(bob, 0);
  bob.computer.hasArchiveLimit = true;
  for (const path of Object.keys(ann.content())) ann.computer.fs.remove(path);
  await sim.rest();
  assert.is(bob.archived().length, 4);
  ann.write({ new: 'n'.repeat(5 * BLOCK_BYTES) });
  await sim.rest();
  assert.is(bob.archived().length, 4, 'nothing is deleted for a file that cannot fit');
  ann.write({ new: 'small' });
  await sim.rest();
  assert.equal(bob.content(), ann.content());
});

play('a disk that overstates its space is tried with one file at a time', {}, async ({ sim, ann, bob, daysPass }) => {
  limit(bob, -RESERVE_FILES + 2);
  Object.assign(bob.computer.fs, { hasHiddenQuota: true });
  ann.write(numbered('f', 12));
  await sim.rest();
  assert.match(bob.status().troubles[0].message, /^10 files are missing/);
  const { requestedCount } = bob.computer;
  sim.nowMs += 2_000;
  await sim.drain();
  assert.is(bob.computer.requestedCount, requestedCount + 1);
  limit(bob, 0);
  await daysPass(0);
  assert.equal(bob.content(), ann.content());
});

play('a link finds its target however each disk spells it', { 'e\u0301/f': 'text' }, async ({ sim, ann, bob }) => {
  const link = ({ computer: { fs } }: Desk, path: string, target: string) => fs.add(path, fs.newNode('link', target));
  link(ann, 'one', 'e\u0301/f');
  link(bob, 'two', '\u00e9/f');
  await sim.rest();
  const { revision } = sim.trackers;
  for (const { computer } of [ann, bob]) computer.kill();
  for (const { computer } of [ann, bob]) computer.start();
  await sim.rest();
  assert.equal([ann.content().one, ann.content().two], ['e\u0301/f', 'e\u0301/f']);
  assert.equal([bob.content().one, bob.content().two], ['\u00e9/f', '\u00e9/f']);
  assert.is(sim.trackers.revision, revision);
  ann.computer.fs.remove('one');
  await sim.rest();
  assert.is(bob.content().one, undefined);
});

play('a deletion syncs below a real U+FFFD', { 'a\ufffd/f': 'one', 'a\ufffd/g\ufffd': 'two' }, async (script) => {
  const { sim, ann, bob } = script;
  for (const name of ['f', 'g\ufffd']) ann.computer.fs.remove(`a\ufffd/${name}`);
  await sim.rest();
  assert.equal(Object.keys(bob.content()), ['a\ufffd']);
});

play("a lock does not protect another file that answers to the locked file's name", { PLAN: 'one' }, async (script) => {
  const { sim, bob } = script;
  bob.computer.fs.ignoresCase = true;
  sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'PLAN', life_ms: 1e9, automatic: false });
  sim.trackers.onChanged();
  await sim.rest();
  assert.ok(bob.computer.fs.find('PLAN')!.isReadOnly);
  bob.computer.fs.remove('PLAN');
  bob.write({ plan: 'twin' });
  await sim.rest();
  assert.equal(troubled(bob), ['PLAN']);
  assert.not(bob.computer.fs.find('plan')!.isReadOnly);
});

play('a large file that is skipped on a full disk leaves the archive at once', {}, async ({ sim, ann, bob }) => {
  for (const desk of [ann, bob]) desk.write({ old: 'x'.repeat(SMALL_FILE_BYTES_MAX + 1) });
  await sim.rest();
  limit(bob, 0);
  ann.write({ new: 'new' });
  await sim.rest();
  assert.equal(troubled(bob), ['new']);
  // Each step takes time, so that the waiting file is tried again in between.
  sim.onStep.add(() => (sim.nowMs += 100));
  bob.computer.configure({ selection: { only: [], skip: ['old'] } });
  await sim.run(600);
  assert.equal([Object.keys(bob.content()), bob.archivedNodes().length], [['new'], 0]);
});

play(
  'a locked file is writable again after a paused folder swapped directories',
  { 'd/f': 'f', 'x/g': 'g' },
  async ({ sim, bob }) => {
    const { computer } = bob;
    const node = computer.fs.find('d/f')!;
    ok(sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'd/f', life_ms: 86_400_000, automatic: false }));
    sim.trackers.onChanged();
    await bob.configure({ isPaused: true });
    assert.ok(node.isReadOnly);
    computer.kill();
    computer.fs.rename('x', 'y');
    computer.fs.rename('d', 'x');
    sim.trackers.endLocks();
    computer.start();
    await sim.drain();
    // A second full scan ends while `x` is being debounced.
    computer.engine!.onDiskEvent('', true);
    sim.nowMs += 300;
    await sim.drain();
    await bob.configure({ isPaused: false });
    assert.not.ok(node.isReadOnly);
  },
);

/** Restarts the daemon. Each of its collections is then counted, and takes `delay.ms`. */
function slowCollections(sim: Script['sim'], { computer }: Desk) {
  const portFor = sim.trackers.portFor.bind(sim.trackers);
  const delay = { ms: 0, count: 0 };
  sim.trackers.portFor = (...args) => {
    const port = portFor(...args);
    const checkContents: typeof port.checkContents = (hashes) => {
      sim.nowMs += delay.ms;
      delay.count++;
      return port.checkContents(hashes);
    };
    return { ...port, checkContents };
  };
  computer.kill();
  computer.start();
  return delay;
}

async function pass(sim: Script['sim'], seconds: number): Promise<void> {
  for (const endMs = sim.nowMs + seconds * 1_000; sim.nowMs < endMs; sim.nowMs += 1_000) await sim.drain();
}

play('a full disk is reported soon after a slow collection', { other: 'one' }, async ({ sim, ann, bob }) => {
  const delay = slowCollections(sim, bob);
  await sim.rest();
  delay.ms = 5_000;
  ann.write({ other: 'two' });
  await pass(sim, 30);
  limit(bob, -5);
  ann.write({ new: 'new' });
  await pass(sim, 40);
  assert.equal([bob.status().status, troubled(bob)], ['attention', ['new']]);
});

play(
  'downloads that are retried at every tick do not postpone a collection',
  { other: 'one' },
  async ({ sim, ann, bob }) => {
    const delay = slowCollections(sim, bob);
    await sim.rest();
    takeSnapshot(sim);
    ann.write({ other: 'two' });
    await sim.rest();
    limit(bob, -5);
    ann.write({ new: 'new' });
    await pass(sim, 30);
    delay.count = 0;
    sim.nowMs += 3_600_000;
    await pass(sim, 30);
    assert.ok(delay.count > 0);
  },
);

play('a skipped file makes room although collections are slow', { other: 'one' }, async ({ sim, ann, bob }) => {
  const delay = slowCollections(sim, bob);
  for (const desk of [ann, bob]) desk.write({ old: 'x'.repeat(SMALL_FILE_BYTES_MAX + 1) });
  await sim.rest();
  ann.write({ other: 'two' });
  await sim.rest();
  limit(bob, -1);
  delay.ms = 60_000;
  ann.write({ new: 'new' });
  await sim.run(200);
  assert.equal(troubled(bob), ['new']);
  bob.computer.configure({ selection: { only: [], skip: ['old'] } });
  await sim.run(300);
  assert.equal(Object.keys(bob.content()).sort(), ['new', 'other']);
});

for (const who of ['ann', 'bob'] as const) {
  play(
    `a locked file is writable again after new inode numbers and ${who}'s rename`,
    { 'd/f': 'f' },
    async (script) => {
      const { sim, bob } = script;
      const { fs } = bob.computer;
      const node = fs.find('d/f')!;
      ok(sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'd/f', life_ms: 86_400_000, automatic: false }));
      sim.trackers.onChanged();
      await sim.rest();
      assert.ok(node.isReadOnly);
      bob.computer.kill();
      fs.mayRenumber = true;
      for (const [, one] of fs.entries()) one.inode += 1_000;
      sim.trackers.endLocks();
      script[who].computer.fs.rename('d', 'e');
      await sim.rest();
      await sim.settle();
      assert.equal(
        { isSameFile: fs.find('e/f') === node, isReadOnly: node.isReadOnly },
        { isSameFile: true, isReadOnly: false },
      );
    },
  );
}

play('a locked file that its user has made writable stays so', { f: 'f', g: 'g' }, async ({ sim, ann, bob }) => {
  for (const path of ['f', 'g'])
    ok(sim.trackers.world.run('ann', 'lock', { group_id: 'g', path, life_ms: 86_400_000, automatic: false }));
  sim.trackers.onChanged();
  await sim.rest();
  const { fs } = bob.computer;
  fs.modify(fs.find('g')!, { isReadOnly: false });
  ann.write({ f: 'new' });
  await sim.rest();
  assert.equal(
    { content: bob.content().f, isFReadOnly: fs.find('f')!.isReadOnly, isGReadOnly: fs.find('g')!.isReadOnly },
    { content: 'new', isFReadOnly: true, isGReadOnly: false },
  );
});

play(
  'a deletion is published although a constantly changing file has taken a deselected name',
  { 'd/f': 'f' },
  async (script) => {
    const { sim, ann, bob } = script;
    bob.computer.fs.remove('d');
    for (let count = 0; count < 80; count++) {
      bob.write({ d: `text ${count}` });
      await sim.drain();
      sim.nowMs += 500;
    }
    await bob.configure({ selection: { only: [], skip: ['d'] } });
    assert.not.ok('d/f' in ann.content());
  },
);

play(
  'an entry stays in the group if the place of its refused name moves before a scan',
  { f: 'f', 'd/g': 'g' },
  async ({ sim, ann }) => {
    const { fs, running } = ann.computer;
    fs.rename('f', `d/${BAD_NAME}`);
    await sim.rest();
    fs.rename('d', 'e');
    const events = running!.events.splice(0);
    ann.write({ other: 'other' });
    await sim.rest();
    running!.events.push(...events);
    await sim.rest();
    assert.equal(
      sim.trackers
        .tree()
        .map(({ path }) => path)
        .sort(),
      ['e', 'e/g', 'f', 'other'],
    );
    fs.remove(`e/${BAD_NAME}`);
    await sim.rest();
    assert.is(sim.trackers.entryAt('f'), undefined);
  },
);

play("a user's file that equals the group's is flushed before it becomes the base", {}, async ({ sim, ann, bob }) => {
  bob.computer.kill();
  for (const desk of [ann, bob]) desk.write({ f: 'same' });
  // Setting its time would flush it too.
  bob.computer.fs.find('f')!.mtimeMs = ann.computer.fs.find('f')!.mtimeMs;
  await sim.rest();
  bob.computer.start();
  await sim.rest();
  assert.is(bob.computer.fs.find('f')!.durableText, 'same');
});

play('a locked file gets its write bits back under an ignored name', { f: 'text' }, async ({ sim, bob }) => {
  const { fs } = bob.computer;
  const node = fs.find('f')!;
  ok(sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'f', life_ms: 86_400_000, automatic: false }));
  sim.trackers.onChanged();
  await sim.rest();
  assert.ok(node.isReadOnly);
  fs.rename('f', 'f~');
  await sim.rest();
  bob.computer.command((engine) => engine.rescan());
  await sim.rest();
  assert.not(node.isReadOnly);
});

test.run();
