import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import { safeDirectoryName } from '../../../codec/text/directory-name.ts';
import { fixedRuleOf } from '../../../daemon/folder/rules/ignore.ts';

const test = suite('directory name');

const CASES: readonly [wanted: string, taken: string[], expected: string][] = [
  ['Human Resources', [], 'Human Resources'],
  ['R&D: 2027/28?', [], 'R&D_ 2027_28_'],
  ['..\\..\\x', [], '_._.._x'],
  ['.git', [], '_git'],
  ['\u200c.git', [], '_git'],
  ['.mt-kept', [], '_mt-kept'],
  ['..', [], '__'],
  ['Acme Inc.', [], 'Acme Inc_'],
  ['CON', [], 'CON_'],
  ['lpt1.txt', [], 'lpt1_.txt'],
  ['Controlling', [], 'Controlling'],
  ['Sales', ['SALES'], 'Sales (2)'],
  ['Sales', ['sales', 'Sales (2)'], 'Sales (3)'],
  ['Büro', ['Büro'.normalize('NFD')], 'Büro (2)'],
  ['😀'.repeat(64), [], '😀'.repeat(50)],
];

for (const [wanted, taken, expected] of CASES) {
  test(`${wanted} beside ${JSON.stringify(taken)} becomes ${expected}`, () => {
    const name = safeDirectoryName(wanted, taken);
    assert.is(name, expected);
    assert.not.ok(isRefusedName(name, 'windows'));
    assert.is(fixedRuleOf(name), null);
  });
}

test.run();
