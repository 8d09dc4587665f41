// Runs the consensus core in the loop that raft/core.ts describes: it collects inputs, steps, sends, writes and
// applies. Everything that arrives in one turn of the event loop goes through one step and one durable transaction. The
// write blocks the loop, so messages that need not wait for it leave first.

import assert from 'node:assert';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { applyEntry } from '../../persistence/apply-entry.ts';
import { detach } from '../../persistence/attachments.ts';
import type { RaftSnapshot } from '../../persistence/raft-snapshot-table.ts';
import { applyRows } from '../../persistence/replay.ts';
import type { StateImage } from '../../persistence/state-file.ts';
import { removeStateFile, replaceStateFile, STATE_FILE, StateFile } from '../../persistence/state-file.ts';
import type { TrackerDatabase } from '../../persistence/tracker-database.ts';
import { Raft } from '../../raft/core.ts';
import { decodeMembership } from '../../raft/membership.ts';
import type { Message } from '../../raft/messages.ts';
import type { Entry, Index, Input, Membership, NodeId, Output, Status, Write } from '../../raft/types.ts';
import { advance } from '../../state/apply.ts';
import type { Applied } from '../../state/log/types.ts';
import type { State } from '../../state/model/state.ts';
import { APPLY_BYTES_MAX, APPLY_MS_MAX, RAFT_SETTINGS, TICK_MS, TICKS_AT_ONCE_MAX } from '../base/settings.ts';
import type { Channels } from '../transport/channels.ts';

/** The least delay before retrying a save on a full disk. Each attempt may cost a replay. */
const SAVE_AGAIN_MS_MIN = 500;

/** A tracker that is alone and idle sends no heartbeat and needs no election, so one timer serves this many ticks. */
const IDLE_TICKS_AT_ONCE = 50;
/** The ticks without other work after which a tracker counts as idle. */
const IDLE_AFTER_TICKS = 5;

/** What the driver needs from the rest of the tracker. */
export interface DriverHost {
  readonly channels: Pick<Channels, 'send' | 'flush'>;
  /** Called before each step: returns the pending commands and reads. */
  collect(): readonly Input[];
  /** Receives the core's output, except the parts that the driver handles itself. */
  onOutput(output: Output): void;
  onApplied(applied: Applied): void;
  /** Called after the state was replaced by the leader's Raft snapshot, or reloaded. */
  onStateReplaced(): void;
  /** Called at the end of each event loop turn, after all of its steps. */
  onTurnEnd(): void;
  onTick(ticks: number): void;
  /** Called on an unrecoverable error. The process exits. */
  onFatal(error: unknown): void;
}

export interface ReceivedRaftSnapshot {
  readonly snapshot: RaftSnapshot;
  /** Its state file, closed and durable. */
  readonly path: string;
}

export class Driver {
  readonly #database: TrackerDatabase;
  readonly #host: DriverHost;
  readonly #raft: Raft;
  /** Null for a tracker whose state is being repaired (standby.ts). It only keeps the log. */
  #file: StateFile | null;
  #inputs: Input[] = [];
  #scheduled = false;
  #stopped = false;
  #ticker: NodeJS.Timeout | undefined;
  #ticksDueMs: number;
  /** The ticks in one period of the timer; 0 before the start. */
  #ticksPerPeriod = 0;
  #idleTicks = 0;
  /** The writes that are not durable yet, in order. There are several only while the disk is full. */
  #writes: Write[] = [];
  #afterDurable: Message[] = [];
  #diskFull = false;
  #appliedMembership: Membership;
  /**
   * Received Raft snapshots by index. A write that waits for disk space refers to its own, even after a newer one has
   * arrived.
   */
  readonly #received = new Map<Index, ReceivedRaftSnapshot>();
  /** The highest index that is committed and durable here. The state may be behind it. */
  #commit: Index;
  /** When to retry a save that failed on a full disk; otherwise null. */
  #saveAgainAtMs: number | null = null;
  /** When this turn stops applying; null until it has begun to. */
  #applyUntilMs: number | null = null;
  #appliedAtMs = 0;
  #chore: (() => void) | null = null;
  /** The bytes of the entries applied since the start. */
  appliedBytes = 0;

  constructor(database: TrackerDatabase, file: StateFile | null, host: DriverHost) {
    this.#database = database;
    this.#file = file;
    this.#host = host;
    const { incarnation: id, boot } = database.identity;
    const config = { ...RAFT_SETTINGS, id, boot, seed: randomInt(2 ** 32) };
    const { term, vote } = database.hardState;
    const applied = file?.state.index ?? database.snapshots.newest().meta.index;
    // Nobody can replace a sole voter's entries. Commit them without an election, which a full disk would prevent.
    const last = database.positionAt(database.log.lastIndex()).meta;
    if (isSoleVoter(last.membership, id)) database.noteCommit(last.index);
    const commit = Math.max(database.commitIndex, applied);
    this.#raft = new Raft(config, { hardState: { term, vote }, commit, applied, isStateless: !file }, database.log);
    this.#commit = applied;
    this.#appliedMembership = database.positionAt(applied).meta.membership;
    this.#ticksDueMs = performance.now() + TICK_MS;
  }

  get state(): State {
    return this.stateFile.state;
  }

  get stateFile(): StateFile {
    assert(this.#file, 'the tracker has a state');
    return this.#file;
  }

  /**
   * The applied index. Without a state, every committed entry counts as applied, so that the core holds no Raft
   * snapshot back.
   */
  get appliedIndex(): Index {
    return this.#file?.state.index ?? this.#commit;
  }

  /** The membership in force at the applied index. */
  get appliedMembership(): Membership {
    return this.#appliedMembership;
  }

  get isDiskFull(): boolean {
    return this.#diskFull;
  }

  status(): Status {
    return this.#raft.status();
  }

  start(): void {
    this.#setPeriod(1);
    if (!this.#database.isBootRecorded) this.#onDiskFull();
    if (isSoleVoter(this.#appliedMembership, this.#raft.status().id)) this.campaign(); // nobody to wait for
    this.wake();
  }

  /** Starts an election, as if the election timeout had passed. */
  campaign(): void {
    this.input({ type: 'campaign' });
  }

  stop(): void {
    this.#stopped = true;
    clearInterval(this.#ticker);
  }

  /** Closes the state file, discarding unsaved changes. Call it after `stop`. */
  closeState(): void {
    this.#file?.close();
  }

  /** Stops, and hands an error that cannot be survived to the host. */
  fail(error: unknown): void {
    this.stop();
    this.#host.onFatal(error);
  }

  /**
   * Makes the state durable, or returns false if the disk is full. The unsaved changes are then rolled back and applied
   * again from the log, and the tracker appends nothing until a save succeeds.
   */
  saveState(): boolean {
    if (this.#stopped) return false; // after a failure, a command may be half applied
    const { index } = this.state;
    const startedAtMs = performance.now();
    this.#saveAgainAtMs = null;
    if (this.stateFile.position?.meta.index === index) return true;
    if (this.stateFile.save(this.#database.positionAt(index))) {
      this.#database.noteStateSaved(index);
      return true;
    }
    const { log } = this.#database;
    for (const _ of applyRows(log, this.state, log.chainAt(this.state.index), index, 'required'));
    this.#saveAgainAtMs = performance.now() + Math.max(SAVE_AGAIN_MS_MIN, 10 * (performance.now() - startedAtMs));
    this.#onDiskFull();
    this.#host.onStateReplaced();
    return false;
  }

  #onDiskFull(): void {
    if (!this.#diskFull) this.input({ type: 'disk', state: 'full' });
    this.#diskFull = true;
  }

  /** Saves and freezes the state file, and returns its image, or null if that is not possible now. */
  freezeState(): StateImage | null {
    return this.stateFile.isFrozen || (!this.#diskFull && this.saveState()) ? this.stateFile.freeze() : null;
  }

  /** Reports whether a Raft snapshot at this index is waiting to be installed. */
  hasSnapshot(index: Index): boolean {
    return this.#received.has(index);
  }

  /** Queues an input for this turn's step. */
  input(input: Input): void {
    this.#inputs.push(input);
    this.wake();
  }

  /**
   * Runs slow work instead of the next turn's step, so that its stall is not added to a large command's. It replaces
   * any work that is still queued.
   */
  timeSliced(chore: () => void): void {
    this.#chore = chore;
    this.wake();
  }

  /** Schedules a step for the host's pending work, after all I/O of this event loop turn. */
  wake(): void {
    this.#idleTicks = 0;
    if (this.#ticksPerPeriod > 1) this.#setPeriod(1);
    this.#schedule();
  }

  /** As `wake`, for a read. A tracker that is alone answers it in that step, and needs no ticks for it afterwards. */
  wakeForRead(): void {
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    setImmediate(this.#run);
  }

  /** Takes a complete, verified Raft snapshot. It is kept until it is installed or declined. */
  offerSnapshot(received: ReceivedRaftSnapshot, message: Message): void {
    this.#received.set(received.snapshot.meta.index, received);
    this.input({ type: 'message', message });
  }

  readonly #run = (): void => {
    this.#scheduled = false;
    if (this.#stopped) return;
    try {
      this.#turn();
    } catch (error) {
      this.fail(error);
    }
  };

  #turn(): void {
    // Slow work gets its own turn, so that the previous turn's replies and messages have been sent.
    const chore = this.#chore ?? (this.#file?.isSaveDue && !this.#diskFull ? () => this.saveState() : null);
    if (chore) {
      this.#chore = null;
      chore();
      return this.wake();
    }

    const collected = this.#host.collect();
    let inputs = this.#inputs;
    this.#inputs = [];
    if (collected.length > 0) inputs = inputs.concat(collected);

    this.#applyUntilMs = null;
    // Writing and applying produce further inputs, which are stepped in the same turn.
    do {
      const commit = this.#commit;
      inputs = inputs.length > 0 ? this.#carryOut(this.#raft.step(inputs)) : [];
      if (this.#stopped) return;
      if (this.#file ? this.#apply() : this.#commit > commit) {
        inputs.push({ type: 'applied', upTo: this.appliedIndex });
      }
    } while (inputs.length > 0);

    if (this.appliedIndex < this.#commit) this.wake();
    if (this.#received.size > 0) this.#discardSnapshots();
    this.#host.onTurnEnd();
  }

  /** Sends and persists one output of the core, and returns the resulting inputs. */
  #carryOut(output: Output): Input[] {
    if (this.#database.isBootRecorded) for (const message of output.sendNow) this.#host.channels.send(message);
    if (output.write) this.#writes.push(output.write);
    if (this.#database.isBootRecorded) for (const message of output.sendAfterDurable) this.#afterDurable.push(message);
    const inputs: Input[] = [];
    if (!this.#diskFull) this.#persist(inputs);
    this.#host.onOutput(output);
    if (output.commit) {
      this.#commit = output.commit.hi - 1;
      this.#database.noteCommit(this.#commit);
    }
    return inputs;
  }

  #persist(inputs: Input[]): void {
    if (this.#writes.length > 0) {
      this.#host.channels.flush();
      const received = (index: Index) => this.#received.get(index)?.snapshot ?? null;
      if (!this.#database.commit({ writes: this.#writes, received })) {
        this.#diskFull = true;
        inputs.push({ type: 'disk', state: 'full' });
        return;
      }
      const last = this.#writes.at(-1)!;
      const newest = this.#writes.findLast((write) => write.snapshot)?.snapshot;
      if (newest) this.#install(this.#received.get(newest.index)!);
      inputs.push({ type: 'persisted', writeId: last.id });
      this.#writes = [];
    }
    if (this.#afterDurable.length === 0) return;
    for (const message of this.#afterDurable) this.#host.channels.send(message);
    this.#afterDurable = [];
    this.#host.channels.flush();
  }

  /** Replaces the state with the received Raft snapshot. */
  #install({ snapshot, path }: ReceivedRaftSnapshot): void {
    const own = join(this.#database.dataDir, STATE_FILE);
    this.closeState();
    replaceStateFile(path, own);
    this.#file = new StateFile(own);
    assert.equal(this.state.index, snapshot.meta.index);
    this.#saveAgainAtMs = null;
    this.#appliedMembership = snapshot.meta.membership;
    this.#commit = Math.max(this.#commit, snapshot.meta.index);
    this.#host.onStateReplaced();
  }

  /**
   * Deletes the received Raft snapshots that the core has installed or declined. It defers one only during an apply.
   */
  #discardSnapshots(): void {
    if (this.appliedIndex < this.#commit || this.#writes.length > 0) return;
    for (const { path } of this.#received.values()) removeStateFile(path);
    this.#received.clear();
  }

  /** Applies committed entries until the deadline, and at least one in each turn. @returns whether it applied any. */
  #apply(): boolean {
    const before = this.state.index;
    if (before >= this.#commit) return false;
    // The time for the turn's write does not count, or a tracker with a slow disk would apply one entry for each write.
    this.#applyUntilMs ??= performance.now() + APPLY_MS_MAX;
    const deadlineMs = this.#applyUntilMs;
    while (this.state.index < this.#commit && this.#appliedAtMs <= deadlineMs) {
      for (const entry of this.#raft.entries(this.state.index + 1, this.#commit + 1, APPLY_BYTES_MAX)) {
        this.#applyEntry(entry);
        this.#appliedAtMs = performance.now();
        if (this.#appliedAtMs > deadlineMs) break;
      }
    }
    return this.state.index > before;
  }

  #applyEntry(entry: Entry): void {
    this.appliedBytes += entry.sizeBytes;
    if (entry.kind === 'command') {
      const attachment = this.#database.log.attachment(entry) ?? undefined;
      detach(entry.data);
      this.#host.onApplied(applyEntry(this.state, entry.index, entry.data, attachment));
    } else {
      if (entry.kind === 'config') this.#appliedMembership = membershipIn(entry);
      advance(this.state, entry.index);
    }
  }

  /**
   * Delivers the ticks due by the monotonic clock. After a pause it delivers only a few, so that queued messages are
   * handled first.
   */
  #tick(): void {
    const nowMs = performance.now();
    let ticks = Math.floor((nowMs - this.#ticksDueMs) / TICK_MS) + 1;
    if (ticks < 1) return;
    this.#ticksDueMs += ticks * TICK_MS;
    ticks = Math.min(ticks, this.#ticksPerPeriod * TICKS_AT_ONCE_MAX);
    this.#idleTicks += ticks;
    for (let i = 0; i < ticks; i++) this.#inputs.push({ type: 'tick' });
    try {
      if (this.#diskFull) this.#retryDisk();
      this.#host.onTick(ticks);
    } catch (error) {
      this.fail(error);
    }
    this.#setPeriod(this.#isIdleAlone() ? IDLE_TICKS_AT_ONCE : 1);
    this.#schedule();
  }

  #isIdleAlone(): boolean {
    const { voters, learners } = this.#appliedMembership;
    if (this.#idleTicks < IDLE_AFTER_TICKS || voters.length + learners.length > 1 || this.#diskFull) return false;
    return this.status().role === 'leader';
  }

  #setPeriod(ticks: number): void {
    if (ticks === this.#ticksPerPeriod || this.#stopped) return;
    this.#ticksPerPeriod = ticks;
    clearInterval(this.#ticker);
    this.#ticker = setInterval(() => this.#tick(), ticks * TICK_MS);
  }

  /** Retries, in order, the writes that failed on a full disk. */
  #retryDisk(): void {
    if (!this.#database.recordBoot()) return;
    if (this.#saveAgainAtMs !== null && (performance.now() < this.#saveAgainAtMs || !this.saveState())) return;
    const inputs: Input[] = [];
    this.#diskFull = false;
    this.#persist(inputs);
    this.#inputs.push(...inputs);
    if (!this.#diskFull) this.#inputs.push({ type: 'disk', state: 'ok' });
  }
}

function isSoleVoter({ voters }: Membership, id: NodeId): boolean {
  return voters.length === 1 && voters[0] === id;
}

function membershipIn(entry: Entry): Membership {
  const membership = decodeMembership(entry.data);
  assert(membership, `config entry ${entry.index} cannot be read`);
  return membership;
}
