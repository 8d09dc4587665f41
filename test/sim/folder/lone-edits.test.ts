// Which changes reach another computer within a quarter of a second, and which wait for the debounce.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { type Desk, type Script, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('lone edits');
const CONTENT = { plan: 'the first text', other: 'another text', '.gitignore': 'one\n' };
const EDITED = 'the second text';

/** A shell command, files to write, or any other action. */
type Action = string | Record<string, string> | ((desk: Desk) => unknown);

/** The daemon gets 25 ms after each action. @returns whether the group changes within 250 ms. */
async function isPublishedAtOnce(script: Script, actions: readonly Action[]): Promise<boolean> {
  const { sim, ann } = script;
  const { revision } = sim.trackers;
  for (const action of actions) {
    if (typeof action === 'string') sh(ann, action);
    else if (typeof action === 'function') action(ann);
    else ann.write(action);
    await script.sim.pass(25);
  }
  await script.sim.pass(225);
  return sim.trackers.revision !== revision;
}

const SAVES: Record<string, Action[]> = {
  'in place': [{ plan: EDITED }],
  'that truncates first': [{ plan: '' }, { plan: EDITED }],
  'by a temporary file and a rename': [{ sedAb12: EDITED }, 'mv sedAb12 plan'],
  'that moves the old file aside': ['put 4913', 'rm 4913; mv plan plan~', { plan: EDITED }, 'rm plan~'],
};
for (const [name, actions] of Object.entries(SAVES)) {
  test(
    `a save ${name} arrives at once, as one version`,
    scripted(CONTENT, async (script) => {
      assert.ok(await isPublishedAtOnce(script, actions));
      assert.equal(script.bob.content(), { ...CONTENT, plan: EDITED });
      await script.sim.rest();
      assert.equal(script.bob.archived(), [CONTENT.plan]);
    }),
  );
}

test(
  'a save by an office program that keeps its document open arrives at once',
  scripted({ 'plan.odt': CONTENT.plan }, async (script) => {
    const { fs } = script.ann.computer;
    fs.handle = fs.find('plan.odt')!;
    assert.ok(await isPublishedAtOnce(script, ['put .~lock.plan.odt#', { 'plan.odt': EDITED }]));
  }),
);

test(
  'a new document arrives at once',
  scripted({ 'letters/old.txt': 'old' }, async (script) => {
    assert.ok(await isPublishedAtOnce(script, [{ 'letters/new.pdf': EDITED }]));
    assert.is(script.bob.content()['letters/new.pdf'], EDITED);
  }),
);

test(
  'with .gitignore rules, a new document waits for the line that covers it',
  scripted(CONTENT, async (script) => {
    const { sim, ann, bob } = script;
    sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
    await sim.rest();
    assert.not.ok(await isPublishedAtOnce(script, [{ 'secret.txt': EDITED }]));
    ann.write({ '.gitignore': 'secret.txt\n' });
    await sim.rest();
    assert.is(bob.content()['secret.txt'], undefined);
  }),
);

const WAITING: Record<string, Action[]> = {
  'an empty new document': [{ 'new.txt': '' }],
  'a hidden new document': [{ '.new.txt': EDITED }],
  'a document that is renamed': ['mv plan plan.txt'],
  'a new file': ['put new'],
  'a deletion': ['rm plan'],
  'an edit among others': [{ plan: EDITED }, { other: EDITED }],
  'an edit beside a deletion': [{ plan: EDITED }, 'rm other'],
  'a rename onto another file': ['mv other plan'],
  'a file that was cut short': [{ plan: 'the' }],
  'a file that keeps growing': Array.from({ length: 20 }, (_, count) => ({ plan: EDITED + '.'.repeat(count) })),
  'a large file': [{ plan: 'x'.repeat(2 ** 20 + 1) }],
  'an edit in a watch': [({ computer }) => computer.configure({ mode: 'send' }), { plan: EDITED }],
  'a database': [{ plan: 'SQLite format 3\0'.padEnd(512) }],
  'a .gitignore': [{ '.gitignore': 'two\n' }],
  'a file whose writer stalls': [
    ({ computer: { fs } }) => Object.assign(fs, { handle: fs.find('plan') }),
    { plan: EDITED },
  ],
  'an edit where open files are hidden': [
    ({ computer: { fs } }) => Object.assign(fs, { hidesHandles: true }),
    { plan: EDITED },
  ],
};
for (const [name, actions] of Object.entries(WAITING)) {
  test(
    `${name} waits for the debounce`,
    scripted(CONTENT, async (script) => {
      const { sim, bob } = script;
      const { revision } = sim.trackers;
      bob.computer.kill();
      assert.not.ok(await isPublishedAtOnce(script, actions));
      script.ann.computer.fs.handle = null;
      await script.sim.pass(2_000);
      assert.ok(sim.trackers.revision > revision);
    }),
  );
}

test(
  'appending for a minute makes two versions, and stops delaying other files',
  scripted(CONTENT, async (script) => {
    const { ann, bob } = script;
    for (let count = 1; count <= 120; count++) {
      ann.write({ plan: CONTENT.plan + '.'.repeat(count) });
      await script.sim.pass(500);
    }
    assert.ok(await isPublishedAtOnce(script, [{ other: EDITED }]));
    await script.sim.rest();
    assert.equal(bob.content(), ann.content());
    assert.equal(bob.archived(), [CONTENT.other, CONTENT.plan, `${CONTENT.plan}.`]);
  }),
);

test(
  'an edit does not overtake an ignore rule whose notification waits in a stream',
  scripted(CONTENT, async (script) => {
    const { sim, ann, bob } = script;
    for (let count = 0; count < 10; count++) {
      sim.trackers.setRules([`unrelated${count}`], []);
      ann.computer.engine!.onTreeEvent({ revision: sim.trackers.revision, sources: false });
    }
    await script.sim.pass(25);
    sim.trackers.setRules(['plan'], []);
    assert.not.ok(await isPublishedAtOnce(script, [{ plan: 'a secret text' }]));
    await sim.rest();
    assert.equal(bob.content(), CONTENT);
  }),
);

test.run();
