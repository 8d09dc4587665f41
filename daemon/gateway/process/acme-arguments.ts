// `--domain` and the options that go with it.
import { domainToASCII } from 'node:url';
import { urlReachability } from '../../../codec/auth/link-secret.ts';
import { ACME_DIRECTORY_DEFAULT, parseDomain } from '../../../codec/control/acme.ts';
import type { GATEWAY_OPTIONS } from '../../../codec/control/gateway-options.ts';
import { MtError } from '../../../codec/errors.ts';
import { printable } from '../../../codec/ids.ts';
import type { Settings } from '../../../codec/service/settings.ts';

export interface AcmeArguments {
  readonly domain: string;
  readonly email: string | null;
  readonly directory: string;
  readonly hasAgreed: boolean;
}

/** Parses the ACME options. @returns null without `--domain`. @throws MtError USAGE, INVALID_ARGUMENT */
export function acmeArgumentsOf(settings: Settings<keyof typeof GATEWAY_OPTIONS>): AcmeArguments | null {
  const domain = settings.read('domain', parseDomain);
  if (domain === null) {
    const alone = (['email', 'acme-directory'] as const).find((name) => settings.from(name) === 'flag');
    if (alone) throw new MtError('USAGE', `--${alone} needs --domain`, 'See: mt gateway --help');
    return null;
  }
  if (settings.get('cert') !== undefined) {
    const advice = '--domain gets a certificate. With one of your own, set the address with --url.';
    throw new MtError('USAGE', '--domain and --cert do not go together', advice);
  }
  const directory = settings.read('acme-directory', parseDirectory) ?? ACME_DIRECTORY_DEFAULT;
  if (directory === ACME_DIRECTORY_DEFAULT && urlReachability(`https://${domain}`) === 'private') {
    const advice = `On a local network, use this instead of --domain: --url https://${domain}:8443`;
    throw new MtError(
      'INVALID_ARGUMENT',
      `Let's Encrypt certifies only public names, and ${domain} is not public`,
      advice,
    );
  }
  return { domain, directory, email: settings.read('email', parseEmail), hasAgreed: settings.isOn('agree-tos') };
}

function parseDirectory(option: string, text: string): string {
  const url = URL.parse(text.includes('://') ? text : `https://${text}`);
  if (url?.protocol === 'https:' && url.username === '' && url.password === '') return url.href;
  const message = `${option} takes an https:// address without a password`;
  throw new MtError('INVALID_ARGUMENT', message, `For example: ${option} ${ACME_DIRECTORY_DEFAULT}`);
}

/** Parses an email address, also in the forms that mail programs copy: `Ann <ann@example.org>`, or with `mailto:`. */
function parseEmail(option: string, text: string): string {
  const address = (/<(.*)>$/.exec(text)?.[1] ?? text).replace(/^mailto:/i, '');
  const [, local, host = ''] = /^([\w.+'=~-]{1,64})@([^\s@,/?#]+)$/.exec(address) ?? [];
  const domain = domainToASCII(host);
  if (local && domain.includes('.')) return `${local}@${domain}`;
  throw new MtError('INVALID_ARGUMENT', `${option} takes one email address, not "${printable(text)}"`);
}
