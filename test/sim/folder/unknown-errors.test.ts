// One story, played once for each disk call and each kind of place that it names. That call always fails on Bob's disk,
// with an unknown error.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { uploadBundle } from './bundles.ts';
import { removePath } from './people.ts';
import { type Script, scripted } from './script.ts';
import { sh } from './shell.ts';
import type { Fails } from './unknown-errors.ts';

const test = suite('unknown errors of the disk');
const PATHS = ['ann/edited', 'ann/removed', 'ann/renamed', 'bob/edited', 'bob/removed', 'gone/f', 'moved/f', 'secret'];
const CONTENT = Object.fromEntries([...PATHS, 'sound ann', 'sound bob'].map((path) => [path, `first ${path}`]));
/** For a debounce and a retry. A step that fails is tried again for ever, so the world does not come to rest. */
const PAUSE_MS = 5_000;
const isSound = (path: string) => path.startsWith('sound');

async function restart({ sim, bob }: Script): Promise<void> {
  bob.computer.kill();
  bob.computer.start();
  await sim.pass(PAUSE_MS);
}

async function story(script: Script): Promise<void> {
  const { sim, ann, bob } = script;
  for (const { computer } of [ann, bob]) computer.fs.add(`link ${computer.name}`, computer.fs.newNode('link', 'ann'));
  bob.computer.fs.add('bob/second name', bob.computer.fs.find('ann/removed')!);
  sh(ann, 'put ann/edited; rm ann/removed; mv ann/renamed ann/named; put new/f; rm gone; mv moved there');
  sh(bob, 'put bob/edited; rm bob/removed; put own/f');
  uploadBundle(sim, 'item');
  await sim.pass(PAUSE_MS);
  sim.trackers.world.run('ann', 'lock', { group_id: 'g', path: 'ann/edited', life_ms: 3_600_000, automatic: false });
  sim.trackers.onChanged();
  assert.ok(removePath(sim, 'secret') && sim.purges.purge('secret'));
  await sim.pass(PAUSE_MS);
  sim.trackers.endLocks();
  await restart(script);
}

function expectNoGuess({ bob }: Script): void {
  for (const { message, cause } of bob.status().troubles)
    assert.not.match(`${cause} ${message}`, /mounted|connected|allowed|permission|disk_away|Unknown system/i);
}

const met = new Set<string>();
let expected: Record<string, string> = {};
await scripted(CONTENT, async (script) => {
  script.bob.computer.fails = (call, place) => !met.add(`${call} ${place}`);
  await story(script);
  expected = script.ann.content();
})();

for (const name of [...met].filter((one) => one.includes(process.env.CASE ?? ''))) {
  const isOfFolder = name.endsWith(' folder');
  test(
    `${name}: ${isOfFolder ? 'the folder recovers by itself' : 'other files sync, and nothing is lost'}`,
    scripted(CONTENT, async (script) => {
      const { sim, ann, bob } = script;
      bob.computer.fails = (call, place, path) => `${call} ${place}` === name && !isSound(path);
      await story(script);
      expectNoGuess(script);
      if (name.endsWith(' staged')) bob.computer.fails = null;
      ann.write({ 'sound ann': 'second ann' });
      bob.write({ 'sound bob': 'second bob' });
      await sim.pass(PAUSE_MS);
      if (!isOfFolder)
        assert.equal([bob.content()['sound ann'], ann.content()['sound bob']], ['second ann', 'second bob']);
      bob.computer.fails = null;
      await sim.rest();
      const all = { ...expected, 'sound ann': 'second ann', 'sound bob': 'second bob' };
      assert.equal([ann.content(), bob.content(), bob.status().status], [all, all, 'up_to_date']);
    }),
  );
}

function play(name: string, fails: Fails, body: (script: Script) => Promise<void>): void {
  const start = (script: Script) => {
    script.bob.computer.fails = fails;
    return body(script);
  };
  test(name, scripted({ plan: 'one' }, start));
}

play(
  'a file that iCloud has evicted is one problem',
  (call, _, path) => call === 'read' && path === 'evicted',
  async ({ sim, ann, bob }) => {
    bob.write({ evicted: 'text', plan: 'two' });
    await sim.rest();
    const { troubles } = bob.status();
    assert.equal([ann.content(), troubles.map(({ file }) => file)], [{ plan: 'two' }, ['evicted']]);
  },
);

play(
  'new files wait below a .gitignore of which the disk tells nothing',
  (call, _, path) => call === 'stat' && path === 'p/.gitignore',
  async ({ sim, ann, bob }) => {
    sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
    await sim.rest();
    bob.write({ 'p/.gitignore': '.env', 'p/.env': 'secret' });
    await sim.rest();
    bob.computer.fails = null;
    await sim.rest();
    assert.equal(Object.keys(ann.content()).sort(), ['p', 'p/.gitignore', 'plan']);
  },
);

play(
  'a database waits if the disk tells nothing of its log',
  (call, _, path) => call === 'stat' && path === 'db-wal',
  async ({ sim, ann, bob }) => {
    bob.write({ db: 'SQLite format 3\0'.padEnd(512), 'db-wal': 'pages' });
    await sim.rest();
    assert.equal(ann.content(), { plan: 'one' });
  },
);

test('a file that cannot be staged does not fail the others of its batch', () =>
  scripted({}, async ({ sim, ann, bob }) => {
    let count = 0;
    bob.computer.fails = (call, place) => call === 'write' && place === 'staged' && (++count === 1 || count > 3);
    ann.write({ a: 'a', b: 'b', c: 'c' });
    await sim.rest();
    assert.equal(
      { files: Object.keys(bob.content()).length, troubles: bob.status().troubles.length },
      { files: 2, troubles: 1 },
    );
  })());

test.run();
