// Another user of the same computer, who may write where our user shares or fetches, and swaps names there. As root we
// really are somebody else; otherwise it is a second process of the same user, which may do at least as much.
import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const NOBODY = 65_534;

/** Parts of a program: what a colleague can do to names. `aside(x)` leads to what lay at x before. */
const TRICKS = `
  const fs = require('node:fs');
  const aside = (path) => path.replace(/[^/]+$/, '.aside-$&');
  const swap = (path, target) => { fs.renameSync(path, aside(path)); fs.symlinkSync(target, path); };
  const putBack = (path) => { fs.unlinkSync(path); fs.renameSync(aside(path), path); };
  const tryTo = (act) => { try { act(); return true; } catch { return false; } };
`;

export class Colleague {
  /** A directory in which everybody may make, rename and remove what they like. */
  readonly place = realpathSync(mkdtempSync(join(tmpdir(), 'mt-open-')));
  readonly #running = new Set<ChildProcess>();

  constructor() {
    chmodSync(this.place, 0o777);
  }

  /** Does something once. @param program in terms of TRICKS; it knows its arguments as `args`. */
  async does(program: string, ...args: string[]): Promise<void> {
    const child = this.#start(program, args);
    const code = await new Promise((resolve) => child.once('close', resolve));
    if (code !== 0) throw new Error(`the colleague failed at: ${program}`);
  }

  /**
   * Has begun to do it again and again, until the returned function is called; that resolves when nothing more happens.
   */
  async keepsDoing(program: string, ...args: string[]): Promise<() => Promise<void>> {
    const rounds = `let isOver = false; process.on('SIGTERM', () => { isOver = true; });
      const round = () => { for (let i = 0; i < 50; i++) { ${program} } if (!isOver) setImmediate(round); };
      round(); console.log('begun');`;
    const child = this.#start(rounds, args);
    await new Promise((resolve) => child.stdout!.once('data', resolve));
    return async () => {
      child.kill('SIGTERM');
      if (child.exitCode === null) await new Promise((resolve) => child.once('close', resolve));
    };
  }

  close(): void {
    for (const child of this.#running) child.kill('SIGKILL');
    rmSync(this.place, { recursive: true, force: true });
  }

  #start(program: string, args: string[]): ChildProcess {
    const other = process.getuid!() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
    const code = `${TRICKS} const args = process.argv.slice(1); ${program}`;
    const child = spawn(process.execPath, ['-e', code, ...args], {
      ...other,
      cwd: '/',
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#running.add(child);
    child.once('close', () => this.#running.delete(child));
    return child;
  }
}
