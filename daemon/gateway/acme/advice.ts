// Explains why an attempt to get a certificate failed, and what to check.
import { toMtError } from '../../../codec/errors.ts';
import type { AcmeArguments } from '../process/acme-arguments.ts';
import { AcmeError } from './transport.ts';

/** Returns the message for a failed attempt. @param port the port on which the gateway listens. */
export function explainAcmeFailure(error: unknown, { domain, directory }: AcmeArguments, port: number): string {
  if (!(error instanceof AcmeError)) return `${toMtError(error).message}.`;
  const ca = `The certificate authority at ${new URL(directory).host}`;
  const why = error.message.replace(/\.$/, '');
  switch (error.failure) {
    case 'unreachable':
      return `${ca} does not answer (${why}). Check this computer's connection to the internet.`;
    case 'untrusted':
      return `${ca} is not trusted here (${why}). Check this computer's clock. For a private authority, name its root certificate in NODE_EXTRA_CA_CERTS.`;
    case 'foreign':
      return `${directory} does not answer as an ACME server (${why}). Check --acme-directory.`;
    case 'refused':
      return `${ca} refused (${why}). ${AFTER_REFUSAL.get(error.type) ?? 'Check --domain and --email.'}`;
    case 'challenge': {
      const route = `port 443 there reaches ${port === 443 ? 'this computer' : `port ${port} of this computer`} from the internet`;
      const checks = `Check that the name's A and AAAA records have your public address, and that ${route}, through no proxy that ends TLS.`;
      return `${ca} could not verify ${domain} (${why}). ${error.type === 'caa' ? CAA : checks}`;
    }
  }
}

const CAA = "Check that the domain's CAA records allow this authority.";
const AFTER_REFUSAL = new Map<string | null, string>([
  ['rateLimited', 'The gateway waits until the limit has passed.'],
  ['caa', CAA],
  ['externalAccountRequired', 'The gateway cannot bind an external account: choose another --acme-directory.'],
]);
