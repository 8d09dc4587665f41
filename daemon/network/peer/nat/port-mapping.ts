// A NAT-PMP client (RFC 6886) that maps the peer port on the router (--map-port). Its socket is connected to the
// default gateway, so other senders are ignored. The mapping is renewed at half its lifetime and when the router
// announces a restart, and is released on shutdown. UPnP is not supported.
//
//   address  request:  0 ‖ 0
//            response: 0 ‖ 128 ‖ result 2 ‖ epoch 4 ‖ IPv4 address 4
//   map TCP  request:  0 ‖ 2 ‖ 0 0 ‖ port 2 ‖ external port 2 ‖ seconds 4
//            response: 0 ‖ 130 ‖ result 2 ‖ epoch 4 ‖ port 2 ‖ external port 2 ‖ seconds 4

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { closing } from '../../../../codec/closing.ts';
import { type Address, formatAddress } from '../../../../codec/ids.ts';
import { resumeChecks } from '../../../base/system/ticks.ts';
import { onRouterAnnouncement } from './router-announcements.ts';

const ROUTER_PORT = 5351;
const ADDRESS = 0;
const MAP_TCP = 2;
const RESPONSE = 128;
const ADDRESS_RESPONSE_SIZE = 12;
const MAP_RESPONSE_SIZE = 16;
/** The requested lifetime: two hours, as the RFC recommends. */
const TTL_S = 7_200;
/** The first retransmission timeout. It doubles each time. */
const WAIT_FIRST_MS = 250;
const TRIES = 5;
const GIVE_BACK_TRIES = 2;
const AGAIN_MS = 60_000;
/** The minimum renewal interval, for routers that grant very short lifetimes. */
const AGAIN_MS_MIN = 1_000;
/** After an announcement, each client waits a random time up to this, so that not all renew at once (RFC 6886 §3.7). */
const RENEW_SPREAD_MS = 5_000;
/** Error messages, indexed by result code. */
const REFUSALS = [
  '',
  'it knows only another version of NAT-PMP',
  'port mapping is switched off there',
  'it has no address itself',
  'it has no room for one more',
  'it cannot do that',
];

export interface PortMappingOptions {
  /** The bound port, or null while not listening. */
  readonly listenPort: () => Address | null;
  readonly gateway: () => Promise<string | null>;
}

export class PortMapping {
  readonly #options: PortMappingOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  /** Interrupts the pause before the next request to the router. */
  #wake = new AbortController();
  /** The network has changed, so the mapping may belong to another router. */
  #isElsewhere = false;
  #granted: { readonly address: Address; readonly port: number; readonly endsAtMs: number } | null = null;
  #problem: string | null = null;
  /** The router of the last request. */
  #gateway: string | null = null;
  #renewTimer: NodeJS.Timeout | null = null;

  constructor(options: PortMappingOptions) {
    this.#options = options;
    this.#running = this.#run();
    const stopListening = onRouterAnnouncement((from) => this.#onAnnounced(from));
    this.#closing.signal.addEventListener('abort', stopListening);
  }

  /** The mapped external address, or null. */
  get address(): Address | null {
    return this.#granted && this.#granted.endsAtMs > performance.now() ? this.#granted.address : null;
  }

  /** Why there is no mapping, or why it could not be renewed. */
  get problem(): string | null {
    return this.#problem;
  }

  onNetwork(): void {
    this.#isElsewhere = true;
    this.#wake.abort();
  }

  /** Releases the mapping, if the router responds soon. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#wake.abort();
    await this.#running;
    const granted = this.#granted;
    if (granted === null) return;
    const giveBack = mapRequest(granted.port, 0, 0);
    await this.#withRouter((socket) => request(socket, giveBack, { tries: GIVE_BACK_TRIES })).catch(() => {});
  }

  /**
   * Schedules a renewal, since the router may have lost the mapping. It repeats its announcement ten times; renewing an
   * existing mapping is harmless.
   */
  #onAnnounced(from: string): void {
    if (from !== this.#gateway) return;
    this.#renewTimer ??= setTimeout(() => {
      this.#renewTimer = null;
      this.#wake.abort();
    }, Math.random() * RENEW_SPREAD_MS).unref();
  }

  async #run(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const { signal } = this.#wake;
      let againMs = AGAIN_MS;
      try {
        againMs = Math.max(AGAIN_MS_MIN, (await this.#withRouter((socket) => this.#map(socket, signal))) / 2);
        this.#problem = null;
      } catch (error) {
        if (!signal.aborted) this.#problem = (error as Error).message;
        if (this.#isElsewhere && !signal.aborted) this.#granted = null;
        // The mapping that could not be renewed will end without an event.
        if (this.address) setTimeout(resumeChecks, this.#granted!.endsAtMs - performance.now()).unref();
      }
      if (!signal.aborted) this.#isElsewhere = false;
      resumeChecks();
      await sleep(againMs, null, { signal, ref: false }).catch(() => {});
      this.#wake = new AbortController();
    }
  }

  /** Requests the external address and the mapping. @returns the mapping's lifetime in ms. */
  async #map(socket: Socket, signal: AbortSignal): Promise<number> {
    const listenPort = this.#options.listenPort();
    if (listenPort === null) throw new Error('the daemon listens nowhere now');
    const { port } = listenPort;
    const retries = { tries: TRIES, signal };
    const host = (await request(socket, Buffer.of(0, ADDRESS), retries)).subarray(8, ADDRESS_RESPONSE_SIZE);
    if (!isOutside(host)) throw new Error(`the router says that its own address is ${host.join('.')}`);
    const wanted = this.#granted?.address.port ?? port;
    const response = await request(socket, mapRequest(port, wanted, TTL_S), retries);
    const outside = response.readUInt16BE(10);
    const ttlMs = Math.min(response.readUInt32BE(12), TTL_S) * 1_000;
    if (outside === 0 || ttlMs === 0) throw new Error('the router granted nothing');
    this.#granted = { address: { host: host.join('.'), port: outside }, port, endsAtMs: performance.now() + ttlMs };
    return ttlMs;
  }

  async #withRouter<T>(work: (socket: Socket) => Promise<T>): Promise<T> {
    const gateway = await this.#options.gateway();
    this.#gateway = gateway;
    if (gateway === null) throw new Error('this computer has no router that it sends everything to');
    using socket = closing(createSocket('udp4'));
    try {
      socket.connect(ROUTER_PORT, gateway);
      await once(socket, 'connect');
      return await work(socket);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      throw code === undefined ? error : silent(formatAddress({ host: gateway, port: ROUTER_PORT }));
    }
  }
}

function mapRequest(port: number, outside: number, seconds: number): Buffer {
  const bytes = Buffer.alloc(12);
  bytes[1] = MAP_TCP;
  bytes.writeUInt16BE(port, 4);
  bytes.writeUInt16BE(outside, 6);
  bytes.writeUInt32BE(seconds, 8);
  return bytes;
}

/**
 * Sends a request with retransmissions, and returns the response.
 * @throws Error if the router refuses, or does not respond.
 */
async function request(
  socket: Socket,
  packet: Buffer,
  { tries, signal }: { tries: number; signal?: AbortSignal },
): Promise<Buffer> {
  const responded = Promise.withResolvers<Buffer>();
  const onMessage = (response: Buffer) => {
    if (isResponseTo(response, packet)) responded.resolve(response);
  };
  socket.on('message', onMessage).once('error', responded.reject);
  responded.promise.catch(() => {});

  try {
    for (let n = 0; n < tries; n++) {
      socket.send(packet);
      const response = await Promise.race([
        responded.promise,
        sleep(WAIT_FIRST_MS * 2 ** n, null, { ref: false, ...(signal && { signal }) }),
      ]);
      if (response) return accepted(response);
    }
  } finally {
    socket
      .off('message', onMessage)
      .off('error', responded.reject)
      .on('error', () => {});
  }
  throw silent(socket.remoteAddress().address);
}

/**
 * Reports whether a packet responds to this request, and not to an earlier request for another port. A refusal may be
 * shorter than a result.
 */
function isResponseTo(response: Buffer, packet: Buffer): boolean {
  if (response.length < 8 || response[0] !== 0 || response[1] !== packet[1]! + RESPONSE) return false;
  if (response.readUInt16BE(2) !== 0) return true;
  if (packet[1] === ADDRESS) return response.length >= ADDRESS_RESPONSE_SIZE;
  return response.length >= MAP_RESPONSE_SIZE && response.readUInt16BE(8) === packet.readUInt16BE(4);
}

function accepted(response: Buffer): Buffer {
  const result = response.readUInt16BE(2);
  if (result === 0) return response;
  throw new Error(`the router refused: ${REFUSALS[result] ?? `result ${result}`}`);
}

function silent(router: string): Error {
  return new Error(`the router ${router} does not answer: it does not know NAT-PMP, or it is switched off there`);
}

/** Reports whether peers could dial an address: it is not 0.0.0.0/8, loopback, link-local or multicast. */
function isOutside(host: Uint8Array): boolean {
  const [first = 0, second] = host;
  return first > 0 && first !== 127 && first < 224 && !(first === 169 && second === 254);
}
