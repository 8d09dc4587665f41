// Makes a state in an empty database, or loads the one that a database holds. Loading reads only the records that stay
// in memory.

import { RULES_VERSION } from '../../codec/versions.ts';
import { UnknownCommandError } from './log/commands.ts';
import { FAILURE_KINDS } from './model/caller-records.ts';
import { CONTENT_INDEX } from './model/content-index.ts';
import { type Head, State } from './model/state.ts';
import type { Database } from './storage/database.ts';
import { loadRow, RECORD_LOADERS, RecordResolver } from './stored-records.ts';

/** Creates the state's tables in an empty database, and returns the initial state. */
export function createState(database: Database): State {
  const state = new State(database);
  state.storage.create();
  database.exec(CONTENT_INDEX);
  state.save();
  return state;
}

/**
 * Loads the state from a database, without writing.
 * @throws StateDamageError
 * @throws UnknownCommandError if a newer program wrote it.
 */
export function loadState(database: Database): State {
  const state = new State(database);
  const { lastDirectory, ...head } = state.storage.readHead<Head>();
  if (head.version > RULES_VERSION) throw new UnknownCommandError(`Version ${head.version} of the log's rules`);
  Object.assign(state, head);
  state.directories.lastNumber = lastDirectory;
  const found = new RecordResolver(state);
  const loaders = new Map(RECORD_LOADERS.map((loader) => [loader.table, loader]));
  state.records.load([...loaders.keys()], (row) => loadRow(found, loaders.get(row[0] as number), row));
  state.orderGroups();
  state.changedGroups.clear();
  state.clientsByUse.sort((a, b) => a.usedIndex - b.usedIndex);
  for (const kind of FAILURE_KINDS) state.failuresByTime[kind].sort((a, b) => a.lastIndex - b.lastIndex);
  return state;
}
