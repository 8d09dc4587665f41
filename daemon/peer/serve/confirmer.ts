// The answering side of fresh proof: checks each copy on the disk now, in a folder or among the single shares.

import { access, constants } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { Claim } from '../../copies/holder.ts';
import { compareShare } from '../../disk/tree/tree-index.ts';
import { hexOf } from '../../system/hex.ts';
import type { DataPlanePorts } from '../../transfer/ports.ts';
import type { Detail } from '../link/link-messages.ts';
import type { PeerLink } from '../link/peer-link.ts';

/** Copies that are checked in one turn of the event loop. */
const SLICE_COPIES = 100;

export class Confirmer {
  readonly #ports: Pick<DataPlanePorts, 'folders' | 'shares'>;
  /** A link has one question at a time. */
  readonly #busy = new WeakSet<PeerLink>();

  constructor(ports: Pick<DataPlanePorts, 'folders' | 'shares'>) {
    this.#ports = ports;
  }

  /** The link's ticket has shown that its peer is a member of the group. */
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

  async #check(groupId: string, copies: readonly Claim[]): Promise<boolean[]> {
    const answers: boolean[] = [];
    for (let start = 0; start < copies.length; start += SLICE_COPIES) {
      const slice = copies.slice(start, start + SLICE_COPIES);
      const inFolders = this.#ports.folders.confirm(groupId, slice);
      for (const [index, copy] of slice.entries())
        answers.push(inFolders[index] || (await this.#isShared(groupId, copy)));
      await nextTurn();
    }
    return answers;
  }

  async #isShared(groupId: string, { hash, path }: Claim): Promise<boolean> {
    const { shares } = this.#ports;
    const manifestHash = Buffer.from(hash, 'hex');
    for (const fileName of path === null ? shares.namesOf(groupId, manifestHash) : [fileNameOfPath(path)]) {
      const share = shares.find({ groupId, fileName }, manifestHash);
      if (!share || share.corrupt) continue;
      const isIntact = access(share.path, constants.R_OK).then(async () => (await compareShare(share)) === 'intact');
      if (await isIntact.catch(() => false)) return true;
    }
    return false;
  }
}
