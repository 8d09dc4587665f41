// The leader reconciles the membership once a second. A tracker that was added, or whose disk was wiped, joins as a
// learner, replaces its previous incarnation, and votes once it has caught up. There is one membership change at a
// time, and every step is in the log. The leader also notifies founders that missed the founding, and removed trackers,
// and logs the new address of a tracker that has moved.
import type { Logger } from 'pino';
import type { Founder } from '../../../codec/cluster/tracker-channel.ts';
import { type ErrorCode, toMtError } from '../../../codec/errors.ts';
import { formatAddress } from '../../../codec/ids.ts';
import type { MembershipChange } from '../../raft/types.ts';
import type { RaftEngine } from '../replication/raft-engine.ts';
import { currentMembers, rosterOf } from '../replication/roster.ts';
import type { Channel } from '../transport/channel.ts';
import type { Channels } from '../transport/channels.ts';

const CALL_MS = 2_000;
/** The rounds without a leader after which the reason is logged. */
const LEADERLESS_POLLS = 5;

export interface ReconcilerOptions {
  readonly engine: RaftEngine;
  readonly channels: Channels;
  readonly log: Logger;
  readonly clusterId: string;
  /** Null on a tracker that joined later. The founders notify each other. */
  readonly founders: readonly Founder[] | null;
}

/** Transient errors of a tracker that is down or busy, which are not refusals. */
const TRANSIENT: ReadonlySet<ErrorCode> = new Set([
  'TRACKER_UNREACHABLE',
  'TIMEOUT',
  'CLOSED',
  'CANCELLED',
  'OVERLOADED',
]);

/** Reconciles the Raft membership at the leader: admits new or wiped trackers as learners, then promotes them. */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  #leaderlessPolls = 0;
  #lastLogged = '';
  /** The last refusal of each tracker. */
  readonly #refusals = new Map<number, string>();

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  async poll(): Promise<void> {
    this.#explainNoLeader();
    // One tracker's refusal must not block the others.
    for (const channel of this.#options.channels.all)
      if (await this.#reconcileMember(channel).catch(this.#onRefused(channel))) break;
    if (this.#options.engine.isLeader) await this.#logMoves();
  }

  /**
   * Takes one reconciliation step for a tracker, and returns whether anything changed. The rest follows in the next
   * round.
   */
  async #reconcileMember(channel: Channel): Promise<boolean> {
    if (await this.#notifyFounder(channel)) return false;
    if (!this.#options.engine.isLeader || (await this.#notifyRemoved(channel))) return false;
    return this.#admit(channel);
  }

  #onRefused({ number }: Channel): (error: unknown) => false {
    return (error) => {
      const { code, message } = toMtError(error);
      const isNew = this.#refusals.get(number) !== message;
      this.#refusals.set(number, message);
      const isTransient = TRANSIENT.has(code);
      this.#options.log[isNew && !isTransient ? 'warn' : 'debug']({ tracker: number, code }, message);
      return false;
    };
  }

  /** Notifies a founder that crashed before it learned of the founding. */
  async #notifyFounder({ hello, rpc }: Channel): Promise<boolean> {
    const { founders, clusterId } = this.#options;
    if (!hello || !rpc || hello.cluster_id !== null) return false;
    if (!founders?.some((founder) => founder.incarnation === hello.incarnation)) return false;
    await rpc.call('founded', { cluster_id: clusterId, founders: [...founders] }, { timeoutMs: CALL_MS });
    return true;
  }

  async #notifyRemoved({ hello, rpc, number }: Channel): Promise<boolean> {
    const { engine, clusterId } = this.#options;
    if (!hello || !rpc) return false;
    // A removed tracker stops permanently, so notify it only once the removal is applied.
    const entry = rosterOf(engine.driver.appliedMembership).find((other) => other.number === number);
    if (entry?.standing !== 'removed') return false;
    await rpc.call('removed', { cluster_id: clusterId }, { timeoutMs: CALL_MS });
    return true;
  }

  /** Takes the next step towards making this incarnation, and no other, the tracker's voter. */
  async #admit({ hello, rpc, number, address }: Channel): Promise<boolean> {
    const { engine, clusterId } = this.#options;
    if (!hello || !rpc) return false;
    const { voters, learners, info } = engine.membership;
    const node = hello.incarnation;
    if (voters.includes(node)) return false;
    const former = Object.keys(info).find((id) => id !== node && info[id]!.number === number);
    if (!learners.includes(node)) {
      if (!former) return false; // never added: `members add` is for that
      // The machine of a replaced incarnation may still run at its old address, and must not displace its successor.
      const isAtLoggedAddress = info[former]!.host === address?.host && info[former]!.port === address?.port;
      if (hello.cluster_id !== null && !isAtLoggedAddress) return false;
      const wasMember = voters.includes(former) || learners.includes(former);
      const what = wasMember ? 'came back with a new disk: a learner' : 'has come: a learner';
      return this.#change({ op: 'add_learner', node, info: info[former]! }, number, what);
    }
    // Sent each time, since it may have restarted before its log had the members' addresses.
    const members = currentMembers(engine.membership).map(({ number: n, host, port }) => ({ number: n, host, port }));
    await rpc.call('join', { cluster_id: clusterId, members }, { timeoutMs: CALL_MS });
    if (hello.cluster_id === null) return true;
    if (former) return this.#change({ op: 'remove', node: former }, number, 'is this disk alone from now on');
    return this.#change({ op: 'promote', node }, number, 'has caught up: a voter');
  }

  /** Logs the new addresses of members, from which daemons learn them. A refusal is retried in the next round. */
  async #logMoves(): Promise<void> {
    const { engine, channels } = this.#options;
    for (;;) {
      const move = channels.addresses.nextMove(engine.membership);
      if (move === null) return;
      const { number, host, port } = move.info;
      const shown = formatAddress({ host: String(host), port: Number(port) });
      if (!(await this.#change(move, Number(number), `has moved to ${shown}`))) return;
    }
  }

  async #change(change: MembershipChange, number: number, what: string): Promise<boolean> {
    const refusal = await this.#options.engine.change(change);
    if (refusal === null) this.#options.log.info({ tracker: number }, `tracker ${number} ${what}`);
    return refusal === null;
  }

  /** Logs which voters are missing, once there has been no leader for a while. */
  #explainNoLeader(): void {
    const { engine, channels, log } = this.#options;
    this.#leaderlessPolls = engine.hasLeader ? 0 : this.#leaderlessPolls + 1;
    if (this.#leaderlessPolls === 0) this.#lastLogged = '';
    if (this.#leaderlessPolls < LEADERLESS_POLLS) return;
    const { voters, info } = engine.membership;
    if (voters.length === 0) return; // a learner that has not received the membership yet
    const missing = voters.filter((node) => node !== engine.id && !channels.byNode(node)?.hello);
    if (2 * (voters.length - missing.length) > voters.length) return;
    const reasons = missing.map((node) => {
      const number = Number(info[node]?.number);
      const isOther = channels.byNumber(number)?.hello;
      return `tracker ${number} ${isOther ? 'came back without its data' : 'does not answer'}`;
    });
    const what = `Nobody can lead: of ${voters.length} voters, ${reasons.join(', ')}`;
    if (what === this.#lastLogged) return;
    this.#lastLogged = what;
    log.error(`${what}. If their data is lost for good: mt trackerd recover`);
  }
}
