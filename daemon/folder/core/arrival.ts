// Decides what a top folder does about one of its account's groups. docs/top-folder.md has the table.

import type { WaitingGroup } from '../../../codec/control/top-folder-api.ts';

export interface ProvisioningFacts {
  /** The account is the server's store. */
  readonly isStore: boolean;
  readonly isTeam: boolean;
  /**
   * The folder that this computer has for this group, not for an earlier group with the same id.
   * - `own`: a folder that the user has set up or stopped.
   * - `arrived`: a provisioned folder, whose directory is in the top folder.
   * - `moved`: a folder whose directory was moved into the top folder, as when the top folder itself was moved.
   * - `elsewhere`: a provisioned folder whose directory was deleted, or is in an earlier top folder.
   */
  readonly folder: 'none' | 'own' | 'arrived' | 'moved' | 'elsewhere';
  /**
   * The group needs no confirmation: the user joined it, or was added by an operator or by somebody who may edit one of
   * the user's groups.
   */
  readonly isPreapproved: boolean;
  /** The user has just accepted the group. */
  readonly isAccepted: boolean;
  readonly sizeBytes: number;
  /** The size above which a group needs confirmation. null: no limit, or none is known. */
  readonly askAboveBytes: number | null;
  readonly roomBytes: number | null;
}

/**
 * What to do with a group. `leave`: nothing. `place`: create its directory in the top folder. `follow`: continue where
 * its directory is now. The other values are reasons to wait.
 */
export type ProvisioningDecision = 'leave' | 'place' | 'follow' | Exclude<WaitingGroup['cause'], 'error'>;

export function decideProvisioning(facts: ProvisioningFacts): ProvisioningDecision {
  const { folder, sizeBytes, askAboveBytes, roomBytes } = facts;
  if (folder === 'moved') return 'follow';
  // The store has no user who could confirm or locate a directory. A keeper fetches what fits, and reports the rest.
  if (facts.isStore) return folder === 'none' || folder === 'elsewhere' ? 'place' : 'leave';
  if (folder !== 'none' || !facts.isTeam) return 'leave';
  if (facts.isAccepted) return 'place';
  if (!facts.isPreapproved) return 'stranger';
  if (roomBytes !== null && sizeBytes > roomBytes) return 'room';
  return askAboveBytes !== null && sizeBytes > askAboveBytes ? 'size' : 'place';
}
