// Chooses the host of the gateway's URL, which links and invitations contain.
import { join } from 'node:path';
import { isForHost } from '../../../codec/auth/certificate-problems.ts';
import { isWildcard } from '../../../codec/auth/tracker-info.ts';
import { CERTIFICATE_FILES } from '../../../codec/control/acme.ts';
import type { Address } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { type OwnAddress, readRoutableAddresses } from '../../../codec/system/network/interfaces.ts';
import type { GatewayArguments } from './arguments.ts';
import { readCertificate } from './certificate.ts';

/** Returns the host that an option names, or else one of this computer's addresses. */
export async function publicHostOf(
  { url, listen, tls, dataDir }: GatewayArguments,
  trackers: readonly Address[],
): Promise<string> {
  if (url !== null) return new URL(url).hostname.replace(/^\[|\]$/g, '');
  if (listen !== null && !isWildcard(listen.host)) return listen.host;

  // The certificate names the address of the previous start.
  const selfSigned = join(dataDir, CERTIFICATE_FILES.selfSigned);
  const certificate = orNull(() => readCertificate(tls ?? { certFile: selfSigned, keyFile: selfSigned }));
  return chooseHost(await readRoutableAddresses(), {
    wasUsed: (host) => certificate !== null && isForHost(certificate.parsed, host),
    trackers,
  });
}

/**
 * Keeps the previous address, so that links stay valid, or else takes the likeliest. A bridge's or a tunnel's is kept
 * only if the cluster was founded there: otherwise it was a substitute while the network was down.
 */
export function chooseHost(
  addresses: readonly OwnAddress[],
  { wasUsed, trackers }: { wasUsed: (host: string) => boolean; trackers: readonly Address[] },
): string {
  const isKept = ({ host, kind }: OwnAddress): boolean =>
    wasUsed(host) && (kind === 'physical' || trackers.some((tracker) => tracker.host === host));
  return (addresses.find(isKept) ?? addresses[0])?.host ?? '127.0.0.1';
}
