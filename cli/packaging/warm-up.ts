// Runs a program's bundle as the single executable does, and writes what V8 compiled on the way.
//
//   warm-up.ts BUNDLE OUTPUT WORDS…
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { Script } from 'node:vm';

const [bundle, output] = process.argv.splice(2, 2) as [string, string];
const script = new Script(readFileSync(bundle, 'latin1'), { filename: basename(bundle), lineOffset: -1 });
process.once('exit', () => {
  writeFileSync(output, script.createCachedData());
  process.exitCode = 0;
});
const module = { exports: {} };
script.runInThisContext()(module.exports, createRequire(bundle), module, bundle, '');
