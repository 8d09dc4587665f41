// Formats a hash in hex, without copying its bytes.
export function hexOf(bytes: Uint8Array): string {
  return Buffer.prototype.toString.call(bytes, 'hex');
}
