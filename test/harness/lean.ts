// Short cuts for tests whose subject is not the start of a program: cheap password hashes.
import { join } from 'node:path';

const main = (process.argv[1] ?? '').replaceAll('\\', '/');

/**
 * Whether this process takes the short cuts. Benchmarks, soaks and the demo do not. Neither do the tests of the command
 * line, of starting the programs, of security, and of the releases' data.
 */
export const IS_LEAN = main.endsWith('.test.ts') && !/\/test\/e2e\/(cli|programs|security|compatibility)\//.test(main);

/** Node's arguments for a program that a test starts. */
export const LEAN_NODE_ARGS: readonly string[] = IS_LEAN
  ? [`--require=${join(import.meta.dirname, 'cheap-scrypt.cjs')}`]
  : [];
