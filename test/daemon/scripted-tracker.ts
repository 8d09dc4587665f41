// A tracker that speaks the real protocol over real TLS and fails as a test tells it to: what no real tracker does on
// demand.
import { createPrivateKey } from 'node:crypto';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { makeClusterKeyPem, makeTrackerIdentity } from '../../codec/auth/identity.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { Address } from '../../codec/ids.ts';
import { daemonHelloSchema, type RequestId, type TrackerApi, trackerApi } from '../../codec/tracker/tracker-rpc.ts';
import { type Handlers, type Params, RpcConnection } from '../../codec/wire/rpc.ts';

type Connection = RpcConnection<Record<never, never>, TrackerApi, typeof daemonHelloSchema>;

export const CLUSTER_KEY = makeClusterKeyPem();

export class ScriptedTracker {
  readonly #server: Server;
  readonly #number: number;
  readonly #handlers: Handlers<TrackerApi>;
  /** Includes those in a TLS handshake, which would outlive `stop` and keep it waiting. */
  readonly #sockets = new Set<Socket>();
  readonly connections = new Set<Connection>();
  clusterId: string | null = '1'.repeat(32);
  dialCount = 0;
  /** Request ids of commands in the order in which they came. */
  readonly requests: RequestId[] = [];

  private constructor(server: Server, number: number, handlers: Partial<Handlers<TrackerApi>>) {
    this.#server = server;
    this.#number = number;
    this.#handlers = withDefaults(handlers, this.requests);
    server.on('connection', (socket: Socket) => {
      this.dialCount++;
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.on('secureConnection', (socket: TLSSocket) => this.#serve(socket));
    server.on('tlsClientError', () => {});
  }

  static async start(
    number: number,
    handlers: Partial<Handlers<TrackerApi>> = {},
    clusterKeyPem = CLUSTER_KEY,
    port = 0,
  ): Promise<ScriptedTracker> {
    const identity = await makeTrackerIdentity(createPrivateKey(clusterKeyPem), number);
    const server = createServer({
      key: identity.keyPem,
      cert: identity.certPem,
      minVersion: 'TLSv1.3',
      requestCert: true,
      rejectUnauthorized: false,
    });
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    return new ScriptedTracker(server, number, handlers);
  }

  get address(): Address {
    return { host: '127.0.0.1', port: (this.#server.address() as AddressInfo).port };
  }

  /** As kill -9 looks from outside. */
  dropAll(): void {
    for (const { duplex } of this.connections) duplex.destroy();
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.dropAll();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #serve(socket: TLSSocket): void {
    const connection: Connection = new RpcConnection(socket, {
      calls: {},
      serves: trackerApi,
      handlers: this.#handlers,
      hello: { role: 'tracker', number: this.#number, incarnation: '0'.repeat(32), cluster_id: this.clusterId },
      helloSchema: daemonHelloSchema,
    });
    this.connections.add(connection);
    void connection.closed.then(() => this.connections.delete(connection));
  }
}

let clients = 0;

/** Every method answers; commands are noted. */
function withDefaults(handlers: Partial<Handlers<TrackerApi>>, requests: RequestId[]): Handlers<TrackerApi> {
  const all: Record<string, unknown> = {
    register_client: () => ({ client_id: (++clients).toString(16).padStart(32, '0') }),
    tracker_status: () => ({ trackers: [], leader: null }),
    repeat_heartbeat: () => ({ now: null }),
    report_copies: (report: Report, context: unknown) => reportSingly(handlers, report, context),
    ...handlers,
  };
  return Object.fromEntries(
    Object.keys(trackerApi).map((method) => {
      const handler = (all[method] ?? (() => unscripted(method))) as (params: object, context: unknown) => unknown;
      return [
        method,
        (params: { request?: RequestId }, context: unknown) => {
          if (params.request) requests.push(params.request);
          return handler(params, context);
        },
      ];
    }),
  ) as unknown as Handlers<TrackerApi>;
}

type Report = Params<TrackerApi, 'report_copies'>;

/** Passes each copy of a report to the script's `record_share` or `drop_copy`, so that it may count them by file. */
async function reportSingly(handlers: Partial<Handlers<TrackerApi>>, report: Report, context: unknown) {
  const { hold, release, away: _away, ...common } = report;
  const pass = async (method: 'record_share' | 'drop_copy', copy: object) =>
    (handlers[method] ?? (() => unscripted(method)))({ ...common, ...copy } as never, context as never);
  const result = { unknown: [] as number[], removed: [], over_limit: [] as number[] };
  for (const [index, copy] of hold.entries()) {
    await pass('record_share', copy).catch((error: unknown) => {
      if (isMtError(error, 'NO_SUCH_FILE', 'FILE_EXISTS')) result.unknown.push(index);
      else if (isMtError(error, 'FORBIDDEN')) result.over_limit.push(index);
      else if (!isMtError(error, 'ALREADY_SHARED')) throw error;
    });
  }
  for (const copy of release) await pass('drop_copy', copy);
  return result;
}

function unscripted(method: string): never {
  throw new MtError('INTERNAL', `the script has no ${method}`);
}
