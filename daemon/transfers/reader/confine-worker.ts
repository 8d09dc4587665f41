// A subprocess that executes the program in its arguments, confined to the working directory. If it cannot, it writes
// the reason to stderr.
import { writeSync } from 'node:fs';
import { execConfined } from '../../../codec/system/process/confine.ts';
import { CANNOT_CONFINE_EXIT } from './thumbnail-limits.ts';

try {
  execConfined(process.argv.slice(2) as [string, ...string[]], process.cwd());
} catch (error) {
  writeSync(2, (error as Error).message);
  process.exit(CANNOT_CONFINE_EXIT);
}
