// Implements the Engine interface with our Raft. It connects the driver, pending commands, read barriers and channels.
// A follower passes commands to the leader, which adds the time. It knows no method of the servers.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import {
  encodeOutcomes,
  encodeProposals,
  type ForwardedOutcome,
  type ForwardedProposal,
  PROPOSE_FRAME,
  PROPOSED_FRAME,
} from '../../../codec/cluster/tracker-channel.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { StateFile } from '../../persistence/state-file.ts';
import type { TrackerDatabase } from '../../persistence/tracker-database.ts';
import type { InstallSnapshot } from '../../raft/messages.ts';
import type {
  Input,
  Membership,
  MembershipChange,
  NodeId,
  Output,
  Proposal,
  Ref,
  RefusalReason,
  Role,
  RoleChange,
} from '../../raft/types.ts';
import { stampCommand } from '../../state/log/commands.ts';
import { encodeForLog } from '../../state/log/gate.ts';
import type { Applied, Command, Reply } from '../../state/log/types.ts';
import type { State } from '../../state/model/state.ts';
import { mayFallBackUnchecked, mayShowGuestOldVersion } from '../../state/queries/early-fallbacks.ts';
import { SWEEP_TICKS, TICK_MS } from '../base/settings.ts';
import type { AcceptedChannel, Channels } from '../transport/channels.ts';
import { PendingChanges, type TransferOutcome } from './changes.ts';
import { Driver, type DriverHost } from './driver.ts';
import type { Engine, EngineStatus, ProposedCommand, ProposeOptions } from './engine.ts';
import { checkForwarded, splitIntoFrames } from './forwarding.ts';
import { LeaderlessReads, LOG_END_MS } from './leaderless-reads.ts';
import { PendingCommands, sizeOf } from './pending-commands.ts';
import { ReadBarriers } from './read-barriers.ts';
import { ReportBatches } from './report-batches.ts';
import { roleSentence, withTrackerNumbers } from './role-sentence.ts';
import { rosterOf } from './roster.ts';
import { waitForRules } from './rules.ts';

const DRAIN_POLL_MS = 5;

export interface RaftEngineOptions {
  readonly database: TrackerDatabase;
  readonly stateFile: StateFile;
  readonly channels: Channels;
  readonly log: Logger;
  readonly onRoleChange: (change: RoleChange) => void;
  readonly onMembership: (membership: Membership) => void;
  readonly onSnapshotToSend: (message: InstallSnapshot) => void;
  readonly onTick: () => void;
  /** Returns the Unix ms with which this leader stamps commands. */
  readonly nowMs: () => number;
  readonly onFatal: (error: unknown) => void;
}

export class RaftEngine implements Engine, DriverHost {
  readonly driver: Driver;
  readonly channels: Channels;
  /** This incarnation of this tracker, as the consensus core knows it. */
  readonly id: NodeId;
  readonly #options: RaftEngineOptions;
  readonly #commands = new PendingCommands();
  readonly #reports = new ReportBatches(
    () => this.state,
    (refs) => this.#commands.join(refs),
  );
  readonly #reads = new ReadBarriers();
  readonly #leaderless = new LeaderlessReads(this.#reads, {
    applied: () => ({ index: this.state.index, voters: this.driver.appliedMembership.voters }),
    of: (voter) => this.#logEndOf(voter),
  });
  readonly #watchers = new Set<(applied: Applied | null) => void>();
  /** Commands of this leader's log that somebody waits for, by index. */
  readonly #refAtIndex = new Map<number, Ref>();
  readonly #indexOfRef = new Map<Ref, number>();
  /** The commands that were forwarded here in this turn. */
  #forwarded: Proposal[] = [];
  readonly #changes = new PendingChanges();
  #role: Role = 'follower';
  #leader: NodeId | null = null;
  #membership: Membership;
  #ticks = 0;
  #roundTripTicks = 0;

  constructor(options: RaftEngineOptions) {
    const { database, stateFile } = options;
    this.#options = options;
    this.channels = options.channels;
    this.id = database.identity.incarnation;
    this.driver = new Driver(database, stateFile, this);
    this.#membership = this.driver.status().membership;
  }

  get state(): State {
    return this.driver.state;
  }

  /** Whether no command can be applied here for now. */
  get isStalled(): boolean {
    return this.#leader === null || this.driver.isDiskFull;
  }

  /** Whether a leader is known. A tracker that is being refilled may not know that leader's number yet. */
  get hasLeader(): boolean {
    return this.#leader !== null;
  }

  get isLeader(): boolean {
    return this.#role === 'leader';
  }

  /** The number of pending commands, including forwarded ones. */
  get pendingCount(): number {
    return this.#commands.size;
  }

  /** Whether a full disk keeps this tracker from appending, while another one leads. */
  get isStale(): boolean {
    return this.driver.isDiskFull && this.#leader !== null && !this.isLeader;
  }

  get membership(): Membership {
    return this.#membership;
  }

  start(): void {
    this.#options.onMembership(this.#membership);
    this.driver.start();
  }

  stop(): void {
    this.driver.stop();
  }

  async propose(command: ProposedCommand, { timeoutMs, manifest }: ProposeOptions): Promise<Reply> {
    // The rules only rise, so a command that passes now is valid at whatever index it gets.
    const { data, command: checked, ...needed } = encodeForLog({ ...command, at: 0 } as Command, this.state.version);
    if (mayFallBackUnchecked(this.state, checked)) await this.readBarrier(timeoutMs);
    const rules = mayShowGuestOldVersion(this.state, checked) ? RULES_SINCE.guestHistory : needed.rules;
    if (rules > this.state.version) await waitForRules(() => this.state, rules, `This ${command.type}`, timeoutMs);
    const reply = this.#commands.add(data, manifest ?? null, timeoutMs);
    this.driver.wake();
    return reply;
  }

  readBarrier(timeoutMs: number): Promise<void> {
    const passed = this.#reads.add(timeoutMs);
    this.driver.wakeForRead();
    return passed;
  }

  watch(listener: (applied: Applied | null) => void): () => void {
    this.#watchers.add(listener);
    return () => this.#watchers.delete(listener);
  }

  chainAt(index: number): Uint8Array {
    return this.#options.database.log.chainAt(index);
  }

  status(): EngineStatus {
    const { role, term, lastIndex, commitIndex, membership } = this.driver.status();
    return {
      role: this.#shownRole(role),
      leader: this.#leader === null ? null : this.#numberOf(this.#leader),
      term,
      lastIndex,
      commitIndex,
      appliedIndex: this.state.index,
      members: rosterOf(membership),
    };
  }

  /** Proposes a membership change. Resolves with null once it is committed, or with the refusal. */
  change(change: MembershipChange): Promise<RefusalReason | null> {
    const ref = this.#commands.nextRef();
    this.driver.input({ type: 'change_membership', ref, change });
    return this.#changes.change(ref);
  }

  /** Transfers the leadership to `to`, or with null to the best candidate. */
  transfer(to: NodeId | null): Promise<TransferOutcome> {
    const ref = this.#commands.nextRef();
    this.driver.input({ type: 'transfer_leadership', ref, to });
    return this.#changes.transfer(ref);
  }

  /** Transfers leadership before a planned stop, and waits up to `maxMs` for the new leader and for pending replies. */
  async handOver(maxMs: number): Promise<void> {
    const deadlineMs = performance.now() + maxMs;
    const handsOver = this.isLeader && this.#membership.voters.length > 1;
    if (handsOver) await Promise.race([this.transfer(null), sleep(maxMs, undefined, { ref: false })]);
    // Any message of the successor's term deposes this leader, possibly before the vote request that the successor
    // needs.
    const isOver = () => this.#commands.size === 0 && !(handsOver && this.#leader === null);
    while (!isOver() && performance.now() < deadlineMs) await sleep(DRAIN_POLL_MS);
  }

  // Events from the channels.

  onProposals(from: AcceptedChannel, proposals: ForwardedProposal[]): void {
    for (const [remoteRef, data, manifest] of proposals) {
      const ref = this.#commands.addForwarded(from, remoteRef);
      const refusal = checkForwarded(data, manifest, this.state.version);
      if (refusal) this.#commands.refused(ref, refusal);
      else this.#forwarded.push({ ref, data, sizeBytes: sizeOf(data) });
    }
    this.driver.wake();
  }

  onOutcomes(outcomes: ForwardedOutcome[]): void {
    for (const outcome of outcomes) this.#commands.outcome(outcome);
  }

  onChannelDown(node: NodeId): void {
    if (node === this.#leader) this.#commands.lostLeader();
    this.driver.input({ type: 'unreachable', node });
  }

  /** Records the round trip to the farthest tracker. */
  noteRoundTrip(ms: number): void {
    const ticks = Math.ceil(ms / TICK_MS);
    if (ticks === this.#roundTripTicks) return;
    this.#roundTripTicks = ticks;
    this.driver.input({ type: 'round_trip', ticks });
  }

  // The DriverHost interface.

  collect(): readonly Input[] {
    const inputs: Input[] = [];
    const arrived = this.#forwarded;
    this.#forwarded = [];
    if (this.#commands.hasWaiting) {
      if (this.isLeader) {
        for (const { ref, data } of this.#commands.takeWaiting(false))
          arrived.push({ ref, data, sizeBytes: sizeOf(data) });
      } else {
        this.#forward();
      }
    }

    const proposals = this.#reports.pass(arrived, this.isLeader, performance.now());
    if (proposals.length > 0) {
      const nowMs = this.#options.nowMs();
      for (const { data } of proposals) stampCommand(data, nowMs);
      inputs.push({ type: 'propose', proposals });
    }

    if (this.#reads.hasWaiting) {
      const ref = this.#commands.nextRef();
      this.#reads.take(ref);
      inputs.push({ type: 'read', ref });
    }
    return inputs;
  }

  onOutput(output: Output): void {
    for (const { ref, index } of output.accepted) {
      if (this.#changes.accepted(ref, index)) continue;
      this.#refAtIndex.set(index, ref);
      this.#indexOfRef.set(ref, index);
    }
    for (const { ref, reason } of output.refused) {
      if (!this.#changes.refused(ref, reason)) this.#commands.refused(ref, reason);
    }
    for (const ref of output.unknown) this.#forget(ref);
    for (const read of output.reads) this.#reads.onReadIndex(read.ref, read.index, this.state.index);
    if (output.roleChange) this.#onRoleChange(output.roleChange);
    if (output.membership) {
      this.#membership = output.membership;
      this.#options.onMembership(output.membership);
    }
    if (output.transfer) this.#changes.transferred(output.transfer);
    if (output.commit) this.#changes.committed(output.commit.hi - 1);
    for (const message of output.snapshotsToSend) this.#options.onSnapshotToSend(message);
  }

  onApplied(applied: Applied): void {
    const ref = this.#refAtIndex.get(applied.index);
    if (ref !== undefined) {
      this.#refAtIndex.delete(applied.index);
      this.#indexOfRef.delete(ref);
      this.#commands.applied(ref, applied.reply);
    }
    for (const watcher of this.#watchers) watcher(applied);
  }

  onStateReplaced(): void {
    for (const watcher of this.#watchers) watcher(null);
  }

  onTurnEnd(): void {
    this.#reads.appliedTo(this.state.index);
    for (const [from, outcomes] of this.#commands.takeOutcomes()) {
      for (const payload of encodeOutcomes(outcomes)) from.send(PROPOSED_FRAME, payload);
    }
  }

  onTick(ticks: number): void {
    this.channels.busySignals.tick();
    this.#ticks += ticks;
    this.#reads.retry();
    if (this.isStalled) this.#leaderless.poll().catch((error: unknown) => this.driver.fail(error));
    if (this.#ticks >= SWEEP_TICKS) {
      this.#ticks = 0;
      const nowMs = performance.now();
      this.#commands.sweep(nowMs, this.driver.isDiskFull);
      this.#reads.sweep(nowMs);
    }
    this.#options.onTick();
  }

  onFatal(error: unknown): void {
    this.#options.onFatal(error);
  }

  async #logEndOf(voter: NodeId): Promise<number | null> {
    if (voter === this.id) return this.#options.database.lastChangeIndex;
    const response = this.channels.byNode(voter)?.rpc?.call('last_change', {}, { timeoutMs: LOG_END_MS });
    return (await response?.catch(() => null))?.index ?? null;
  }

  /** Forwards waiting commands to the leader, if it is known and connected. */
  #forward(): void {
    const rpc = this.#leader === null ? null : this.channels.byNode(this.#leader)?.rpc;
    if (!rpc) return;
    for (const batch of splitIntoFrames(this.#commands.takeWaiting(true)))
      rpc.send(PROPOSE_FRAME, encodeProposals(batch));
  }

  /** Handles an accepted proposal whose outcome is unknown because leadership was lost. */
  #forget(ref: Ref): void {
    if (this.#changes.lost(ref)) return;
    const index = this.#indexOfRef.get(ref);
    this.#indexOfRef.delete(ref);
    if (index !== undefined) this.#refAtIndex.delete(index);
    this.#commands.unknown(ref);
  }

  #onRoleChange(change: RoleChange): void {
    const { role, leader, term } = change;
    const reason = change.reason && withTrackerNumbers(change.reason, this.#membership.info);
    if (leader !== this.#leader) this.#commands.lostLeader();
    this.#role = role;
    this.#leader = leader;
    const shown = { role, term, leader: leader === null ? null : this.#numberOf(leader), reason: reason ?? undefined };
    const sentence = roleSentence({ ...change, reason }, { own: this.#numberOf(this.id), leader: shown.leader });
    this.#options.log.info({ ...shown, sentence }, role === 'leader' ? 'leads now' : 'role changed');
    this.#reads.retry();
    this.driver.wake();
    this.#options.onRoleChange(change);
  }

  #numberOf(node: NodeId): number | null {
    const number = this.#membership.info[node]?.number;
    return typeof number === 'number' ? number : null;
  }

  #shownRole(role: Role): EngineStatus['role'] {
    const { voters, info } = this.#membership;
    if (!voters.includes(this.id)) return info[this.id]?.removed ? 'removed' : 'learner';
    return role === 'pre_candidate' ? 'candidate' : role;
  }
}
