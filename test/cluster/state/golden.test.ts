// Every command of every version ever written, as bytes in testdata/commands.txt: `<type> <version> <hex> <outcome>` a
// line. They must decode and apply for ever. A released line is never edited; UPDATE=1 appends lines for types and
// versions that have none.

import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { apply } from '../../../cluster/state/apply.ts';
import { hasOldRules } from '../../../cluster/state/base/limits.ts';
import { COMMAND_TYPES, decodeCommand, encodeCommand } from '../../../cluster/state/log/commands.ts';
import type { State } from '../../../cluster/state/model/state.ts';
import { EXAMPLES } from './examples.ts';
import { releasedHashOf } from './released-form.ts';
import { treeLog } from './tree-example.ts';
import { emptyState, hashHex } from './world.ts';

const FILE = fileURLToPath(new URL('testdata/commands.txt', import.meta.url));
/** One log through rules 1, 2 and 3, in the same form. */
const TREE_FILE = fileURLToPath(new URL('testdata/tree-log.txt', import.meta.url));
const test = suite('cluster/state golden');

interface Line {
  readonly name: string;
  readonly entry: Uint8Array;
  readonly outcome: string;
}
/** Reply and hash (which has no sentences in it): what this entry does, for ever, after those before it. */
function outcomeOf(state: State, entry: Uint8Array): string {
  const { reply } = apply(state, state.index + 1, decodeCommand(entry));
  const answer = reply.ok
    ? JSON.stringify(reply.result, (key, value) => (key === 'message' ? undefined : value))
    : reply.error.code;
  return `${answer} ${(hasOldRules(state) ? releasedHashOf(state) : hashHex(state)).slice(0, 16)}`;
}
function readLines(file = FILE): Line[] {
  const lines = readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));
  return lines.map((line) => {
    const [type, version, hex, ...outcome] = line.split(' ');
    return { name: `${type} ${version}`, entry: new Uint8Array(Buffer.from(hex!, 'hex')), outcome: outcome.join(' ') };
  });
}

test('every recorded entry decodes, and has its recorded outcome', () => {
  const state = emptyState();
  for (const { name, entry, outcome } of readLines()) assert.is(outcomeOf(state, entry), outcome, name);
});

test('every type has a line of its newest version', () => {
  const known = new Set(readLines().map(({ name }) => name));
  const state = emptyState();
  for (const { entry } of readLines()) outcomeOf(state, entry);
  for (const type of Object.keys(EXAMPLES) as (keyof typeof EXAMPLES)[]) {
    const name = `${type} 1`;
    if (known.has(name)) continue;
    assert.ok(process.env.UPDATE === '1', `${name} has no golden line: run with UPDATE=1 and read the diff`);
    const entry = encodeCommand(EXAMPLES[type]);
    appendFileSync(FILE, `${name} ${Buffer.from(entry).toString('hex')} ${outcomeOf(state, entry)}\n`);
  }
  assert.ok(readLines().length >= COMMAND_TYPES.length);
});

test('every entry of the recorded log with a tree has its recorded outcome', () => {
  if (process.env.UPDATE === '1' && !existsSync(TREE_FILE)) {
    const state = emptyState();
    for (const entry of treeLog()) {
      appendFileSync(
        TREE_FILE,
        `${decodeCommand(entry).type} 1 ${Buffer.from(entry).toString('hex')} ${outcomeOf(state, entry)}\n`,
      );
    }
  }
  const state = emptyState();
  for (const { name, entry, outcome } of readLines(TREE_FILE)) assert.is(outcomeOf(state, entry), outcome, name);
  assert.ok(state.totals.entries > 0 && state.totals.tombstones > 0);
});

test.run();
