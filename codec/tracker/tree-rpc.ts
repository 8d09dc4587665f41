// The tracker API for a synced folder (log rules 3): batched commits, the change feed, and the queries that a folder
// needs. Part of tracker-rpc.ts.
//
// A revision is the log index of a change. It is comparable only within one epoch, which is the cluster's id: a
// recovery from a backup starts a new epoch. Since rules 4, a cursor also distinguishes a log from an earlier copy of
// itself, which has the same epoch.
import * as v from 'valibot';
import { groupPathSchema } from '../group-path.ts';
import { boundedBytesSchema, countSchema, fingerprintSchema, idSchema, sha256Schema, tokenSchema } from '../ids.ts';
import { MANIFEST_BYTES_MAX, TREE_PATH_BYTES_MAX } from '../limits.ts';
import { mtimeSchema } from '../mtime.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Api } from '../wire/rpc.ts';
import { isArchivedSchema } from './archiving-api.ts';
import { query } from './method.ts';
import { sendersField } from './senders.ts';
import { since } from './since.ts';

/** Steps of one commit, and contents or paths of one list. */
export const BATCH_ITEMS_MAX = 1_000;
/** The steps that a daemon puts in one commit. Applying it blocks a tracker for about 0.1 ms per step. */
export const COMMIT_STEPS_USUAL = 250;
/** The sum of `stepBytes` over a commit. One step always fits, and the rest of a request stays below the RPC limit. */
export const COMMIT_BYTES_MAX = 384 * 1024;
/** The most daemons that one eviction commit names, and that one `locate_holders` response lists. */
export const CONFIRMERS_MAX = 32;
export const IGNORE_RULES_MAX = 1_000;
export const IGNORE_RULE_LENGTH_MAX = 256;

export const batchOf = <S extends v.GenericSchema>(item: S) => v.pipe(v.array(item), v.maxLength(BATCH_ITEMS_MAX));
const targetSchema = v.pipe(v.string(), v.maxLength(TREE_PATH_BYTES_MAX));
/** See codec/content/manifest.ts; it carries the size, all hashes and the piece size. */
export const manifestSchema = boundedBytesSchema(MANIFEST_BYTES_MAX, 'a manifest');
/**
 * `expect`: the revision of the entry at `path` before this commit; 0 if there must be none, or an earlier step took it
 * away.
 */
const at = { path: groupPathSchema, expect: countSchema };
/** The revision of the directory that gets a new entry, before this commit. With it, no missing parent is created. */
const into = { parent: since(RULES_SINCE.stepParent, v.optional(countSchema)) };
/** The modification time of a file that the gateway publishes. */
export const uploadMtimeSchema = since(RULES_SINCE.negativeUploadMtimes, mtimeSchema, (ms) => ms < 0);
const attributes = {
  mtime_ms: since(RULES_SINCE.negativeMtimes, mtimeSchema, (ms) => ms < 0),
  executable: v.boolean(),
};

/**
 * A former member of a bundle. `hash` is the bundle's own for a file deleted before it was hashed, and null for a
 * directory.
 */
const formerMemberSchema = v.strictObject({ path: groupPathSchema, hash: v.nullable(sha256Schema) });
/** A file or directory that a bundle contained before it was unpacked. */
export type FormerMember = v.InferOutput<typeof formerMemberSchema>;

/** The totals of a directory's contents. `entries` includes the files, and `pieces` is the sum over them. */
const contentsSchema = v.strictObject({ entries: countSchema, files: countSchema, pieces: countSchema });
export type DirectoryContents = v.InferOutput<typeof contentsSchema>;

/** One step of a commit. Every step that creates an entry also creates its missing parent directories. */
export const stepSchema = v.variant('op', [
  /** A new file or the next version of one. It may replace a symlink. */
  v.strictObject({
    op: v.literal('put'),
    ...at,
    ...into,
    manifest: manifestSchema,
    ...attributes,
    /** The former publisher of a file that the group had lost. If still a member, that user gets the new entry. */
    publisher: since(RULES_SINCE.stepPublisher, v.optional(idSchema)),
    /** The content that this one is an edit of, if the group had lost it. It joins the path's past (`check_past`). */
    former: since(RULES_SINCE.stepPublisher, v.optional(sha256Schema)),
    /**
     * For a new entry: the content that the file last had in the group. If that is flagged as lost at this path, the
     * flag is cleared.
     */
    edited: since(RULES_SINCE.stepPublisher, v.optional(sha256Schema)),
    /**
     * The content is no edit of the current version. It takes that version's place because no computer is known to have
     * it.
     */
    fallback: since(RULES_SINCE.stepPublisher, v.optional(v.literal(true))),
  }),
  /** Changes the attributes of a file without making a version. */
  v.strictObject({ op: v.literal('touch'), ...at, ...attributes }),
  /**
   * Creates a directory, and succeeds if it exists. It may replace a file, a symlink or a bundle, which counts as an
   * edit of that entry.
   */
  v.strictObject({
    op: v.literal('mkdir'),
    ...at,
    ...into,
    /**
     * The deleted and edited members of the bundle that this directory succeeds. They join the pasts of their paths,
     * which must be below it.
     */
    former: since(RULES_SINCE.stepPublisher, v.optional(batchOf(formerMemberSchema))),
    /**
     * What later steps will put into a directory that succeeds a bundle. The step is refused unless all of it fits in
     * the quotas.
     */
    contents: since(RULES_SINCE.stepPublisher, v.optional(contentsSchema)),
  }),
  /** Creates a symlink, which may replace a symlink or a file. */
  v.strictObject({ op: v.literal('link'), ...at, ...into, target: targetSchema }),
  /** Moves an entry with its versions, and a directory with its descendants. Nothing may exist at `to`. */
  v.strictObject({ op: v.literal('move'), ...at, ...into, to: groupPathSchema }),
  /** Removes an entry. A directory must be empty. */
  v.strictObject({
    op: v.literal('remove'),
    ...at,
    /** The content that the user has deleted, if the group had lost it. */
    former: since(RULES_SINCE.stepPublisher, v.optional(sha256Schema)),
  }),
]);
export type CommitStep = v.InferOutput<typeof stepSchema>;

/** Returns an upper bound of a step's encoded size. */
export function stepBytes(step: CommitStep): number {
  const second = step.op === 'move' ? step.to : step.op === 'link' ? step.target : '';
  const bytes = 112 + 3 * (step.path.length + second.length);
  if (step.op === 'mkdir')
    return (step.former ?? []).reduce((sum, member) => sum + formerBytes(member), bytes + (step.contents ? 64 : 0));
  if (step.op !== 'put') return step.op === 'remove' && step.former ? bytes + 48 : bytes;
  const origin = (step.publisher ? 80 : 0) + (step.former ? 48 : 0) + (step.edited ? 48 : 0) + (step.fallback ? 16 : 0);
  return bytes + step.manifest.length + origin;
}

/** Returns an upper bound of what a bundle's former member adds to a step's encoded size. */
export function formerBytes({ path }: FormerMember): number {
  return 64 + 3 * path.length;
}

/** A folder's sync direction. `off`: it was stopped with unsync, unkeep or unwatch, and only seeds. */
export const folderModeSchema = v.picklist(['two-way', 'send', 'receive', 'off']);
export type FolderMode = v.InferOutput<typeof folderModeSchema>;

/**
 * A folder's self-reported state. `unpublished`: a change to one of the group's files cannot be published. `attention`:
 * any other problem that needs a person. `missing`: its directory or marker is gone.
 */
export const folderStateSchema = v.picklist([
  'up_to_date',
  'syncing',
  'attention',
  'unpublished',
  'paused',
  'held',
  'missing',
]);
export type FolderState = v.InferOutput<typeof folderStateSchema>;

/**
 * A revision of one particular log. `at`: the Unix ms at which that log made it; 0 for a revision from before rules 4.
 */
export const cursorSchema = v.strictObject({ revision: countSchema, at: countSchema });
/** A reader's position in a group's change feed. */
export type Cursor = v.InferOutput<typeof cursorSchema>;

/** A commit's report on the folder that sends it. The trackers keep one record for each group, daemon and folder id. */
export const folderReportSchema = v.strictObject({
  id: tokenSchema,
  mode: folderModeSchema,
  /** The computer's name, for people. */
  name: v.pipe(v.string(), v.maxLength(64)),
  /**
   * A commit replaces the record's token `previous` with `next`. So a folder learns whether a commit without a response
   * was applied, and detects another copy of itself.
   */
  previous: countSchema,
  next: countSchema,
  /** The folder has every change up to this revision, as far as it selects them. */
  applied: countSchema,
  state: since(RULES_SINCE.freshProof, v.optional(folderStateSchema)),
  /** The folder keeps this many earlier versions of each file (`mt keep --versions`), so they must not expire. */
  versions: since(RULES_SINCE.boundedWork, v.optional(countSchema)),
  /** The folder is on a write-back mount, so its files are no copies. */
  write_back: since(RULES_SINCE.diskReports, v.optional(v.literal(true))),
  /** The folder is the store's, and has no room for some of the group's files. */
  full: since(RULES_SINCE.diskReports, v.optional(v.literal(true))),
  /**
   * Whether the folder is a watch with a local rule or a waiting file. `group`: it has neither, but it has files that
   * the group's rules may keep private. Sent with the modes `send` and `off`.
   */
  watch_rules: since(RULES_SINCE.watchRules, v.optional(v.union([v.boolean(), v.literal('group')]))),
});

/** The daemons that confirmed their copy, as indexes in `proof.confirmers`. */
const confirmedBySchema = v.pipe(v.array(countSchema), v.maxLength(CONFIRMERS_MAX));
const proofSchema = v.strictObject({
  asked_at: countSchema,
  confirmers: v.pipe(v.array(fingerprintSchema), v.maxLength(CONFIRMERS_MAX)),
});

/** The parameters of `evict_downloads`. The proof is judged as a commit's, but any holder may have confirmed. */
export const downloadEvictionEntries = {
  group_id: idSchema,
  evict: batchOf(v.strictObject({ hash: sha256Schema, by: confirmedBySchema })),
  proof: proofSchema,
};

const evictionSchema = v.strictObject({
  hash: sha256Schema,
  others: countSchema,
  by: since(RULES_SINCE.freshProof, v.optional(confirmedBySchema)),
});

/** The parameters of `commit`, besides request id and session. */
export const commitEntries = {
  group_id: idSchema,
  /** When the group was created: a later group of the same name refuses the commit with NO_SUCH_GROUP. */
  created_at: countSchema,
  /** Another epoch refuses the commit with VERSION_CONFLICT. */
  epoch: tokenSchema,
  folder: folderReportSchema,
  steps: batchOf(stepSchema),
  /** Contents that this daemon can serve, under whatever name and as whatever version. A `put` implies its own. */
  hold: batchOf(sha256Schema),
  /**
   * Contents that this daemon no longer has. That removes no entry, but an earlier version may replace one without a
   * copy. So a client must not release an edited file's old content before the `put` of its new one.
   */
  release: batchOf(sha256Schema),
  /**
   * The reason for `release` is not that the files are gone: a user's change has taken their place, and is ignored,
   * held or still being written. No earlier version becomes current.
   */
  ignored: v.optional(v.literal(true)),
  /**
   * As `release`, but only if `others` other daemons have the content, one of them online; at least one for a current
   * version.
   */
  evict: batchOf(evictionSchema),
  /**
   * With a proof, only the daemons that an eviction names count. Each must still hold the content, and must have
   * evicted nothing on proof after the log index `asked_at`, so that two daemons never evict on each other's
   * confirmation. Since rules 13, an eviction that names nobody is refused if the content was retired after `cursor`.
   */
  proof: since(RULES_SINCE.freshProof, v.optional(proofSchema)),
  /** The feed position that the steps rely on. A log that does not have it refuses the commit with VERSION_CONFLICT. */
  cursor: since(RULES_SINCE.freshProof, v.optional(cursorSchema)),
  /**
   * The ids of entries whose names other files or directories have taken on disk. This disables the links at and below
   * them that show later content or take uploads.
   */
  replaced: since(RULES_SINCE.liveLinks, v.optional(batchOf(countSchema))),
  /**
   * The ids of directories that get entries of an unrelated local directory with the same path. This suspends the links
   * to them that show later content.
   */
  merged: since(RULES_SINCE.linkScreening, v.optional(batchOf(countSchema))),
};
/** A folder's atomic request to the trackers: its status report, its changes to the tree, and what it holds. */
export type Commit = v.InferOutput<v.StrictObjectSchema<typeof commitEntries, undefined>>;

/**
 * A refused step. `stale`: the tree is not as the step expects. `unmovable`: publish the move as a creation and a
 * removal.
 */
export const refusalSchema = v.strictObject({
  step: countSchema,
  reason: v.picklist(['stale', 'forbidden', 'locked', 'limit', 'unmovable']),
  message: v.string(),
});
/** Why the trackers rejected one step of a commit. */
export type Refusal = v.InferOutput<typeof refusalSchema>;

export const commitResultSchema = v.variant('outcome', [
  /** `is_new`: the trackers had no record of this folder. `kept`: indexes in `evict` that were refused. */
  v.strictObject({
    outcome: v.literal('applied'),
    revision: countSchema,
    is_new: v.boolean(),
    kept: v.array(countSchema),
  }),
  /** Nothing changed, not even the token. At least the first refused step is named. */
  v.strictObject({ outcome: v.literal('refused'), refusals: v.array(refusalSchema) }),
  /** Nothing changed: the record's token is not `previous`. `revision` is that of the commit that set `token`. */
  v.strictObject({ outcome: v.literal('other_token'), token: countSchema, revision: countSchema }),
]);
export type CommitResult = v.InferOutput<typeof commitResultSchema>;

/**
 * One row of the change feed: the present state of a path. Fields that do not apply to its kind are 0, '', false or
 * null.
 */
export const changeSchema = v.strictObject({
  path: groupPathSchema,
  /** `bundle`: a directory that `upload_file` shared as one content. */
  kind: v.picklist(['file', 'bundle', 'directory', 'link', 'removed']),
  /** The last change of any kind at this path. */
  revision: countSchema,
  /** The entry's identity in its group. It stays through versions and moves, and is never reused. */
  id: countSchema,
  /** The revision at which this version was published or restored. A move or a `touch` keeps it. */
  began: countSchema,
  version: countSchema,
  size: countSchema,
  hash: v.nullable(sha256Schema),
  /** null: a command that carries no attributes published this version. */
  mtime_ms: v.nullable(mtimeSchema),
  executable: v.boolean(),
  target: targetSchema,
  publisher: v.pipe(v.string(), v.maxLength(64)),
  /**
   * Of a version that stands in for a lost one: `began` of the version that it repeats, or its own for a new content.
   * Since rules 5.
   */
  fallback_to: v.optional(countSchema),
  /**
   * The file's earlier contents that were lost and not replaced, each as the first 12 hex digits of its hash. Since
   * rules 5.
   */
  lost: v.optional(v.array(v.pipe(v.string(), v.length(12)))),
  /** Who holds the file's lock. */
  locked_by: v.optional(idSchema),
});
/** What a folder receives from the trackers for a path that has changed. */
export type Change = v.InferOutput<typeof changeSchema>;

const directoryMoveSchema = v.strictObject({ from: groupPathSchema, to: groupPathSchema, revision: countSchema });
export type DirectoryMove = v.InferOutput<typeof directoryMoveSchema>;

export const ignoreRulesSchema = v.pipe(
  v.array(v.pipe(v.string(), v.minLength(1), v.maxLength(IGNORE_RULE_LENGTH_MAX))),
  v.maxLength(IGNORE_RULES_MAX),
);

/**
 * Among a group's rules, this line makes the folder's .gitignore files count as rules. It is a comment in .gitignore
 * syntax, so it matches no path itself.
 */
export const GITIGNORE_DIRECTIVE = '#include .gitignore';

/** The parameters of `change_ignore_rules`. A pattern is one line of a .gitignore file. */
const patternsSchema = v.pipe(
  ignoreRulesSchema,
  v.check((patterns) => patterns.every((pattern) => pattern.isWellFormed() && !/\p{Cc}/u.test(pattern)), 'patterns'),
);
export const ignoreChangeEntries = { group_id: idSchema, add: patternsSchema, remove: patternsSchema };

export const groupSettingsSchema = v.strictObject({
  created_at: countSchema,
  owner: idSchema,
  team: v.boolean(),
  everyone_edits: v.boolean(),
  archived: isArchivedSchema,
  /** The caller is a reader, or any person while the group is archived. */
  reader: v.optional(v.boolean()),
  /** The caller is an admin. */
  admin: v.optional(v.boolean()),
  rules: ignoreRulesSchema,
});
export type GroupSettings = v.InferOutput<typeof groupSettingsSchema>;

/**
 * Since rules 4: the Unix ms from which the trackers have a group's whole history; null if that is the group's
 * creation.
 */
export const historySinceSchema = v.optional(v.nullable(countSchema));

const pastPositionSchema = v.strictObject({
  phase: v.picklist(['moves', 'paths']),
  revision: countSchema,
  dir: countSchema,
  name: targetSchema,
});
/** The paging cursor of `list_past`. */
export type PastPosition = v.InferOutput<typeof pastPositionSchema>;

const pastPageSchema = v.strictObject({
  /**
   * The directory that is now at `to` once had the last name of `from`, in the directory that is now the parent of
   * `from`.
   */
  moves: batchOf(v.strictObject({ from: v.string(), to: v.string() })),
  /**
   * The contents that each path once had, as the first 12 hex digits of their hashes. Lost and purged ones are left
   * out.
   */
  paths: batchOf(v.strictObject({ path: v.string(), marks: v.array(v.pipe(v.string(), v.length(12))) })),
  next: v.nullable(pastPositionSchema),
});
/** One page of a group's directory moves and of its paths' earlier contents. */
export type PastPage = v.InferOutput<typeof pastPageSchema>;

/** The tracker queries that a synced folder makes, such as the change feed. */
export const treeReads = {
  /**
   * Lists the paths that changed after the revision `since`, in order of change. Pass `next` as `after` until it is
   * null; the reader then has the tree at `revision`. A path that changes between two pages is listed again.
   */
  changes: query(
    {
      group_id: idSchema,
      since: countSchema,
      after: v.nullable(v.string()),
      /**
       * The reader has exactly the tree at `since`, so it can take a `move` in place of rows for a
       * directory's entries.
       */
      whole_move: v.optional(v.boolean()),
      cursor: v.optional(cursorSchema),
    },
    {
      /** If it differs from the epoch of `since`, the reader starts again from 0. */
      epoch: tokenSchema,
      /** The group's latest change of its tree or settings. */
      revision: countSchema,
      /** With `revision`, the reader's next cursor. Present exactly when rules 4 are in force. */
      revision_at: countSchema,
      /** The log does not have `cursor`: the trackers went back in time. The reader treats that like another epoch. */
      forked: v.optional(v.literal(true)),
      /** The revision of the group's latest purge, if there was one. */
      purged: v.optional(countSchema),
      /**
       * Removals up to this revision are forgotten: a reader whose `since` is older starts again from 0. A reader that
       * began at 0 starts again if this rises above its first page's `revision`.
       */
      horizon: countSchema,
      /**
       * The log index at which the caller's user joined, or this computer was retired. When it changes, the trackers
       * have forgotten its folders and copies, and the reader starts again from 0: a guest may get no earlier removal.
       */
      joined: countSchema,
      /** Equal to `joined`. Daemons of protocol 13 and below notice an absence only if this changes too. */
      member_since: countSchema,
      /** The revision at which the group was last reopened, if it has ever been archived. */
      reopened: v.optional(countSchema),
      /** The log index at which a suspension of the caller's account last ended, if there was one. */
      resumed: v.optional(countSchema),
      /** Only on the first page. */
      settings: v.nullable(groupSettingsSchema),
      /**
       * A directory move, sent only with `whole_move` and in a single-page result. Before `changes` apply, every entry
       * below `from` moves below `to`, and gets at least this revision. A reader with entries below `to` retries
       * without `whole_move`.
       */
      move: v.optional(directoryMoveSchema),
      changes: v.array(changeSchema),
      next: v.nullable(v.string()),
    },
  ),
  /**
   * Reports whether each path had that content before an edit, a move or a removal. A null `hash` means a directory or
   * symlink.
   */
  check_past: query(
    {
      group_id: idSchema,
      items: batchOf(
        v.strictObject({
          path: groupPathSchema,
          hash: v.nullable(sha256Schema),
          /**
           * A `revision_at` of the feed, of any log, at which the path had this content. Nothing earlier makes it past.
           */
          listed_at: v.optional(countSchema),
          /**
           * In that log, the revision at which the caller's version began. No earlier version makes it past.
           */
          began: v.optional(countSchema),
        }),
      ),
    },
    { past: v.array(v.boolean()) },
  ),
  /**
   * Lists the data behind `check_past`, for a daemon that must not name its files yet. Pass `next` as `after` until it
   * is null.
   */
  list_past: query({ group_id: idSchema, after: v.nullable(pastPositionSchema) }, pastPageSchema.entries),
  /**
   * Returns each content's status. `retired_at` is 0 if it is unknown, null if it is a current version, and otherwise
   * when it was last replaced or removed (Unix ms).
   */
  check_contents: query(
    { group_id: idSchema, hashes: batchOf(sha256Schema) },
    {
      retired_at: v.array(v.nullable(countSchema)),
      /** No daemon holds it, online or offline. False while a new store has yet to declare what it has. */
      lost: v.array(v.boolean()),
      /** It has holders, and each of them reports that its file or its folder is missing. */
      missing: v.array(v.boolean()),
      /** A snapshot needs it at a path that has changed since. */
      pinned: v.array(v.boolean()),
    },
  ),
  /**
   * Returns the report and token of the last commit of one of the caller's folders, or null if it must commit again.
   */
  check_folder: query(
    { group_id: idSchema, id: tokenSchema },
    {
      folder: v.nullable(
        v.strictObject({ token: countSchema, ...v.omit(folderReportSchema, ['id', 'previous', 'next']).entries }),
      ),
    },
  ),
  /** Lists the computers that sync or keep the group. `applied` is null for a keeper without a folder record. */
  list_devices: query(
    { group_id: idSchema },
    {
      revision: countSchema,
      history_since: historySinceSchema,
      ...sendersField,
      /** Whether the caller's user has, or may have, reported `watch_rules` for a watch of the group. */
      had_watch_rules: v.boolean(),
      /** Equal to `had_watch_rules`, for daemons of protocol 13 and below. */
      has_offline_watch: v.boolean(),
      /** A running gateway has not yet deleted its copies of what the group has purged. */
      is_gateway_purging: v.optional(v.literal(true)),
      devices: v.array(
        v.strictObject({
          user_id: idSchema,
          name: v.string(),
          is_caller: v.boolean(),
          online: v.boolean(),
          applied: v.nullable(countSchema),
          /** As it last reported; absent if it has reported none. */
          state: v.optional(folderStateSchema),
          /** As in its report. */
          write_back: v.optional(v.literal(true)),
          full: v.optional(v.literal(true)),
          /** Unix ms. */
          last_seen: countSchema,
        }),
      ),
    },
  ),
  /**
   * Notifies of changes in a group, at once and then at most 20 times a second. `sources`: a member's daemon came
   * online, or a content's holders or a folder record changed. A large group is notified of that less often.
   */
  watch_tree: {
    ...query({ group_id: idSchema }, {}),
    event: v.strictObject({ revision: countSchema, sources: v.boolean() }),
  },
} as const satisfies Api;
