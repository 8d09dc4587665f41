// docs/reference/json.md is complete. docs.test.ts checks that it is current.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { ANSWERS, errorAnswerSchema, formsOf } from '../../cli/answers/answers.ts';
import { loadAllCommands } from '../../cli/help/command-table.ts';
import { AUDIT_DETAILS, AUDIT_TYPES } from '../../cli/reference/audit-meanings.ts';
import { fieldsOf } from '../../cli/reference/fields.ts';
import { meaningKeyOf } from '../../cli/reference/meanings.ts';
import { ownerOf, PARTS } from '../../cli/reference/method-meanings.ts';
import { DETAILS } from '../../cluster/state/rules/cluster/audit.ts';
import { type PublicMethod, publicApi } from '../../codec/control/public-api.ts';
import type { Method } from '../../codec/wire/rpc.ts';
import { PROJECT } from '../harness/program.ts';
import { answerBlocks } from './json-page.ts';

const test = suite('the reference of JSON answers');

test('each command and action has a declared answer, and no other name has one', async () => {
  const names = (await loadAllCommands()).flatMap(([name, { actions }]) => (actions.length === 0 ? name : []));
  assert.equal(Object.keys(ANSWERS).sort(), names.sort());
});

test('each field that a release has printed is in the reference', () => {
  const surfaces = globSync('test/surface/release-*.txt', { cwd: PROJECT });
  const lines = new Set(surfaces.flatMap((file) => readFileSync(join(PROJECT, file), 'utf8').split('\n')));
  const released = [...lines].filter((line) => /^mt (?!trackerd|gateway POST).*--json \./.test(line));
  assert.ok(released.length > 1_000, `${released.length} released fields`);

  const missing = released.filter((line) => {
    const command = line.slice('mt '.length).split('--')[0]!.trim();
    return !documentedPaths(command).includes(line.split('--json .')[1]!);
  });
  assert.equal(missing, []);
});

test('each field has a meaning in answer-meanings.ts, or is listed there as needing none', async () => {
  const tables = (await answerBlocks()).filter((block) => typeof block !== 'string');
  const unexplained = tables.flatMap(({ owner, fields }) =>
    fields.filter(({ path }) => meaningKeyOf(owner, path) === undefined).map(({ path }) => `${owner}.${path}`),
  );
  assert.equal(unexplained, []);
});

test('each field of a public method has a meaning, or is listed in method-meanings.ts as needing none', () => {
  const unexplained: string[] = [];
  for (const [name, method] of Object.entries<Method>(publicApi)) {
    for (const part of PARTS.filter((part) => part in method)) {
      const owner = ownerOf(name as PublicMethod, part);
      for (const { path } of fieldsOf(owner, method[part]!))
        if (meaningKeyOf(owner, path) === undefined) unexplained.push(`${owner}.${path}`);
    }
  }
  assert.equal(unexplained, []);
});

test('each type of audit row is explained, with each field that the trackers record for it', () => {
  for (const [type, recorded] of Object.entries(DETAILS)) {
    assert.ok(AUDIT_TYPES[type], `audit-meanings.ts lacks ${type}`);
    // The daemon replaces a key's fingerprint with the computer's id.
    const printed = recorded.map((name) => (name === 'fingerprint' ? 'computer_id' : name));
    assert.equal(
      printed.filter((name) => !AUDIT_TYPES[type]!.includes(name)),
      [],
      type,
    );
  }

  const named = Object.values(AUDIT_TYPES).flatMap(([, ...details]) => details);
  assert.equal(
    named.filter((name) => !(name in AUDIT_DETAILS)),
    [],
  );
});

test("a field that only one of a union's objects has is listed as optional, under its array", () => {
  const row = v.variant('kind', [
    v.strictObject({ kind: v.literal('file'), size: v.nullable(v.number()) }),
    v.strictObject({ kind: v.literal('link') }),
  ]);
  const fields = fieldsOf('example', v.strictObject({ rows: v.array(row) })).map(({ meaning: _, ...field }) => field);
  assert.equal(fields, [
    { path: 'rows', type: 'array of object', isOptional: false },
    { path: 'rows[].kind', type: '`"file"` or `"link"`', isOptional: false },
    { path: 'rows[].size', type: 'number or null', isOptional: true },
  ]);
});

/** @param command as test/surface/ names it: some actions only by their parent, and errors by no command. */
function documentedPaths(command: string): string[] {
  if (command === '') return fieldsOf('error', errorAnswerSchema).map(({ path }) => path);

  const names = Object.keys(ANSWERS).filter((name) => name === command || name.startsWith(`${command} `));
  const forms = names.flatMap((name) => formsOf(ANSWERS[name]!));
  const paths = forms.flatMap(({ schema }) => fieldsOf(command, schema).map(({ path }) => path));
  if (command === 'operator audit') paths.push(...Object.keys(AUDIT_DETAILS).map((name) => `events[].detail.${name}`));
  return paths;
}

test.run();
