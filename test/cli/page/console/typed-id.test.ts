import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { matchingIds } from '../../../../cli/page/console/typed-id.ts';

const test = suite('typed ids');
const KNOWN = new Map(Object.entries({ Cat: null, hr: 'Human Resources', bob2: 'Bob', ann: null, eve: 'ann' }));
const isRemoved = async (id: string) => id === 'bob';
const CASES = {
  cat: ['Cat'],
  'human resources ': ['hr'],
  'Human Resources (hr)': ['hr'],
  ann: ['ann'],
  Ann: ['ann', 'eve'],
  bob: ['bob'],
  Bob: ['bob2'],
  'h r': [],
};

for (const [typed, ids] of Object.entries(CASES))
  test(`"${typed}" means [${ids}]`, async () => assert.equal(await matchingIds(typed, KNOWN, isRemoved), ids));

test.run();
