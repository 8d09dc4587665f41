// A firm for the tests of single sign-on: the trackers' real handlers, checks and token files over one state machine,
// without Raft, on a clock that the test moves.

import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { adminHandlers } from '../../../../cluster/node/server/admin-server.ts';
import type { ServerContext } from '../../../../cluster/node/server/context.ts';
import { signOnHandlers } from '../../../../cluster/node/server/sign-on.ts';
import { SignOnChecks } from '../../../../cluster/node/sign-on/checks.ts';
import { Redemptions } from '../../../../cluster/node/sign-on/redemptions.ts';
import { TOKENS_DIRECTORY, TokenFiles } from '../../../../cluster/node/sign-on/token-files.ts';
import { clusterKeyOf } from '../../../../cluster/node/transport/tls.ts';
import { signOnStatusOf } from '../../../../cluster/state/access/sign-on.ts';
import type { Command } from '../../../../cluster/state/log/types.ts';
import type { AdminApi, ProviderStatus } from '../../../../codec/cluster/admin-api.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { MINUTE_MS } from '../../../../codec/time.ts';
import type { SignOnProof } from '../../../../codec/tracker/sign-on-api.ts';
import { RULES_VERSION } from '../../../../codec/versions.ts';
import type { Params } from '../../../../codec/wire/rpc.ts';
import { fingerprintOf, REMOTE, StateWorld, tokenOf } from '../../state/world.ts';

export const GATEWAY = 'https://127.0.0.1:8443';
export const REDIRECT = `${GATEWAY}/sso`;
export const CALL = { timeoutMs: 1 } as never;
const KEY = clusterKeyOf([generateKeyPairSync('ed25519').privateKey]);

export interface AnyProvider {
  readonly issuer: string;
  readonly clientId: string;
  readonly secret: string;
  signOn(address: string, login: string): Promise<URL>;
}

export class Firm {
  readonly world = new StateWorld();
  readonly dir = mkdtempSync(join(tmpdir(), 'mt-sign-on-'));
  readonly provider: AnyProvider;
  /** The running trackers. */
  readonly trackers = new Map<number, ServerContext>();
  members = [1, 2];
  /** The cluster's id, which a restore changes. */
  epoch = 'founded';
  /** Every tracker's log file, at the most detailed level. */
  readonly logLines: string[] = [];
  #count = 0;

  constructor(provider: AnyProvider) {
    this.provider = provider;
    // The provider's ID tokens have the real time.
    this.world.at = Date.now();
    this.world.runCluster('upgrade', { version: RULES_VERSION });
    this.world.runCluster('set_gateway_url', { url: GATEWAY });
    for (const number of this.members) this.start(number);
  }

  /** Starts a tracker, or restarts it on its data directory. */
  start(number: number): void {
    const { world } = this;
    const log = pino({ level: 'trace' }, { write: (line: string) => this.logLines.push(line) });
    const propose = async (command: object) => world.commit({ ...command, at: world.at } as Command).reply;
    const shared = { engine: { readBarrier: async () => {}, propose }, state: () => world.state, log };
    const others = () => [...this.trackers.keys()].filter((other) => other !== number).map(channelTo);
    const channelTo = (other: number) => {
      const checks = this.trackers.get(other)?.signOn;
      const call = async (method: string, params: { user_id: string; token_id: string }) => {
        if (method === 'sso_health') return checks!.health;
        return method === 'sso_check' ? checks!.checkNow(params.user_id) : checks!.useToken(params, 'inquiry');
      };
      return { rpc: checks && { call } };
    };
    const signOn = new SignOnChecks({
      ...shared,
      number,
      monotonicMs: () => world.at,
      nowMs: () => world.at,
      files: new TokenFiles({ dataDir: join(this.dir, `${number}`), owner: this.epoch, log }),
      trackers: () => this.members,
      channels: {
        get all() {
          return others().values();
        },
        byNumber: channelTo,
      } as never,
    });
    const context = {
      ...shared,
      signOn,
      redemptions: new Redemptions(),
      key: KEY,
      epoch: this.epoch,
      medianClock: { nowMs: () => world.at },
      clock: {
        get elapsedMs() {
          return world.state.elapsed;
        },
      },
      budgets: { accounts: { take: () => {} } },
    };
    this.trackers.set(number, context as unknown as ServerContext);
  }

  admin(tracker = 1) {
    return adminHandlers(() => this.trackers.get(tracker)!);
  }

  /** Sets the provider, with changes to its right settings. */
  async set(changes: Partial<Params<AdminApi, 'sso_set'>> = {}) {
    const { issuer, clientId: client_id, secret } = this.provider;
    return this.admin().sso_set({ issuer, client_id, secret, same_subjects: false, ...changes }, CALL);
  }

  async begin(browser: string, { fresh = false, tracker = 1 } = {}): Promise<string> {
    const params = { fingerprint: fingerprintOf(browser), fresh };
    return (await signOnHandlers.sso_begin(this.trackers.get(tracker)!, callerOf('gateway'), params)).url;
  }

  async redeem(browser: string, returned: URL, tracker = 1) {
    return signOnHandlers.sso_redeem(this.trackers.get(tracker)!, callerOf(browser), { query: returned.search });
  }

  async login(browser: string, proof: SignOnProof, user_id: string, more: object = {}) {
    const client_id = tokenOf(`client ${this.#count++}`);
    const actor = { fingerprint: fingerprintOf('gateway'), session: null };
    const registration = { clientId: null, seq: 0, acked: 0, actor, at: this.world.at, payload: { client_id } };
    this.world.commit({ type: 'register_client', ...registration });
    const params = {
      request: { client_id, seq: 1, acked: 0 },
      proof,
      account: { user_id },
      address: { host: '127.0.0.1', port: 18_000 },
      browser: { kind: 'browser', name: 'Firefox', fingerprint: fingerprintOf(browser), visitor: '192.0.2.1' } as const,
      ...more,
    };
    return signOnHandlers.sso_login([...this.trackers.values()][0]!, callerOf('gateway', params.request), params);
  }

  /** Takes a new browser to the provider and back, and redeems its code. */
  async prove(name: string, { fresh = false, tracker = 1 } = {}) {
    const browser = `browser ${this.#count++}`;
    this.world.at++;
    const returned = await this.provider.signOn(await this.begin(browser, { fresh }), name);
    return { browser, returned, ...(await this.redeem(browser, returned, tracker)) };
  }

  /** Signs a person on, and creates the account if needed. `tracker` keeps the token. */
  async signOn(name: string, tracker = 1): Promise<void> {
    const { browser, proof } = await this.prove(name, { tracker });
    await this.login(browser, proof, name);
  }

  /** Lets less than an hour pass, with a poll of each tracker after every minute. */
  async passMinutes(minutes: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      this.world.at += MINUTE_MS;
      await this.poll();
    }
  }

  /** Lets days pass, with one poll after each. */
  async passDays(days: number): Promise<void> {
    for (let day = 0; day < days; day++) {
      this.world.passHours(24);
      await this.poll();
    }
  }

  async poll(): Promise<void> {
    for (const { signOn } of this.trackers.values()) await signOn.poll();
  }

  /** Returns an account's state, or `unchecked` for a linked account without a confirmed token. */
  stateOf(name: string): string {
    const { state, is_checked } = signOnStatusOf(this.world.state, this.world.state.users.get(name)!);
    return state === 'linked' && !is_checked ? 'unchecked' : state;
  }

  /** Returns what `sso status` shows about the provider. */
  async status(): Promise<ProviderStatus> {
    return (await this.admin().sso_settings({}, CALL)).provider!;
  }

  async check(user_id: string): Promise<string> {
    return (await this.admin().sso_check({ user_id }, CALL)).result;
  }

  get outage(): string | null {
    return this.world.state.signOn.provider!.outage?.problem ?? null;
  }

  tokenFiles(tracker = 1): string[] {
    const directory = join(this.dir, `${tracker}`, TOKENS_DIRECTORY);
    return (orNull(() => readdirSync(directory)) ?? []).map((name) => join(directory, name));
  }

  [Symbol.dispose](): void {
    rmSync(this.dir, { recursive: true });
  }
}

function callerOf(key: string, request: object | null = null) {
  return { fingerprint: fingerprintOf(key), remote: REMOTE, session: null, request } as never;
}
