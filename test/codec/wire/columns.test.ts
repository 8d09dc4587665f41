// Long lists as columns: what comes back is what was sent, and what does not fit together is refused.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { sha1Schema } from '../../../codec/ids.ts';
import { decodeCbor, encodeCbor } from '../../../codec/wire/cbor.ts';
import { columnsSchema, packColumns, toColumns, toRows } from '../../../codec/wire/columns.ts';
import { lenient } from '../../../codec/wire/lenient.ts';

const test = suite('columns');
const row = {
  name: v.string(),
  size: v.number(),
  note: v.optional(v.string()),
  by: v.optional(v.nullable(v.string())),
};
const hashed = { name: v.string(), hash: sha1Schema };
const schema = columnsSchema(row);
const sent = (value: unknown) => decodeCbor(encodeCbor(value), schema, 'list');

test('rows round-trip, including absent fields and null', () => {
  const rows = [
    { name: 'a', size: 1 },
    { name: 'b', size: 2, note: 'x' },
    { name: 'c', size: 3, by: null },
  ];
  assert.equal(toRows(sent(toColumns(row, rows))), rows);
  assert.equal(toRows(sent(toColumns(row, []))), []);
});

test('a column that no row has is not sent', () => {
  assert.equal(toColumns(row, [{ name: 'a', size: 1 }]), { name: ['a'], size: [1] });
});

test('a column whose values are all the same travels as one value; the first stays whole', () => {
  const rows = [1, 2, 3].map(() => ({ name: 'a', size: 7, by: null }));
  const packed = packColumns(toColumns(row, rows));
  assert.equal(packed, { name: 'a\na\na', size: [7], by: [null] });
  assert.equal(toRows(sent(packed)), rows);
  assert.equal(toRows(sent(packColumns(toColumns(row, [])))), []);
});

test('a packed text column round-trips with empty and multi-line values, and its length is limited', () => {
  for (const names of [['a', ''], [''], ['a\nb', 'c'], ['é', '\r', '😀']]) {
    const rows = names.map((name) => ({ name, size: 1 }));
    assert.equal(toRows(sent(packColumns(toColumns(row, rows)))), rows, JSON.stringify(names));
  }
  assert.throws(() => sent({ name: '\n'.repeat(1_000), size: [1] }), /should be/, 'more than a page');
});

test('columns of different lengths, a missing one and a wrong value are refused', () => {
  for (const wrong of [
    { name: ['a', 'b', 'c'], size: [1, 2] },
    { name: ['a', 'b'], size: [] },
    { name: ['a'] },
    { name: ['a'], size: ['1'] },
    [],
  ]) {
    assert.throws(() => sent(wrong), /is (missing|unknown|malformed)/, JSON.stringify(wrong));
  }
});

test('hashes travel side by side; bytes that are too few or too many for the rows are refused', () => {
  const list = columnsSchema(hashed);
  const rows = [1, 2, 3].map((fill) => ({ name: String(fill), hash: new Uint8Array(20).fill(fill) }));
  const columns = toColumns(hashed, rows);
  assert.is(columns.hash.length, 60);
  const come = toRows(decodeCbor(encodeCbor(columns), list, 'list'));
  assert.equal(
    come.map(({ name, hash }) => ({ name, hash: Uint8Array.from(hash) })),
    rows,
  );
  for (const length of [0, 20, 59, 61, 62, 63, 80]) {
    const wrong = encodeCbor({ name: ['1', '2', '3'], hash: new Uint8Array(length) });
    assert.throws(() => decodeCbor(wrong, list, 'list'), /should be/, `${length} bytes`);
  }
  assert.throws(() => decodeCbor(encodeCbor({ name: [], hash: new Uint8Array(20) }), list, 'list'), /should be/);
});

test('a column of a newer version is dropped, as a new field of a row would be', () => {
  const newer = encodeCbor({ name: ['a'], size: [1], colour: ['red'] });
  assert.equal(toRows(decodeCbor(newer, lenient(schema), 'list')), [{ name: 'a', size: 1 }]);
});

test.run();
