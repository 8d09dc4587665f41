// Connections over which a peer fetches small files of a group in batches (batch-sender.ts). They belong to no
// particular file, so they stay open while the group's files change.

import type { Grant } from '../../../../codec/auth/ticket.ts';
import { MtError } from '../../../../codec/errors.ts';
import { HASH_SIZE } from '../../../../codec/tracker/batch.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import type { Copies } from '../../../storage/local-content/copies.ts';
import type { TicketBearers } from '../auth/ticket-bearers.ts';
import type { TicketCheck } from '../auth/ticket-check.ts';
import type { Detail } from '../connection/link-messages.ts';
import type { LinkOwner, PeerLink } from '../connection/peer-link.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import { BatchReader } from './batch-reader.ts';
import { BatchSender } from './batch-sender.ts';
import type { Confirmer } from './confirmer.ts';

export interface GroupLinksParts {
  readonly copies: Copies;
  readonly tickets: TicketCheck;
  readonly bearers: TicketBearers;
  readonly resources: SwarmResources;
  readonly confirmer: Confirmer;
}

export class GroupLinks implements LinkOwner {
  readonly #parts: GroupLinksParts;
  readonly #links = new Map<PeerLink, { readonly groupId: string; readonly batches: BatchSender }>();

  constructor(parts: GroupLinksParts) {
    this.#parts = parts;
  }

  /** Adopts a connection. Must be called synchronously after its handshake. */
  add(link: PeerLink, groupId: string): void {
    link.owner = this;
    this.#links.set(link, { groupId, batches: new BatchSender(link, this.#parts.resources) });
  }

  /** Returns each connection with its group. */
  entries(): [PeerLink, string][] {
    return [...this.#links].map(([link, { groupId }]) => [link, groupId]);
  }

  /** Closes a group's connections, or with null those of all groups. */
  close(groupId: string | null, error: MtError): void {
    for (const [link, group] of this.entries()) if (groupId === null || groupId === group) link.close(error);
  }

  onDetail(link: PeerLink, detail: Detail): void {
    const { groupId, batches } = this.#links.get(link)!;
    if (detail.type === 'batch') return batches.add(detail.piece, () => this.#admitBatch(link, groupId, detail));
    if (detail.type === 'confirm') return this.#parts.confirmer.answer(link, groupId, detail);
    link.fail(new MtError('PROTOCOL', `${detail.type}: this link is for small files`));
  }

  onMessage(link: PeerLink, message: PieceMessage): void {
    if (message.type === 'cancel') this.#links.get(link)?.batches.cancel(message.piece);
  }

  /** Validates a batch request and its ticket, and returns its reader. @throws MtError PROTOCOL, FORBIDDEN */
  async #admitBatch(
    link: PeerLink,
    groupId: string,
    { ticket, hashes, wanted }: Extract<Detail, { type: 'batch' }>,
  ): Promise<BatchReader> {
    const indexes = Bitfield.fromBytes(wanted, hashes.length / HASH_SIZE);
    if (!indexes?.count) throw new MtError('PROTOCOL', 'batch: expected one bit for each hash, at least one set');
    await this.#accept(link, this.#parts.tickets.readBatch(ticket, { groupId, fingerprint: link.fingerprint, hashes }));
    const chosen = [...indexes.pieces()].map((index) => hashes.subarray(index * HASH_SIZE, (index + 1) * HASH_SIZE));
    return new BatchReader(this.#parts.copies, groupId, chosen);
  }

  /** Checks a ticket's bearer, and keeps the connection open until the ticket expires. @throws MtError FORBIDDEN */
  async #accept(link: PeerLink, grant: Grant): Promise<void> {
    await this.#parts.bearers.confirm(grant);
    this.#parts.tickets.extend(link, grant);
  }

  onClose(link: PeerLink): void {
    this.#links.get(link)?.batches.close();
    this.#links.delete(link);
  }
}
