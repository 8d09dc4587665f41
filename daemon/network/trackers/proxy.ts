// The HTTP proxy for the tunnel. It is stored, because a daemon that starts at login does not get a shell's variables.
import type { ProxyVariables } from '../../../codec/control/proxy-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import type { Setting, SettingsTable } from '../../storage/database/settings-table.ts';

/** The reason why a proxy setting cannot be used. It never quotes the setting, which may contain a password. */
export interface UnusableProxy {
  readonly why: string;
}

/** Parses a proxy setting. As in curl, the scheme is optional. @returns null for an empty text. */
export function parseProxy(typed: string): URL | UnusableProxy | null {
  const text = typed.trim();
  if (text === '') return null;
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  // An unescaped `#` or `/` in a password ends the address early.
  if (url === null || (text.includes('@') && url.username === '')) return { why: 'is not an address' };
  if (url.protocol.startsWith('socks')) return { why: 'is a SOCKS proxy' };
  if (!/^https?:$/.test(url.protocol)) return { why: 'is no HTTP proxy' };
  return /\.(pac|dat)$/i.test(url.pathname) ? { why: 'is the address of a PAC file' } : url;
}

/** The HTTP proxy setting, persisted because a daemon that starts at login lacks the shell's variables. */
export class StoredProxy {
  readonly #settings: SettingsTable;
  #stored: Setting<'proxy'>;

  /**
   * Loads the stored proxy. The environment overrides it only when the environment has changed, so that it does not
   * undo `set` at each start.
   */
  constructor(settings: SettingsTable, env: NodeJS.ProcessEnv) {
    this.#settings = settings;
    this.#stored = settings.get('proxy') ?? { url: '', exceptions: '', from_env: '' };
    // As in curl, lower case comes first.
    const url = env.https_proxy || env.HTTPS_PROXY || '';
    const exceptions = env.no_proxy || env.NO_PROXY || '';
    const from_env = `${url} ${exceptions}`;
    if (url === '' || from_env === this.#stored.from_env) return;
    this.#stored = { url, exceptions, from_env };
    // On a full disk, the setting lasts until the daemon stops.
    orNull(() => settings.set('proxy', this.#stored));
  }

  get variables(): ProxyVariables {
    return { HTTPS_PROXY: this.#stored.url, NO_PROXY: this.#stored.exceptions };
  }

  /**
   * Validates and stores a proxy.
   * @param address '' for none.
   * @param login replaces the credentials in the address.
   * @throws MtError INVALID_ARGUMENT
   */
  set(address: string, login: { user: string; password: string } | null): void {
    const proxy = parseProxy(address);
    if (proxy !== null && 'why' in proxy) {
      const advice = 'Give the host and port of an HTTP proxy, such as proxy.example.org:3128.';
      throw new MtError('INVALID_ARGUMENT', `That ${proxy.why}, so it cannot be used`, advice);
    }
    if (proxy && login) {
      proxy.username = encodeURIComponent(login.user);
      proxy.password = encodeURIComponent(login.password);
    }
    const stored = { ...this.#stored, url: proxy?.href ?? '', exceptions: '' };
    this.#settings.set('proxy', stored);
    this.#stored = stored;
  }
}
