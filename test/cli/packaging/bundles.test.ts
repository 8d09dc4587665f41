// The single executable stores its scripts with one byte per character.
import { runInThisContext } from 'node:vm';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { wrapAsModule } from '../../../cli/packaging/bundles.ts';

const test = suite('bundles');

test('patterns and tagged templates keep characters beyond Latin-1', () => {
  const source = 'return [/[ıł]/.test("1"), /[ıł]/.test("\\u0142"), (([text]) => text)`“é”`]';
  assert.equal(runInThisContext(wrapAsModule(Buffer.from(source)).toString('latin1'))(), [false, true, '“é”']);
});

test.run();
