// The entry point of `mini-torrent/client`, which the build bundles with its dependencies. Its published types are in
// cli/reference/declarations.ts.
import { controlApi } from '../../codec/control/control-api.ts';
import { type PublicMethod, publicApi } from '../../codec/control/public-api.ts';
import { MtError } from '../../codec/errors.ts';
import { DaemonClient } from './daemon-client.ts';
import { socketPath } from './socket-path.ts';

export { MtError };

/** How long the daemon may take to accept a connection. */
const CONNECT_MS = 10_000;

interface CallOptions {
  readonly signal?: AbortSignal;
  readonly onEvent?: (event: unknown) => void;
}

interface PendingCall {
  readonly method: PublicMethod;
  /** Ends the call, which then rejects with the abort's reason. */
  readonly stop: AbortController;
  isSent: boolean;
}

interface Client {
  call(method: PublicMethod, params?: object, options?: CallOptions): Promise<unknown>;
  close(): void;
}

/** Returns a client that connects at its first call, and again after the daemon restarts. It never repeats a call. */
export function connect({ socket }: { readonly socket?: string } = {}): Client {
  const daemon = new DaemonClient(socketPath(socket, process.env), CONNECT_MS);
  const pending = new Set<PendingCall>();
  // A follower may be between two calls at `close`, and its next wait would keep the process alive for ever. Every
  // other call connects again.
  let isFollower = false;
  let isFollowerClosed = false;

  return {
    async call(method, params = {}, options = {}) {
      const waitsForChanges = method === 'changes' && (params as { wait?: unknown } | null)?.wait === true;
      if (waitsForChanges && isFollowerClosed) throw closedError();
      isFollower ||= waitsForChanges;

      const started: PendingCall = { method, stop: new AbortController(), isSent: false };
      pending.add(started);
      return await call(daemon, started, params, options).finally(() => {
        pending.delete(started);
        if (isFollowerClosed && pending.size === 0) daemon.close();
      });
    },
    close() {
      isFollowerClosed = isFollower;
      for (const unanswered of pending) unanswered.stop.abort(errorAtClose(unanswered));
      daemon.close();
    },
  };
}

async function call(
  daemon: DaemonClient,
  pending: PendingCall,
  params: object,
  options: CallOptions,
): Promise<unknown> {
  const { method, stop } = pending;
  if (!Object.hasOwn(publicApi, method)) throw new MtError('INVALID_ARGUMENT', `There is no public method "${method}"`);

  // An exception in the caller's listener ends only its own call. Inside the connection, it would end all of them.
  const onEvent = (event: unknown): void => {
    try {
      options.onEvent?.(event);
    } catch (error) {
      stop.abort(error);
    }
  };
  const signal = options.signal ? AbortSignal.any([options.signal, stop.signal]) : stop.signal;

  // Each method keeps its own default timeout, which for `wait_for_folder` is none.
  const request = { timeout_ms: undefined, ...params };
  const onSent = (): void => {
    pending.isSent = true;
  };
  return await daemon
    .rpc(method, request, { signal, onEvent, onSent, unbounded: true })
    .finally(() => stop.signal.throwIfAborted());
}

/** Returns the error of a call that `close` ends. A change that was sent cannot be cancelled any more. */
function errorAtClose({ method, isSent }: PendingCall): MtError {
  if (!isSent || 'isRead' in controlApi[method]) return closedError();
  return new MtError(
    'OUTCOME_UNKNOWN',
    `The client was closed before the daemon answered, so ${method} may or may not have taken effect`,
    'Check whether it did before you repeat it.',
  );
}

function closedError(): MtError {
  return new MtError('INTERRUPTED', 'The call was cancelled, because the client was closed');
}
