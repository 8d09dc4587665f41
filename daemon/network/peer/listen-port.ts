// Chooses and binds the peer port: on all interfaces, or on a configured address, which may appear only later.
// listener.ts accepts the connections.
import { isMtError } from '../../../codec/errors.ts';
import type { Address } from '../../../codec/ids.ts';
import { PORT_DEFAULT } from '../../base/system/listen-defaults.ts';
import type { PeerListener } from './listener.ts';

/** Persists the fallback port that was chosen because PORT_DEFAULT was in use. */
export interface PersistedPort {
  get(): number | null;
  set(port: number): void;
}

export class ListenPort {
  readonly #listener: Pick<PeerListener, 'listen'>;
  readonly #listen: Address | null;
  readonly #kept: PersistedPort;
  #address: Address | null = null;

  /**
   * @param listen the configured address; port 0 is any free one. With null, it listens on every address, at
   * PORT_DEFAULT or a persisted fallback port.
   */
  constructor(listener: Pick<PeerListener, 'listen'>, listen: Address | null, kept: PersistedPort) {
    this.#listener = listener;
    this.#listen = listen;
    this.#kept = kept;
  }

  /** The bound address (`::` or `0.0.0.0` for all), or null if the machine lacks the configured one. */
  get address(): Address | null {
    return this.#address;
  }

  /**
   * Binds the port unless it is bound already or the address is missing. @throws MtError ADDRESS_IN_USE, PERMISSION,
   * INVALID_ARGUMENT
   */
  async open(): Promise<void> {
    if (this.#address) return;
    if (this.#listen) {
      this.#address = await this.#listener.listen(this.#listen.host, this.#listen.port);
      return;
    }
    try {
      this.#address = await this.#listener.listen(null, this.#kept.get() ?? PORT_DEFAULT);
    } catch (error) {
      if (!isMtError(error, 'ADDRESS_IN_USE')) throw error;
      this.#address = await this.#listener.listen(null, 0);
    }
    if (this.#address) this.#kept.set(this.#address.port);
  }
}
