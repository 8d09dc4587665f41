import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { renameWithRetry } from '../../../../codec/system/files/rename-with-retry.ts';

const test = suite('renaming a program');

test('only Windows waits, and only for a file that is held', () => {
  const outcomeOf = (system: 'windows' | 'linux', codes: string[]): string => {
    const rename = () => {
      if (codes.length > 0) throw Object.assign(new Error(), { code: codes.shift() });
    };
    try {
      renameWithRetry('a', 'b', { system, rename });
      return 'renamed';
    } catch (error) {
      return (error as NodeJS.ErrnoException).code!;
    }
  };
  assert.is(outcomeOf('windows', ['EPERM', 'EBUSY']), 'renamed');
  assert.is(outcomeOf('windows', ['ENOENT']), 'ENOENT');
  assert.is(outcomeOf('linux', ['EPERM']), 'EPERM');
});

test.run();
