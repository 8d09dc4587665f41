// The page's static files and security headers, for the local page's server and the gateway.
import { MtError } from '../errors.ts';

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
};

/** The headers of every answer. A page without forms sends no referrer. With `no-referrer`, a form would send `Origin: null`. */
export function pageHeaders({ hasForms }: { hasForms: boolean }): Record<string, string> {
  return {
    'content-security-policy': `default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; media-src 'self'; frame-src 'self'; base-uri 'none'; form-action '${hasForms ? 'self' : 'none'}'; frame-ancestors 'none'`,
    'cross-origin-opener-policy': 'same-origin',
    'cross-origin-resource-policy': 'same-origin',
    'referrer-policy': hasForms ? 'same-origin' : 'no-referrer',
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-store',
  };
}

/** The built files by their address. @throws MtError INTERNAL if one is missing. */
export function loadPage(
  read: (name: string) => Buffer,
  ...more: string[]
): Map<string, { type: string; body: Buffer }> {
  const load = (name: string) => {
    try {
      return { type: TYPES[name.split('.')[1]!]!, body: read(name) };
    } catch (cause) {
      throw new MtError('INTERNAL', `The page was not built: ${name} is missing`, 'Run: npm run build', { cause });
    }
  };
  const names = ['page.js', 'page.css', 'icon.svg', ...more];
  return new Map([['/', load('index.html')], ...names.map((name) => [`/${name}`, load(name)] as const)]);
}
