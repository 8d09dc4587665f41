// Asks the provider about the accounts whose refresh tokens this tracker keeps, and logs what follows: a lapse, an
// unconfirmed or lost token, and the start and end of an outage. The state machine keeps the deadlines, and
// departments.ts applies the claims.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { withCause } from '../../../codec/causes/causes.ts';
import type { CheckOutcome, SignOnHealth, TokenOfUser, TokenUse } from '../../../codec/cluster/sign-on-checks.ts';
import { MtError, nullOn, withCommand } from '../../../codec/errors.ts';
import { isLogUnconfirmed } from '../../../codec/service/closed-server.ts';
import { MINUTE_MS, SECOND_MS } from '../../../codec/time.ts';
import {
  LOST_TOKENS_MAX,
  type ProviderSettings,
  type Requirement,
  requirementsOf,
} from '../../../codec/tracker/sign-on-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { CommandType, Payloads } from '../../state/log/types.ts';
import type { User } from '../../state/model/records.ts';
import type { State } from '../../state/model/state.ts';
import { COMMAND_MS_DEFAULT } from '../base/settings.ts';
import { proposeForCluster } from '../replication/cluster-commands.ts';
import type { Engine } from '../replication/engine.ts';
import type { Channels } from '../transport/channels.ts';
import { type Claims, hasValue } from './admission.ts';
import { Departments } from './departments.ts';
import { hasNewWitness } from './inquiry.ts';
import { Judge, type NamedToken } from './judge.ts';
import { Provider, type RefreshToken } from './provider.ts';
import type { ProviderError } from './provider-error.ts';
import { Refusals } from './refusals.ts';
import { CHECK_INTERVAL_MS, type KeeperOptions, resultOf, TokenKeeper } from './token-keeper.ts';

/** How often due checks are started. With the interval and an inquiry, access ends within 16 minutes. */
const POLL_MS = 15 * SECOND_MS;
/** How long a planned stop waits for the provider, and a tracker for another's health. */
const WAIT_MS_MAX = 2 * SECOND_MS;
/** How long another tracker may take to use a token: its own use of it may be running. */
const REMOTE_USE_MS_MAX = 5 * MINUTE_MS;

export interface ChecksOptions extends KeeperOptions {
  readonly number: number;
  readonly engine: Pick<Engine, 'propose' | 'readBarrier'>;
  readonly state: () => State;
  readonly log: Logger;
  /** Returns the numbers of the cluster's trackers. */
  readonly trackers: () => number[];
  readonly channels: Pick<Channels, 'all' | 'byNumber'>;
  /** The simulator puts its own provider here. */
  readonly makeProvider?: (settings: ProviderSettings) => Provider;
}

export class SignOnChecks {
  readonly refusals: Refusals;
  readonly #options: ChecksOptions;
  readonly #keeper: TokenKeeper;
  readonly #judge: Judge;
  readonly #departments: Departments;
  /** The followed values at the last poll. */
  #values = '';
  /** The ids of the tokens whose periodic check or its inquiry is running. */
  readonly #checking = new Set<string>();
  #provider: Provider | null = null;
  #pollAtMs = 0;
  #testAtMs = 0;
  /** Why this tracker's last request has failed, or null. */
  #problem: string | null = null;
  #isStopped = false;

  constructor(options: ChecksOptions) {
    this.#options = options;
    this.refusals = new Refusals(options);
    this.#keeper = new TokenKeeper(options);
    this.#judge = new Judge({
      runningTokens: () => this.#runningTokens(),
      use: (token) => this.#useAnywhere(token),
      lapse: ({ id, userId }, reason) => this.#propose('sso_lapse', { user_id: userId, token_id: id, reason }),
      keep: (tokens) =>
        this.#mark(tokens.map(({ id, problem }) => ({ id, unconfirmed: { kind: 'refused', problem } }))),
      log: options.log,
    });
    this.#departments = new Departments({
      state: options.state,
      monotonicMs: options.monotonicMs,
      ask: async ({ id: userId, standing }, value) =>
        standing?.token ? (await this.#useAnywhere({ ...standing.token, userId }, value)).has_value : undefined,
      propose: (payload) => this.#propose('sso_value', payload),
    });
  }

  /** The provider with the current settings, or null without one. */
  get provider(): Provider | null {
    const { state, makeProvider = (settings) => new Provider(settings) } = this.#options;
    const settings = state().signOn.provider?.settings;
    if (JSON.stringify(settings) === JSON.stringify(this.#provider?.settings)) return this.#provider;
    // A corrected secret ends an outage at the next poll.
    this.#keeper.makeAllDue();
    this.#testAtMs = 0;
    this.#pollAtMs = 0;
    this.#provider = settings ? makeProvider(settings) : null;
    return this.#provider;
  }

  get health(): SignOnHealth {
    const { number, monotonicMs } = this.#options;
    const { workedAtMs } = this.#keeper;
    const is_working = this.#ownTokens().some(({ id }) => (this.#keeper.get(id)!.result ?? 'failed') !== 'failed');
    return {
      number,
      is_working,
      worked_ms_ago: workedAtMs === null ? null : Math.ceil(monotonicMs() - workedAtMs),
      problem: is_working ? null : this.#problem,
      refusals: this.refusals.all,
    };
  }

  /** Keeps the refresh token of a sign-on, and returns its name for the log. */
  keep(token: RefreshToken): { id: string; tracker: number } {
    this.#problem = null;
    return { id: this.#keeper.add(token), tracker: this.#options.number };
  }

  /**
   * Applies the claims of an admitted sign-on to the groups that follow the provider. Without arguments, it applies
   * those of the accounts that a sign-on has just created or linked. A slow provider must not fail the login, so the
   * work goes on after a short wait. If it fails, the account's next check repeats it.
   */
  async applyClaims(signOn?: { readonly subject: string; readonly sources: readonly Claims[] }): Promise<void> {
    const applying = signOn
      ? this.#departments.apply(signOn.subject, signOn.sources)
      : this.#departments.applyUnlinked();
    const logged = applying.catch((error: unknown) =>
      this.#options.log.warn({ err: error }, 'claims were not applied'),
    );
    await Promise.race([logged, sleep(WAIT_MS_MAX, null, { ref: false })]);
  }

  /** Does the work that is due. Called once a second. A slow poll does not delay the next one's checks. */
  async poll(): Promise<void> {
    const { monotonicMs, log } = this.#options;
    const isIdle = this.provider === null && this.#keeper.size === 0;
    // A reverted disk has tokens that have rotated since, and the provider's refusals would lapse everybody.
    if (isIdle || isLogUnconfirmed() || monotonicMs() < this.#pollAtMs) return;
    this.#pollAtMs = monotonicMs() + POLL_MS;
    await this.#poll().catch((error: unknown) => log.debug({ err: error }, 'sign-on checks are delayed'));
  }

  /** Starts no further request, and waits for those that run, since each may rotate a token. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await Promise.race([this.#keeper.settled(), sleep(WAIT_MS_MAX, null, { ref: false })]);
  }

  /** Returns the health of this tracker, and of the others that respond. */
  async clusterHealth(): Promise<SignOnHealth[]> {
    const calls = [...this.#options.channels.all].map(({ rpc }) =>
      rpc?.call('sso_health', {}, { timeoutMs: WAIT_MS_MAX }).catch(() => null),
    );
    return [this.health, ...(await Promise.all(calls)).flatMap((health) => health ?? [])];
  }

  /** Has an account checked now by the tracker that keeps its token. */
  async checkAnywhere({ id: user_id, standing }: User, timeoutMs: number): Promise<CheckOutcome> {
    if (standing?.lapse) return { result: 'lapsed', problem: null };
    if (!standing?.subject) return unknown('It is not linked to the provider');
    if (!standing.token) return unknown('No tracker has a refresh token for it');

    const { number, channels } = this.#options;
    const { tracker } = standing.token;
    if (tracker === number) return this.checkNow(user_id);
    const forwarded = channels.byNumber(tracker)?.rpc?.call('sso_check', { user_id }, { timeoutMs });
    const outcome = await forwarded?.catch(nullOn('CLOSED'));
    return outcome ?? unknown(`Tracker ${tracker} has its refresh token, and does not respond`);
  }

  /** Checks an account now, if this tracker keeps its token. */
  async checkNow(userId: string): Promise<CheckOutcome> {
    const { engine, state } = this.#options;
    await engine.readBarrier(COMMAND_MS_DEFAULT);
    const token = this.#ownTokens().find((own) => own.userId === userId);
    if (!token) return unknown('Its refresh token is lost');
    if (isLogUnconfirmed()) return unknown('The server is closed');

    const { fault } = await this.#check(token, { isRequested: true });
    const hasFailed = resultOf(fault) === 'failed';
    // The other tokens' last successes would hide an outage from `sso status` until they are due.
    if (hasFailed) this.#keeper.makeAllDue();
    await this.noteOutcome(hasFailed ? fault!.problem : null);
    await this.#unmarkConfirmed();

    await engine.readBarrier(COMMAND_MS_DEFAULT);
    if (state().users.get(userId)?.isLapsed) return { result: 'lapsed', problem: null };
    const result = this.#keeper.get(token.id)?.result;
    if (fault === null || result === 'confirmed') return { result: 'confirmed', problem: null };
    if (hasFailed) return unknown(fault.problem);
    return unknown(
      "It is refused, but the fault may be the provider's, since no account that signed on earlier is confirmed either. To stop a leaver: mt operator suspend <user_id>",
    );
  }

  /** Uses one of this tracker's tokens, also for another tracker's inquiry. @throws MtError CLOSED if it may not. */
  async useToken({ value, ...token }: TokenOfUser, lane: string): Promise<TokenUse> {
    const { use, sources } = await this.#use(token, lane);
    const settings = this.#options.state().signOn.provider?.settings;
    const has_value = value && settings ? hasValue(requirementsOf(settings), sources, value) : null;
    return { ...use, ...(has_value !== null && { has_value }) };
  }

  /** Uses a token. `sources` has the account's claims, and is empty unless the provider has confirmed the account. */
  async #use({ user_id, token_id }: TokenOfUser, lane: string): Promise<{ use: TokenUse; sources: readonly Claims[] }> {
    const interrupted = () => new MtError('CLOSED', 'The check of a refresh token was interrupted');
    if (!this.#keeper.get(token_id) || isLogUnconfirmed()) throw interrupted();

    let sources: readonly Claims[] = [];
    const onClaims = (claims: readonly Claims[]): void => {
      sources = claims;
    };
    const use = await this.#keeper.use(token_id, lane, async (token, onRotated) => {
      const standing = this.#options.state().users.get(user_id)?.standing;
      // While the check was queued, the issuer may have changed. The new one must not get the old one's token.
      if (this.#isStopped || standing?.token?.id !== token_id) throw interrupted();
      const fault = await this.provider!.check(token, { subject: standing.subject, onRotated, onClaims });
      if (fault) this.refusals.add('check', user_id, fault);
      return fault;
    });
    return { use, sources: use.fault === null ? sources : [] };
  }

  /** Logs the end of an outage after a success (null), or its start if no tracker's checks work any more. */
  async noteOutcome(problem: string | null): Promise<void> {
    const { state, log } = this.#options;
    if (problem !== null && problem !== this.#problem) log.warn({ problem }, 'the sign-on provider cannot be used');
    this.#problem = problem;
    if (problem === (state().signOn.provider?.outage?.problem ?? null)) return;
    if (problem !== null && (await this.clusterHealth()).some(({ is_working }) => is_working)) return;
    await this.#propose('sso_outage', { problem });
  }

  async #poll(): Promise<void> {
    const { engine, state, monotonicMs } = this.#options;
    await engine.readBarrier(COMMAND_MS_DEFAULT);
    await this.#reconcileTokens();
    await this.applyClaims();
    this.#checkAllIfValuesChanged();

    const unsettled = await this.#findUnsettled();
    const due = this.#ownTokens().filter(
      ({ id }) => !this.#checking.has(id) && (unsettled.has(id) || this.#keeper.get(id)!.dueAtMs <= monotonicMs()),
    );
    const checks = due.map(async (token) => {
      this.#checking.add(token.id);
      const use = await this.#check(token, { isRequested: false }).finally(() => this.#checking.delete(token.id));
      return { token, fault: use.fault };
    });
    // A check is interrupted when its token is replaced, or when an inquiry lapses its account first.
    const uses = (await Promise.all(checks.map((check) => check.catch(nullOn('CLOSED'))))).flatMap((use) => use ?? []);

    const failures = uses.filter(({ fault }) => resultOf(fault) === 'failed');
    if (uses.length > 0) await this.noteOutcome(failures.length < uses.length ? null : failures[0]!.fault!.problem);
    const failedAgain = failures.filter(({ token }) => unsettled.get(token.id) === 'failed');
    await this.#mark(
      failedAgain.map(({ token, fault }) => ({
        id: token.id,
        unconfirmed: { kind: 'failed', problem: fault!.problem },
      })),
    );
    await this.#unmarkConfirmed();
    if (tokensIn(state()).length === 0) await this.#testDuringOutage();
  }

  /** Fills a group that has begun to follow a value at once, instead of over the next 15 minutes. */
  #checkAllIfValuesChanged(): void {
    const followed = this.#options.state().followings.from(null);
    const values = followed.map(({ group, value }) => JSON.stringify([group.number, value])).join();
    if (values !== this.#values) this.#keeper.makeAllDue();
    this.#values = values;
  }

  /** Deletes the tokens that the log no longer names, and logs those that no tracker has. */
  async #reconcileTokens(): Promise<void> {
    const { state, number, trackers } = this.#options;
    const named = tokensIn(state());
    this.#keeper.dropExcept(new Set(named.map(({ id }) => id)));

    const members = trackers();
    const lost = named.filter(({ id, tracker }) =>
      tracker === number ? !this.#keeper.get(id) : !members.includes(tracker),
    );
    const token_ids = lost.slice(0, LOST_TOKENS_MAX).map(({ id }) => id);
    if (lost.length > 0) await this.#propose('sso_lose_tokens', { token_ids });
  }

  /**
   * Returns the tokens that need a check before they are due, each with its last result: a refusal that has had no
   * inquiry or has a new witness, and a failure after which another token got a verdict.
   */
  async #findUnsettled(): Promise<Map<string, 'refused' | 'failed'>> {
    const { state, monotonicMs } = this.#options;
    const unsettled = new Map<string, 'refused' | 'failed'>();
    const own = this.#ownTokens().map((token) => ({ ...token, held: this.#keeper.get(token.id)! }));
    const open = own.filter(({ held, mark }) => held.result === 'refused' || (held.result === 'failed' && !mark));
    if (open.length === 0 || !this.#canMark()) return unsettled;

    // The time is read first, so that a slow response cannot make a verdict seem later than it was.
    const askedAtMs = monotonicMs();
    const healths = await this.clusterHealth();
    const workedAtMs = askedAtMs - Math.min(...healths.map(({ worked_ms_ago }) => worked_ms_ago ?? Infinity));
    const witnesses = tokensOn(healths, state()).filter(({ mark }) => mark === null);
    for (const { id, mark, held } of open) {
      if (held.result === 'failed' && workedAtMs > held.failingSinceMs!) unsettled.set(id, 'failed');
      if (held.result !== 'refused') continue;
      const refusal = { id, result: held.result, confirmedAt: held.stored.confirmedAt };
      if (mark !== 'refused' || hasNewWitness(refusal, witnesses)) unsettled.set(id, 'refused');
    }
    return unsettled;
  }

  /** Uses a token, and has a refusal judged or the claims applied. Returns the first use. */
  async #check({ id, userId }: NamedToken, { isRequested }: { isRequested: boolean }): Promise<TokenUse> {
    const { use, sources } = await this.#use({ user_id: userId, token_id: id }, isRequested ? 'operator' : 'periodic');
    // A sign-on may have replaced the token meanwhile, and its claims are newer.
    const standing = this.#options.state().users.get(userId)?.standing;
    if (sources.length > 0 && standing?.token?.id === id) await this.#departments.apply(standing.subject, sources);
    if (resultOf(use.fault) === 'refused') await this.#judge.judge(id, use, { isRequested });
    return use;
  }

  async #runningTokens(): Promise<NamedToken[]> {
    const { engine, state } = this.#options;
    const healths = await this.clusterHealth();
    // A follower may not have applied the verdicts of the last inquiry yet.
    await engine.readBarrier(COMMAND_MS_DEFAULT);
    return tokensOn(healths, state());
  }

  async #useAnywhere(
    { id, userId, tracker }: Pick<NamedToken, 'id' | 'userId' | 'tracker'>,
    value?: Requirement,
  ): Promise<TokenUse> {
    const { number, channels } = this.#options;
    const token = { user_id: userId, token_id: id, ...(value && { value }) };
    const use =
      tracker === number
        ? this.useToken(token, 'inquiry')
        : channels.byNumber(tracker)?.rpc?.call('sso_use_token', token, { timeoutMs: REMOTE_USE_MS_MAX });
    const failure = { cause: 'failed', problem: `Tracker ${tracker} could not use the token` } as const;
    return (await use?.catch(() => null)) ?? { fault: failure, confirmed_at: 0 };
  }

  /** Tests the client, since without any token no check would end the outage, and the deadlines would stand still. */
  async #testDuringOutage(): Promise<void> {
    const { state, monotonicMs } = this.#options;
    if (!state().signOn.provider?.outage || monotonicMs() < this.#testAtMs) return;
    const testing = this.provider!.redeemMadeUpCode(redirectOf(state()));
    this.#testAtMs = monotonicMs() + CHECK_INTERVAL_MS;
    const { kind, message }: ProviderError = await testing;
    await this.noteOutcome(kind === 'client' || kind === 'unavailable' ? message : null);
  }

  #unmarkConfirmed(): Promise<void> {
    const confirmed = this.#ownTokens().filter(({ id, mark }) => mark && this.#keeper.get(id)!.result === 'confirmed');
    return this.#mark(confirmed.map(({ id }) => ({ id, unconfirmed: null })));
  }

  async #mark(tokens: Payloads['sso_unconfirmed']['tokens']): Promise<void> {
    if (!this.#canMark()) return;
    for (let start = 0; start < tokens.length; start += LOST_TOKENS_MAX)
      await this.#propose('sso_unconfirmed', { tokens: tokens.slice(start, start + LOST_TOKENS_MAX) });
  }

  #canMark(): boolean {
    return this.#options.state().version >= RULES_SINCE.unconfirmedTokens;
  }

  /** Lists the tokens that the log names and that this tracker has. */
  #ownTokens(): NamedToken[] {
    const { state, number } = this.#options;
    return tokensIn(state()).filter(({ id, tracker }) => tracker === number && this.#keeper.get(id));
  }

  #propose<T extends CommandType>(type: T, payload: Payloads[T]): Promise<unknown> {
    return proposeForCluster(this.#options, type, payload, COMMAND_MS_DEFAULT);
  }
}

/** Lists the refresh tokens that the log knows. */
export function tokensIn({ signOn }: State): NamedToken[] {
  return signOn.all().flatMap(({ user, token, redeemedAt: issuedAt }) => {
    if (token === null) return [];
    return { id: token.id, tracker: token.tracker, userId: user.id, issuedAt, mark: token.unconfirmed?.kind ?? null };
  });
}

/** Lists the tokens of the trackers that have reported their health. */
function tokensOn(healths: readonly SignOnHealth[], state: State): NamedToken[] {
  return tokensIn(state).filter(({ tracker }) => healths.some(({ number }) => number === tracker));
}

function unknown(problem: string): CheckOutcome {
  return { result: 'unknown', problem };
}

/** Returns the address to which the provider sends browsers back. @throws MtError FORBIDDEN without a gateway. */
export function redirectOf({ gateway }: State): string {
  if (gateway.url !== null) return `${gateway.url}/sso`;
  const reason = withCause("Single sign-on needs the server's page, and this cluster has no gateway", 'no_gateway');
  throw new MtError(
    'FORBIDDEN',
    reason,
    withCommand('Start one, and name it: ', 'mt trackerd limits --gateway-url URL'),
  );
}
