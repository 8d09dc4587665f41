/**
 * Collects one step's results, and separates messages that may be sent at once from those that wait for a durable
 * write.
 */
import type { InstallSnapshot, Message } from './messages.ts';
import type { Accepted, Output, ReadResult, Ref, Refusal, RefusalReason } from './types.ts';

/** Collects the messages and outcomes that one step of the Raft core produces. */
export class StepResults {
  sendNow: Message[] = [];
  sendAfterDurable: Message[] = [];
  snapshotsToSend: InstallSnapshot[] = [];
  reads: ReadResult[] = [];
  accepted: Accepted[] = [];
  refused: Refusal[] = [];
  unknown: Ref[] = [];
  transfer: Output['transfer'] = null;
  /** Why leadership was lost during this step. */
  reason: string | null = null;

  refuse(ref: Ref, reason: RefusalReason): void {
    this.refused.push({ ref, reason });
  }

  refuseRead(ref: Ref, reason: RefusalReason): void {
    this.reads.push({ ref, index: null, reason });
  }
}
