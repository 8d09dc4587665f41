// The JSON keys under which a folder's settings are stored in the daemon's database. A released key never changes.

import { storedFormat } from '../../../codec/stored-format.ts';
import type { StoredSelection } from '../core/selection.ts';
import type { FolderRecord } from './settings.ts';

/** The stored JSON keys of a folder's selective sync settings. */
export const SELECTION_FORMAT = storedFormat<StoredSelection>({
  only: 'only',
  skip: 'skip',
  pinned: 'pinned',
  freed: 'freed',
  awaited: ['awaited', storedFormat({ path: 'path', content: 'content' })],
});

const MOVE_SOURCE_KEYS = { path: 'path', inode: 'inode', isWhole: 'isWhole' };

/** The stored keys of the fields of a record that have no column of their own. */
export const SETTINGS_FORMAT = storedFormat<Omit<FolderRecord, 'id' | 'userId' | 'groupId' | 'path' | 'inode'>>({
  mode: 'mode',
  isActive: 'isActive',
  isPaused: 'isPaused',
  selection: ['selection', SELECTION_FORMAT],
  localRules: 'localRules',
  isDeep: 'isDeep',
  groupMadeAt: 'groupMadeAt',
  keep: [
    'keep',
    storedFormat({ roomBytes: 'roomBytes', copies: 'copies', versions: 'versions', undoDays: 'undoDays' }),
  ],
  movingFrom: ['movingFrom', storedFormat({ ...MOVE_SOURCE_KEYS, later: ['later', storedFormat(MOVE_SOURCE_KEYS)] })],
  isUpgraded: 'isUpgraded',
  isArrived: 'isArrived',
  isHidden: 'isHidden',
});
