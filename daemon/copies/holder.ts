// The interface of everything on this computer that stores a group's content.

/** A copy that a daemon is asked to confirm. A file of another name does not count, because its user may edit it. */
export interface Claim {
  /** Manifest hash, in hex. */
  readonly hash: string;
  /** The daemon must have the content at this path, or in its archive. null: anywhere. */
  readonly path: string | null;
}
