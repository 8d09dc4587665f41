// The text form of an app password, and its WebDAV URL. The secret has the size of a link's secret, and link-secret.ts
// derives its hash and key.

/**
 * Distinguishes an app password from an account's password, so that an app that retries a revoked or expired app
 * password never counts as a guess at the account.
 */
const PREFIX = 'mtapp';

/** Formats the secret in groups of four hex digits, which are easy to type on a phone. */
export function formatAppPassword(secret: Uint8Array): string {
  return [PREFIX, ...Buffer.from(secret).toString('hex').match(/.{4}/g)!].join('-');
}

/**
 * Parses an app password, ignoring the capitals and outer spaces that a phone's keyboard may add.
 * @returns null if the text has another form, and so may be an account's password.
 */
export function parseAppPassword(text: string): Uint8Array<ArrayBuffer> | null {
  const groups = new RegExp(`^${PREFIX}((?:-[0-9a-f]{4}){8})$`, 'i').exec(text.trim())?.[1];
  return groups === undefined ? null : Uint8Array.from(Buffer.from(groups.replaceAll('-', ''), 'hex'));
}

/** Returns a directory's WebDAV URL, with a trailing slash. @param path '' is the whole group. */
export function davUrlOf(gatewayUrl: string, groupId: string, path: string): string {
  const names = [groupId, ...(path === '' ? [] : path.split('/'))];
  return `${gatewayUrl}/dav/${names.map(encodeURIComponent).join('/')}/`;
}
