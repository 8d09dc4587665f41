// One connection to the daemon over its Unix socket, with its errors translated for the user. It never retries: a
// mutating call without a response fails with OUTCOME_UNKNOWN.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Duplex } from 'node:stream';
import * as v from 'valibot';
import { hasCause, withCause } from '../../codec/causes/causes.ts';
import type {
  ControlApi,
  ControlEvent,
  ControlMethod,
  ControlParams,
  ControlResult,
} from '../../codec/control/control-api.ts';
import { controlApi, controlHelloSchema } from '../../codec/control/control-api.ts';
import { type Advice, isMtError, MtError, withCommand } from '../../codec/errors.ts';
import { CONTROL_PAYLOAD_BYTES_MAX } from '../../codec/limits.ts';
import { defaultPeerDir, ownServerDir, runtimeSocket, startRecordsDir } from '../../codec/system/base/default-paths.ts';
import { silentMountPoints } from '../../codec/system/files/silent-mounts.ts';
import { type Pipe, pipeProofOf } from '../../codec/system/network/pipes.ts';
import { inUseElsewhereError } from '../../codec/system/process/directory-claim.ts';
import { ANY_VERSION, CURRENT_VERSION } from '../../codec/wire/hello.ts';
import { RpcConnection } from '../../codec/wire/rpc.ts';
import { connectToOwnDaemon } from './own-socket.ts';
import { VERSION } from './version.ts';

export type { ControlEvent, ControlMethod, ControlParams, ControlResult };

export interface WaitOptions {
  signal: AbortSignal;
  /** How long the daemon may wait for a quorum, in ms. */
  timeoutMs: number;
}

export interface ControlCallOptions<M extends ControlMethod> extends WaitOptions {
  /** `timeoutMs` is only the default. The daemon then applies its own, which each page of a listing renews. */
  isDefaultTimeout?: boolean;
  /** Disables the client's deadline, for long work such as hashing and transfers. */
  unbounded?: boolean;
  onEvent?: (item: ControlEvent<M>) => void;
}

/** The extra time in which the daemon may report its own timeout. Only a hung daemon is slower. */
const RESPONSE_GRACE_MS = 3_000;
/** The listings that grow with a group's files. Under the default timeout, only the daemon can tell that one stalls. */
const LONG_LISTINGS: ReadonlySet<ControlMethod> = new Set(['list_files', 'history']);

/** The control API as far as every release has it: `status` has only the daemon's process, version and key. */
const anyReleaseApi = {
  ...controlApi,
  status: { ...controlApi.status, result: v.pick(controlApi.status.result, ['pid', 'version', 'fingerprint']) },
} as unknown as ControlApi;

/** One RPC connection to the daemon's control socket. It neither retries nor reconnects. */
export class ControlClient {
  readonly #socketPath: string;
  readonly #connection: RpcConnection<ControlApi>;
  #daemonVersion: string | null = null;

  private constructor(socketPath: string, connection: RpcConnection<ControlApi>) {
    this.#socketPath = socketPath;
    this.#connection = connection;
  }

  /**
   * Connects to the daemon and completes the handshake.
   * @param options `isAnyRelease` also accepts an older daemon, only to stop it (daemon-process.ts).
   * @throws MtError DAEMON_UNREACHABLE, DAEMON_VERSION, TIMEOUT, or INTERRUPTED when `signal` aborts.
   */
  static async open(
    socketPath: string,
    options: WaitOptions & { isAnyRelease?: boolean },
    connect: (path: string) => { socket: Duplex; pipe: Pipe | null } = connectToOwnDaemon,
  ): Promise<ControlClient> {
    let own: ReturnType<typeof connect>;
    try {
      own = connect(socketPath);
    } catch (error) {
      throw unreachable(socketPath, error as NodeJS.ErrnoException);
    }

    const failed = new Promise<never>((_, reject) => {
      own.socket.once('error', (error: NodeJS.ErrnoException) => reject(unreachable(socketPath, error)));
    });
    const connection = new RpcConnection(own.socket, {
      calls: options.isAnyRelease ? anyReleaseApi : controlApi,
      versions: options.isAnyRelease ? ANY_VERSION : CURRENT_VERSION,
      otherName: 'The daemon',
      hello: { program: 'mt', version: VERSION },
      helloSchema: controlHelloSchema,
      keepAlive: false,
      valueBytesMax: CONTROL_PAYLOAD_BYTES_MAX,
    });
    const client = new ControlClient(socketPath, connection as RpcConnection<ControlApi>);

    try {
      const greeted = Promise.race([connection.ready, failed]);
      const hello = await withDeadline(greeted, options.signal, options.timeoutMs + RESPONSE_GRACE_MS);
      client.#daemonVersion = hello.version;
      if (own.pipe) await client.#authenticatePipe(own.pipe, options);
      return client;
    } catch (error) {
      client.close();
      throw (error instanceof LocalDeadline && (await blockedByDisk(socketPath))) || helloError(socketPath, error);
    }
  }

  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  /**
   * Calls one control method.
   * @throws MtError the daemon's error; OUTCOME_UNKNOWN, TIMEOUT or DAEMON_UNREACHABLE without a response; INTERRUPTED.
   */
  async call<M extends ControlMethod>(
    method: M,
    params: ControlParams<M>,
    options: ControlCallOptions<M>,
  ): Promise<ControlResult<M>> {
    const { timeoutMs, isDefaultTimeout, unbounded, onEvent } = options;
    const request = isDefaultTimeout ? params : ({ timeout_ms: timeoutMs, ...params } as ControlParams<M>);
    const abort = new AbortController();
    const response = this.#connection.call(method, request, { signal: abort.signal, onEvent });
    try {
      const deadlineMs = unbounded ? 0 : timeoutMs + RESPONSE_GRACE_MS;
      const isRenewable = isDefaultTimeout && LONG_LISTINGS.has(method);
      if (isRenewable) return await this.#whileResponsive(response, options.signal, deadlineMs);
      return await withDeadline(response, options.signal, deadlineMs);
    } catch (error) {
      abort.abort();
      response.catch(() => {});
      throw this.#callError(method, error);
    }
  }

  /**
   * Stops the daemon, and waits until its process has exited.
   * @throws MtError TIMEOUT, INTERRUPTED; PROTOCOL: release 0.1.0 lacks the method.
   */
  async stopDaemon({ signal, timeoutMs }: WaitOptions): Promise<void> {
    try {
      await withDeadline(this.#connection.call('stop_daemon', {}), signal, timeoutMs);
    } catch (error) {
      if (isMtError(error, 'CLOSED')) return;
      throw error instanceof LocalDeadline ? new MtError('TIMEOUT', 'The daemon has not stopped yet') : error;
    }
  }

  /** Waits until the connection closes. @throws MtError INTERRUPTED */
  async untilClosed(signal: AbortSignal): Promise<void> {
    await withDeadline(this.#connection.closed, signal, 0);
  }

  /** Like `withDeadline`, but renews the deadline as long as the daemon answers another call. */
  async #whileResponsive<T>(work: Promise<T>, signal: AbortSignal, deadlineMs: number): Promise<T> {
    for (;;) {
      try {
        return await withDeadline(work, signal, deadlineMs);
      } catch (error) {
        if (!(error instanceof LocalDeadline)) throw error;
      }
      await withDeadline(Promise.race([work, this.#connection.call('whoami', {})]), signal, deadlineMs);
    }
  }

  async #authenticatePipe(pipe: Pipe, options: WaitOptions): Promise<void> {
    const challenge = randomBytes(16).toString('hex');
    const { proof } = await this.call('prove_socket', { challenge }, options);
    if (proof !== pipeProofOf(pipe, challenge)) {
      throw unreachable(this.#socketPath, Object.assign(new Error('not ours'), { code: 'EACCES' }));
    }
  }

  close(): void {
    this.#connection.close();
    this.#connection.duplex.destroy();
  }

  #callError(method: ControlMethod, error: unknown): unknown {
    if (error instanceof LocalDeadline || isMtError(error, 'CLOSED')) {
      const late = error instanceof LocalDeadline;
      const what = late ? 'The daemon did not answer in time' : 'The daemon stopped before it answered';
      if (!('isRead' in controlApi[method])) {
        return new MtError(
          'OUTCOME_UNKNOWN',
          `${what}, so ${method} may or may not have taken effect`,
          withCommand('Check whether it did, for example with ', 'mt status', ', before you run it again.'),
        );
      }
      if (late)
        return new MtError(
          'TIMEOUT',
          withCause(what, 'no_answer'),
          withCommand('Try again, or wait longer with ', '--timeout SECONDS', '.'),
        );
      return new MtError('DAEMON_UNREACHABLE', `${what} (at ${this.#socketPath})`, HOW_TO_START);
    }

    // A method or a field that the other side does not know: two builds of one protocol version.
    if (isMtError(error, 'PROTOCOL') && this.#daemonVersion !== VERSION) {
      return versionError(
        `mt has version ${VERSION} and the daemon has ${this.#daemonVersion}, and they do not understand each other (${error.message})`,
      );
    }
    // Builds between two releases have the same version number.
    if (isMtError(error, 'PROTOCOL') && hasCause(error.reason, 'unknown_method')) {
      return versionError('The running daemon is older than mt and lacks this command');
    }
    return error;
  }
}

const HOW_TO_START = withCommand('Start it with: ', 'mt daemon start');
const HOW_TO_START_SERVER = withCommand(
  'Start it with: ',
  'mt server start',
  ', or the daemon alone with: mt daemon start',
);
const HOW_TO_BEGIN = withCommand(
  'Begin with ',
  'mt join <code>',
  ' if somebody has invited you. To start a new team: mt server start. If you have a tracker file: mt daemon start <file>',
);

function unreachable(socketPath: string, error: NodeJS.ErrnoException): MtError {
  if (error.code === 'EACCES' || error.code === 'EPERM') {
    const message = `The daemon at ${socketPath} belongs to another user`;
    return new MtError('DAEMON_UNREACHABLE', message, withCommand('Start your own with: ', 'mt daemon start'));
  }
  const isAbsent = ['ENOENT', 'ENOTDIR', 'ECONNREFUSED'].includes(error.code ?? '');
  const elsewhere = isAbsent && daemonElsewhereError(socketPath);
  if (elsewhere) return new MtError('DAEMON_UNREACHABLE', elsewhere.reason, elsewhere.advice);
  const why = isAbsent ? 'no daemon answers' : `${error.code ?? error.message}`;
  return new MtError(
    'DAEMON_UNREACHABLE',
    withCause(`mini-torrent is not running (${why} at ${socketPath})`, 'not_running'),
    isAbsent ? howToStart() : HOW_TO_START,
  );
}

/** Returns the error for a socket whose daemon runs on another computer with the same home directory, or null. */
export function daemonElsewhereError(socketPath: string): MtError | null {
  // Any other socket is usually in its daemon's data directory.
  const isDefault = socketPath === runtimeSocket(process.env);
  return inUseElsewhereError(isDefault ? defaultPeerDir(process.env) : dirname(socketPath));
}

function howToStart(): Advice {
  if (existsSync(ownServerDir(process.env))) return HOW_TO_START_SERVER;
  // Before a daemon's first start, `mt daemon start` does not know the trackers.
  return [startRecordsDir(process.env), defaultPeerDir(process.env)].some(existsSync) ? HOW_TO_START : HOW_TO_BEGIN;
}

function helloError(socketPath: string, error: unknown): unknown {
  if (isMtError(error, 'PROTOCOL_VERSION')) {
    if (hasCause(error.reason, 'needs_upgrade')) return versionError(error.message);
    const advice = withCommand('Restart it to finish the upgrade: ', 'mt daemon stop', ', then mt daemon start.');
    return new MtError('DAEMON_VERSION', error.message, advice);
  }
  if (isMtError(error, 'PROTOCOL'))
    return versionError(`Another program answers at ${socketPath}, or a very different version of the daemon`);
  if (error instanceof LocalDeadline || isMtError(error, 'CLOSED', 'TIMEOUT')) {
    return new MtError(
      'DAEMON_UNREACHABLE',
      `The daemon at ${socketPath} does not answer`,
      withCommand('It may be frozen or overloaded. Restart it: ', 'mt daemon stop', ', then mt daemon start.'),
    );
  }
  return error;
}

/** Explains a daemon's silence by a network mount that is silent too. @returns null if every mount answers. */
async function blockedByDisk(socketPath: string): Promise<MtError | null> {
  const paths = await silentMountPoints();
  if (paths.length === 0) return null;
  return new MtError(
    'DAEMON_UNREACHABLE',
    `The daemon at ${socketPath} does not answer, and neither does the disk at ${paths.join(' or ')}`,
    'The daemon is probably waiting for that disk, and continues once it answers. Check its server and the network.',
  );
}

function versionError(message: string): MtError {
  return new MtError(
    'DAEMON_VERSION',
    message,
    withCommand(
      'Install the same version of both, then restart the daemon: ',
      'mt daemon stop',
      ', then mt daemon start.',
    ),
  );
}

class LocalDeadline extends Error {}

/** Waits for `work` until the signal aborts or the deadline passes. A `deadlineMs` of 0 means no deadline. */
export async function withDeadline<T>(work: Promise<T>, signal: AbortSignal, deadlineMs: number): Promise<T> {
  const { promise: stopped, reject } = Promise.withResolvers<never>();
  const onAbort = () => reject(new MtError('INTERRUPTED', 'Interrupted'));
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  const timer = deadlineMs > 0 ? setTimeout(() => reject(new LocalDeadline()), deadlineMs) : undefined;
  try {
    return await Promise.race([work, stopped]);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
    work.catch(() => {});
  }
}
