// The control server: serves codec/control/control-api.ts to `mt` on a private socket (listen.ts), with the handlers in
// this directory. It never listens on TCP.

import { createServer, type Server, type Socket } from 'node:net';
import type { Logger } from 'pino';
import type { BucketApi } from '../../codec/control/bucket.ts';
import { type ControlApi, controlApi, controlHelloSchema } from '../../codec/control/control-api.ts';
import { MtError } from '../../codec/errors.ts';
import { CONTROL_PAYLOAD_BYTES_MAX } from '../../codec/limits.ts';
import { orNull } from '../../codec/or-null.ts';
import { IS_SUPERVISED } from '../../codec/service/supervised.ts';
import { type Pipe, pipeProofOf, removePipeFile } from '../../codec/system/network/pipes.ts';
import { CONTROL_VERSIONS } from '../../codec/wire/hello.ts';
import { type Handlers, RpcConnection } from '../../codec/wire/rpc.ts';
import { isDiskFull, stateError } from '../base/system/disk-error.ts';
import { accountHandlers } from './accounts/accounts.ts';
import { computerHandlers } from './accounts/computers.ts';
import { followingHandlers } from './accounts/following.ts';
import { groupHandlers } from './accounts/groups.ts';
import { invitationHandlers } from './accounts/invitations.ts';
import { leavingHandlers } from './accounts/leaving.ts';
import { operatorHandlers } from './accounts/operator.ts';
import { secondFactorHandlers } from './accounts/second-factor.ts';
import { commandHandlers } from './base/commands.ts';
import type { ControlContext, ControlHandlers } from './base/context.ts';
import { diskPathFieldsOf, requireFieldsOutsideDrives } from './base/outside-drives.ts';
import { browseHandlers } from './files/browse.ts';
import { changesHandlers } from './files/changes.ts';
import { directoryHandlers } from './files/directories.ts';
import { driveHandlers } from './files/drive.ts';
import { fileHandlers } from './files/files.ts';
import { lockHandlers } from './files/locks.ts';
import { purgeHandlers } from './files/purge.ts';
import { versionPurgeHandlers } from './files/purge-versions.ts';
import { type ReadMethod, readHandlers } from './files/reads.ts';
import { rewindHandlers } from './files/rewind.ts';
import { shareHandlers } from './files/shares.ts';
import { transferHandlers } from './files/transfers.ts';
import { treeHandlers } from './files/tree.ts';
import { driveSavesHandlers } from './folders/drive-saves.ts';
import { folderHandlers } from './folders/folders.ts';
import { guardHandlers } from './folders/guard.ts';
import { ignoreHandlers } from './folders/ignore.ts';
import { keepHandlers } from './folders/keeps.ts';
import { previewHandlers } from './folders/previews.ts';
import { returnHandlers } from './folders/returns.ts';
import { spaceHandlers } from './folders/space.ts';
import { topFolderHandlers } from './folders/top-folder.ts';
import { watchHandlers } from './folders/watches.ts';
import { linkHandlers } from './links/links.ts';
import { isLoggedOut, outliveLogout } from './socket/after-logout.ts';
import { listenPrivately } from './socket/listen.ts';
import { proxyHandlers } from './status/proxy.ts';
import { statusHandlers } from './status/status.ts';

/** The maximum number of concurrent clients. A user's scripts stay far below this. */
const CONNECTIONS_MAX = 1_000;

const WITHOUT_BUCKET: Handlers<BucketApi> = {
  bucket_status: refuseBucketMethod,
  bucket_take: refuseBucketMethod,
  bucket_check: refuseBucketMethod,
  bucket_forget: refuseBucketMethod,
};

type Connection = RpcConnection<Record<never, never>, ControlApi, typeof controlHelloSchema>;

export class ControlServer {
  readonly #context: ControlContext;
  readonly #handlers: Omit<Handlers<ControlApi>, 'stop_daemon' | 'prove_socket' | ReadMethod>;
  readonly #server = this.#createServer();
  /** Serves the fallback socket in the data directory (after-logout.ts). */
  readonly #secondServer = this.#createServer();
  #stopChecks = (): void => {};
  readonly #connections = new Set<Connection>();
  readonly #log: Logger;
  readonly #onStopRequested: () => void;
  /** The named pipe behind the socket on Windows. */
  #pipe: Pipe | null = null;
  #isEnding = false;

  /** @param onStopRequested shuts the process down. */
  constructor(context: ControlContext, log: Logger, onStopRequested: () => void) {
    this.#onStopRequested = onStopRequested;
    this.#context = context;
    this.#log = log;
    const downloads = { ...treeHandlers(context), ...transferHandlers(context) };
    this.#handlers = guarded(context, {
      ...accountHandlers(context),
      ...secondFactorHandlers(context),
      ...operatorHandlers(context),
      ...commandHandlers(context),
      ...computerHandlers(context),
      ...leavingHandlers(context),
      ...groupHandlers(context),
      ...followingHandlers(context),
      ...invitationHandlers(context),
      ...fileHandlers(context),
      ...browseHandlers(context),
      ...changesHandlers(context),
      ...driveHandlers(context),
      ...driveSavesHandlers(context),
      ...downloads,
      ...directoryHandlers(downloads),
      ...rewindHandlers(context),
      ...folderHandlers(context),
      ...topFolderHandlers(context),
      ...spaceHandlers(context),
      ...lockHandlers(context),
      ...linkHandlers(context),
      ...guardHandlers(context),
      ...ignoreHandlers(context),
      ...previewHandlers(context),
      ...purgeHandlers(context),
      ...versionPurgeHandlers(context),
      ...(context.bucket ?? WITHOUT_BUCKET),
      ...shareHandlers(context),
      ...proxyHandlers(context),
      ...watchHandlers(context),
      ...returnHandlers(context),
      ...keepHandlers(context),
      ...statusHandlers(context),
    });
  }

  /**
   * Binds the control socket.
   * @throws MtError ADDRESS_IN_USE if another daemon listens there, PERMISSION if the directory is open to others.
   */
  async listen(): Promise<void> {
    const { socket, dataDir } = this.#context.about;
    this.#pipe = await listenPrivately(this.#server, socket, this.#log).catch((error: unknown) => {
      // `mt server` restarts its daemon also while nobody is logged in.
      if (IS_SUPERVISED && isLoggedOut(socket, process.env)) return null;
      throw error;
    });
    const sockets = { main: this.#server, second: this.#secondServer, socket, dataDir };
    this.#stopChecks = await outliveLogout(sockets, process.env, this.#log);
  }

  /**
   * Stops listening and closes the connections. The client that requested the shutdown stays connected, so that its
   * socket closes only when the process exits.
   */
  async close(): Promise<void> {
    this.#stopChecks();
    // A file that stays means a crash. It goes first, because the server's `close` waits for that client.
    if (this.#pipe) orNull(() => removePipeFile(this.#context.about.socket));
    this.#secondServer.close();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const connection of this.#connections) connection.close();
    for (const { duplex } of this.#connections) duplex.destroy();
    if (!this.#isEnding) await closed;
  }

  #createServer(): Server {
    const server = createServer((socket) => this.#serve(socket));
    server.maxConnections = CONNECTIONS_MAX;
    return server;
  }

  /** Returns the handlers that concern the process itself. */
  #processHandlers(end: () => void): ControlHandlers<'stop_daemon' | 'prove_socket'> {
    return {
      stop_daemon: () => {
        this.#isEnding = true;
        end();
        this.#onStopRequested();
        return new Promise(() => {});
      },
      prove_socket: ({ challenge }) => {
        if (this.#pipe) return { proof: pipeProofOf(this.#pipe, challenge) };
        throw new MtError('INVALID_ARGUMENT', 'This socket has no key: only its user can make one there');
      },
    };
  }

  #serve(socket: Socket): void {
    // The details of an unexpected error go to the log. The user only gets INTERNAL.
    socket.on('handlerError', (error: unknown) => this.#log.error({ err: error }, 'a command failed unexpectedly'));
    const connection: Connection = new RpcConnection(socket, {
      calls: {},
      serves: controlApi,
      handlers: {
        ...this.#handlers,
        ...readHandlers(this.#context, socket),
        ...this.#processHandlers(() => this.#connections.delete(connection)),
      },
      hello: { program: 'mt-peerd', version: this.#context.about.version },
      helloSchema: controlHelloSchema,
      versions: CONTROL_VERSIONS,
      strictParams: true,
      keepAlive: false,
      valueBytesMax: CONTROL_PAYLOAD_BYTES_MAX,
    });
    this.#connections.add(connection);
    void connection.closed.then(() => this.#connections.delete(connection));
  }
}

/**
 * Wraps handlers so that none gets a path in a drive, and so that a full disk under the daemon's own state is DISK_FULL
 * rather than INTERNAL, since the user can fix it.
 */
function guarded<H extends object>({ folders }: ControlContext, handlers: H): H {
  const each = Object.entries(handlers) as [string, (params: never, call: never) => unknown][];
  const wrapped = each.map(([name, handler]) => {
    const pathFields = diskPathFieldsOf(name);
    const guardedHandler = async (params: never, call: never): Promise<unknown> => {
      requireFieldsOutsideDrives(params, pathFields);
      try {
        return await folders.explainingClosing(() => handler(params, call));
      } catch (error) {
        throw isDiskFull(error) ? stateError("The daemon's own state cannot be written", error) : error;
      }
    };
    return [name, guardedHandler];
  });
  return Object.fromEntries(wrapped) as H;
}

function refuseBucketMethod(): never {
  throw new MtError('INVALID_ARGUMENT', 'This daemon is not a store in a bucket', 'See: mt server status');
}
