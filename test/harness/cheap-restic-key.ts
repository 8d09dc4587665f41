// Encrypts a restic repository's key again with cheap scrypt parameters. restic chooses half a second, which a test
// would pay at every call.
import { createCipheriv, hash, scryptSync } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const CHEAP = { N: 128, r: 1, p: 1 };

/** A key's `data` is a nonce of 16 bytes, the AES-256-CTR ciphertext, and its Poly1305-AES tag. */
export function cheapenResticKey(repository: string, password: string): void {
  const keys = join(repository, 'keys');
  const path = join(keys, readdirSync(keys)[0]!);
  const stored = JSON.parse(readFileSync(path, 'utf8'));
  const data = Buffer.from(stored.data, 'base64');
  const nonce = data.subarray(0, 16);
  const derive = ({ N, r, p }: typeof CHEAP): Buffer =>
    scryptSync(password, Buffer.from(stored.salt, 'base64'), 64, { N, r, p, maxmem: 2 ** 28 });
  const crypt = (key: Buffer, bytes: Buffer): Buffer =>
    createCipheriv('aes-256-ctr', key.subarray(0, 32), nonce).update(bytes);
  const key = derive(CHEAP);
  const sealed = crypt(key, crypt(derive(stored), data.subarray(16, -16)));
  const tag = poly1305(
    sealed,
    key.subarray(48),
    createCipheriv('aes-128-ecb', key.subarray(32, 48), null).update(nonce),
  );
  const text = JSON.stringify({ ...stored, ...CHEAP, data: Buffer.concat([nonce, sealed, tag]).toString('base64') });
  rmSync(path);
  writeFileSync(join(keys, hash('sha256', text)), text);
}

/** RFC 8439, 2.5. Node has it only together with ChaCha20. */
function poly1305(message: Buffer, r: Buffer, s: Buffer): Buffer {
  const numberOf = (bytes: Iterable<number>): bigint =>
    [...bytes].reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);
  const clamped = numberOf(r) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < message.length; at += 16)
    sum = ((sum + numberOf([...message.subarray(at, at + 16), 1])) * clamped) % (2n ** 130n - 5n);
  return Buffer.from(
    BigInt.asUintN(128, sum + numberOf(s))
      .toString(16)
      .padStart(32, '0'),
    'hex',
  ).reverse();
}
