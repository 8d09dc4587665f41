// The deletion of a large directory: what it costs for each file, and what it must leave alone.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { hashOf } from './ledger.ts';
import { type Desk, type Script, scripted } from './script.ts';

const test = suite('mass deletion');
const FILES = 70;
const CONTENT = Object.fromEntries(Array.from({ length: FILES }, (_, index) => [`d/f${index}`, `text ${index}`]));
const TEXTS = Object.values(CONTENT).sort();
const DATABASE = 'SQLite format 3\0'.padEnd(512, '.');

function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  // The guard's threshold is out of reach.
  test(name, scripted(content, body, 0));
}

/** Collects the paths that the daemon probes from now on. */
function probesOf({ computer }: Desk): string[] {
  const { disk } = computer.running!;
  const paths = [] as string[];
  const stat = disk.stat.bind(disk);
  disk.stat = (path) => {
    paths.push(path);
    return stat(path);
  };
  return paths;
}

play(
  'the receiver archives every file, probes no name beside it, and claims nothing again',
  CONTENT,
  async (script) => {
    const { sim, ann, bob } = script;
    const probes = probesOf(bob);
    const start = sim.lines.length;
    ann.computer.fs.remove('d');
    await sim.rest();
    assert.equal([bob.content(), bob.archived()], [{}, TEXTS]);
    assert.equal(
      probes.filter((path) => /-wal$|~/.test(path)),
      [],
    );
    assert.equal(
      sim.lines.slice(start).filter((line) => /bob commits \[\] \+[1-9]/.test(line)),
      [],
    );
    for (const [path, text] of Object.entries(CONTENT))
      assert.equal(
        sim.trackers.holdersOf(fileNameOfPath(path), hashOf(text)).map(({ name }) => name),
        ['bob'],
      );
  },
);

play('a deletion that takes a while is scanned a few times, not file by file', CONTENT, async (script) => {
  const { sim, ann, bob } = script;
  const { fs } = ann.computer;
  const slowly = async (changes: (() => void)[]) => {
    for (const change of changes) {
      change();
      sim.nowMs += 2;
      // Any round may be under way meanwhile.
      ann.computer.engine!.wake();
      await sim.drain();
    }
  };
  const paths = Object.keys(CONTENT);
  await slowly(paths.slice(0, 60).map((path) => () => fs.remove(path)));
  const probes = probesOf(ann);
  await slowly([...paths.slice(60), 'd'].map((path) => () => fs.remove(path)));
  await sim.rest();
  assert.equal(
    probes.filter((path) => paths.slice(60).includes(path)),
    [],
  );
  assert.equal([bob.content(), bob.archived()], [{}, TEXTS]);
});

const IN_USE: Record<string, { text: string; use: (desk: Desk) => void }> = {
  'a LibreOffice document': { text: 'plan', use: (desk) => desk.write({ 'd/.~lock.used#': 'bob' }) },
  'an Office document': { text: 'plan', use: (desk) => desk.write({ 'd/~$used': 'bob' }) },
  'an encrypted database with a log': { text: 'cipher', use: (desk) => desk.write({ 'd/used-wal': '\x37\x7f\x06.' }) },
  'an idle database': {
    text: DATABASE,
    use: ({ computer: { fs } }) => {
      fs.handle = fs.find('d/used');
    },
  },
};
for (const [what, { text, use }] of Object.entries(IN_USE)) {
  play(`${what} that is open stays`, { 'd/a': 'a', 'd/used': text, 'd/z': 'z' }, async ({ sim, ann, bob }) => {
    // No event tells of it.
    bob.computer.running!.disk.watched.delete('d');
    use(bob);
    ann.computer.fs.remove('d');
    await sim.rest();
    assert.is(bob.content()['d/used'], text);
    assert.equal(bob.archived(), ['a', 'z']);
  });
}

play('what is edited, created or opened during the removal keeps its name', CONTENT, async ({ sim, ann, bob }) => {
  const changes = { 'd/f0': 'edited', 'd/new': 'new', 'd/.~lock.f1#': 'bob' };
  const interfere = () => {
    if (bob.archived().length === 0) return;
    sim.onStep.delete(interfere);
    assert.ok(bob.content()['d/f0'] && bob.content()['d/f1'], 'the removal is under way');
    bob.write(changes);
  };
  // The engine pauses after every row.
  sim.prng.chance = (probability) => probability > 0;
  sim.onStep.add(interfere);
  ann.computer.fs.remove('d');
  await sim.rest();
  assert.equal(bob.content(), { d: '', ...changes, 'd/f1': 'text 1' });
  assert.equal(ann.content(), { d: '', 'd/f0': 'edited', 'd/new': 'new' });
});

for (const diesIn of [1, 2, 3, 4, 5, 6]) {
  play(`a crash at step ${diesIn} loses nothing`, { 'd/a': 'a', 'd/b': 'b', 'd/c': 'c' }, async (script) => {
    const { sim, ann, bob } = script;
    bob.computer.diesIn = diesIn;
    ann.computer.fs.remove('d');
    await sim.rest();
    await sim.settle();
    assert.equal([ann.content(), bob.content(), bob.archived()], [{}, {}, ['a', 'b', 'c']]);
    assert.equal(
      sim.trackers.holdersOf(fileNameOfPath('d/b'), hashOf('b')).map(({ name }) => name),
      ['bob'],
    );
  });
}

test.run();
