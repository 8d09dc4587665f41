// Ten times the files take ten times the work, also in the trees that people have: names in any script, one flat
// directory, deep nesting, and many equal files.
import { createHash } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parentOf } from '../../../codec/group-path.ts';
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

interface Shape {
  readonly pathOf: (index: number) => string;
  /** The content of every file. By default, each has its own. */
  readonly text?: string;
  /** The counts that are known to grow faster. */
  readonly quadratic?: RegExp;
}

const SHAPES: Record<string, Shape> = {
  'accented names in one directory': { pathOf: (index) => `Müller-${index}.pdf` },
  'Korean names in one directory': { pathOf: (index) => `보고서-${index}.pdf` },
  'Chinese names in one directory': { pathOf: (index) => `报告${String.fromCodePoint(0x4e00 + index)}.pdf` },
  'random ids in one directory': { pathOf: (index) => createHash('sha1').update(`${index}`).digest('base64url') },
  'an accented directory for each file': {
    pathOf: (index) => `Société-${index}/contrat.pdf`,
    // Each moved directory takes a round, which reads the rows of all the others (directory-moves.ts).
    quadratic: /^the rename of each entry: (statements|rows)$/,
  },
  'deep nesting': { pathOf: (index) => `${Math.floor(index / 10)}/${'层/'.repeat(2 * (index % 10))}file` },
  'equal files': { pathOf: (index) => `copy-${index}`, text: 'the same' },
};

function write(desk: Desk, { pathOf, text }: Shape, count: number): void {
  for (let index = 0; index < count; index++) {
    const path = `new/${pathOf(index)}`;
    sh(desk, `mkdir ${parentOf(path)}`);
    desk.write({ [path]: text ?? `text ${index}` });
  }
}

/** Counts the reads of each step in the life of a tree. */
async function readsOf(shape: Shape, count: number): Promise<Map<string, Reads>> {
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
    for (const { computer } of [ann, bob]) computer.stepsPerSlice = STEPS_PER_SLICE;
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

for (const [title, shape] of Object.entries(SHAPES)) {
  test(`with ${title}, the work of a sync, renames and deletions is linear`, async () => {
    const small = await readsOf(shape, SMALL_COUNT);
    const large = await readsOf(shape, SMALL_COUNT * FACTOR);

    const grown: string[] = [];
    for (const [step, reads] of large) {
      for (const [kind, count] of Object.entries(reads)) {
        if (shape.quadratic?.test(`${step}: ${kind}`)) continue;
        const before = small.get(step)![kind as keyof Reads];
        if (count > before * FACTOR * SLACK.factor + SLACK.count)
          grown.push(`${step}: from ${before} to ${count} ${kind}`);
      }
    }
    assert.equal(grown, []);
  });
}

test.run();
