// The first call on each connection between trackers, for both sides. The caller names its start and its address, and
// learns what the receiver has witnessed of its disk (raft/witness.ts). It sends no Raft message before it has checked
// that, so a tracker with a reverted disk gives no vote or acknowledgement to one that knows better.
import type { Introduction } from '../../../codec/cluster/tracker-channel.ts';
import type { Address } from '../../../codec/ids.ts';
import type { TrackerHello } from '../../../codec/tracker/tracker-rpc.ts';
import { RevertedError } from '../../persistence/database.ts';
import type { TrackerDatabase } from '../../persistence/tracker-database.ts';
import { findForgotten, type Testimony } from '../../raft/witness.ts';
import type { AddressBook } from '../base/address-book.ts';
import type { ChannelConnection } from './channel.ts';

/** The receiver stores the start with one fsync. A vanished host is noticed sooner, by the keepalive. */
const CALL_MS = 10_000;

export interface IntroductionsHost {
  /** Returns the database, or null while a damaged log is in its place. */
  database(): TrackerDatabase | null;
  /** Called when this tracker's disk turns out to be reverted. The tracker must stop at once. */
  onReverted(error: RevertedError): void;
}

export class Introductions {
  readonly #hello: () => TrackerHello;
  readonly #addresses: AddressBook;
  readonly #host: IntroductionsHost;

  constructor(hello: () => TrackerHello, addresses: AddressBook, host: IntroductionsHost) {
    this.#hello = hello;
    this.#addresses = addresses;
    this.#host = host;
  }

  /** Introduces this tracker on a connection that it has dialled. @throws MtError, RevertedError */
  async introduce(connection: ChannelConnection, to: TrackerHello, dialled: Address): Promise<void> {
    const database = this.#host.database();
    const introduction = {
      run: database?.run ?? null,
      boot: database?.isBootRecorded ? database.identity.boot : null,
      address: this.#addresses.listed(this.#hello().number),
      dialled,
    };
    const testimony = await connection.call('introduce', introduction, { timeoutMs: CALL_MS });

    const forgotten = database && findForgotten(testimony, database.ownDisk);
    if (!forgotten) return;
    const error = new RevertedError(`it lacks ${forgotten}, which tracker ${to.number} has seen`);
    this.#host.onReverted(error);
    throw error;
  }

  /** Handles another tracker's introduction, and returns the testimony on its disk. */
  receive({ number, incarnation: node }: TrackerHello, { run, boot, address, dialled }: Introduction): Testimony {
    if (address) this.#addresses.claim(number, node, address);
    const own = this.#hello();
    const ownAddress = this.#addresses.listed(own.number);
    if (ownAddress) this.#addresses.claim(own.number, own.incarnation, ownAddress);
    this.#addresses.reached(own.number, own.incarnation, dialled);

    const start = run === null || boot === null ? null : { boot, run };
    return this.#host.database()?.witness.onIntroduction(node, start) ?? { start: null, promised: null };
  }
}
