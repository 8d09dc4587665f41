// Hosts far from each other: network namespaces, each on a line of its own with a rate, a delay, losses and a queue.
// Nothing leaves them.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from './until.ts';

const ip = (...args: string[]) => void execFileSync('ip', args, { stdio: 'pipe' });
/**
 * Linux's own sizes, whatever this machine has; and no connection inherits what an earlier one learned about the line.
 */
export const TCP_SETTINGS = [
  'net.ipv4.tcp_rmem=4096 131072 6291456',
  'net.ipv4.tcp_wmem=4096 16384 4194304',
  'net.ipv4.tcp_no_metrics_save=1',
];

/** What a line can be told; the units stand at the top of wide-lines.c. */
export type LineSetting = 'up' | 'down' | 'queue' | 'delay' | 'loss' | 'mtu' | 'dark';

export class WideNetwork {
  readonly #prefix = `mtw${randomInt(36 ** 4).toString(36)}-`;
  readonly #dir = mkdtempSync(join(tmpdir(), 'mt-lines-'));
  readonly #made: string[] = [];
  #lines: ChildProcess | null = null;
  #output = '';
  #net = '10.88.0';
  readonly #atExit = () => this.close();

  /** Hosts 1 to `count`. @throws when there can be no such network here: it takes root, `ip` and a C compiler. */
  static async open(count: number, { hasPublicAddresses = false } = {}): Promise<WideNetwork> {
    const network = new WideNetwork();
    if (hasPublicAddresses) network.#net = '198.51.100';
    process.once('exit', network.#atExit);
    try {
      await network.#open(count);
      return network;
    } catch (error) {
      network.close();
      throw error;
    }
  }

  netns(host: number): string {
    return `${this.#prefix}${host}`;
  }

  address(host: number): string {
    return `${this.#net}.${host}`;
  }

  /** @param host 0: all of them. */
  set(host: number, settings: Partial<Record<LineSetting, number>>): void {
    for (const [what, value] of Object.entries(settings)) this.#lines!.stdin!.write(`${what} ${host} ${value}\n`);
  }

  /** Bytes that its line has carried, headers included. */
  sent(host: number): Promise<number> {
    return this.#readCounter('sent', host);
  }

  received(host: number): Promise<number> {
    return this.#readCounter('received', host);
  }

  async #readCounter(counter: string, host: number): Promise<number> {
    this.#output = '';
    this.#lines!.stdin!.write(`${counter} ${host}\n`);
    await until('the lines answer', () => this.#output.endsWith('\n'), { everyMs: 1 });
    return Number(this.#output);
  }

  /** TCP packets that the host has sent, and how many more it sent again because they seemed lost. */
  packets(host: number): { sent: number; repeated: number } {
    const table = execFileSync('ip', ['netns', 'exec', this.netns(host), 'cat', '/proc/net/snmp'], {
      encoding: 'utf8',
    });
    const [names, counts] = table.match(/^Tcp:.*/gm)!.map((line) => line.split(' ')) as [string[], string[]];
    const count = (name: string) => Number(counts[names.indexOf(name)]);
    return { sent: count('OutSegs'), repeated: count('RetransSegs') };
  }

  close(): void {
    process.off('exit', this.#atExit);
    this.#lines?.kill('SIGKILL');
    for (const name of this.#made) ip('netns', 'delete', name);
    rmSync(this.#dir, { recursive: true, force: true });
  }

  async #open(count: number): Promise<void> {
    const program = join(this.#dir, 'wide-lines');
    execFileSync('cc', ['-O2', '-Wall', '-o', program, join(import.meta.dirname, 'wide-lines.c')], { stdio: 'pipe' });
    const hosts = Array.from({ length: count }, (_, i) => i + 1);
    for (const host of hosts) {
      ip('netns', 'add', this.netns(host));
      this.#made.push(this.netns(host));
      ip('-n', this.netns(host), 'link', 'set', 'lo', 'up');
    }
    this.#lines = spawn(program, [this.#prefix, String(count)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines.stdin!.on('error', () => {});
    this.#lines.stdout!.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text;
    });
    await until('the lines are ready', () => this.#output.includes('ready'), { everyMs: 5 });
    for (const host of hosts) {
      const netns = this.netns(host);
      ip('-n', netns, 'addr', 'add', `${this.address(host)}/24`, 'dev', 'w0');
      ip('-n', netns, 'link', 'set', 'w0', 'mtu', '1500', 'txqueuelen', '10000', 'up');
      execFileSync('ip', ['netns', 'exec', netns, 'sysctl', '-qw', ...TCP_SETTINGS], { stdio: 'pipe' });
    }
  }
}

/** Why there can be no such network here; null: there can. */
export async function wideRefusal(): Promise<string | null> {
  try {
    (await WideNetwork.open(1)).close();
    return null;
  } catch (error) {
    return `cannot make far lines here (${(error as Error).message.split('\n')[0]})`;
  }
}
