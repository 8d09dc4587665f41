// The tracker's log, read through its private socket (codec/archive/log-api.ts). It reconnects at the next call.
import { LOG_CONNECTION, LOG_SOCKET_NAME, logApi } from '../../archive/log-api.ts';
import type { ArchiveEnd, LogHead, LogSource } from '../../archive/ports.ts';
import type { EncodedSegment } from '../../archive/segment.ts';
import { MtError } from '../../errors.ts';
import { type Params, type Result, RpcConnection } from '../../wire/rpc.ts';
import { connectPrivately } from './private-socket.ts';

type LogApi = typeof logApi;

export class LogClient implements LogSource {
  readonly #directory: string;
  #connection: Promise<RpcConnection<LogApi>> | null = null;

  /** @param directory the server's own. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  head(signal: AbortSignal): Promise<LogHead> {
    return this.#call('head', {}, signal);
  }

  changed(known: LogHead, signal: AbortSignal): Promise<LogHead> {
    return this.#call('changed', known, signal);
  }

  async read(after: number, through: number, signal: AbortSignal): Promise<EncodedSegment | null> {
    return (await this.#call('read', { after, through }, signal)).segment;
  }

  async listed(end: ArchiveEnd | null, signal: AbortSignal): Promise<boolean> {
    return (await this.#call('listed', { end }, signal)).is_ahead;
  }

  async #call<M extends keyof LogApi>(
    method: M,
    params: Params<LogApi, M>,
    signal: AbortSignal,
  ): Promise<Result<LogApi, M>> {
    this.#connection ??= this.#connect();
    return (await this.#connection).call(method, params, { timeoutMs: 0, signal });
  }

  async #connect(): Promise<RpcConnection<LogApi>> {
    try {
      const socket = await connectPrivately(this.#directory, LOG_SOCKET_NAME);
      // Nothing closes a client, so it must not keep its process alive.
      const connection = new RpcConnection(socket.unref(), { ...LOG_CONNECTION, calls: logApi });
      await connection.ready;
      void connection.closed.then(() => {
        this.#connection = null;
      });
      return connection;
    } catch {
      this.#connection = null;
      throw new MtError('CLOSED', 'The tracker does not run');
    }
  }
}
