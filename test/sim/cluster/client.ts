// A simulated user: sends real commands, retries with the same request id wherever a leader may be, and writes down
// what it saw. What it could not learn stays unknown for ever.
import { createHash } from 'node:crypto';
import { fromHex } from '../../../cluster/state/base/bytes.ts';
import { encodeCommand, stampCommand } from '../../../cluster/state/log/commands.ts';
import type { Command, Reply } from '../../../cluster/state/log/types.ts';
import { credentials } from '../../../cluster/state/lookups.ts';
import { versionsOf } from '../../../cluster/state/tree/versions.ts';
import { INVITATION_TTL_MS_MAX } from '../../../codec/limits.ts';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { type GroupOutput, INVITATION_USES, type SimInput } from './groups-model.ts';
import type { Operation } from './linearizability.ts';
import type { SimNode } from './node.ts';
import type { Prng } from './prng.ts';
import type { Answer } from './surroundings.ts';
import type { SimClock } from './world.ts';

/** Unix ms at virtual time 0. */
const EPOCH_MS = 1_700_000_000_000;
const ATTEMPT_MS = 800;
const GIVE_UP_MS = 6_000;
/** Mean pause between two operations. */
const THINK_MS = 150;
/** Each client upgrades the rules once within this time, so most runs have both. */
const OLD_RULES_MS_MAX = 150_000;

/** The one file that a group has at a time. */
const PLAN = 'plan';
const GROUPS = ['alpha', 'beta', 'gamma', 'delta', 'epsilon', 'zeta'];

export interface ClientTally {
  acknowledged: number;
  unknown: number;
}

export class SimClient {
  readonly user: string;
  readonly history: Operation<SimInput, GroupOutput>[] = [];
  readonly tally: ClientTally = { acknowledged: 0, unknown: 0 };
  readonly #number: number;
  readonly #world: SimClock;
  #isUpgradeDue = false;
  readonly #random: Prng;
  readonly #nodes: readonly SimNode[];
  readonly #users: readonly string[];
  readonly #fingerprint: string;
  readonly #clientId: string;
  #session: string | null = null;
  #seq = 0;
  /** What this user published last, by group. */
  readonly #published = new Map<string, string>();
  #stopped = false;
  #busy = false;
  /** Probability that a request or its reply is lost on the way. */
  loss = 0;

  constructor(number: number, world: SimClock, random: Prng, nodes: readonly SimNode[], users: readonly string[]) {
    this.#number = number;
    this.user = users[number]!;
    this.#world = world;
    this.#random = random;
    this.#nodes = nodes;
    this.#users = users;
    this.#fingerprint = hex(number + 1, 64);
    this.#clientId = hex(number + 1, 32);
  }

  start(): void {
    // Until the second upgrade, snapshots have the form of the earlier releases, and loading one converts it.
    this.#world.after(this.#random.int(0, OLD_RULES_MS_MAX), () => {
      this.#isUpgradeDue = true;
    });
    this.#untilDone('upgrade', { version: 3 }, () => {
      this.#untilDone('register_client', { client_id: this.#clientId }, () => {
        const password = { n: 2, r: 1, p: 1, salt: new Uint8Array(16), hash: new Uint8Array(32) };
        this.#untilDone('create_user', { user_id: this.user, password }, () => this.#login());
      });
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  /** One more command whatever happened before: used to see whether a healed cluster serves. */
  probe(done: (ok: boolean) => void): void {
    if (this.#busy) {
      this.#world.after(10, () => this.probe(done));
      return;
    }
    if (this.#session === null) {
      // The chaos did not let it log in; an answer to a read shows as well that it is served.
      this.#query(
        () => true,
        this.#world.now + GIVE_UP_MS,
        (seen) => done(seen === true),
      );
      return;
    }
    const input: SimInput = { op: 'create', group: `probe-${this.user}`, user: this.user };
    this.#execute(input, (output) => done(output !== undefined));
  }

  /** As a tracker does it: look the account up, then propose the login against what was seen. */
  #login(): void {
    this.#query(
      (node) => credentials(node.app.state, this.user)?.version,
      this.#world.now + GIVE_UP_MS,
      (version) => {
        if (version === undefined) this.#login();
        else this.#loginAgainst(version);
      },
    );
  }

  #loginAgainst(password_version: number): void {
    const session = hex(this.#number + 1, 32);
    const address = { host: '10.0.0.1', port: 1_000 + this.#number };
    const payload = { user_id: this.user, password_version, session, address, remote: '10.0.0.1' };
    this.#untilDone('login', payload, () => {
      this.#session = session;
      this.#next();
    });
  }

  #next(): void {
    this.#world.after(this.#random.exponential(THINK_MS), () => {
      if (this.#stopped) return;
      if (!this.#isUpgradeDue) return this.#execute(this.#choose(), () => this.#next());
      this.#isUpgradeDue = false;
      this.#untilDone('upgrade', { version: RULES_VERSION }, () => this.#next());
    });
  }

  #choose(): SimInput {
    const group = this.#random.pick(GROUPS);
    const { user } = this;
    const roll = this.#random.float();
    if (roll < 0.2) return { op: 'create', group, user };
    if (roll < 0.4) return { op: 'join', group, user };
    if (roll < 0.55) return { op: 'leave', group, user };
    const whom = this.#random.pick(this.#users);
    if (roll < 0.75) return { op: 'accept', group, user, whom };
    if (roll < 0.8) return { op: 'reject', group, user, whom };
    if (roll < 0.83) return { op: 'invite', group, user };
    if (roll < 0.88) return { op: 'enter', group, user };
    if (roll < 0.89) return { op: 'revoke', group, user };
    if (roll < 0.97) return this.#chooseOfPlan(this.#ownGroup() ?? group);
    if (roll < 0.98) return { op: 'recall', group: this.#ownGroup() ?? group, user };
    if (roll < 0.982) return { op: 'end', group, user };
    return { op: 'look', group, user };
  }

  #chooseOfPlan(group: string): SimInput {
    const { user } = this;
    const content = this.#someVersion(group);
    const roll = this.#random.float();
    if (content === null || roll < 0.35) {
      const seen = this.#random.chance(0.2) ? null : (this.#published.get(group) ?? null);
      return { op: 'replace', group, user, content: contentNamed(`${user} ${this.#seq}`), seen };
    }
    if (roll < 0.45) return { op: 'keep', group, user };
    if (roll < 0.5) return { op: 'unkeep', group, user };
    return { op: roll < 0.8 ? 'fetch' : 'give_up', group, user, content };
  }

  /** As some tracker knows it, which may be behind. */
  #ownGroup(): string | null {
    const { state } = this.#random.pick(this.#nodes).app;
    const own = GROUPS.filter((id) => state.groups.get(id)?.members.has(this.user));
    return own.length === 0 ? null : this.#random.pick(own);
  }

  /** Of the plan, mostly the newest; as some tracker knows it. */
  #someVersion(id: string): string | null {
    const { state } = this.#random.pick(this.#nodes).app;
    const group = state.groups.get(id);
    if (!group) return null;
    const { earlier, removed } = versionsOf(state, group, PLAN);
    const newest = state.entries.file(group, PLAN);
    const others = [...removed, ...earlier];
    const chosen = others.length === 0 || (newest && this.#random.chance(0.7)) ? newest : this.#random.pick(others);
    return chosen?.content.manifestHash ?? null;
  }

  #execute(input: SimInput, done: (output: GroupOutput | undefined) => void): void {
    const callAt = this.#world.now;
    this.#busy = true;
    const finish = (output: GroupOutput | undefined) => {
      const known = output !== undefined;
      this.#busy = false;
      // A look that nobody answered tells nothing and changes nothing.
      if (known || !isRead(input)) {
        const returnAt = known ? this.#world.now : Number.POSITIVE_INFINITY;
        this.history.push({ client: this.#number, input, output, callAt, returnAt });
      }
      if (known) this.tally.acknowledged += 1;
      else this.tally.unknown += 1;
      done(output);
    };
    const { group } = input;
    const look = ({ app }: SimNode) =>
      input.op === 'look'
        ? app.look(this.#session!, this.#fingerprint, group)
        : app.recall(this.#session!, this.#fingerprint, group);
    if (isRead(input)) this.#query(look, callAt + GIVE_UP_MS, finish);
    else this.#command(input, finish);
  }

  #command(input: SimInput, finish: (output: GroupOutput | undefined) => void): void {
    const done = (output: GroupOutput | undefined) => {
      if (input.op === 'replace' && output === 'ok') this.#published.set(input.group, input.content);
      finish(output);
    };
    const [type, payload] = commandOf(input);
    const bytes = this.#encode(type, payload);
    // What operators do has no request id: a second attempt might take effect too.
    const patienceMs = input.op === 'end' ? 1 : GIVE_UP_MS;
    this.#attempts(bytes, this.#world.now + patienceMs, (reply) => {
      if (!reply) done(undefined);
      else done(reply.ok ? 'ok' : reply.error.code);
    });
  }

  /** Sends until somebody says how it ended, or the time is over. */
  #attempts(bytes: Uint8Array, deadline: number, finish: (reply: Reply | null) => void): void {
    if (this.#world.now >= deadline) return finish(null);
    const node = this.#random.pick(this.#nodes);
    let over = false;
    const settle = (reply: Reply | null) => {
      if (over) return;
      over = true;
      if (reply) finish(reply);
      else this.#world.after(this.#random.float() * 40, () => this.#attempts(bytes, deadline, finish));
    };
    this.#world.after(ATTEMPT_MS, () => settle(null));
    this.#travel(() => {
      if (!node.servesClients) return this.#travel(() => settle(null));
      const stamped = bytes.slice();
      stampCommand(stamped, EPOCH_MS + Math.floor(this.#world.now) + node.clockOffsetMs);
      node.propose(stamped, (answer: Answer) => this.#travel(() => settle(answer.ok ? answer.reply : null)));
    });
  }

  /** A linearizable read on any node, asked again until the deadline. */
  #query<T>(ask: (node: SimNode) => T | undefined, deadline: number, finish: (seen: T | undefined) => void): void {
    if (this.#world.now >= deadline) return finish(undefined);
    const node = this.#random.pick(this.#nodes);
    let over = false;
    const settle = (seen: T | undefined) => {
      if (over) return;
      over = true;
      if (seen !== undefined) finish(seen);
      else this.#world.after(this.#random.float() * 40, () => this.#query(ask, deadline, finish));
    };
    this.#world.after(ATTEMPT_MS, () => settle(undefined));
    this.#travel(() => {
      if (!node.servesClients) return this.#travel(() => settle(undefined));
      node.read((answer) => {
        const seen = answer.ok ? ask(node) : undefined;
        this.#travel(() => settle(seen));
      });
    });
  }

  #travel(arrive: () => void): void {
    if (this.#random.chance(this.loss)) return;
    this.#world.after(0.1 + this.#random.exponential(0.3), arrive);
  }

  #untilDone(type: string, payload: unknown, done: () => void): void {
    const attempt = () => {
      if (this.#stopped) return;
      this.#attempts(this.#encode(type, payload), this.#world.now + GIVE_UP_MS, (reply) => {
        // A command given up as unknown may have happened after all: then the name is taken, by this very user.
        if (reply && (reply.ok || reply.error.code === 'USER_EXISTS')) done();
        else attempt();
      });
    };
    attempt();
  }

  #encode(type: string, payload: unknown): Uint8Array {
    const byOperator = type === 'upgrade' || type === 'remove_group';
    const cluster = type === 'register_client' || byOperator;
    if (!cluster) this.#seq += 1;
    return encodeCommand({
      type,
      clientId: cluster ? null : this.#clientId,
      seq: cluster ? 0 : this.#seq,
      acked: cluster ? 0 : this.#seq,
      actor: byOperator
        ? { fingerprint: null, session: null }
        : { fingerprint: this.#fingerprint, session: this.#session },
      at: 0,
      payload,
    } as Command);
  }
}

const isRead = ({ op }: SimInput) => op === 'look' || op === 'recall';

/**
 * One invitation a group: its id and secret are made of the group's name. The model knows no time, and trackers whose
 * calendars differ may count an hour too many whenever the leader changes: a day is over within a bad minute.
 */
function commandOf(input: SimInput): [type: string, payload: object] {
  const group_id = input.group;
  const invitation_id = Buffer.from(group_id.padEnd(6).slice(0, 6)).toString('hex');
  const secret_hash = new Uint8Array(32);
  switch (input.op) {
    case 'accept':
    case 'reject':
      return [`${input.op}_request`, { group_id, user_id: input.whom }];
    case 'invite':
      return [
        'invite',
        { invitation_id, secret_hash, group_id, uses: INVITATION_USES, life_ms: INVITATION_TTL_MS_MAX },
      ];
    case 'enter':
      return ['accept_invitation', { invitation_id, secret_hash }];
    case 'revoke':
      return ['revoke_invitation', { invitation_id }];
    case 'replace':
      return ['replace_file', planOf(input)];
    case 'fetch':
      return ['record_share', { group_id, file_name: PLAN, manifest_hash: fromHex(input.content) }];
    case 'end':
      return ['remove_group', { group_id }];
    case 'give_up':
      return ['give_up_copy', { group_id, file_name: PLAN, manifest_hash: fromHex(input.content), others: 1 }];
    default:
      return [`${input.op}_group`, { group_id }];
  }
}

/** A manifest's hash, which stands for what it says. */
function contentNamed(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** The trackers know of a content what its manifest says. */
function planOf({ group, content, seen }: Extract<SimInput, { op: 'replace' }>) {
  const manifest_hash = fromHex(content);
  const what = { manifest_hash, sha1: manifest_hash.subarray(0, 20), size: 1, piece_size: 65_536, piece_count: 1 };
  return { group_id: group, file_name: PLAN, ...what, replaces: seen === null ? null : fromHex(seen) };
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
