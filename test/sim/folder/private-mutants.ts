// Known ways to publish a private file. The stories of private-stories.ts must catch each one.
import { huntAll, type Mutant } from '../../harness/mutants.ts';

const BUGS: readonly (readonly [name: string, start: number, file: string, find: string, replace: string])[] = [
  ['git checkout counts as an edit', 30, 'gitignore-files', 'if (this.#mayBeAccident(path))', 'if (false)'],
  [
    "the admin's --gitignore off lifts every line",
    6,
    'mark',
    "cover.source === 'gitignore' ||",
    "(cover.source === 'gitignore' && rules.usesGitignore) ||",
  ],
  [
    'a file is marked only when it loses its rule',
    16,
    'private-files',
    "isKeeper || cover.source === 'built-in'",
    'true',
  ],
  ["a directory's mark passes only to present entries", 78_310, 'private-files', 'this.#passToSeen(path)', 'void 0'],
  ['a directory brings no marks', 6, 'mark-table', 'if (known !== mark)', 'if (false)'],
  ['a mark has only its latest rule', 7, 'mark', '[...byRule.values()]', 'covers.slice(-1)'],
];

const mutants = BUGS.map(([name, start, file, find, replace]): Mutant => {
  return { name, start, file: `daemon/folder/engine/private/${file}.ts`, find, replace };
});
const isClean = await huntAll(mutants, {
  copied: [
    'package.json',
    'codec',
    'cluster',
    'daemon',
    'test/sim/folder',
    'test/harness',
    'test/sim/cluster/prng.ts',
    'test/cluster/state',
  ],
  script: 'test/sim/folder/private-stories.ts',
  args: ['--seeds', '300', '--stop-at-first'],
});
process.exitCode = isClean ? 0 : 1;
