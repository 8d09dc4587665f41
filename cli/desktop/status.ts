// Summarises the daemon's answer as one state and one sentence, for `mt desktop status`, the icon and the notifications.
// No sentence names a file, because other members choose those names and a lock screen may show them.
import type { FolderRow } from '../../codec/control/folder-api.ts';
import { heldChanges } from '../../codec/control/hold-text.ts';

/** The states of a folder, the most urgent first. */
const BY_URGENCY = ['attention', 'held', 'offline', 'paused', 'syncing', 'up_to_date'] as const;

/** Why the daemon has listed no folders. */
export type Outage = 'not_running' | 'no_answer' | 'other_version' | 'logged_out';
export type Observation = Outage | readonly FolderRow[];
export type DesktopState = 'stopped' | 'logged_out' | FolderRow['status'] | 'no_folder';

export interface Condition {
  readonly state: DesktopState;
  /** Short enough for a menu or a status bar. */
  readonly text: string;
  /** What the user can do. A notification adds it to `text`. */
  readonly advice?: string;
}

const OUTAGES: Readonly<Record<Outage, Condition>> = {
  not_running: { state: 'stopped', text: 'Syncing has stopped', advice: 'Open mini-torrent to start it again.' },
  no_answer: {
    state: 'stopped',
    text: 'Syncing does not respond',
    advice: 'If that continues, restart this computer.',
  },
  other_version: {
    state: 'stopped',
    text: 'Another version of mini-torrent is running',
    advice: 'Restart this computer to finish the upgrade.',
  },
  logged_out: {
    state: 'logged_out',
    text: 'Not syncing: this computer is logged out',
    advice: 'Your files stay here. Open mini-torrent to log in again.',
  },
};

export function foldersOf(observation: Observation): readonly FolderRow[] {
  return typeof observation === 'string' ? [] : observation;
}

/** The most urgent condition. */
export function summarize(observation: Observation): Condition {
  if (typeof observation === 'string') return OUTAGES[observation];
  const [first] = BY_URGENCY.flatMap((state) => observation.filter(({ status }) => status === state));
  if (!first) return { state: 'no_folder', text: 'No folder syncs with this computer yet' };
  if (observation.every(({ status }) => status === 'paused'))
    return { ...conditionOf(first), text: 'Syncing is paused' };
  return conditionOf(first);
}

export function conditionOf(folder: FolderRow): Condition {
  const { status: state, group_id, held } = folder;
  switch (state) {
    case 'up_to_date':
      return { state, text: 'Up to date' };
    case 'syncing':
      return { state, text: 'Syncing' };
    case 'paused':
      return { state, text: `${group_id} is paused`, advice: 'Open mini-torrent to resume it.' };
    case 'offline':
      return {
        state,
        text: 'Not syncing: the server cannot be reached',
        advice: 'Your changes wait on this computer. Check your network, or ask the person who runs the server.',
      };
    case 'held':
      return {
        state,
        text: `${group_id}: a large change is held back${held ? ` (${heldChanges(held)})` : ''}`,
        advice: 'Open mini-torrent to confirm or undo it.',
      };
    case 'attention':
      return { state, text: `${group_id} needs attention`, advice: 'Open mini-torrent to see why.' };
  }
}
