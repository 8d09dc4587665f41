// Pebble, the ACME server for tests, with a DNS server of its own. Both listen only in the world's loopback net, and
// every name resolves to an address there.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { makeServerCertificate } from '../../codec/auth/server-certificate.ts';
import { hostIn, replyTo, whyNo } from './gateway.ts';
import { until } from './until.ts';
import type { World } from './world.ts';

export const WHY_NO_PEBBLE = whyNo('pebble', 'pebble-challtestsrv');
let count = 0;

export class Pebble {
  /** Of its own servers, and of every name. */
  readonly host: string;
  readonly directory: string;
  /** The certificate of its API, for NODE_EXTRA_CA_CERTS. */
  readonly pemFile: string;
  /** Where it validates names. */
  readonly validationPort = 5001;
  log = '';
  readonly #children: ChildProcess[] = [];

  private constructor(world: World) {
    this.host = hostIn(world, 150 + count++);
    this.directory = `https://${this.host}:14000/dir`;
    this.pemFile = join(world.dir, `pebble-${this.host}.pem`);
  }

  /** It does not run yet. */
  static async in(world: World): Promise<Pebble> {
    const pebble = new Pebble(world);
    writeFileSync(pebble.pemFile, await makeServerCertificate(pebble.host, Date.now()));
    return pebble;
  }

  get orderCount(): number {
    return this.log.match(/Added order /g)?.length ?? 0;
  }

  get challengeCount(): number {
    return this.log.match(/set VALID by completed challenge/g)?.length ?? 0;
  }

  /** It refuses a fifth of all nonces. Without `reusesAuthorizations` it still reuses one authorization in 100. */
  async start({ lifetimeSeconds = 90 * 86_400, reusesAuthorizations = false } = {}): Promise<void> {
    const { host, pemFile } = this;
    const pebble = {
      listenAddress: `${host}:14000`,
      managementListenAddress: `${host}:15000`,
      certificate: pemFile,
      privateKey: pemFile,
      httpPort: 5002,
      tlsPort: this.validationPort,
      certificateValidityPeriod: lifetimeSeconds,
    };
    writeFileSync(`${pemFile}.json`, JSON.stringify({ pebble }));
    this.#spawn('pebble-challtestsrv', [
      ...[`-dns01=${host}:8053`, `-management=${host}:8055`, `-defaultIPv4=${host}`, '-defaultIPv6='],
      ...['-http01=', '-https01=', '-tlsalpn01='],
    ]);
    await until('its DNS server answers', () => fetch(`http://${host}:8055`).catch(() => null));
    this.#spawn('pebble', ['-strict', '-config', `${pemFile}.json`, '-dnsserver', `${host}:8053`], {
      PEBBLE_VA_NOSLEEP: '1',
      PEBBLE_WFE_NONCEREJECT: '20',
      PEBBLE_AUTHZREUSE: reusesAuthorizations ? '100' : '0',
    });
    await until('pebble answers', () => this.root().catch(() => null));
  }

  /** The root of the certificates that this run issues. */
  async root(): Promise<string> {
    return (await replyTo(get(`https://${this.host}:15000/roots/0`, { ca: readFileSync(this.pemFile), agent: false })))
      .text;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.splice(0).map((child) => child.kill('SIGKILL') && once(child, 'close')));
  }

  #spawn(tool: string, args: string[], env = {}): void {
    const child = spawn(tool, args, { env: { PATH: process.env.PATH, ...env }, stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.log += text;
    });
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('close', () => process.off('exit', kill));
    this.#children.push(child);
  }
}
