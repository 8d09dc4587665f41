// SHA-1 (FIPS 180-4) of a file of any size, to compare it with a group's listing. Web Crypto hashes only what fits the
// memory.

/** A multiple of SHA-1's block size. The page can render between two slices. */
const SLICE_BYTES = 2 ** 21;

/** Returns a blob's SHA-1 in hex. */
export async function sha1Of(file: Blob, signal: AbortSignal): Promise<string> {
  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  const wholeBytes = file.size - (file.size % SLICE_BYTES);
  for (let at = 0; at < wholeBytes; at += SLICE_BYTES) {
    signal.throwIfAborted();
    compress(state, new DataView(await file.slice(at, at + SLICE_BYTES).arrayBuffer()));
  }
  const rest = new Uint8Array(await file.slice(wholeBytes).arrayBuffer());
  const padded = new Uint8Array(Math.ceil((rest.length + 9) / 64) * 64);
  padded.set(rest);
  padded[rest.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setBigUint64(padded.length - 8, BigInt(file.size) * 8n);
  compress(state, view);
  return [...state].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}

function compress(state: Int32Array, blocks: DataView): void {
  const words = new Int32Array(80);
  for (let at = 0; at < blocks.byteLength; at += 64) {
    for (let t = 0; t < 16; t++) words[t] = blocks.getInt32(at + t * 4);
    for (let t = 16; t < 80; t++) words[t] = rotate(words[t - 3]! ^ words[t - 8]! ^ words[t - 14]! ^ words[t - 16]!, 1);
    let a = state[0]!;
    let b = state[1]!;
    let c = state[2]!;
    let d = state[3]!;
    let e = state[4]!;
    for (let t = 0; t < 80; t++) {
      const next = (rotate(a, 5) + mix(t, b, c, d) + e + words[t]!) | 0;
      e = d;
      d = c;
      c = rotate(b, 30);
      b = a;
      a = next;
    }
    state.set([state[0]! + a, state[1]! + b, state[2]! + c, state[3]! + d, state[4]! + e]);
  }
}

/** The round's function plus its constant. */
function mix(t: number, b: number, c: number, d: number): number {
  if (t < 20) return (((b & c) | (~b & d)) + 0x5a827999) | 0;
  if (t < 40) return ((b ^ c ^ d) + 0x6ed9eba1) | 0;
  if (t < 60) return (((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc) | 0;
  return ((b ^ c ^ d) + 0xca62c1d6) | 0;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
