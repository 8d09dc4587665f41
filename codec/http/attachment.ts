// The header that makes a browser save a response.
import { maskBidi } from '../text/bidi.ts';

/** Returns a Content-Disposition value (RFC 6266). Some clients, curl among them, read only the ASCII name. */
export function attachment(name: string): string {
  const shown = maskBidi(name).toWellFormed();
  const ascii = shown.replaceAll(/[^\x20-\x7e]|["\\%;]/gu, '_');
  const encoded = encodeURIComponent(shown).replaceAll(/['()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
  return `attachment; filename="${ascii}"; filename*=UTF-8''${encoded}`;
}
