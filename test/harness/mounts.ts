// `mt cat` and `mt mount` of a test, as processes.
import { type ChildProcessWithoutNullStreams, execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { findTool } from '../../codec/system/base/tools.ts';
import { whyNoFuse } from '../../codec/system/desktop/fuse.ts';
import type { Daemon, World } from './world.ts';

/** Never synchronous: a mount's server may be in this process, and other cases run meanwhile. */
export const run = promisify(execFile);

/** Why `rclone mount` cannot mount here; null: it can. */
export function whyNoRclone(): string | null {
  return findTool('rclone') ? whyNoMount() : 'rclone is not installed';
}

/** Why `mt mount` cannot mount here; null: it can. */
export function whyNoMount(): string | null {
  if (whyNoFuse() !== null) return 'fuse3 or koffi is not installed';
  try {
    closeSync(openSync('/dev/fuse', 'r+'));
    return null;
  } catch {
    return 'this user cannot open /dev/fuse';
  }
}

export function isMounted(directory: string): boolean {
  return readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${directory.replaceAll(' ', '\\040')} `);
}

export function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number);
}

/** A running `mt`, whose stdout is the test's to read. */
export class RunningMt {
  readonly child: ChildProcessWithoutNullStreams;
  readonly exit: Promise<number | null>;
  stderr = '';

  constructor(world: World, daemon: Daemon, words: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.child = world.startMt(daemon.socket, words, daemon.dir, env);
    this.child.stderr.setEncoding('utf8').on('data', (text) => (this.stderr += text));
    this.exit = Promise.all([once(this.child, 'exit'), once(this.child.stderr, 'end')]).then(([[code]]) => code);
  }

  async finish(): Promise<{ code: number | null; bytes: Buffer; stderr: string }> {
    const bytes = Buffer.concat(await this.child.stdout.toArray());
    return { code: await this.exit, bytes, stderr: this.stderr };
  }
}

export interface RunningMount {
  readonly mt: RunningMt;
  readonly url: string;
  readonly directory: string | null;
  /** Ctrl-C. @returns the exit number. */
  stop(): Promise<number | null>;
}

/** @param words after `mt mount`. */
export async function startMount(
  world: World,
  daemon: Daemon,
  words: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<RunningMount> {
  const mt = new RunningMt(world, daemon, ['mount', ...words, '--json'], env);
  const { value: line = '{}' } = await createInterface({ input: mt.child.stdout })[Symbol.asyncIterator]().next();
  const { url, directory } = JSON.parse(line);
  if (!url) throw new Error(`mt mount ${words.join(' ')}: ${line} ${mt.stderr}`);
  const stop = async () => {
    mt.child.kill('SIGINT');
    return await mt.exit;
  };
  return { mt, url, directory, stop };
}

/** The mount is gone afterwards, whatever `body` does. */
export async function withDrive(mounting: Promise<RunningMount>, body: (mount: RunningMount) => Promise<void>) {
  const mount = await mounting;
  try {
    await body(mount);
  } catch (error) {
    // A program sees only an errno. The drive prints the cause.
    console.log(`── mt mount ${mount.directory ?? mount.url}\n${mount.mt.stderr}`);
    throw error;
  } finally {
    await mount.stop();
    if (mount.directory && isMounted(mount.directory)) execFileSync('fusermount3', ['-uz', mount.directory]);
  }
}
