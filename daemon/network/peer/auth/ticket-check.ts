// Validates a ticket: the cluster's signature, the content and daemon that it names, and that it is not revoked.

import type { KeyObject } from 'node:crypto';
import { type Grant, type Ticket, verifyBatchTicket, verifyTicket } from '../../../../codec/auth/ticket.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { FileRef } from '../../../../codec/ids.ts';
import { isShutOut } from '../../../../codec/service/closed-server.ts';
import { contentsDigest } from '../../../../codec/tracker/batch.ts';
import { sameBytes } from '../../../base/system/same-bytes.ts';
import type { IdentityPort } from '../../flow/ports.ts';
import type { PeerConnection } from '../connection/peer-connection.ts';
import { type Revocation, Revocations } from './revocations.ts';

/** What a ticket must name. Without a hash any version matches, and without a name any file. */
interface Expected extends Partial<FileRef> {
  readonly groupId: string;
  readonly fingerprint: string;
  readonly manifestHash?: Uint8Array;
}

export class TicketCheck {
  readonly revocations = new Revocations();
  readonly #identity: IdentityPort;

  constructor(identity: IdentityPort) {
    this.#identity = identity;
  }

  /**
   * Verifies a ticket's signature, expiry and subject, and returns it decoded.
   * @throws MtError FORBIDDEN, naming the check that failed.
   */
  verify(bytes: Uint8Array, expected: Expected): Ticket {
    const ticket = this.#open(verifyTicket, bytes);
    const isMeant =
      ticket.file_name === (expected.fileName ?? ticket.file_name) &&
      sameBytes(ticket.manifest_hash, expected.manifestHash ?? ticket.manifest_hash);
    requireMatch(ticket, expected, isMeant);
    return ticket;
  }

  /** Verifies a batch ticket likewise. @param expected `hashes`: all manifest hashes of the batch, concatenated. */
  verifyBatch(bytes: Uint8Array, expected: { groupId: string; fingerprint: string; hashes: Uint8Array }): Grant {
    const ticket = this.#open(verifyBatchTicket, bytes);
    requireMatch(ticket, expected, sameBytes(ticket.contents, contentsDigest(expected.hashes)));
    return ticket;
  }

  /** Extends an open connection's authorisation to this ticket's expiry. @throws MtError FORBIDDEN */
  extend(connection: PeerConnection, ticket: Grant): void {
    this.requireValid(ticket);
    if (ticket.user_id !== connection.userId) throw new MtError('FORBIDDEN', 'The ticket is of another user');
    connection.ticket = { expiresAtMs: ticket.expires_at, epoch: ticket.epoch };
  }

  /** Refuses a ticket that is revoked or of an outdated epoch. @throws MtError FORBIDDEN */
  requireValid(ticket: Grant): void {
    if (this.isVoid(ticket)) throw new MtError('FORBIDDEN', 'The ticket is no longer valid');
  }

  isVoid(ticket: Grant): boolean {
    const { user_id: userId, fingerprint, group_id: groupId, epoch, not_before: madeAtMs } = ticket;
    return (
      this.revocations.isRevoked({ userId, fingerprint, groupId }, { epoch, madeAtMs }) ||
      this.#isOutdated(groupId, epoch)
    );
  }

  /** Validates a renewed ticket, and closes the connection if it is invalid. */
  renew(connection: PeerConnection, bytes: Uint8Array, expected: Omit<Expected, 'fingerprint'>): void {
    try {
      this.extend(connection, this.verify(bytes, { ...expected, fingerprint: connection.fingerprint }));
    } catch (error) {
      connection.fail(error);
    }
  }

  /** Closes the connection if its latest ticket is no longer valid. */
  closeIfExpired(connection: PeerConnection, groupId: string): void {
    const { ticket } = connection;
    if (!ticket) return;
    if (isShutOut(connection.fingerprint)) connection.close(new MtError('FORBIDDEN', 'The server is closed'));
    else if (this.#identity.nowMs() > ticket.expiresAtMs)
      connection.close(new MtError('FORBIDDEN', 'The ticket has expired'));
    else if (this.#isOutdated(groupId, ticket.epoch))
      connection.close(new MtError('FORBIDDEN', 'The ticket is of an older epoch of the group'));
  }

  revoke(revocation: Revocation): void {
    const { groupId } = revocation;
    if (groupId !== null) this.#noteSessionEpoch(groupId);
    const epoch = groupId === null ? null : this.revocations.epochOf(groupId);
    this.revocations.revoke(revocation, epoch, this.#identity.nowMs());
  }

  #open<T>(open: (bytes: Uint8Array, keys: readonly KeyObject[], nowMs: number) => T, bytes: Uint8Array): T {
    if (this.#identity.userId() === null) throw new MtError('FORBIDDEN', 'Nobody is logged in here');
    return open(bytes, this.#identity.clusterKeys(), this.#identity.nowMs());
  }

  #isOutdated(groupId: string, epoch: number): boolean {
    this.#noteSessionEpoch(groupId);
    return this.revocations.isOutdated(groupId, epoch, this.#identity.nowMs());
  }

  /** Takes the group's epoch from the session, which may know a newer epoch than the last one reported here. */
  #noteSessionEpoch(groupId: string): void {
    const known = this.#identity.groupEpoch(groupId);
    if (known !== null) this.revocations.noteEpoch(groupId, known, this.#identity.nowMs(), true);
  }
}

function requireMatch(ticket: Grant, { groupId, fingerprint }: Expected, isForContent: boolean): void {
  if (ticket.group_id !== groupId || !isForContent) throw new MtError('FORBIDDEN', 'The ticket is for another file');
  if (ticket.fingerprint !== fingerprint) throw new MtError('FORBIDDEN', 'The ticket was given to another daemon');
  // A ticket from before a restore is still signed validly, although its bearer may have been removed since.
  if (isShutOut(fingerprint)) throw new MtError('FORBIDDEN', 'The server is closed');
}
