// Compiles and runs the manual's examples of `mini-torrent/client`, as they are written, in a project outside the
// checkout.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { sha1Of } from './files.ts';
import { resultOf } from './mt.ts';
import { PROJECT, Program } from './program.ts';
import { safety } from './safety.ts';
import { until } from './until.ts';
import type { Daemon, World } from './world.ts';

const MISSPELLINGS = {
  'method.mts': ["'upload_file'", "'upload_fil'"],
  'parameter.mts': ['or_known', 'or_knwon'],
  'event.mts': ['bytes_done', 'bytes_don'],
  'result.mts': ['page.reset', 'page.rest'],
  'code.mts': ['INTERRUPTED', 'INTERUPTED'],
} as const;

/** Returns a page's first code block in a language. */
export function exampleOf(page: string, language: string): string {
  return readFileSync(join(PROJECT, page), 'utf8').split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;
}

/**
 * @param project has the package in its node_modules.
 * @param owner owns the group `lab`.
 */
export async function checkClientExamples(world: World, project: string, owner: Daemon): Promise<void> {
  await compileExamples(project);

  const ida = await world.person('ida');
  await ida.ok('join_group', 'lab');
  await owner.ok('accept_request', 'lab', 'ida');
  await ida.ok('logout');
  const model = owner.file('model.bin', 3_000_000);
  await owner.ok('upload_file', model.path, 'lab');
  writeFileSync(join(project, 'results.csv'), 'a,b\n');

  const env = { ...world.env, MT_SOCKET: ida.socket, PASSWORD: 'pw-ida' };
  const example = new Program({ name: 'example', bin: join(project, 'index.mts'), args: [], env, cwd: project });
  const untilPrinted = (text: string) => until(text, () => !example.isRunning || example.stdout.includes(text));
  try {
    await untilPrinted('file results.csv');
    assert.match(example.stdout, /\d+ of 3000000 bytes\nthe whole group:/, example.log());
    safety.is(sha1Of(join(project, 'model.bin')), model.sha1);
    await owner.ok('remove_file', 'lab', 'model.bin');
    await untilPrinted('removed model.bin');
    process.kill(example.pid, 'SIGINT');
    assert.is((await example.exit()).code, 0, example.log());
  } finally {
    await example.kill();
  }

  await owner.ok('restore_file', 'lab', 'model.bin');
  for (const run of ['after an edit', 'without an edit']) {
    if (run === 'after an edit') writeFileSync(join(project, 'results.csv'), 'a,b\n1,2\n');
    const again = new Program({ name: run, bin: join(project, 'index.mts'), args: [], env, cwd: project });
    await until(run, () => !again.isRunning || again.stdout.includes('results.csv')).finally(() => again.kill());
    assert.match(again.stdout, 'file results.csv', again.log());
  }

  const readme = await resultOf(spawn(process.execPath, ['readme.mts'], { env, cwd: project }), '');
  assert.match(readme.stdout, 'results.csv', readme.stderr);
}

/** Asserts that the examples compile, and that each misspelt copy does not. */
async function compileExamples(project: string): Promise<void> {
  const example = exampleOf('docs/use/programs.md', 'ts');
  const files: Record<string, string> = { 'index.mts': example, 'readme.mts': exampleOf('README.md', 'ts') };
  for (const [name, [right, wrong]] of Object.entries(MISSPELLINGS)) files[name] = example.replaceAll(right, wrong);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);

  const tsc = join(PROJECT, 'node_modules/typescript/bin/tsc');
  const options = '--strict --exactOptionalPropertyTypes --noEmit --module nodenext --lib es2024 --types node';
  const words = [...options.split(' '), '--typeRoots', join(PROJECT, 'node_modules/@types'), ...Object.keys(files)];
  const { stdout } = await resultOf(spawn(process.execPath, [tsc, ...words], { cwd: project }), '');
  const refused = new Set(stdout.match(/^.+?(?=\(\d+,\d+\): error)/gm));
  assert.equal([...refused].sort(), Object.keys(MISSPELLINGS).sort(), stdout);
}
