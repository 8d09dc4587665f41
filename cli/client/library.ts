// The entry point of `mini-torrent/client`, which the build bundles with its dependencies. Its published types are in
// cli/reference/declarations.ts.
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

interface Client {
  call(method: PublicMethod, params?: object, options?: CallOptions): Promise<unknown>;
  close(): void;
}

/** Returns a client that connects at its first call, and again after the daemon restarts. It never repeats a call. */
export function connect({ socket }: { readonly socket?: string } = {}): Client {
  const daemon = new DaemonClient(socketPath(socket, process.env), CONNECT_MS);
  return {
    call: (method, params = {}, options = {}) => call(daemon, method, params, options),
    close: () => daemon.close(),
  };
}

async function call(
  daemon: DaemonClient,
  method: PublicMethod,
  params: object,
  options: CallOptions,
): Promise<unknown> {
  if (!Object.hasOwn(publicApi, method)) throw new MtError('INVALID_ARGUMENT', `There is no public method "${method}"`);

  // An exception in the caller's listener ends only its own call. Inside the connection, it would end all of them.
  const listenerFailed = new AbortController();
  const onEvent = (event: unknown): void => {
    try {
      options.onEvent?.(event);
    } catch (error) {
      listenerFailed.abort(error);
    }
  };
  const signal = options.signal ? AbortSignal.any([options.signal, listenerFailed.signal]) : listenerFailed.signal;

  // Each method keeps its own default timeout, which for `wait_for_folder` is none.
  const request = { timeout_ms: undefined, ...params };
  return await daemon
    .rpc(method, request, { signal, onEvent, unbounded: true })
    .finally(() => listenerFailed.signal.throwIfAborted());
}
