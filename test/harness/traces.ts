// A real stack trace from a known source position: the write of `--version`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { PROJECT } from './program.ts';

const SOURCE = 'codec/system/base/build.ts';

/** The text of a preload that replaces each write to stdout with its stack on stderr. */
export const PRINT_STACK = 'process.stdout.write = () => process.stderr.write(new Error().stack);';

/** Asserts that the trace names the line and column of that write. */
export function assertResolves(trace: string): void {
  const lines = readFileSync(join(PROJECT, SOURCE), 'utf8').split('\n');
  const index = lines.findIndex((line) => line.includes('stdout.write'));
  assert.ok(trace.includes(`${SOURCE}:${index + 1}:${lines[index]!.indexOf('write') + 1})`), trace);
}
