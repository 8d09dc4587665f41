// The server's JSON files: the schema of each, and what to do if it is damaged. files.ts reads and writes them.
// Files of earlier releases must still pass, so a new field is optional. Unknown fields pass too, and are kept.
import * as v from 'valibot';
import { bucketDocumentSchema } from '../../codec/control/bucket.ts';
import { offsiteOptionsSchema, serverOptionsSchema } from '../../codec/control/server-backup.ts';
import { offsiteRecordSchema, offsiteSettingsSchema } from './offsite-state.ts';
import { type LaunchOutcome, RESTART_COMMANDS, storedErrorSchema } from './status.ts';

/** The options of `mt server start` by name, with absolute paths. */
export type ServerOptions = Readonly<v.InferOutput<typeof serverOptionsSchema>>;

const lastStartSchema = v.object({
  /** The series of its backups. */
  id: v.string(),
  url: v.pipe(v.string(), v.url()),
  gateway_dir: v.string(),
  /** Whether the host of `url` has been an IP address of this computer. */
  is_own_address: v.optional(v.boolean()),
  /** Whether the gateway has listened on port 443 with these options. */
  had_https_port: v.optional(v.boolean()),
});
/** What the server records about its most recent start. */
export type LastStart = Readonly<v.InferOutput<typeof lastStartSchema>>;

export const launchSchema = v.object({
  options: serverOptionsSchema,
  /** The output format. `parent`: the supervisor runs in the background, and writes its `LaunchOutcome` to stdout. */
  output: v.picklist(['parent', 'text', 'json']),
  /** Whether `--yes` was given. */
  is_confirmed: v.optional(v.boolean()),
});
/** The options and output format with which `mt server start` launches the supervisor. */
export type Launch = Readonly<v.InferOutput<typeof launchSchema>>;

/**
 * The schema of an `LaunchOutcome`. It checks only the status fields that `mt server start` acts on; the rest is
 * printed unchanged.
 */
const outcomeSchema = v.union([
  v.object({ error: storedErrorSchema }),
  v.object({
    text: v.string(),
    status: v.object({
      programs: v.array(v.object({ name: v.string(), state: v.string() })),
      warnings: v.array(v.object({ message: v.string() })),
    }),
  }),
]);

/** A timestamp, in Unix ms. */
const timeSchema = v.object({ at: v.number() });
/** The schema of a file of which only the existence matters. */
const markerSchema = v.object({});

/** The schema of each of the server's JSON state files, by name. */
export const DOCUMENTS = {
  /** The options of the last successful start, or of a restore. */
  options: serverOptionsSchema,
  'last-start': lastStartSchema,
  /** The series of the last cluster that was founded here, not restored; null until its tracker is ready. */
  founded: v.object({ id: v.nullable(v.string()) }),
  /** A typed `--registration`, until the tracker has applied it. */
  'registration-due': v.object({ registration: v.picklist(['open', 'invited']) }),
  /** Why the last start with the stored options failed, since nobody may have watched it. */
  failure: storedErrorSchema,
  'last-backup': timeSchema,
  /** Exists while a change of access is in no backup, or a newly marked directory has no backup. */
  'backup-due': markerSchema,
  /** The automatic backups, each with the last log entry that it has. */
  'backup-bases': v.object({
    backups: v.array(v.object({ name: v.string(), cluster_id: v.string(), index: v.number(), at: v.number() })),
  }),
  /** Exists once this server has given a backup directory its marker. */
  'backup-marked': markerSchema,
  /** Exists while this server has a store: from its founding or a `--store DIR`, until `--store off`. */
  store: markerSchema,
  /** The keys of the store's bucket. It stays after the store has left the bucket, whose objects stay too. */
  bucket: bucketDocumentSchema,
  offsite: offsiteSettingsSchema,
  /** The options of the server that this one replaces, from a restore until `mt offsite start` or `stop`. */
  'offsite-restored': offsiteOptionsSchema,
  'offsite-record': offsiteRecordSchema,
  /** The groups for which `mt offsite accept` has ended the warning. */
  'offsite-accepted': v.object({ groups: v.array(v.string()) }),
  /** The last change of access or of an option since `mt offsite start`. */
  'offsite-due': timeSchema,
  /** The request from `mt server start` to the supervisor that systemd is starting. */
  launch: v.object({ ...timeSchema.entries, launch: launchSchema }),
  /** That supervisor's response. */
  outcome: v.custom<LaunchOutcome>((value) => v.is(outcomeSchema, value)),
};
/** The name of one of the server's JSON state files. */
export type DocumentName = keyof typeof DOCUMENTS;
/** The parsed content of the server's JSON state file `N`. */
export type Document<N extends DocumentName> = Readonly<v.InferOutput<(typeof DOCUMENTS)[N]>>;

/**
 * For each file, its description and the advice if it is damaged. The files that are not listed are markers, or last
 * for only one start.
 */
export const DAMAGE_MESSAGES: Partial<Record<DocumentName, { readonly what: string; readonly advice: string }>> = {
  options: {
    what: "The server's options",
    advice: 'Correct that file, or delete it and give the options to mt server start again.',
  },
  'last-start': { what: "The facts of the server's last start", advice: `To write them again: ${RESTART_COMMANDS}` },
  'registration-due': {
    what: 'The settings of --registration',
    advice: 'Give them again: mt server start --registration invited (or open)',
  },
  'last-backup': { what: 'The facts of the last backup', advice: 'The next backup writes them again.' },
  bucket: {
    what: "The keys of the store's bucket",
    advice: 'Move that file away, and run: mt server start --recovery <recovery file>',
  },
  offsite: {
    what: 'The settings of the off-site copies',
    advice:
      'No copies are made meanwhile. Correct that file, or move it away and run mt offsite start with your recovery file.',
  },
  'offsite-record': { what: 'The results of the off-site copies', advice: 'To write them again: mt offsite run' },
  'offsite-accepted': {
    what: 'The groups that off-site copies may lack',
    advice: 'To write them again: mt offsite accept <group_id>',
  },
  'offsite-due': {
    what: 'The facts of the last change of access',
    advice: 'Delete that file, and run: mt offsite run',
  },
};
