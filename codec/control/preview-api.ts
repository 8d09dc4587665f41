// The control API that previews the effect of commands. All methods are read-only.
import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { ignoreRulesSchema } from '../tracker/tree-rpc.ts';
import { pathSchema, read } from './control-method.ts';

const remarksSchema = v.strictObject({
  /** The files and directories with a name that Windows refuses, and the first few. */
  not_on_windows: v.optional(v.strictObject({ count: countSchema, paths: v.array(v.string()) })),
  /** The sets of paths that differ only in case, and the first few. */
  twins: v.optional(v.strictObject({ count: countSchema, paths: v.array(v.array(v.string())) })),
  /** Proposed ignore rules for Revit's and AutoCAD's scratch files, and how many files they match. */
  scratch: v.optional(v.strictObject({ files: countSchema, rules: v.array(v.string()) })),
});
/** What a person should know about a directory before its first sync. */
export type TreeRemarks = v.InferOutput<typeof remarksSchema>;

const firstSyncSchema = v.strictObject({
  ...remarksSchema.entries,
  /** The files that no rule ignores, and their bytes. */
  files: countSchema,
  size: countSchema,
  /** False if further files were not counted. */
  is_complete: v.boolean(),
  /** The group's members besides the user. */
  others: countSchema,
  /** Present if the directory has a .gitignore, and the group does not apply those. */
  unused_gitignore: v.optional(v.strictObject({ owner: idSchema, may_turn_on: v.boolean() })),
});
export type FirstSyncPreview = v.InferOutput<typeof firstSyncSchema>;

/** An example for a finding: a file, or a renamed directory. Both paths of a directory end in `/`. */
const exampleSchema = v.strictObject({ path: v.string(), group_path: v.optional(v.string()), files: countSchema });
export type FindingExample = v.InferOutput<typeof exampleSchema>;

/** The local files of one kind and outcome. */
const findingSchema = v.strictObject({
  kind: v.picklist(['equal', 'new', 'different', 'elsewhere', 'unchecked']),
  /**
   * What a first sync does. `follow`: they are old copies, so the group's later change applies. `withhold`: the user
   * lacks the right.
   */
  outcome: v.picklist(['none', 'publish', 'follow', 'withhold', 'unknown']),
  files: countSchema,
  size: countSchema,
  /** A sample of these files. */
  paths: v.array(exampleSchema),
});
export type ComparisonFinding = v.InferOutput<typeof findingSchema>;

const comparisonSchema = v.strictObject({
  ...remarksSchema.entries,
  findings: v.array(findingSchema),
  /**
   * False: a new or different file was not hashed, or the trackers do not list the past. So fewer files may be
   * published.
   */
  is_exact: v.boolean(),
  /** The sync does not publish copies of purged files, which the comparison cannot recognise. */
  has_purges: v.boolean(),
  /** The directory is or was a folder of the group, so its bases decide the outcomes instead. */
  has_synced: v.boolean(),
});
/** How a local directory's files relate to a group's, and what a first sync would do with them. */
export type DirectoryComparison = v.InferOutput<typeof comparisonSchema>;

/** A number of archived files, and the disk space that they take. */
const archivedTotalsSchema = v.strictObject({ files: countSchema, size: countSchema });
const archivePreviewSchema = v.strictObject({
  /** The limit in bytes; null for the default limit on a disk of unknown size. */
  limit: v.nullable(countSchema),
  /** The deleted versions for which the store has just given proof, and the others. */
  in_store: archivedTotalsSchema,
  unconfirmed: archivedTotalsSchema,
});
/** The earlier versions that a limit would delete from a version archive. */
export type ArchivePreview = v.InferOutput<typeof archivePreviewSchema>;

/** The read-only control methods that predict the effect of commands such as `mt sync`. */
export const previewApi = {
  /** Compares a directory's files with the group's. Without `whole`, it has the same file limit as `preview_sync`. */
  compare_directory: {
    ...read({ ...groupFields, path: pathSchema, whole: v.optional(v.boolean()) }, comparisonSchema),
    event: v.strictObject({ files_done: countSchema, files: countSchema }),
  },
  /**
   * Counts the files that `sync` would take from this directory. null: it is already the group's two-way folder,
   * possibly moved.
   */
  preview_sync: read(
    {
      ...groupFields,
      path: pathSchema,
      /** Also count at the folder's own path, if the marker is missing there. */
      anyway: v.optional(v.boolean()),
    },
    v.strictObject({ first: v.nullable(firstSyncSchema) }),
  ),
  /**
   * Finds a .gitignore above a folder's root that would cover the synced file `found.path`, while .gitignore files
   * count as rules. The parameter `path` is a directory that is about to be synced; null means the group's local
   * folders.
   */
  preview_outer_gitignore: read(
    { ...groupFields, path: v.nullable(pathSchema) },
    v.strictObject({ found: v.nullable(v.strictObject({ file: v.string(), path: v.string() })) }),
  ),
  /** Predicts what a limit for the version archive deletes. `bytes` null: the default limit. */
  preview_archive: read({ ...groupFields, bytes: v.nullable(countSchema) }, archivePreviewSchema),
  /**
   * Counts the paths that each ignore rule matches, in the local folders or else in the group. A leading `!` is
   * disregarded. null: no match so far, but there are too many paths to try them all.
   */
  count_matches: read(
    { ...groupFields, patterns: ignoreRulesSchema },
    v.strictObject({ counts: v.array(v.nullable(countSchema)) }),
  ),
} as const;
