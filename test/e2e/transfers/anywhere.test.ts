// The README's server from home: behind an office router, and behind nginx with one open port. anywhere-else.test.ts
// has the other networks.
import { suite } from 'uvu';
import { CELLS } from '../../harness/anywhere.ts';
import { isInCi, testCell } from './anywhere-cells.ts';

const test = suite('from anywhere');
for (const cell of CELLS.filter(isInCi)) testCell(test, cell);
test.run();
