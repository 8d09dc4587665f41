// Connections over which a peer fetches small files of a group in batches (batch-sender.ts). They belong to no
// particular file, so they stay open while the group's files change.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Logger } from 'pino';
import { MtError } from '../../../../codec/errors.ts';
import { HASH_SIZE } from '../../../../codec/tracker/batch.ts';
import { hexOf } from '../../../base/system/hex.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import type { LocalCopies } from '../../../storage/local-content/copies.ts';
import type { TicketBearers } from '../auth/ticket-bearers.ts';
import type { TicketCheck } from '../auth/ticket-check.ts';
import type { ConnectionOwner, PeerConnection } from '../connection/peer-connection.ts';
import type { ExtensionFrame, PeerPayload } from '../connection/peer-messages.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import { BatchReader } from './batch-reader.ts';
import { BatchSender } from './batch-sender.ts';

/** The copies of a request for proof that are checked in one turn of the event loop. */
const SLICE_COPIES = 100;
/** The interval at which a slow proof tells its requester that it is still at work. */
const REPORT_MS = 5_000;

export interface GroupConnectionsDeps {
  readonly copies: LocalCopies;
  readonly tickets: TicketCheck;
  readonly bearers: TicketBearers;
  readonly resources: SwarmResources;
  readonly log: Logger;
}

/** Serves the peer connections that fetch a group's small files in batches, or request fresh proof. */
export class GroupConnections implements ConnectionOwner {
  readonly #deps: GroupConnectionsDeps;
  /** The connections with a request for proof in progress. Each may have only one. */
  readonly #confirming = new WeakSet<PeerConnection>();
  readonly #connections = new Map<PeerConnection, { readonly groupId: string; readonly batches: BatchSender }>();

  constructor(deps: GroupConnectionsDeps) {
    this.#deps = deps;
  }

  /** Adopts a connection. Must be called synchronously after its handshake. */
  add(connection: PeerConnection, groupId: string): void {
    connection.owner = this;
    const batches = new BatchSender(connection, this.#deps.resources, this.#deps.log);
    this.#connections.set(connection, { groupId, batches });
  }

  /** Returns each connection with its group. */
  entries(): [PeerConnection, string][] {
    return [...this.#connections].map(([connection, { groupId }]) => [connection, groupId]);
  }

  /** Closes a group's connections, or with null those of all groups. */
  close(groupId: string | null, error: MtError): void {
    for (const [connection, group] of this.entries())
      if (groupId === null || groupId === group) connection.close(error);
  }

  onExtension(connection: PeerConnection, { type, fields }: ExtensionFrame): void {
    const { groupId, batches } = this.#connections.get(connection)!;
    if (type === 'batch') return batches.add(fields[0], () => this.#admitBatch(connection, groupId, fields));
    if (type === 'confirm')
      return void this.#confirm(connection, groupId, fields).catch((error: unknown) => connection.fail(error));
    connection.fail(new MtError('PROTOCOL', `${type}: this link is for small files`));
  }

  onMessage(connection: PeerConnection, message: PieceMessage): void {
    if (message.type === 'cancel') this.#connections.get(connection)?.batches.cancel(message.piece);
  }

  /** Validates a batch request and its ticket, and returns its reader. @throws MtError PROTOCOL, FORBIDDEN */
  async #admitBatch(
    connection: PeerConnection,
    groupId: string,
    [, ticket, hashes, wanted, follows]: PeerPayload<'batch'>,
  ): Promise<BatchReader> {
    const indexes = Bitfield.fromBytes(wanted, hashes.length / HASH_SIZE);
    if (!indexes?.count) throw new MtError('PROTOCOL', 'batch: expected one bit for each hash, at least one set');
    const { tickets, bearers } = this.#deps;
    const grant = tickets.verifyBatch(ticket, { groupId, fingerprint: connection.fingerprint, hashes });
    await bearers.confirm(grant);
    // The connection stays open until this ticket expires.
    tickets.extend(connection, grant);
    const chosen = [...indexes.pieces()].map((index) => hashes.subarray(index * HASH_SIZE, (index + 1) * HASH_SIZE));
    return new BatchReader(this.#deps.copies, groupId, chosen, follows ? this.#deps.resources.incoming : null);
  }

  /**
   * Gives fresh proof: checks the requested copies on the disk now, and sends the results. The connection's ticket has
   * shown that its peer is a member of the group.
   */
  async #confirm(connection: PeerConnection, groupId: string, request: PeerPayload<'confirm'>): Promise<void> {
    const [number, copies, isForDownload, isForReading] = request;
    if (this.#confirming.has(connection))
      return connection.fail(new MtError('PROTOCOL', 'confirm: expected one at a time'));
    this.#confirming.add(connection);

    const claims = copies.map(([hash, path, inodes]) => ({
      hash: hexOf(hash),
      path,
      isForDownload,
      isForReading,
      inodes,
    }));
    const answers: boolean[] = [];
    using _reports = setInterval(() => connection.sendFrame('coming', [number, 0]), REPORT_MS).unref();
    for (let start = 0; start < claims.length; start += SLICE_COPIES) {
      answers.push(...(await this.#deps.copies.confirm(groupId, claims.slice(start, start + SLICE_COPIES))));
      await nextTurn();
    }
    this.#confirming.delete(connection);
    connection.sendFrame('confirmed', [number, answers]);
  }

  onClose(connection: PeerConnection): void {
    this.#connections.get(connection)?.batches.close();
    this.#connections.delete(connection);
  }
}
