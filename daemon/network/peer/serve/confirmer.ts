// The responding side of fresh proof: checks each copy on the disk now.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { MtError } from '../../../../codec/errors.ts';
import { hexOf } from '../../../base/system/hex.ts';
import type { Copies } from '../../../storage/local-content/copies.ts';
import type { Claim } from '../../../storage/local-content/holder.ts';
import type { Detail } from '../connection/link-messages.ts';
import type { PeerLink } from '../connection/peer-link.ts';

/** Copies that are checked in one turn of the event loop. */
const SLICE_COPIES = 100;

export class Confirmer {
  readonly #copies: Copies;
  /** The connections with a request in progress. Each may have only one. */
  readonly #busy = new WeakSet<PeerLink>();

  constructor(copies: Copies) {
    this.#copies = copies;
  }

  /**
   * Checks the requested copies and sends the results. The connection's ticket has shown that its peer is a member of
   * the group.
   */
  answer(link: PeerLink, groupId: string, { piece, copies }: Extract<Detail, { type: 'confirm' }>): void {
    if (this.#busy.has(link)) return link.fail(new MtError('PROTOCOL', 'confirm: expected one at a time'));
    this.#busy.add(link);
    this.#check(
      groupId,
      copies.map(([hash, path]) => ({ hash: hexOf(hash), path })),
    ).then(
      (answers) => {
        this.#busy.delete(link);
        link.tell({ type: 'confirmed', piece, answers });
      },
      (error: unknown) => link.fail(error),
    );
  }

  async #check(groupId: string, claims: readonly Claim[]): Promise<boolean[]> {
    const answers: boolean[] = [];
    for (let start = 0; start < claims.length; start += SLICE_COPIES) {
      answers.push(...this.#copies.confirm(groupId, claims.slice(start, start + SLICE_COPIES)));
      await nextTurn();
    }
    return answers;
  }
}
