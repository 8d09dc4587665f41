// Derives proofs from the page's key. The key itself travels only in the URL: another local user may listen at a former
// page's address, and learns nothing from a proof. Runs in Node and in browsers.

/**
 * Returns the server's response to a challenge. It covers the port, so that nobody can relay the challenge to a page at
 * another port.
 */
export function signAsServer(key: string, port: number, challenge: string): Promise<string> {
  return sign(key, `server ${port} ${challenge}`);
}

/** Returns the bearer token for one run of a server, given that run's random id. */
export function signAsClient(key: string, runId: string): Promise<string> {
  return sign(key, `guest ${runId}`);
}

async function sign(key: string, text: string): Promise<string> {
  const { subtle } = globalThis.crypto;
  const encoder = new TextEncoder();
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const secret = await subtle.importKey('raw', encoder.encode(key), algorithm, false, ['sign']);
  const signature = await subtle.sign('HMAC', secret, encoder.encode(text));
  return [...new Uint8Array(signature)].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
