// Ten times the files take ten times the work, also in the trees that people have: names in any script, one flat
// directory, deep nesting, and many equal files.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parentOf } from '../../../codec/group-path.ts';
import { SHAPES, type Shape } from '../../harness/tree-shapes.ts';
import { type Desk, scripted } from './script.ts';
import { sh } from './shell.ts';
import { countReads, type Reads } from './work-counts.ts';

const test = suite('irregular trees');
const SMALL_COUNT = 20;
const FACTOR = 10;
/** A count may grow this much more than the tree, since a few files fit into one time slice. */
const SLACK = { factor: 1.3, count: 50 };
/** The engine drops its cached checks whenever it pauses, which it does here after this many steps. */
const STEPS_PER_SLICE = 20;

const CASES = [
  ...Object.keys(SHAPES).map((title) => ({ title, ignoresCase: false })),
  { title: 'random ids in one directory', ignoresCase: true },
  { title: 'accented names in one directory', ignoresCase: true },
  { title: 'an accented directory for each file', ignoresCase: true },
];

function write(desk: Desk, { pathOf, text }: Shape, count: number): void {
  for (let index = 0; index < count; index++) {
    const path = `new/${pathOf(index)}`;
    sh(desk, `mkdir ${parentOf(path)}`);
    desk.write({ [path]: text ?? `text ${index}` });
  }
}

/** Counts the reads of each step in the life of a tree. */
async function readsOf(shape: Shape, count: number, ignoresCase: boolean): Promise<Map<string, Reads>> {
  const names = [...new Set(Array.from({ length: count }, (_, index) => shape.pathOf(index).split('/')[0]!))];
  const half = names.filter((_, index) => index % 2 === 0);
  const steps: Record<string, (desk: Desk) => void> = {
    'the sync': (desk) => write(desk, shape, count),
    'the rename of the tree': (desk) => sh(desk, 'mv new tree'),
    'the rename of each entry': (desk) => sh(desk, names.map((name) => `mv tree/${name} tree/old-${name}`).join('; ')),
    'the deletion of every other entry': (desk) => sh(desk, half.map((name) => `rm tree/old-${name}`).join('; ')),
    'the deletion of the tree': (desk) => sh(desk, 'rm tree'),
  };

  const reads = new Map<string, Reads>();
  await scripted({ readme: 'text' }, async ({ sim, ann, bob }) => {
    for (const { computer } of [ann, bob]) {
      computer.stepsPerSlice = STEPS_PER_SLICE;
      computer.fs.ignoresCase = ignoresCase;
    }
    ann.computer.command((engine) => engine.guard('off'));
    await sim.rest();

    for (const [name, step] of Object.entries(steps)) {
      step(ann);
      const expected = ann.content();
      reads.set(name, await countReads(sim, () => sim.drain().then(() => sim.rest())));
      assert.equal(bob.content(), expected, name);
    }
  })();
  return reads;
}

for (const { title, ignoresCase } of CASES) {
  const shape = SHAPES[title]!;
  const disks = ignoresCase ? ' on disks that ignore case' : '';
  test(`with ${title}${disks}, the work of a sync, renames and deletions is linear`, async () => {
    const small = await readsOf(shape, SMALL_COUNT, ignoresCase);
    const large = await readsOf(shape, SMALL_COUNT * FACTOR, ignoresCase);

    const grown: string[] = [];
    for (const [step, reads] of large) {
      for (const [kind, count] of Object.entries(reads)) {
        const before = small.get(step)![kind as keyof Reads];
        if (count > before * FACTOR * SLACK.factor + SLACK.count)
          grown.push(`${step}: from ${before} to ${count} ${kind}`);
      }
    }
    assert.equal(grown, []);
  });
}

test.run();
