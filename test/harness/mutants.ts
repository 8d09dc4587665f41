// Puts known bugs into a copy of the sources, one at a time, and runs a simulator or a test there until it fails.
import { spawn } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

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
  /** Prints `seed N FAILED: …`, `pinned actions FAILED: …` or `its test FAILED: …` for the first failure. */
  readonly script: string;
  readonly args: readonly string[];
  /** The flag that tells the script the mutant's name. */
  readonly nameFlag?: string;
}

/** Reports whether every mutant was caught. With DRY_RUN=1, it only checks that each still fits the source. */
export async function huntAll(mutants: readonly Mutant[], simulator: Simulator): Promise<boolean> {
  const outdated = mutants.flatMap((mutant) => editsOf(mutant).filter((edit) => !fits(edit)));
  for (const { file, find } of outdated) console.log(`FAILED: ${file} must contain this exactly once: ${find}`);
  if (outdated.length > 0 || process.env.DRY_RUN === '1') return outdated.length === 0;
  // All mutants share one copy, because Node's compile cache knows a file by its path.
  const copy = join(ROOT, '.tsbuild', `mutants-${process.pid}`);
  try {
    for (const path of simulator.copied) cpSync(join(ROOT, path), join(copy, path), { recursive: true });
    return await huntIn(copy, mutants, simulator);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function editsOf(mutant: Mutant): Edit[] {
  return mutant.also ? [mutant, mutant.also] : [mutant];
}

/** Reports whether the edit's text stands exactly once in its file. */
export function fits({ file, find }: Edit): boolean {
  return existsSync(join(ROOT, file)) && readFileSync(join(ROOT, file), 'utf8').split(find).length === 2;
}

async function huntIn(copy: string, mutants: readonly Mutant[], simulator: Simulator): Promise<boolean> {
  let survivors = 0;
  for (const mutant of mutants) {
    const startedAt = performance.now();
    const [, catcher, violation = ''] =
      /^(seed \d+|pinned actions|its test) FAILED: (.*)$/m.exec(await hunt(mutant, copy, simulator)) ?? [];
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    // After a rename, a replacement may throw a ReferenceError, which shows nothing about the simulator.
    const isCaught = catcher !== undefined && !/\w is not defined/.test(violation);
    if (!isCaught) survivors++;
    const verdict = isCaught ? `caught by ${catcher}` : 'SURVIVED';
    console.log(
      `${verdict.padEnd(24)} ${seconds.padStart(6)} s  ${mutant.name}\n${' '.repeat(35)}${violation.slice(0, 110)}`,
    );
  }
  console.log(`${mutants.length - survivors} passed, ${survivors} failed (mutants caught)`);
  return survivors === 0;
}

/** Runs the simulator in `copy` with the mutant's edits, and undoes them. */
async function hunt(mutant: Mutant, copy: string, { script, args, nameFlag }: Simulator): Promise<string> {
  const edits = editsOf(mutant);
  try {
    for (const { file, find, replace } of edits) {
      const parts = readFileSync(join(copy, file), 'utf8').split(find);
      if (parts.length !== 2) throw new Error(`mutant "${mutant.name}": its place in ${file} has changed`);
      writeFileSync(join(copy, file), parts.join(replace));
    }
    const start = mutant.start ? ['--start', String(mutant.start)] : [];
    return await outputOf(copy, script, [...args, ...start, ...(nameFlag ? [nameFlag, mutant.name] : [])]);
  } finally {
    for (const { file } of edits) cpSync(join(ROOT, file), join(copy, file));
  }
}

function outputOf(copy: string, script: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, NODE_COMPILE_CACHE: join(copy, 'compiled') };
    const child = spawn(process.execPath, [join(copy, script), ...args], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk;
    });
    child.on('error', reject);
    child.on('close', () => resolve(output));
  });
}
