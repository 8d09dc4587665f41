// Decides what a top folder does about one of its account's groups. docs/top-folder.md has the table.

import type { WaitingGroup } from '../../../codec/control/top-folder-api.ts';

export interface ProvisioningFacts {
  /** The account is the server's store. */
  readonly isStore: boolean;
  readonly isTeam: boolean;
  /**
   * What this computer has of this very group, not of an earlier one with its id.
   * - `own`: a folder that the user has named or ended.
   * - `arrived`: an arrived folder, whose directory is in the top folder.
   * - `moved`: a folder whose directory was moved into the top folder, as when the top folder itself was moved.
   * - `elsewhere`: an arrived folder whose directory was deleted, or is in an earlier top folder.
   */
  readonly folder: 'none' | 'own' | 'arrived' | 'moved' | 'elsewhere';
  /** The user has joined it, or was added by an operator or by somebody who may edit one of the user's groups. */
  readonly isUnasked: boolean;
  /** The user has asked for it just now. */
  readonly isAccepted: boolean;
  readonly sizeBytes: number;
  /** null: no limit, or none is known. */
  readonly askAboveBytes: number | null;
  readonly roomBytes: number | null;
}

/** `place`: give it a directory in the top folder. `follow`: go on where its directory is now. The others say why it waits. */
export type Arrival = 'leave' | 'place' | 'follow' | Exclude<WaitingGroup['cause'], 'error'>;

export function decideProvisioning(facts: ProvisioningFacts): Arrival {
  const { folder, sizeBytes, askAboveBytes, roomBytes } = facts;
  if (folder === 'moved') return 'follow';
  // Nobody is there to ask, or to locate a directory. A keeper fetches what fits, and reports the rest.
  if (facts.isStore) return folder === 'none' || folder === 'elsewhere' ? 'place' : 'leave';
  if (folder !== 'none' || !facts.isTeam) return 'leave';
  if (facts.isAccepted) return 'place';
  if (!facts.isUnasked) return 'stranger';
  if (roomBytes !== null && sizeBytes > roomBytes) return 'room';
  return askAboveBytes !== null && sizeBytes > askAboveBytes ? 'size' : 'place';
}
