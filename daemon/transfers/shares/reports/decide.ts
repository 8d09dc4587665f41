// Decides what the trackers should record for one content under one name. The trackers count one copy for each daemon,
// whether a single share or a folder has the file.

/** Whether a group's folders have a content. It is `lacked` only if each of them, if any, is open and reconciled. */
export type FolderHolding = 'held' | 'lacked' | 'unknown';

/** `unpublished`: a new share that the trackers have not accepted yet. */
export type Condition = 'readable' | 'unreadable' | 'unpublished';

export interface CopyFacts {
  /** The state of the share or earlier copy; null if there is none, or `stop_share` has withdrawn it. */
  readonly own: Condition | null;
  readonly inFolders: FolderHolding;
  /** The states of the same content under other names, if a folder makes the trackers record it by content. */
  readonly twins: readonly Condition[];
}

/** `none`: the record is right, or is another copy's concern. `postpone`: it cannot be decided yet. */
export type Verdict = 'hold' | 'away' | 'release' | 'none' | 'postpone';

export function decide({ own, inFolders, twins }: CopyFacts): Verdict {
  if (own === 'unpublished') return 'postpone';
  if (own === 'readable') return 'hold';
  if (inFolders === 'held') return 'none';
  if (inFolders === 'unknown') return 'postpone';
  if (twins.includes('readable')) return 'none';
  return own === 'unreadable' || twins.includes('unreadable') ? 'away' : 'release';
}
