// Unary gRPC calls over the least of HTTP/2 (RFC 9113) that etcd needs. A generator on node:http2 takes four times as
// much CPU as the trackers' one, and on a small machine it takes that from etcd.
//
//   0            3      4       5            9
//   ┌────────────┬──────┬───────┬────────────┬─────────┐
//   │ length u24 │ type │ flags │ stream u32 │ payload │
//   └────────────┴──────┴───────┴────────────┴─────────┘
//
// Response headers are not decoded, because etcd sends a message only for a call that has succeeded. The send window is
// not tracked either: the benchmark's outstanding requests fit in the initial 64 KiB.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEADER_SIZE = 9;
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 };
const FLAG = { none: 0, ack: 1, endStream: 1, endHeaders: 4 };
/** 2,032 MiB, granted once for all responses of a run. */
const RECEIVE_WINDOW = Buffer.from([0x7f, 0, 0, 0]);
/** RFC 7541 §2.3.3, §6.1 and §6.2.1. */
const HPACK = { firstDynamicIndex: 62, indexed: 0x80, literal: 0x40 };
const EMPTY = Buffer.alloc(0);

interface Call {
  readonly chunks: Buffer[];
  readonly timer: NodeJS.Timeout;
  resolve(reply: Buffer): void;
  reject(error: Error): void;
}

export class EtcdConnection {
  readonly #socket: Socket;
  readonly #calls = new Map<number, Call>();
  /** The values in HPACK's dynamic table, newest first. They are too few for an eviction. */
  readonly #sentValues: string[] = [];
  #nextStream = 1;
  #unread: Buffer = EMPTY;

  static async dial(url: string): Promise<EtcdConnection> {
    const { hostname, port } = new URL(url);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    return new EtcdConnection(socket);
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', () => {}); // 'close' follows
    socket.on('close', () => {
      for (const stream of this.#calls.keys()) this.#finish(stream);
    });

    socket.write(PREFACE);
    this.#send(FRAME.settings, FLAG.none, 0, EMPTY);
    this.#send(FRAME.windowUpdate, FLAG.none, 0, RECEIVE_WINDOW);
  }

  /** @returns the reply with its gRPC frame header. @throws if the call ends without one. */
  call(path: string, body: Buffer, timeoutMs: number): Promise<Buffer> {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    const headers = Buffer.from([
      ...this.#encodeField(':method', 'POST'),
      ...this.#encodeField(':scheme', 'http'),
      ...this.#encodeField(':authority', 'localhost'),
      ...this.#encodeField(':path', path),
      ...this.#encodeField('content-type', 'application/grpc'),
      ...this.#encodeField('te', 'trailers'),
    ]);
    this.#send(FRAME.headers, FLAG.endHeaders, stream, headers);
    this.#send(FRAME.data, FLAG.endStream, stream, body);

    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.#finish(stream), timeoutMs);
      this.#calls.set(stream, { chunks: [], timer, resolve, reject });
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #encodeField(name: string, value: string): number[] {
    const index = this.#sentValues.indexOf(value);
    if (index >= 0) return [HPACK.indexed | (HPACK.firstDynamicIndex + index)];
    this.#sentValues.unshift(value);
    return [HPACK.literal, name.length, ...Buffer.from(name), value.length, ...Buffer.from(value)];
  }

  #send(type: number, flags: number, stream: number, payload: Buffer): void {
    const frame = Buffer.allocUnsafe(HEADER_SIZE + payload.length);
    frame.writeUIntBE(payload.length, 0, 3);
    frame[3] = type;
    frame[4] = flags;
    frame.writeUInt32BE(stream, 5);
    frame.set(payload, HEADER_SIZE);

    // The frames of one turn share a write, as the trackers' requests do.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.#socket.write(frame);
  }

  #read(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#unread, chunk]);
    while (bytes.length >= HEADER_SIZE) {
      const size = HEADER_SIZE + bytes.readUIntBE(0, 3);
      if (bytes.length < size) break;
      this.#receive(bytes[3]!, bytes[4]!, bytes.readUInt32BE(5), bytes.subarray(HEADER_SIZE, size));
      bytes = bytes.subarray(size);
    }
    this.#unread = bytes;
  }

  #receive(type: number, flags: number, stream: number, payload: Buffer): void {
    const isTrailer = type === FRAME.headers && (flags & FLAG.endStream) !== 0;
    if (isTrailer || type === FRAME.reset) this.#finish(stream);
    else if (type === FRAME.data) this.#calls.get(stream)?.chunks.push(payload);
    else if (type === FRAME.settings && flags !== FLAG.ack) this.#send(type, FLAG.ack, 0, EMPTY);
    else if (type === FRAME.ping && flags !== FLAG.ack) this.#send(type, FLAG.ack, 0, payload);
  }

  #finish(stream: number): void {
    const call = this.#calls.get(stream);
    if (!call) return;
    this.#calls.delete(stream);
    clearTimeout(call.timer);

    if (call.chunks.length > 0) call.resolve(Buffer.concat(call.chunks));
    else call.reject(new Error('etcd refused the call, or did not respond'));
  }
}
