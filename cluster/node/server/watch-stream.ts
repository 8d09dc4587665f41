// The common part of all watch streams: a call that lasts until the stream, its caller, the connection or the guard
// (stream-guard.ts) ends it.
import { MtError } from '../../../codec/errors.ts';
import type { CallContext } from '../../../codec/wire/rpc.ts';
import type { Caller, ServerContext } from './context.ts';

/** Ends a stream: normally with null, otherwise with the error for its caller. */
export type EndStream = (error: MtError | null) => void;

export interface OpenStream {
  /** Sends the pending event: once at the start, and after each change. */
  deliver(): void;
  /** Unregisters the stream from the hub. */
  readonly stop: () => void;
}

/** Returns the error for a slow reader, which then reconnects and gets a reset. */
export function tooSlow(): MtError {
  return new MtError('OVERLOADED', 'Events arrive faster than they are read', 'Watch again.');
}

/**
 * Opens a stream after a read barrier, and delivers its first event.
 * @param slots the budget that the stream counts against.
 * @returns when it ends normally.
 * @throws MtError the error that ended or aborted it; OVERLOADED if the caller's address has too many streams.
 */
export async function runStream<E>(
  { engine, budgets, streamGuard }: ServerContext,
  { remote }: Caller,
  call: CallContext<E>,
  open: (end: EndStream) => OpenStream,
  slots = budgets.streams,
): Promise<Record<string, never>> {
  const leave = slots.take(remote);
  try {
    await engine.readBarrier(call.timeoutMs);
    if (call.signal.aborted) throw call.signal.reason; // its caller needs no more events
    return await new Promise((resolve, reject) => {
      const end: EndStream = (error) => {
        stream.stop();
        unguard();
        call.signal.removeEventListener('abort', onAbort);
        if (error) reject(error);
        else resolve({});
      };
      const onAbort = () => end(call.signal.reason as MtError);
      const stream = open(end);
      const unguard = streamGuard.add(end);
      call.signal.addEventListener('abort', onAbort, { once: true });
      stream.deliver();
    });
  } finally {
    leave();
  }
}
