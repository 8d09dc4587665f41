// Detects when the running gateway's address or port no longer fits this computer. The gateway chooses both at its
// start, so a restart picks up the change.
import { createServer } from 'node:net';
import { HTTPS_PORT } from '../../codec/control/acme.ts';
import type { ProgramReport } from '../../codec/control/supervision.ts';
import { routableAddresses } from '../../codec/system/network/interfaces.ts';
import type { LastStart } from './documents.ts';
import { addressChangedText } from './messages.ts';
import { hasAddressChanged, hostOf, ownAddresses, withHost } from './network.ts';
import { RESTART_COMMANDS, type ServerWarning } from './status.ts';

type Known = Pick<LastStart, 'url' | 'is_own_address' | 'had_https_port'>;

export class GatewayWatch {
  #known: Known | null;
  #report: ProgramReport = {};
  /** This computer's IP addresses when the gateway started. */
  #addresses: string[] = [];
  /** The URL that people know: the first since the options last changed or the server started. */
  #firstUrl: string | undefined;

  /** @param last null if the options have changed since. */
  constructor(last: Known | null) {
    this.#known = last;
    this.#firstUrl = last?.url;
  }

  /** The state to store for the next start. */
  get known(): Known | null {
    return this.#known;
  }

  /** This computer's other addresses that members may reach. Empty if an option has chosen the address. */
  get otherAddresses(): string[] {
    const { url, finds_address } = this.#report;
    if (!url || !finds_address) return [];
    return routableAddresses().flatMap(({ host, kind }) => (kind === 'bridge' || host === hostOf(url) ? [] : host));
  }

  onReady(report: ProgramReport & { url: string }): void {
    const { url, port } = report;
    const before = this.#known?.url === url ? this.#known : null;
    this.#report = report;
    this.#addresses = ownAddresses();
    this.#firstUrl ??= url;
    this.#known = {
      url,
      is_own_address: Boolean(before?.is_own_address) || this.#addresses.includes(hostOf(url)),
      had_https_port: Boolean(before?.had_https_port) || port === HTTPS_PORT,
    };
  }

  /** Returns why the gateway should restart, or null if a restart would improve nothing. */
  async reasonToRestart(): Promise<string | null> {
    const { url, finds_address } = this.#report;
    if (url && finds_address && hasAddressChanged(hostOf(url), { before: this.#addresses, now: ownAddresses() }))
      return 'This computer has another address.';
    return this.#hasLostPort && (await isFree(HTTPS_PORT)) ? `Port ${HTTPS_PORT} is available again.` : null;
  }

  /**
   * Returns the warnings about the address and the port.
   * @param lacksCertificate if false, the certificate authority has shown that port 443 is forwarded.
   */
  warnings(lacksCertificate: boolean): ServerWarning[] {
    const { url, notice, finds_address, port } = this.#report;
    if (url === undefined) return [];
    const host = hostOf(url);
    const isGone = this.#known!.is_own_address && !ownAddresses().includes(host);
    const isInternal = routableAddresses().some((own) => own.host === host && own.kind === 'bridge');
    const [better] = this.otherAddresses;
    const lost = `The gateway had port ${HTTPS_PORT}, and returns to it as soon as it can, unless you add --listen 0.0.0.0:${port}.`;
    const messages = {
      ADDRESS_GONE:
        isGone &&
        `This computer no longer has the address ${host}, so links and invitations with it do not work. Give it that address again, or run: ${RESTART_COMMANDS}${finds_address ? '' : ', with another --url or --listen'}`,
      ADDRESS_INTERNAL:
        isInternal &&
        better !== undefined &&
        `Links and invitations contain ${host}, which only this computer's containers and virtual machines reach. Run: ${RESTART_COMMANDS} --url ${withHost(url, better)}`,
      ADDRESS_CHANGED: this.#firstUrl !== url && addressChangedText(this.#firstUrl!),
      HTTPS_PORT: this.#hasLostPort ? `${lost} ${notice}` : lacksCertificate && notice,
    };
    return Object.entries(messages).flatMap(([code, message]) => (message ? { code, message } : []));
  }

  /**
   * Whether the gateway had port 443 and lacks it now. A gateway that never had the port must not take it from a proxy
   * that is restarting.
   */
  get #hasLostPort(): boolean {
    return Boolean(this.#report.notice && this.#known?.had_https_port);
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(false)).listen(port, () => server.close(() => resolve(true)));
  });
}
