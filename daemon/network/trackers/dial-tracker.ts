// Connects to one tracker with mutual TLS 1.3, and verifies the cluster's certificate before sending anything. The
// caller owns the connection.

import { randomInt } from 'node:crypto';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { TlsIdentity } from '../../../codec/auth/identity.ts';
import { withCause } from '../../../codec/causes/causes.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { type Address, formatAddress, plainHost } from '../../../codec/ids.ts';
import { HEARTBEAT_MS } from '../../../codec/limits.ts';
import { diagnoseStalledHandshake } from '../../../codec/service/large-packets.ts';
import { mayLackLocalNetworkPermission } from '../../../codec/system/network/local-network.ts';
import { type TrackerHello, trackerApi, trackerHelloSchema } from '../../../codec/tracker/tracker-rpc.ts';
import { CURRENT_VERSION } from '../../../codec/wire/hello.ts';
import type { IntervalScheduler } from '../../../codec/wire/keep-alive.ts';
import { RpcConnection } from '../../../codec/wire/rpc.ts';
import { connectTcp } from '../../base/system/connect.ts';
import { PathDelay } from '../flow/path-delay.ts';
import { openTunnel } from './open-tunnel.ts';
import type { Route } from './routes.ts';
import type { ClusterTrust } from './trust.ts';

/**
 * The keepalive of a connection without calls. A pending call notices a silent tracker sooner (liveness.ts), and a
 * heartbeat is such a call, so a daemon that is logged in needs no probes.
 */
const KEEP_ALIVE = { probeMs: HEARTBEAT_MS, lostMs: 2 * HEARTBEAT_MS };
/** The timeout for TLS and hello. The next candidate is dialled long before. */
const DIAL_MS_MAX = 5_000;

/** Cached TLS contexts. Creating one costs a quarter of a dial. */
const contexts = new WeakMap<TlsIdentity, SecureContext>();

export type TrackerRpc = RpcConnection<typeof trackerApi, Record<never, never>, typeof trackerHelloSchema>;

export interface TrackerConnection {
  readonly address: Route;
  readonly hello: TrackerHello;
  readonly rpc: TrackerRpc;
  /** This side's end of the connection. */
  readonly local: Address;
  /** The tracker's end: `address` with its name resolved, unless it is a tunnel. */
  readonly remote: Route;
  /** Every call's duration is recorded here, so that the base delay is known before an upload begins. */
  readonly delay: PathDelay;
}

export interface DialOptions {
  readonly identity: TlsIdentity;
  readonly trust: ClusterTrust;
  readonly signal: AbortSignal;
  /** Multiplies the time for TLS and hello. */
  readonly timeoutFactor?: number;
  /** The timeout factor once the tracker's computer has accepted the connection, which then waits in its queue. */
  readonly queueTimeoutFactor?: number;
  /** The keepalive's timer. */
  readonly every?: IntervalScheduler | undefined;
}

/**
 * Connects, checks the cluster key, and exchanges hellos.
 * @throws MtError TRACKER_UNREACHABLE, UNTRUSTED_CLUSTER, PROTOCOL_VERSION, or the tracker's own error.
 */
export async function dialTracker(address: Route, options: DialOptions): Promise<TrackerConnection> {
  const { identity, trust, timeoutFactor = 1, queueTimeoutFactor = timeoutFactor, every } = options;
  let isConnected = false;
  const unanswered = new AbortController();
  setTimeout(() => isConnected || unanswered.abort(), timeoutFactor * DIAL_MS_MAX).unref();
  const late = AbortSignal.timeout(Math.max(timeoutFactor, queueTimeoutFactor) * DIAL_MS_MAX);
  const signal = AbortSignal.any([options.signal, unanswered.signal, late]);

  const tunnel =
    address.tunnel &&
    (await openTunnel(address.tunnel, signal).catch((error: Error) => {
      throw isMtError(error) ? error : unreachable(address, error);
    }));
  const socket = connectTls({
    ...(tunnel ? { socket: tunnel.stream } : { host: address.host, port: address.port, ...sharedPort(address.host) }),
    secureContext: contextOf(identity),
    // The chain is verified by key below. Host names and web certificate authorities do not apply.
    rejectUnauthorized: false,
  });
  const abort = () => socket.destroy();
  signal.addEventListener('abort', abort, { once: true });
  socket.once('connect', () => {
    isConnected = !tunnel;
  });

  try {
    await handshake(socket, address);
    const clusterKeys = checkCertificate(socket, address, trust);

    socket.setNoDelay(true);
    const rpc: TrackerRpc = new RpcConnection(socket, {
      calls: trackerApi,
      hello: { role: 'daemon' },
      helloSchema: trackerHelloSchema,
      versions: CURRENT_VERSION,
      otherName: `The tracker at ${formatAddress(address)}`,
      keepAlive: { ...KEEP_ALIVE, every },
    });
    const hello = await rpc.ready;
    trust.accept(clusterKeys);

    const { localAddress = '', localPort = 0 } = tunnel?.tcp ?? socket;
    const local = { host: plainHost(localAddress), port: localPort };
    const remote = tunnel ? address : { host: plainHost(socket.remoteAddress ?? address.host), port: address.port };
    return { address, hello, rpc, local, remote, delay: new PathDelay() };
  } catch (error) {
    socket.destroy();
    if (error instanceof MtError && error.code !== 'CLOSED' && !signal.aborted) throw error;
    const why = unreachable(address, signal.aborted ? new Error('it did not answer in time') : (error as Error));
    const isLate = signal.aborted && !options.signal.aborted;
    throw isLate && isConnected ? await diagnoseStalledHandshake(address, why) : why;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/**
 * Dials all routes at once.
 * @returns the first connection, closed.
 * @throws AggregateError if no tracker of this cluster responds.
 */
export function probeTracker(addresses: readonly Route[], options: DialOptions): Promise<TrackerConnection> {
  return Promise.any(
    addresses.map(async (address) => {
      const connection = await dialTracker(address, options);
      connection.rpc.close();
      return connection;
    }),
  );
}

/** Opens a new stream to the tracker of this connection, by the same route, before TLS. */
export async function openStreamToTracker({ remote }: TrackerConnection, signal: AbortSignal): Promise<Duplex> {
  return remote.tunnel ? (await openTunnel(remote.tunnel, signal)).stream : connectTcp(remote, signal);
}

function contextOf(identity: TlsIdentity): SecureContext {
  const { keyPem: key, certPem: cert } = identity;
  if (!contexts.has(identity)) contexts.set(identity, createSecureContext({ key, cert, minVersion: 'TLSv1.3' }));
  return contexts.get(identity)!;
}

/**
 * Binds the local end before connecting, so that hole punching can dial from the same port (peer/nat/traversal.ts). The
 * system picks a free port, except for a host name, which may be IPv4 or IPv6. Its port must be explicit, and comes
 * from the dynamic range (RFC 6335 §6).
 */
function sharedPort(host: string): { localAddress: string } | { localPort: number } {
  if (isIP(host) === 0) return { localPort: randomInt(49_152, 65_536) };
  return { localAddress: isIP(host) === 6 ? '::' : '0.0.0.0' };
}

function handshake(socket: TLSSocket, address: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    const onClose = () => reject(unreachable(address, new Error('it closed the connection')));
    const onError = (error: Error) => reject(unreachable(address, error));
    socket.once('secureConnect', () => {
      socket.off('error', onError);
      socket.off('close', onClose);
      resolve();
    });
    socket.once('error', onError);
    socket.once('close', onClose);
  });
}

function checkCertificate(socket: TLSSocket, address: Route, trust: ClusterTrust) {
  const leaf = socket.getPeerX509Certificate();
  const authority = leaf?.issuerCertificate;
  const chain = leaf && authority ? [leaf, authority] : [];
  const { clusterKey, companion } = trust.check(chain, address, Date.now());
  return companion ? [clusterKey, companion] : [clusterKey];
}

function unreachable(address: Address, cause: Error): MtError {
  const code = (cause as NodeJS.ErrnoException).code;
  const why = code === 'ECONNREFUSED' ? 'nothing listens there' : (code ?? cause.message);
  const message = `The tracker at ${formatAddress(address)} cannot be reached: ${why}`;
  // A host name with several addresses fails with one error for each.
  const failures = cause instanceof AggregateError ? cause.errors : [cause];
  if (!failures.some(mayLackLocalNetworkPermission)) return new MtError('TRACKER_UNREACHABLE', message);
  const advice = 'If that computer is on, allow node in System Settings, Privacy & Security, Local Network.';
  return new MtError('TRACKER_UNREACHABLE', withCause(message, 'local_network'), advice);
}
