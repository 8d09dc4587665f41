// A reader of a store in a bucket that follows docs/reference/formats.md, and imports nothing of the product.
import { createDecipheriv, createHmac, hash, hkdfSync } from 'node:crypto';
import { zstdDecompressSync } from 'node:zlib';

export interface PlainContent {
  /** The key of its head, or of its first object in format 1. */
  readonly key: string;
  readonly hash: string;
  readonly bytes: Buffer;
  /** The files of a directory that was shared as one item. */
  readonly files: ReadonlyMap<string, Buffer> | null;
  readonly about: { group: string; group_created_at: number; path: string };
}

function derive(storeKey: Buffer, label: string): Buffer {
  return Buffer.from(hkdfSync('sha256', storeKey, Buffer.alloc(0), `mini-torrent bucket 1 ${label}`, 32));
}

function unseal(key: Buffer, number: number, sealed: Buffer): Buffer {
  const associated = Buffer.alloc(8);
  associated.writeBigInt64BE(BigInt(number));
  const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, 12));
  cipher.setAAD(associated).setAuthTag(sealed.subarray(-16));
  return Buffer.concat([cipher.update(sealed.subarray(12, -16)), cipher.final()]);
}

export function readPlainOwner(storeKey: Buffer, objects: ReadonlyMap<string, Buffer>): unknown {
  return JSON.parse(unseal(derive(storeKey, 'owner'), -1, objects.get('owner')!).toString());
}

/** Returns a timeline's segments by name. @throws if one is damaged. */
export function readPlainLog(storeKey: Buffer, objects: ReadonlyMap<string, Buffer>, clusterId: string) {
  const timeline = createHmac('sha256', derive(storeKey, 'timelines')).update(clusterId).digest('hex').slice(0, 32);
  const own = [...objects].filter(([key]) => key.startsWith(`log/${timeline}/`));
  return new Map(own.map(([key, sealed]) => [key.split('/')[2]!, unseal(derive(storeKey, key), -1, sealed)]));
}

/** Returns a head's trailer, and either its content or the keys of its parts in order. @throws if it is damaged. */
export function readPlainHead(storeKey: Buffer, key: string, sealed: Buffer) {
  const head = unpack(storeKey, key, sealed);
  const kindAt = 4 + head.readUInt32BE();
  const trailer = head.subarray(4, kindAt);
  if (head[kindAt] === 0) return { trailer, bytes: head.subarray(kindAt + 1), partKeys: [] };

  const family = `${key.split('/')[0]}/parts/${head.toString('hex', kindAt + 1, kindAt + 17)}`;
  const partKeys: string[] = [];
  for (let at = kindAt + 25; at < head.length; at += 32)
    partKeys.push(`${family}/p-${head.toString('hex', at + 8, at + 16)}-${head.toString('hex', at + 16, at + 32)}`);
  return { trailer, bytes: null, partKeys };
}

/** Returns a part's bytes. @throws if it is damaged, or does not have its `ID`. */
export function readPlainPart(storeKey: Buffer, key: string, sealed: Buffer): Buffer {
  const [group, , family, name] = key.split('/');
  const part = unpack(storeKey, key, sealed);
  const hmac = createHmac('sha256', derive(storeKey, `parts ${group} ${family}`));
  if (!name!.endsWith(hmac.update(part).digest('hex').slice(0, 32))) throw new Error(`${key} has another ID`);
  return part;
}

/** Returns the complete contents of both formats. @throws if one is damaged. */
export function readPlainContents(storeKey: Buffer, objects: ReadonlyMap<string, Buffer>): PlainContent[] {
  return [...objects.keys()].flatMap((key) => readPlainContent(storeKey, objects, key) ?? []);
}

/** Returns null unless the key is the head, or the first object, of a complete content. @throws if it is damaged. */
export function readPlainContent(
  storeKey: Buffer,
  objects: ReadonlyMap<string, Buffer>,
  key: string,
): PlainContent | null {
  const [, group, name, suffix] = /^([0-9a-f]{32})\/..\/([0-9a-f]{96})\.([0h])$/.exec(key) ?? [];
  if (!name) return null;
  const unwrap = createDecipheriv('id-aes256-wrap', derive(storeKey, `names ${group}`), Buffer.alloc(8, 0xa6));
  const named = unwrap.update(Buffer.from(name, 'hex'));
  const manifestHash = named.toString('hex', 0, 32);
  const size = Number(named.readBigUInt64BE(32));
  const contentKey = derive(storeKey, `content ${group} ${manifestHash}`);
  const read = suffix === 'h' ? readFormat2(storeKey, objects, key) : readFormat1(contentKey, objects, key, size);
  if (!read) return null;

  const { trailer, bytes } = read;
  const about = JSON.parse(trailer.subarray(0, trailer.indexOf(10)).toString());
  const hmac = createHmac('sha256', derive(storeKey, 'groups')).update(`${about.group_created_at} ${about.group}`);
  if (hmac.digest('hex').slice(0, 32) !== group) throw new Error(`${key} names another group`);
  const manifest = trailer.subarray(trailer.indexOf(10) + 1);
  if (hash('sha256', manifest) !== manifestHash || bytes.length !== size) throw new Error('wrong manifest or size');
  const files = manifest.readUInt32BE(4) === 2 ? filesOf(bytes, manifest.readUInt32BE(48)) : null;
  return { key, hash: manifestHash, bytes, files, about };
}

function readFormat1(contentKey: Buffer, objects: ReadonlyMap<string, Buffer>, firstKey: string, size: number) {
  const segmentCount = Math.ceil(size / 65_536);
  const objectCount = Math.ceil(segmentCount / 128) || 1;
  const own = Array.from({ length: objectCount }, (_, number) => objects.get(firstKey.slice(0, -1) + number));
  if (own.includes(undefined)) return null;

  const segments: Buffer[] = [];
  let end = 0;
  for (let number = 0; number < segmentCount; number++) {
    const start = (number % 128) * (65_536 + 28);
    end = start + Math.min(65_536, size - number * 65_536) + 28;
    segments.push(unseal(contentKey, number, own[Math.floor(number / 128)]!.subarray(start, end)));
  }
  return { trailer: unseal(contentKey, -1, own.at(-1)!.subarray(end)), bytes: Buffer.concat(segments) };
}

function readFormat2(storeKey: Buffer, objects: ReadonlyMap<string, Buffer>, headKey: string) {
  const { trailer, bytes, partKeys } = readPlainHead(storeKey, headKey, objects.get(headKey)!);
  if (!partKeys.every((key) => objects.has(key))) return null;
  return {
    trailer,
    bytes: bytes ?? Buffer.concat(partKeys.map((key) => readPlainPart(storeKey, key, objects.get(key)!))),
  };
}

function unpack(storeKey: Buffer, key: string, sealed: Buffer): Buffer {
  const packed = unseal(derive(storeKey, key), -1, sealed);
  return zstdDecompressSync(packed.subarray(4, 4 + packed.readUInt32BE()));
}

function filesOf(bytes: Buffer, treeSize: number): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let at = 12, position = treeSize; at < treeSize;) {
    const pathEnd = at + 3 + bytes.readUInt16BE(at + 1);
    const size = bytes[at] === 0 ? null : Number(bytes.readBigUInt64BE(pathEnd));
    if (size !== null) files.set(bytes.toString('utf8', at + 3, pathEnd), bytes.subarray(position, position + size));
    position += size ?? 0;
    at = size === null ? pathEnd : pathEnd + 8;
  }
  return files;
}
