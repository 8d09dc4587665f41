// Chooses the gateway's port. A certificate authority connects only to port 443, which Linux reserves for root by
// default.
import { lookup } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { urlReachability } from '../../../codec/auth/link-secret.ts';
import { HTTPS_PORT } from '../../../codec/control/acme.ts';
import { GATEWAY_PORT_DEFAULT } from '../../../codec/control/gateway-options.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { ownHosts } from '../../../codec/system/network/interfaces.ts';
import type { GatewayArguments } from '../process/arguments.ts';

/** The files that identify a Docker or Podman container. */
const CONTAINER_FILES = ['/.dockerenv', '/run/.containerenv'];

export interface ListenResult {
  readonly port: number;
  /** Instructions for the administrator if the gateway could not bind port 443. */
  readonly notice?: string | undefined;
  /** This user may not listen on port 443. */
  readonly isDenied?: boolean;
}

interface Server {
  listen(host: string | null, port: number): Promise<number>;
}

/**
 * Binds the gateway's port. With ACME and no explicit address, falls back from port 443 to the default port.
 * @throws MtError ADDRESS_IN_USE, PERMISSION, INVALID_ARGUMENT
 */
export async function listenForBrowsers(
  server: Server,
  { listen, acme }: Pick<GatewayArguments, 'listen' | 'acme'>,
): Promise<ListenResult> {
  const wanted = listen?.port ?? (acme ? HTTPS_PORT : GATEWAY_PORT_DEFAULT);
  try {
    return { port: await server.listen(listen?.host ?? null, wanted) };
  } catch (error) {
    if (!isMtError(error) || wanted !== HTTPS_PORT) throw error;
    const isDenied = error.code === 'PERMISSION' && SYSTEM === 'linux';
    if (listen || !acme)
      throw isDenied ? new MtError(error.code, error.message, `To allow it, ${howToAllow()}`) : error;
    const port = await server.listen(null, GATEWAY_PORT_DEFAULT);
    const forward = `Forward port ${HTTPS_PORT} of ${acme.domain} to port ${port} of this computer`;
    // Doing both would move the gateway away from the forwarded port.
    const advice = isDenied
      ? `${forward} if it is behind a router. Otherwise allow the port: ${howToAllow()}`
      : `${forward}.`;
    return { port, isDenied, notice: `${error.message}, so the gateway listens on ${port}. ${advice}` };
  }
}

/**
 * Reports whether the domain resolves only to public addresses of this computer, so that no router can forward a port.
 */
export async function resolvesToOwnPublicAddress(domain: string): Promise<boolean> {
  const found = await lookup(domain, { all: true }).catch(() => []);
  const own = ownHosts().filter(
    (host) => urlReachability(`https://${formatAddress({ host, port: HTTPS_PORT })}`) === 'public',
  );
  return found.length > 0 && found.every(({ address }) => own.includes(address));
}

/**
 * Returns instructions for allowing port 443 by sysctl. Unlike a capability of the executable, the setting outlasts an
 * upgrade, and applies to a container on the host's network. `sysctl -w` prints the line that its configuration file
 * needs.
 */
function howToAllow(): string {
  const where = CONTAINER_FILES.some((path) => existsSync(path)) ? " on the container's host" : '';
  const command = `sudo sysctl -w net.ipv4.ip_unprivileged_port_start=${HTTPS_PORT} | sudo tee /etc/sysctl.d/mt.conf`;
  return `run this${where}, and then start again: ${command}`;
}
