// Holds the work of everyday changes to the budgets in work-budgets.json. UPDATE=1 rewrites that file; then read its
// diff.
import { readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Desk, scripted } from './script.ts';
import { sh } from './shell.ts';
import { countWork } from './work-counts.ts';

const test = suite('work budgets');
const FILE = new URL('work-budgets.json', import.meta.url);
const ADVICE = 'If that is intended: UPDATE=1 npx node test/sim/folder/work-budgets.test.ts';
/** A new budget is this factor above its count: less than one more statement for each file of a first sync. */
const HEADROOM = 1.02;
/** A budget that is further above its count would hide the next increase. */
const SLACK_MAX = 1.1;
const PATHS = Array.from({ length: 100 }, (_, index) => `tree/part-${index % 10}/file-${index}`);

const ACTIONS: Record<string, (desk: Desk) => void> = {
  'a first sync of 100 files': (desk) => sh(desk, PATHS.map((path) => `put ${path}`).join('; ')),
  'an edit': (desk) => desk.write({ 'tree/part-0/file-0': 'edited' }),
  'the rename of a file': (desk) => sh(desk, 'mv tree/part-1/file-1 tree/part-1/renamed'),
  'the rename of a directory of 10 files': (desk) => sh(desk, 'mv tree/part-2 tree/renamed'),
  'the deletion of a file': (desk) => sh(desk, 'rm tree/part-3/file-3'),
  'the deletion of a directory of 10 files': (desk) => sh(desk, 'rm tree/part-4'),
};

test(
  'a first sync, an edit, renames and deletions keep their budgets',
  scripted({}, async ({ sim, ann, bob }) => {
    const budgets: Record<string, Record<string, number>> = JSON.parse(readFileSync(FILE, 'utf8'));
    const misses: string[] = [];
    for (const [name, action] of Object.entries(ACTIONS)) {
      const before = bob.content();
      const counts = await countWork(sim, () => action(ann));
      assert.not.equal(bob.content(), before, name);
      assert.equal(bob.content(), ann.content(), name);
      for (const [kind, count] of Object.entries(counts)) {
        if (process.env.UPDATE) budgets[name] = { ...budgets[name], [kind]: Math.floor(count * HEADROOM) };
        const budget = budgets[name]?.[kind] ?? 0;
        if (count > budget || count * SLACK_MAX < budget)
          misses.push(`${name}: ${count} ${kind}, with a budget of ${budget}`);
      }
    }
    if (process.env.UPDATE) writeFileSync(FILE, `${JSON.stringify(budgets, null, 2)}\n`);
    assert.is(misses.length, 0, [...misses, ADVICE].join('\n'));
  }),
);

test.run();
