// Puts known bugs into a copy of the sources, one at a time, and runs a simulator there until a seed fails.
import { spawn } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface Edit {
  /** Below the project's root. */
  readonly file: string;
  /** Must stand there exactly once. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Edit {
  readonly name: string;
  /** A second safeguard that would hide the bug. */
  readonly also?: Edit;
  /** The seed that caught it last time. The search begins there, and goes on if the simulator has changed since. */
  readonly start?: number;
}

export interface Simulator {
  /** What it needs, below the project's root. */
  readonly copied: readonly string[];
  /** Prints `seed N FAILED: …` for the first failure. */
  readonly script: string;
  readonly args: readonly string[];
}

/** @returns whether every mutant was caught. */
export async function huntAll(mutants: readonly Mutant[], simulator: Simulator): Promise<boolean> {
  let survivors = 0;
  for (const mutant of mutants) {
    const startedAt = performance.now();
    const [, seed, violation = ''] = /^seed (\d+) FAILED: (.*)$/m.exec(await hunt(mutant, simulator)) ?? [];
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    if (seed === undefined) survivors++;
    const verdict = seed === undefined ? 'SURVIVED' : `caught by seed ${seed}`;
    console.log(
      `${verdict.padEnd(22)} ${seconds.padStart(6)} s  ${mutant.name}\n${' '.repeat(32)}${violation.slice(0, 110)}`,
    );
  }
  console.log(`${mutants.length - survivors} passed, ${survivors} failed (mutants caught)`);
  return survivors === 0;
}

async function hunt(mutant: Mutant, { copied, script, args }: Simulator): Promise<string> {
  const root = join(import.meta.dirname, '../..');
  const copy = join(root, '.tsbuild', 'mutants', mutant.name.replaceAll(/[^a-z0-9]+/gi, '-'));
  rmSync(copy, { recursive: true, force: true });
  try {
    for (const path of copied) cpSync(join(root, path), join(copy, path), { recursive: true });
    for (const { file, find, replace } of mutant.also ? [mutant, mutant.also] : [mutant]) {
      const parts = readFileSync(join(copy, file), 'utf8').split(find);
      if (parts.length !== 2) throw new Error(`mutant "${mutant.name}": its place in ${file} has changed`);
      writeFileSync(join(copy, file), parts.join(replace));
    }
    return await outputOf(join(copy, script), mutant.start ? [...args, '--start', String(mutant.start)] : args);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function outputOf(script: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [script, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk;
    });
    child.on('error', reject);
    child.on('close', () => resolve(output));
  });
}
