// Checks whether the peer port is reachable: a tracker dials it periodically and after each address change. Peers skip
// straight to connection reversal when it is closed.
import type { Address } from '../../../codec/ids.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import type { CallSettings, TrackerClient } from './client.ts';

/** The interval between probes. A probe that could not run is repeated after RETRY_MS. */
const AGAIN_MS = 10 * 60_000;
const RETRY_MS = 30_000;
const PROBE_MS_MAX = 6_000;

export class PortCheck {
  readonly #client: TrackerClient;
  /** Returns the address that peers would dial. */
  readonly #address: () => Address;
  readonly #onChange: () => void;
  #open: boolean | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: TrackerClient, address: () => Address, onChange: () => void) {
    this.#client = client;
    this.#address = address;
    this.#onChange = onChange;
  }

  /** Whether the port is reachable; null if unknown. */
  get isOpen(): boolean | null {
    return this.#open;
  }

  /** Has a tracker dial the port now. @throws MtError if the trackers cannot be queried. */
  async probe(settings: CallSettings): Promise<Result<TrackerApi, 'dial_back'>> {
    const { host, port } = this.#address();
    const canSendAddress = /^[\d.]+$|:/.test(host);
    return this.#client.read('dial_back', canSendAddress ? { address: { host, port } } : {}, settings);
  }

  /** Probes again, after an address change or a login. */
  refresh(): void {
    clearTimeout(this.#timer);
    this.probe({ timeoutMs: PROBE_MS_MAX })
      .then(({ verdict }) => (verdict === 'not_tried' ? null : verdict === 'reachable'))
      .catch(() => null)
      .then((open) => {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.refresh(), open === null ? RETRY_MS : AGAIN_MS).unref();
        if (open === this.#open) return;
        this.#open = open;
        this.#onChange();
      });
  }

  /** Marks the port as closed without a probe, because the computer has lost the listen address. */
  onAddressLost(): void {
    if (this.#open === false) return;
    this.#open = false;
    this.#onChange();
  }

  close(): void {
    clearTimeout(this.#timer);
  }
}
