// The protobuf of etcd's Put, Range and Status, and of their responses what the benchmark needs.
import { EtcdConnection } from './etcd-connection.ts';

const VARINT = 0;
const BYTES = 2;
const FRAME_HEADER_SIZE = 5;

export const PUT = '/etcdserverpb.KV/Put';
export const RANGE = '/etcdserverpb.KV/Range';
const STATUS = '/etcdserverpb.Maintenance/Status';

export interface EtcdStatus {
  readonly id: bigint;
  /** 0n: nobody leads. */
  readonly leader: bigint;
  readonly term: number;
  readonly applied: number;
}

export function putRequest(key: string, value: Uint8Array): Buffer {
  return frame(Buffer.concat([bytesField(1, Buffer.from(key)), bytesField(2, value)]));
}

/** A linearizable read of one key. */
export function rangeRequest(key: string): Buffer {
  return frame(bytesField(1, Buffer.from(key)));
}

export async function etcdStatus(url: string, timeoutMs: number): Promise<EtcdStatus> {
  const connection = await EtcdConnection.dial(url);
  try {
    const reply = await connection.call(STATUS, frame(Buffer.alloc(0)), timeoutMs);
    const fields = readMessage(reply.subarray(FRAME_HEADER_SIZE));
    const header = readMessage(fields.get(1) as Buffer);
    const number = (field: number) => Number(fields.get(field) ?? 0);
    return {
      id: header.get(2) as bigint,
      leader: (fields.get(4) as bigint | undefined) ?? 0n,
      term: number(6),
      applied: number(7),
    };
  } finally {
    connection.close();
  }
}

/** gRPC: a byte "compressed", a u32 length, the message. */
function frame(message: Buffer): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_SIZE);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

function bytesField(field: number, value: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([(field << 3) | BYTES]), varint(value.length), value]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
  return Buffer.from(bytes);
}

/** Fields of a message by number: varints and byte strings. */
function readMessage(bytes: Buffer): Map<number, bigint | Buffer> {
  const fields = new Map<number, bigint | Buffer>();
  let at = 0;
  const readVarint = () => {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = bytes[at++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  while (at < bytes.length) {
    const tag = Number(readVarint());
    if ((tag & 7) === VARINT) fields.set(tag >> 3, readVarint());
    else {
      const length = Number(readVarint());
      fields.set(tag >> 3, bytes.subarray(at, at + length));
      at += length;
    }
  }
  return fields;
}
