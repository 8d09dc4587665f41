import * as v from 'valibot';
import { changesSchema } from '../../codec/control/changes-api.ts';
import { treeProgressSchema } from '../../codec/control/tree-progress.ts';
import { countSchema, rowsOf } from '../../codec/ids.ts';
import { historyEventEntries } from '../../codec/tracker/file-reads.ts';
import { fileFields, groupFields } from '../../codec/tracker/logged-commands.ts';
import { countOrNull, resultOf, textOrNull, texts } from './parts.ts';

const historyEventSchema = v.strictObject({ ...historyEventEntries, path: textOrNull });
const suspendedLinksField = {
  suspended_links: v.optional(rowsOf({ ...groupFields, link_id: v.string(), path: v.string() })),
};
const purgedPathFields = { ...groupFields, path: v.string(), ignored_by: textOrNull };
const snapshotFields = { ...groupFields, name: v.string() };

/** The answers of the commands about a group's past: versions, rewinds, snapshots and purges. */
export const HISTORY_ANSWERS = {
  history: {
    'Without `--follow`': v.strictObject({ events: v.array(historyEventSchema), history_since: countOrNull }),
    'With `--since` and no group': v.strictObject({
      events: rowsOf({ ...groupFields, ...historyEventSchema.entries }),
      history_since: countOrNull,
    }),
    'With `--follow`, each line': historyEventSchema,
  },
  changes: changesSchema,
  list_versions: resultOf('list_versions'),
  restore_file: {
    'For a file': v.strictObject({ ...fileFields, version: countSchema, ...suspendedLinksField }),
    'For a directory or a symlink': v.strictObject({
      ...groupFields,
      restored: texts,
      links: texts,
      directories: texts,
      refused: v.optional(texts),
      ...suspendedLinksField,
    }),
  },
  rewind: v.strictObject({
    ...groupFields,
    path: textOrNull,
    at: v.optional(countSchema),
    ...resultOf('rewind').entries,
    undo: v.string(),
    examples: v.optional(resultOf('rewind').entries.examples),
    dry_run: v.boolean(),
    ...suspendedLinksField,
  }),

  snapshot: resultOf('snapshot'),
  list_snapshots: resultOf('list_snapshots'),
  download_snapshot: {
    'The answer': v.strictObject({
      ...snapshotFields,
      directory: v.string(),
      ...resultOf('download_snapshot').entries,
    }),
    'With `--progress`, each line before it': treeProgressSchema,
  },
  remove_snapshot: v.strictObject(snapshotFields),

  purge: {
    'For a removed path': v.strictObject({ ...purgedPathFields, ...resultOf('purge').entries }),
    'With `--earlier-versions`': v.strictObject({ ...purgedPathFields, ...resultOf('purge_versions').entries }),
  },
};
