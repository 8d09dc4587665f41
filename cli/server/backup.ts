// Implements `mt server backup` and `restore`: the tracker's own backup, with the server's part in it
// (codec/control/server-backup.ts).

import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { newestBackups } from '../../codec/archive/backup-names.ts';
import { isLaterTimeline, type OtherTimeline } from '../../codec/archive/other-timelines.ts';
import { formatLogTime } from '../../codec/archive/until.ts';
import { fingerprintOf } from '../../codec/auth/identity.ts';
import { GATEWAY_CERTIFICATE_FILES } from '../../codec/control/acme.ts';
import { BUCKET_SCHEME, type BucketAccess, type BucketDocument } from '../../codec/control/bucket.ts';
import type { FolderRoot } from '../../codec/control/folder-api.ts';
import type { RevivedContents } from '../../codec/control/revived.ts';
import type { ServerBackup } from '../../codec/control/server-backup.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { defaultPeerDir, ownTrackerDir, ownTrackerInfoPath } from '../../codec/system/base/default-paths.ts';
import { shellWord } from '../../codec/system/base/shell-word.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import { withFileError } from '../../codec/system/files/file-error.ts';
import { requireOutsideFolders } from '../../codec/system/files/outside-folders.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import type { ControlResult } from '../client/control-client.ts';
import { plural } from '../render/units.ts';
import { markerError } from './backup-marker.ts';
import type { ServerOptions } from './documents.ts';
import {
  defaultGatewayDir,
  readDocument,
  readIntactDocument,
  removeDocument,
  storedOptions,
  writeDocument,
} from './files.ts';
import type { GatheredLog } from './former-timeline.ts';
import { laterTimelinesText, leftOutTimelines } from './later-timelines.ts';
import { placesWith } from './left-store.ts';
import { otherTimelineWarnings, withDataAside } from './replace.ts';
import { bucketSteps, exactStoreSteps, offsiteSteps, storeSteps, unknownFolderSteps } from './restore-steps.ts';
import { ANY_REVIVED, revivedWarnings, withRevived } from './revived.ts';
import { runMt } from './run-mt.ts';
import { bucketAddressOf, STORE_OFF, storeDataDir, storeDirectoryOf } from './store.ts';

/** The options that are not restored, because they name paths that only the old computer needed. */
const NOT_RESTORED = ['data-dir', 'socket'];
const NAMED_FILES = ['cert', 'key', 'config', 'packages', 'backup', 'store'];

/** What the running daemon reports about itself. */
export interface RunningDaemonInfo extends Pick<ControlResult<'status'>, 'data_dir' | 'user_id'> {
  readonly folders: readonly FolderRoot[];
}

/**
 * Writes a backup. It does not record it as the last one, since it may be a temporary file.
 * @param file absolute.
 * @param daemon null if no daemon responds.
 * @throws MtError
 */
export async function writeServerBackup(file: string, daemon: RunningDaemonInfo | null, signal: AbortSignal) {
  const folders = daemon?.folders.map(({ group_id, path, mode }) => ({ group_id, path, mode })) ?? [];
  requireOutsideFolders(file, { what: 'A backup', roots: folders.map(({ path }) => path) });
  const unmarked = dirname(file) === storedOptions()?.backup && markerError(dirname(file));
  if (unmarked) throw unmarked;

  const gatewayDir = readDocument('last-start')?.gateway_dir ?? defaultGatewayDir();
  const certificates = GATEWAY_CERTIFICATE_FILES.filter((name) => existsSync(join(gatewayDir, name))).map((name) => {
    const path = join(gatewayDir, name);
    return [name, withFileError(`${path} cannot be read`, () => readFileSync(path, 'utf8'))];
  });

  const options = storedOptions() ?? {};
  const storeDirectory = storeDirectoryOf(options);
  const bucket = bucketToBackUp(options);
  const leftOut = leftOutTimelines();
  const server: ServerBackup = {
    options,
    certificates: Object.fromEntries(certificates),
    computers: keysIn(daemon?.data_dir ?? defaultPeerDir(process.env), gatewayDir, storeDataDir()),
    ...(storeDirectory !== null && { has_store: true, store_directory: storeDirectory }),
    ...(bucketAddressOf(options) !== null && { has_store: true }),
    ...(bucket && { bucket }),
    ...(leftOut.length > 0 && { left_out: leftOut }),
    offsite: offsiteOptions(),
    user_id: daemon?.user_id ?? null,
    folders,
  };

  const at = Date.now();
  const words = ['trackerd', 'backup', file, '--with-key', '--server'];
  const { last_index } = await runMt<{ last_index: number }>(words, { input: JSON.stringify(server), signal });
  return { file, last_index, last_backup_at: at };
}

/** Returns the keys of the store's bucket. Without them, a backup would restore a server that can read no file. */
function bucketToBackUp(options: ServerOptions): BucketDocument | null {
  const bucket = readIntactDocument('bucket');
  if (bucket !== null || bucketAddressOf(options) === null) return bucket;
  const advice = 'Stop the server, and run: mt server start --recovery <recovery file>';
  throw new MtError('NEEDS_ATTENTION', "The keys of the store's bucket are missing, so no backup was made", advice);
}

function offsiteOptions(): ServerBackup['offsite'] {
  const settings = readDocument('offsite');
  if (!settings?.started_at) return readDocument('offsite-restored');
  const { variables, keep, limit, ping } = settings;
  return { repository: variables.RESTIC_REPOSITORY!, keep, limit, ping };
}

/** By group, the remaining steps for a synced or kept folder whose files are already on this computer. */
type FolderSteps = ReadonlyMap<string, readonly string[]>;

interface Restored {
  readonly counts: string;
  readonly alone: boolean;
  readonly suspended_links: number;
  readonly log_entries: number;
  readonly log_ends_at: number;
  /** What the restore has undone. Empty if the tracker joins others, which have the later changes. */
  readonly access_steps: readonly string[];
  /** Only for a store in a bucket, if `--until` has left changes out. */
  readonly revived?: RevivedContents;
  /** Set if the backup's state differs from a replay of its log. */
  readonly warning?: string;
  /** The server's part. It is absent in a backup of `mt trackerd backup`. */
  readonly server?: ServerBackup;
}

/** What an off-site restore has put on this computer. */
interface RestoredFiles {
  readonly folderSteps: FolderSteps;
  /** What else to do before the server is opened. */
  readonly laterSteps: readonly string[];
  /** The directory that contains the store's groups. */
  readonly storeDirectory?: string | undefined;
  /** The bucket of the recovery file, which a person edits after the bucket has moved or its key was revoked. */
  readonly bucket?: BucketAccess | null;
}

interface RestoreRequest {
  /** Absolute. */
  readonly file: string;
  readonly log: GatheredLog;
  /** Whether to move a stopped server's data aside. */
  readonly isReplacing: boolean;
  /** A daemon that already runs on this computer. */
  readonly daemon: RunningDaemonInfo | null;
  readonly files?: RestoredFiles;
}

/**
 * Restores the tracker with its archived log, the options and the certificates. Returns the remaining manual steps.
 * @throws MtError
 */
export async function restoreServer(request: RestoreRequest) {
  const { file, log, isReplacing, daemon, files } = request;
  const replacedWarnings = isReplacing ? otherTimelineWarnings(log.facts.cluster_id) : [];
  const { result, aside } = isReplacing
    ? await withDataAside({ hasKey: log.facts.has_key }, () => installBackup(request))
    : { result: await installBackup(request), aside: null };

  const { restored, options, revived } = result;
  const { counts, alone, suspended_links, log_entries, log_ends_at } = restored;
  const later = leftOutTimelines();
  const historyWarnings = later.length > 0 ? [laterWarning(later)] : replacedWarnings;
  const warning = [restored.warning ?? [], log.warnings, historyWarnings, revivedWarnings(revived)].flat().join(' ');

  const isExact = log.isWhole && alone && warning === '';
  const context = { options, here: daemon, files, aside, isExact };
  const lossSteps = isExact ? [lastSecondsStep(restored)] : undoneSteps(restored, context);
  const steps = [...setUpSteps(restored, context), ...lossSteps, ...(files?.laterSteps ?? [])];
  if (alone) steps.push('The server is closed. Unless this is a rehearsal, let members in: mt server open');
  if (aside) steps.push(asideStep(aside, isExact));
  const text = [
    ...(warning ? [warning] : []),
    `Restored ${counts}. ${logEndText(restored)}`,
    'The remaining steps:',
    ...steps.map((step, at) => `${at + 1}. ${step}`),
  ].join('\n');
  return { json: { file, alone, suspended_links, log_entries, log_ends_at, steps, ...(warning && { warning }) }, text };
}

function laterWarning(later: readonly OtherTimeline[]): string {
  const { reason, advice } = laterTimelinesText(later);
  return `${reason}. ${advice} To go on without it, mt server open needs --yes.`;
}

/** Says how far a restore reaches. */
export function logEndText({ log_entries, log_ends_at }: Pick<Restored, 'log_entries' | 'log_ends_at'>): string {
  const added = log_entries > 0 ? `, ${plural(log_entries, 'entry', 'entries')} after the backup` : '';
  return `The log ends at ${formatLogTime(log_ends_at)}${added}. The options and keys come from the backup.`;
}

async function installBackup({ file, log, daemon, files }: RestoreRequest) {
  requireNoServerData();
  const here = keysIn(daemon?.data_dir ?? defaultPeerDir(process.env));
  const flags = [...log.flags, `--server=${here.join()}`, `--former=${JSON.stringify(log.former)}`];
  const restored = await runMt<Restored>(['trackerd', 'restore', file, ...flags]);

  const { options: saved = {}, certificates = {} } = restored.server ?? {};
  const options = Object.fromEntries(Object.entries(saved).filter(([name]) => !NOT_RESTORED.includes(name)));
  if (files?.storeDirectory) options.store = files.storeDirectory;
  const bucket = restored.server?.bucket && restoredBucket(restored.server.bucket, files?.bucket);
  if (bucket && bucketAddressOf(options) !== null) options.store = { bucket: bucket.address };
  const revived = revivedBy(restored, log);
  try {
    if (bucket) writeDocument('bucket', withRevived(bucket, revived, Math.max(Date.now(), restored.log_ends_at)));
    writeDocument('options', options);
    // After a first start that failed, the restored cluster would be recorded as a founded one.
    removeDocument('founded');
    if (restored.server?.has_store) writeDocument('store', {});
    if (restored.server?.offsite) writeDocument('offsite-restored', restored.server.offsite);
    withFileError(`The certificate cannot be written to ${defaultGatewayDir()}`, () => {
      makePrivateDirectory(defaultGatewayDir());
      for (const name of GATEWAY_CERTIFICATE_FILES.filter((name) => name in certificates))
        replaceFileSync(join(defaultGatewayDir(), name), certificates[name]!, { isDurable: true });
    });
  } catch (error) {
    if (!isMtError(error)) throw error;
    throw new MtError(
      error.code,
      error.message,
      `Correct that, delete ${ownTrackerDir(process.env)}, and restore again.`,
    );
  }
  return { restored, options, revived };
}

/** A later server that has owned the bucket may have brought back anything. */
function revivedBy({ revived, log_ends_at }: Restored, { former }: GatheredLog): RevivedContents {
  const end = { atMs: log_ends_at, index: former.last_index };
  const hasLaterOwner = former.others?.some(
    (timeline) => timeline.place?.startsWith(BUCKET_SCHEME) && isLaterTimeline(timeline, end),
  );
  return hasLaterOwner ? ANY_REVIVED : (revived ?? { hashes: [], examples: [] });
}

/** Returns the backup's bucket, or the recovery file's if that is the same store. */
function restoredBucket(saved: BucketDocument, named: BucketAccess | null | undefined): BucketDocument {
  const access = named?.key === saved.key ? named : saved;
  // The directory that was to move into the bucket was the old computer's.
  const { is_versioned, revived } = saved;
  return {
    ...access,
    is_versioned,
    former_directory: null,
    places: placesWith(saved, null),
    ...(revived && { revived }),
  };
}

/**
 * Throws if `path` is a directory. The error names the newest backup in it, because an older one would restore access
 * that was revoked.
 */
export function refuseDirectory(path: string): void {
  const names = orNull(() => readdirSync(path));
  if (names === null) return;
  const commands = newestBackups(names).map((name) => `mt server restore ${shellWord(join(path, name))}`);
  const advice =
    commands.length === 0
      ? 'It has no automatic backup. Name the file that mt server backup wrote.'
      : `Restore the newest one${commands.length > 1 ? ' of the right server' : ' in it'}: ${commands.join(' or ')}`;
  throw new MtError('INVALID_ARGUMENT', `${path} is a directory, not a backup`, advice);
}

/**
 * Throws if a tracker or gateway has data here. A daemon's data is allowed, because a member's computer can become the
 * server.
 */
export function requireNoServerData(): void {
  const dataFiles = [join(ownTrackerDir(process.env), 'tracker.sqlite'), join(defaultGatewayDir(), 'identity.pem')];
  const used = dataFiles.filter((path) => orNull(() => statSync(path).size)).map((path) => dirname(path));
  if (used.length === 0) return;
  throw new MtError(
    'DESTINATION_EXISTS',
    `A server has run on this computer, and a restore would replace its data in ${used.join(' and ')}`,
    `Nothing was changed. To replace that server, run mt server stop, and add --replace. A container ends with its server, so there see: mt help containers/restoring-a-backup`,
  );
}

interface StepContext {
  readonly options: ServerOptions;
  readonly here: RunningDaemonInfo | null;
  readonly files: RestoredFiles | undefined;
  /** Where `--replace` has put the old server's data. */
  readonly aside: string | null;
  /** The restore has taken a whole archive, so it has lost only the seconds after its end. */
  readonly isExact: boolean;
}

/** Returns the steps that bring the server and this computer's folders back. */
function setUpSteps({ server, alone, suspended_links }: Restored, context: StepContext): string[] {
  const { options, here, files, isExact } = context;
  const isNew = ({ group_id }: { group_id: string }): boolean =>
    !here?.folders.some((folder) => folder.group_id === group_id);
  const stepsOf = (folder: ServerBackup['folders'][number]): readonly string[] =>
    (folder.mode !== 'send' && files?.folderSteps.get(folder.group_id)) ||
    (isNew(folder) ? [folderCommand(folder)] : []);

  // Before the server starts.
  const steps = [addressStep(options, isExact), ...missingFileSteps(options)];
  const isFilled = files?.storeDirectory !== undefined;
  if (server) steps.push(...(isExact ? exactStoreSteps : storeSteps)(server, storeDirectoryOf(options), isFilled));
  steps.push(`mt server start${server ? '' : ', with the options that the gateway had: this backup has none'}`);
  steps.push(...bucketSteps(bucketAddressOf(options)));

  // This computer's login and folders.
  if (!here?.user_id) steps.push(`mt login ${server?.user_id ?? '<user_id>'}`);
  if (server?.folders.length || server?.has_store) steps.push(...server.folders.flatMap(stepsOf));
  else if (!isExact) steps.push('mt sync <group_id> <directory>, for each group whose files this computer should have');
  // Without restored files, say where else they may be: in folders that the backup could not list, or off-site.
  if (server && !files) steps.push(...unknownFolderSteps(server), ...offsiteSteps(server));

  if (!server || !alone)
    steps.push('Retire the old server, so that nobody waits for it: mt computers --forget <computer>');
  if (suspended_links !== 0)
    steps.push(
      `Resume the links that are still wanted (${suspended_links} suspended): mt link <group_id> --resume <link_id>`,
    );
  return steps;
}

function lastSecondsStep({ log_ends_at }: Restored): string {
  return `Repeat any removal, purge or other change of access after ${formatLogTime(log_ends_at)}: mt help backup/after-a-restore`;
}

/** Returns the steps for what has happened since the log ends, which may be long ago. */
function undoneSteps({ access_steps, log_ends_at }: Restored, { files, aside }: StepContext): string[] {
  const steps = [
    uploadsStep(aside),
    'Browsers log in again, and WebDAV apps need new app passwords.',
    ...access_steps,
    `Repeat what else has withdrawn access after ${formatLogTime(log_ends_at)}: removals from groups, roles, passwords, revoked links and invitations, purges.`,
    'Retire again each computer that was retired after that, such as a stolen one. Until then it has its access back.',
  ];
  if (files)
    steps.push(
      'Retire each lost computer, so that nobody waits for it or counts its copies: mt computers <group_id> --forget <computer>',
      'In groups that you do not manage, do that as an operator: mt operator forget <user_id> <computer>',
    );
  return steps;
}

/** An exact restore has no step of its own for the uploads that only the replaced gateway has. */
function asideStep(aside: string, isExact: boolean): string {
  const gatewayDir = join(aside, basename(defaultGatewayDir()));
  if (!isExact || !existsSync(gatewayDir))
    return `Delete the replaced server's data in ${aside} once you need nothing from it. It has secrets.`;
  return `Delete ${aside}, which has secrets, once you have saved its uploads: mt gateway --spooled --data-dir ${shellWord(gatewayDir)} --copy-to uploads`;
}

/** After `--replace`, the old spool is in `aside`, and this server's is empty. */
function uploadsStep(aside: string | null): string {
  const moved = aside && join(aside, basename(defaultGatewayDir()));
  const where =
    moved && existsSync(moved)
      ? `in the replaced server's data. Run mt gateway --spooled --data-dir ${shellWord(moved)} --copy-to uploads`
      : 'on the old server. If it has survived, run mt gateway --spooled --copy-to uploads there';
  return `Uploads that no other computer had fetched are only ${where}, and put those files into their groups again. Review them first: some may have been deleted or replaced since.`;
}

function addressStep(options: ServerOptions, isExact: boolean): string {
  const address = orNull(() => readFileSync(ownTrackerInfoPath(ownTrackerDir(process.env)), 'utf8').split('\n')[0]);
  const name = options.domain ?? orNull(() => new URL(options.url as string).hostname);
  const isDnsName = name && !/^[\d.]+$|^\[/.test(String(name));
  const step = `Keep the old server off. ${isDnsName ? `Point ${name} to this computer, or give` : 'Give'} this computer the address at which members look for the tracker: ${address}`;
  if (isExact) return step;
  return `${step}. With another address, each member runs mt join with a new code, and old links work only with the new address in them.`;
}

/** Returns a step for each restored option that names a path which this computer lacks. */
function missingFileSteps(options: ServerOptions): string[] {
  const missing = NAMED_FILES.filter(
    (option) => typeof options[option] === 'string' && options[option] !== STORE_OFF && !existsSync(options[option]),
  );
  return missing.map(
    (option) =>
      `Provide ${options[option]}${option === 'backup' ? ' (mt server mark makes it)' : ''}, or add another --${option} or --unset ${option === 'key' ? 'cert' : option} to mt server start.`,
  );
}

/**
 * Returns the command that sets a folder up again. It uses the old path only if that is usable, because this computer
 * may have other users and disks.
 */
function folderCommand({ group_id, path, mode }: ServerBackup['folders'][number]): string {
  const fits = existsSync(mode === 'send' ? path : dirname(path));
  const directory = fits ? shellWord(path) : '<directory>';
  const words =
    mode === 'send'
      ? `watch ${directory} ${group_id}`
      : `${mode === 'receive' ? 'keep' : 'sync'} ${group_id} ${directory}`;
  return `mt ${words}${fits ? '' : `, which was ${path} on the old server`}`;
}

/** Returns the fingerprints of the daemons or gateways with these data directories. */
function keysIn(...directories: string[]): string[] {
  const keyOf = (directory: string): string =>
    fingerprintOf(new X509Certificate(readFileSync(join(directory, 'identity.pem'))).publicKey);
  return directories.flatMap((directory) => orNull(() => keyOf(directory)) ?? []);
}
