// The id that New group proposes.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { idSchema } from '../../../codec/ids.ts';
import { proposedId } from '../../../codec/text/proposed-id.ts';

const test = suite('codec/text proposed ids');

test('every name gives a valid id that is free', () => {
  for (const [name, expected] of [
    ['Human Resources', 'human-resources'],
    [' Geschäftsführung & Straße ', 'geschaftsfuhrung-strasse'],
    ["Ann's R&D (2027).", 'anns-r-d-2027'],
    ['.git', 'git'],
    ['人事部', 'group-2'],
    ['Sales', 'sales-3'],
    ['ß'.repeat(64), 's'.repeat(56)],
  ] as const) {
    const id = proposedId(name, ['group', 'Sales', 'sales-2']);
    assert.equal([id, v.is(idSchema, id)], [expected, true]);
  }
});

test.run();
