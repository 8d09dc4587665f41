// Keeps a reader's connections to holders between contents, which saves the handshakes and TCP's slow start.
//
// A kept connection carries no right. It stays with its last content at the holder, who closes it like any other when
// that ticket ends, and it moves to the next content only with a new ticket.
import { MtError } from '../../../../codec/errors.ts';
import { getOrInsert } from '../../../../codec/maps.ts';
import type { PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { PeerConnection } from '../../../network/peer/connection/peer-connection.ts';
import { type Dialler, dial } from '../../../network/peer/dial.ts';

/** The holder keeps the last file open for this long. */
const IDLE_MS = 15_000;
const KEPT_MAX = 64;
/** A relayed connection is not kept beyond this age, so that its successor tries a direct route. */
const RELAYED_MS_MAX = 90_000;
const SWITCH_MS_MAX = 5_000;

/** Whose connection it is, and the content for which the holder serves it. */
export interface Binding {
  readonly dialler: Dialler;
  readonly groupId: string;
  /** The manifest hash, in hex. */
  readonly hash: string;
}

export class KeptConnections {
  /** Oldest first. */
  readonly #kept = new Map<PeerConnection, Binding & { readonly timer: NodeJS.Timeout }>();
  readonly #firstKeptAtMs = new WeakMap<PeerConnection, number>();

  /** Takes over an open connection that has no pending request. */
  keep(connection: PeerConnection, binding: Binding): void {
    const ageMs = performance.now() - getOrInsert(this.#firstKeptAtMs, connection, () => performance.now());
    connection.owner = { onClose: () => this.#remove(connection) };
    this.#kept.set(connection, { ...binding, timer: setTimeout(() => connection.close(), IDLE_MS).unref() });
    if (connection.isRelayed && ageMs > RELAYED_MS_MAX) connection.close();
    if (this.#kept.size > KEPT_MAX) this.#kept.keys().next().value!.close();
  }

  /** Returns the fingerprint of the peer whose kept connection has the shortest round trip, or null. */
  nearest(binding: Binding, peers: readonly PeerInfo[]): string | null {
    const connections = peers.flatMap(({ fingerprint }) => this.#find(binding, fingerprint) ?? []);
    return connections.sort((a, b) => a.rttMs! - b.rttMs!)[0]?.fingerprint ?? null;
  }

  /** Returns a `dial` that switches a kept connection to the content. If that fails, an ordinary dial tells why. */
  dialFor(binding: Binding): typeof dial {
    return (options, onConnected, onFailed) => {
      const { peer, fileName, manifestHash, ticket, mayRelay = true } = options;
      // A search for a better route needs a new connection.
      const connection = mayRelay && this.#find(binding, peer.fingerprint);
      if (!connection) return dial(options, onConnected, onFailed);

      this.#remove(connection);
      const timer = setTimeout(() => connection.close(), SWITCH_MS_MAX).unref();
      let isCancelled = false;
      let cancel = (): void => {
        isCancelled = true;
        onFailed(new MtError('CANCELLED', 'The dial was given up'));
      };
      connection.owner = {
        onSwitched: () => {
          clearTimeout(timer);
          if (isCancelled) this.keep(connection, binding);
          else onConnected(connection);
        },
        onClose: () => {
          clearTimeout(timer);
          if (!isCancelled) cancel = dial(options, onConnected, onFailed);
        },
      };
      connection.sendSwitch({ file_name: fileName, manifest_hash: manifestHash, ticket });
      return () => cancel();
    };
  }

  close(matches: (binding: Binding) => boolean): void {
    for (const [connection, binding] of this.#kept) if (matches(binding)) connection.close();
  }

  /** Prefers one that has the content, which the holder would replace, and then the last used, whose window is open. */
  #find({ dialler, groupId, hash }: Binding, fingerprint: string): PeerConnection | undefined {
    const usable = [...this.#kept].filter(
      ([connection, kept]) =>
        connection.fingerprint === fingerprint && kept.dialler === dialler && kept.groupId === groupId,
    );
    return (usable.find(([, kept]) => kept.hash === hash) ?? usable.at(-1))?.[0];
  }

  #remove(connection: PeerConnection): void {
    clearTimeout(this.#kept.get(connection)?.timer);
    this.#kept.delete(connection);
  }
}
