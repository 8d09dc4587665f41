// Scripted cases of the real engine in the simulated world: which deletions the guard counts, and what `--undo` gives
// up.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Desk, type Script, scripted } from './script.ts';

const test = suite('guard');
/** Each file counts ten times, so the guard holds from ten files on. */
const WEIGHT = 10;

type Content = Record<string, string>;

function play(name: string, content: Content, body: (script: Script) => Promise<void>): void {
  const guarded = async (script: Script) => {
    script.bob.computer.command((engine) => engine.guard('on'));
    await script.sim.rest();
    await body(script);
  };
  test(name, scripted(content, guarded, WEIGHT));
}

const files = (directory: string, count: number, text = (index: number) => `text ${index}`): Content =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${directory}/${index}`, text(index)]));

function remove({ computer }: Desk, content: Content): void {
  for (const path of Object.keys(content)) computer.fs.remove(path);
}

/** Lets the debounce pass, but not the guard's window. */
async function secondsPass({ sim }: Script, seconds = 8): Promise<void> {
  for (let second = 0; second <= seconds; second++) {
    await sim.drain();
    sim.nowMs += 1_000;
  }
}

const OLD = files('old', 15);
const COPIES = files('copy', 15);
const PHOTOS = files('photos', 20, (index) => `photo ${index}`);
const SOME_PHOTOS = files('photos', 15, () => 'encrypted');
const sameText = () => 'same';

type Step = { write: Content } | { remove: Content } | { seconds: number };
const pause = { seconds: 8 };
const moment = { seconds: 1 };
const CASES: [name: string, status: string, steps: Step[], content?: Content][] = [
  ['copies, then the originals go', 'up_to_date', [{ write: COPIES }, pause, { remove: OLD }]],
  ['the same at once', 'up_to_date', [{ write: COPIES }, { remove: OLD }]],
  ['the copies come last', 'up_to_date', [{ remove: OLD }, moment, { write: COPIES }]],
  ['an import is thinned', 'up_to_date', [{ write: PHOTOS }, pause, { remove: SOME_PHOTOS }]],
  ['the copies go too', 'held', [{ write: COPIES }, pause, { remove: OLD }, pause, { remove: COPIES }]],
  ['an import is overwritten', 'held', [{ write: PHOTOS }, pause, { write: SOME_PHOTOS }]],
  ['an old import is thinned', 'held', [{ write: PHOTOS }, { seconds: 620 }, { remove: SOME_PHOTOS }]],
  ['other content takes the place', 'held', [{ write: PHOTOS }, { remove: OLD }]],
  ['one copy of many equal files', 'held', [{ write: { copy: 'same' } }, { remove: OLD }], files('old', 15, sameText)],
];
for (const [name, status, steps, content = OLD] of CASES) {
  play(`${name}: ${status}`, content, async (script) => {
    const { bob } = script;
    for (const step of [...steps, pause]) {
      if ('write' in step) bob.write(step.write);
      else if ('remove' in step) remove(bob, step.remove);
      else await secondsPass(script, step.seconds);
    }
    assert.is(bob.status().status, status);
  });
}

async function undo({ sim, bob }: Script): Promise<string[]> {
  let named: string[] = [];
  bob.computer.command(async (engine) => {
    named = (await engine.guard('undo')).archived;
  });
  await sim.rest();
  return named;
}

play('an undo names the edits that it gives up', { ...OLD, report: 'draft' }, async (script) => {
  const { sim, ann, bob } = script;
  remove(bob, OLD);
  await sim.rest();
  bob.write({ note: 'new', report: 'final' });
  await sim.rest();
  assert.equal(await undo(script), ['report', 'note']);
  assert.equal([bob.content(), bob.archived()], [ann.content(), ['final', 'new']]);
});

play("a reader's undo needs no hold", { edited: 'one', renamed: 'two', deleted: 'three' }, async (script) => {
  const { sim, ann, bob } = script;
  sim.trackers.setRole(bob.computer.name, 'reader');
  await sim.rest();
  bob.write({ edited: 'mine', 'new/file': 'new' });
  bob.computer.fs.rename('renamed', 'other');
  bob.computer.fs.remove('deleted');
  await sim.rest();
  assert.equal((await undo(script)).sort(), ['edited', 'new/file', 'other']);
  assert.equal([bob.content(), bob.status().status], [ann.content(), 'up_to_date']);
});

test.run();
