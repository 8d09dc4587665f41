// Another version's answers: what is unknown is dropped, what is known is checked as ever.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { adminApi } from '../../../codec/cluster/admin-api.ts';
import { channelApi } from '../../../codec/cluster/tracker-channel.ts';
import { controlApi } from '../../../codec/control/control-api.ts';
import { trackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { lenient } from '../../../codec/wire/lenient.ts';
import type { Method, Schema } from '../../../codec/wire/rpc-types.ts';

const test = suite('lenient');

const row = v.strictObject({ name: v.string(), size: v.optional(v.number()) });
const schema = v.strictObject({
  rows: v.pipe(v.array(row), v.maxLength(2)),
  next: v.nullable(v.strictObject({ after: v.string() })),
});

test('unknown fields are dropped wherever they stand; everything else is as strict as it was', () => {
  const soft = lenient(schema);
  assert.is(lenient(schema), soft, 'made once');
  const newer = {
    rows: [
      { name: 'a', colour: 'red' },
      { name: 'b', size: 1 },
    ],
    next: { after: 'b', page: 2 },
    more: [],
  };
  assert.not.ok(v.safeParse(schema, newer).success);
  assert.equal(v.parse(soft, newer), { rows: [{ name: 'a' }, { name: 'b', size: 1 }], next: { after: 'b' } });
  for (const wrong of [
    { rows: [{ colour: 'red' }], next: null },
    { rows: [{ name: 'a', size: 'large' }], next: null },
    { rows: [{ name: 'a' }, { name: 'b' }, { name: 'c' }], next: null },
    { rows: [] },
    [],
    null,
  ]) {
    assert.not.ok(v.safeParse(soft, wrong).success, JSON.stringify(wrong));
  }
});

test('an unknown value of a picklist is accepted, also inside a variant, tuple or record', () => {
  const mood = v.strictObject({ mood: v.picklist(['good', 'bad']) });
  const soft = lenient(
    v.strictObject({
      either: v.variant('kind', [v.strictObject({ kind: v.literal('a'), ...mood.entries })]),
      row: v.strictTuple([mood]),
      by: v.record(v.pipe(v.string(), v.maxLength(3)), mood),
      list: v.optional(v.array(mood), []),
    }),
  );
  const fair = { mood: 'fair' };
  const newer = { either: { kind: 'a', ...fair, x: 1 }, row: [{ ...fair, x: 1 }, 2], by: { me: { ...fair, x: 1 } } };
  assert.equal(v.parse(soft, newer), { either: { kind: 'a', ...fair }, row: [fair], by: { me: fair }, list: [] });
  assert.not.ok(v.safeParse(soft, { ...newer, by: { them: fair } }).success);
  assert.not.ok(v.safeParse(soft, { ...newer, row: [{ mood: 'x'.repeat(65) }] }).success);
});

test('no lenient schema of any API method contains a strict object', () => {
  const strict: string[] = [];
  const walk = (at: string, value: unknown) => {
    if (typeof value !== 'object' || value === null) return;
    if ((value as { type?: unknown }).type === 'strict_object') strict.push(at);
    for (const [name, inner] of Object.entries(value)) if (name !== 'requirement') walk(`${at}.${name}`, inner);
  };
  for (const [name, method] of Object.entries<Method>({ ...trackerApi, ...channelApi, ...adminApi, ...controlApi })) {
    const said: (Schema | undefined)[] = [method.params, method.result, method.event];
    for (const schema of said) if (schema) walk(name, lenient(schema));
  }
  assert.equal(strict, []);
});

test.run();
