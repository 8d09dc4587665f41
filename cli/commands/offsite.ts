import { isAbsolute, resolve } from 'node:path';
import type { Interfaces } from '@oclif/core';
import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { EXIT_OF, MtError } from '../../codec/errors.ts';
import { parseCount, parseRate } from '../../codec/text/typed-size.ts';
import { unanswered } from '../client/unanswered.ts';
import { VERSION } from '../client/version.ts';
import { BaseCommand } from '../common/base-command.ts';
import { hasFlag } from '../input/arguments.ts';
import { parseTime } from '../input/moment.ts';
import { columnsOf } from '../render/screen.ts';
import { table } from '../render/table.ts';
import { formatSize, formatTime, plural } from '../render/units.ts';
import { readDocument, writeDocument } from '../server/files.ts';
import { outsideCredentials, readAddress } from '../server/offsite/address.ts';
import { type Copy, readCatalog, shortId } from '../server/offsite/copies.ts';
import type { Caller } from '../server/offsite/lock.ts';
import { CHECK_PARTS, checkOffsite, type Forgetting, forgetBefore } from '../server/offsite/maintenance.ts';
import { ownSeries, requireSettings, resticOf } from '../server/offsite/record.ts';
import { Restic } from '../server/offsite/restic.ts';
import { restoredText, restoreOffsite } from '../server/offsite/restore.ts';
import { runOffsite } from '../server/offsite/run.ts';
import { KEEP_DAYS, type StartOptions, startOffsite } from '../server/offsite/start.ts';
import { isOverdue, offsiteStatus, statusText } from '../server/offsite/status.ts';
import { readRecoveryFile } from '../server/offsite/variables.ts';
import { askSupervisor } from '../server/socket.ts';
import { RESTART } from '../server/status.ts';

/** How each action is typed. Its arguments and flags are checked against this. */
const FORMS = {
  status: '',
  start: 'REPOSITORY --recovery FILE [--env FILE] [--keep DAYS] [--limit RATE] [--ping URL]',
  run: '',
  list: '[--recovery FILE]',
  check: '[--all]',
  restore: 'RECOVERY_FILE DIRECTORY [--copy ID] [--files-only]',
  forget: '--before WHEN [--yes]',
  stop: '',
};
type Action = keyof typeof FORMS;
type Given = Interfaces.InferredFlags<typeof Offsite.flags>;

/** A file on a closed laptop delays a copy by at most this. */
const WAIT_MS_MAX = 600_000;

export default class Offsite extends BaseCommand {
  static override description =
    `Keeps an encrypted copy of the server elsewhere. It has the accounts, and the server's synced and kept folders with their earlier versions. restic stores it in a bucket, on an SFTP server or on a disk.

start writes the recovery file, and mt server then makes a copy daily. run makes one now, after waiting for the folders for up to 10 minutes, or for --timeout. check reads data back. restore needs only the recovery file and the repository. forget deletes old copies. stop deletes nothing.

The exit number is 9 if run or restore lacks files, and if status finds no complete copy of the last 48 hours.`;
  static override examples = [
    'mt offsite start s3:s3.example.org/lab --recovery lab.recovery --env keys.env',
    'mt offsite',
    { description: 'On a new computer:', command: 'mt offsite restore lab.recovery /srv/team' },
  ];
  static override args = {
    action: Args.string({
      ignoreStdin: true,
      options: Object.keys(FORMS),
      description: 'status (the default), start, run, list, check, restore, forget or stop',
    }),
    source: Args.string({
      ignoreStdin: true,
      description: "For start: restic's address of the repository. For restore: the recovery file",
    }),
    directory: Args.string({ ignoreStdin: true, description: 'For restore: a new or empty directory for the folders' }),
  };
  static override flags = {
    recovery: Flags.string({
      description: 'For start and list: the recovery file. start writes it if it does not exist',
      helpValue: 'FILE',
    }),
    env: Flags.string({ description: "For start: a file with the storage's keys, as NAME=value", helpValue: 'FILE' }),
    keep: Flags.string({
      description: `For start: keep copies of this many days, or all (default: ${KEEP_DAYS})`,
      helpValue: 'DAYS',
    }),
    limit: Flags.string({ description: 'For start: bytes a second, such as 2M; 0 for no limit', helpValue: 'RATE' }),
    ping: Flags.string({
      description: 'For start: fetch this address after each complete copy; off for none',
      helpValue: 'URL',
    }),
    all: Flags.boolean({ description: `For check: read all data, not the next 1/${CHECK_PARTS}` }),
    copy: Flags.string({ description: 'For restore: this copy, not the newest', helpValue: 'ID' }),
    'files-only': Flags.boolean({ description: 'For restore: only the folders, not the server' }),
    before: Flags.string({ description: 'For forget: an age such as 7d, a date, or now', helpValue: 'WHEN' }),
    yes: Flags.boolean({ description: 'For forget: do not ask first. Needed without a terminal' }),
  };
  static override errors = [
    'INVALID_ARGUMENT',
    'DAEMON_UNREACHABLE',
    'DAEMON_VERSION',
    'BAD_CREDENTIALS',
    'PATH_NOT_FOUND',
    'TIMEOUT',
    'INTEGRITY',
    'DISK_FULL',
    'PERMISSION',
    'NEEDS_ATTENTION',
    'DESTINATION_EXISTS',
  ] as const;
  static override subject = 'STATE' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Offsite);
    const { source, directory } = args;
    const action = (args.action ?? 'status') as Action;
    requireForm(action, [source, directory].filter((word) => word !== undefined).length, { ...flags });
    // The copy is of the server's own daemon.
    this.globals.socket ??= readDocument('options')?.socket as string | undefined;
    const actions: Record<Action, () => Promise<void> | void> = {
      status: () => this.#status(),
      start: () => this.#start(source!, flags),
      run: () => this.#run(),
      list: () => this.#list(flags),
      check: () => this.#check(flags),
      restore: () => this.#restore(source!, directory!, flags),
      forget: () => this.#forget(flags),
      stop: () => this.#stop(),
    };
    await actions[action]();
  }

  get #caller(): Caller {
    return { signal: this.signal, note: (sentence) => this.note(sentence) };
  }

  async #status(): Promise<void> {
    await requireServer();
    const status = offsiteStatus();
    if (isOverdue(status) || status.damaged) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    this.answer(status, () => statusText(status));
  }

  async #start(typed: string, flags: Given): Promise<void> {
    const [address, recoveryFile, options] = [readAddress(typed), this.absolutePath(flags.recovery!), optionsOf(flags)];
    const envFile = flags.env === undefined ? null : this.absolutePath(flags.env);
    await requireServer();
    const folders = await this.folders();
    const roots = folders.map(({ path }) => path);
    const { settings, created } = await startOffsite({
      address,
      recoveryFile,
      envFile,
      options,
      roots,
      signal: this.signal,
    });
    const copied = folders.flatMap(({ group_id, mode }) => (mode === 'send' ? [] : group_id));
    const lines = [
      `${created ? 'Created' : 'Using'} the repository ${address}.`,
      `The server copies ${new Intl.ListFormat('en').format(['its accounts', ...copied])} daily, starting now. It keeps ${settings.keep === null ? 'every copy' : `the copies of ${plural(settings.keep, 'day')}`}. See: mt offsite`,
      '',
      `The recovery file is ${recoveryFile}`,
      'Move it to a password manager, or print it. Keep it on no computer of the team. Without it nothing can be restored, and whoever has it can read everything.',
    ];
    this.done({ repository: address, recovery_file: recoveryFile, created }, lines.join('\n'));
    for (const credential of outsideCredentials(settings.variables))
      this.warning(`A restore also needs ${credential}, which the recovery file lacks. Keep them together.`);
    if (copied.length === 0)
      this.warning('The server has no folder, so no file is copied. Run: mt keep <group_id> <directory>');
    if (isAbsolute(address))
      this.warning('The repository is a directory. It outlives this computer only if its disk is elsewhere.');
  }

  async #run(): Promise<void> {
    await requireServer();
    const waitMsMax = hasFlag(this.argv, '--timeout') ? this.timeoutMs : WAIT_MS_MAX;
    const status = await runOffsite({ ...this.#caller, ask: this.ask.bind(this), waitMsMax });
    if (status.state === 'complete') return this.done(status, statusText(status));
    this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    this.answer(status, () => statusText(status));
  }

  async #list({ recovery }: Given): Promise<void> {
    const { signal } = this;
    const restic =
      recovery === undefined
        ? resticOf(requireSettings(), signal)
        : new Restic({ variables: readRecoveryFile(this.absolutePath(recovery)), signal });
    const copies = (await readCatalog(restic)).copies.map(({ id, at, complete, files, size }) => ({
      copy_id: shortId({ id }),
      at,
      complete,
      files,
      size,
    }));
    const rows = copies.map(({ copy_id, at, complete, files, size }) => [
      copy_id,
      formatTime(at),
      complete ? 'yes' : 'no',
      String(files),
      formatSize(size),
    ]);
    this.answer(
      { copies },
      () =>
        table(['COPY', 'TIME', 'COMPLETE', { right: 'FILES' }, { right: 'SIZE' }], rows) ||
        'The repository has no copy yet.',
    );
  }

  async #check({ all }: Given): Promise<void> {
    const checked = await checkOffsite(this.#caller, all);
    const part = checked.all ? 'all of its data' : `1/${CHECK_PARTS} of its data`;
    this.done(
      checked,
      `Found no damage in the repository's structure, in ${part}, or in the backup of the copy ${checked.copy_id}.`,
    );
  }

  async #restore(file: string, directory: string, flags: Given): Promise<void> {
    const status = await this.ask('status', {}).catch(unanswered);
    const restored = await restoreOffsite({
      ...this.#caller,
      recoveryFile: this.absolutePath(file),
      directory: resolve(this.absolutePath(directory)),
      copyId: flags.copy,
      isFilesOnly: flags['files-only'],
      daemon: status && { ...status, folders: await this.folders() },
      warn: (sentence) => this.warning(sentence),
    });
    if (restored.missing > 0) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    this.answerWhole(restored, restoredText(restored, columnsOf(process.stdout)));
  }

  async #forget({ before, yes }: Given): Promise<void> {
    const beforeMs = /^\s*now\s*$/i.test(before!) ? Date.now() : parseTime(before!, Date.now());
    if (beforeMs === null)
      throw new MtError(
        'INVALID_ARGUMENT',
        `--before takes a time, not "${before}"`,
        'For example: 7d, 2026-12-01 or now',
      );
    const confirm = async (plan: Forgetting): Promise<void> => {
      const effect = `This deletes ${droppedText(plan)}, and cannot be undone`;
      if (!this.canAsk) throw new MtError('USAGE', effect, 'Add --yes to do it.');
      await this.confirm([`${effect}.`], 'Delete them?');
    };
    const plan = await forgetBefore(this.#caller, beforeMs, yes ? null : confirm);
    const oldest = plan.remaining.at(-1);
    const rest = oldest ? ` The oldest copy is now that of ${formatTime(oldest.at)}.` : '';
    const why =
      oldest && oldest.at < beforeMs
        ? ' The newest copy and the newest complete one always stay. So does the last one from before files were lost.'
        : '';
    this.done({ forgotten: plan.dropped.length }, `Deleted ${droppedText(plan)}.${rest}${why}`);
  }

  #stop(): void {
    ownSeries();
    const settings = readDocument('offsite');
    const stopped = Boolean(settings?.started_at);
    if (settings) writeDocument('offsite', { ...settings, started_at: null });
    const sentence = stopped
      ? 'The server makes no more off-site copies. Those that exist stay.'
      : 'This server makes no off-site copies.';
    this.done({ ...offsiteStatus(), stopped }, sentence);
  }
}

function requireForm(action: Action, argumentCount: number, flags: Record<string, unknown>): void {
  const form = FORMS[action];
  const refuse = (what: string): never => {
    throw new MtError('USAGE', `mt offsite ${action} ${what}`, `Type: mt offsite ${action} ${form}`.trimEnd());
  };
  const wanted = /^[A-Z_ ]*/.exec(form)![0].split(' ').filter(Boolean);
  if (argumentCount !== wanted.length) refuse(`takes ${wanted.join(' and ') || 'no argument'}`);
  for (const name of Object.keys(Offsite.flags)) {
    const isGiven = flags[name] !== undefined && flags[name] !== false;
    if (isGiven && !form.includes(`--${name}`)) refuse(`has no option --${name}`);
    if (!isGiven && form.split(' ').includes(`--${name}`)) refuse(`needs --${name}`);
  }
}

/** @throws MtError unless a supervisor runs that makes copies. That of 0.5.0, which reports no version, makes none. */
async function requireServer(): Promise<void> {
  ownSeries();
  const status = await askSupervisor();
  if (status === null)
    throw new MtError(
      'DAEMON_UNREACHABLE',
      'No server is running, so no copies are made',
      'Start it with: mt server start',
    );
  if (!status.version)
    throw new MtError(
      'DAEMON_VERSION',
      `mt has version ${VERSION}, but the server still runs an older one`,
      `Run ${RESTART}`,
    );
}

function optionsOf({ keep, limit, ping }: Given): StartOptions {
  return {
    ...(keep !== undefined && {
      keep: /^\s*all\s*$/i.test(keep) ? null : parseCount('--keep', keep.replace(/(?<=\d)\s*d(ays?)?\s*$/i, '')),
    }),
    ...(limit !== undefined && { limit: parseRate('--limit', limit) }),
    ...(ping !== undefined && { ping: /^\s*off\s*$/i.test(ping) ? null : pingAddressOf(ping) }),
  };
}

function pingAddressOf(typed: string): string {
  const url = URL.parse(typed);
  if (url && /^https?:$/.test(url.protocol) && url.username === '') return url.href;
  throw new MtError(
    'INVALID_ARGUMENT',
    '--ping takes a web address without a user name, or off',
    'For example: --ping https://monitor.example.org/ping/1234',
  );
}

function droppedText({ dropped, remaining }: Forgetting): string {
  const groupsOf = (copies: readonly Copy[]): string[] =>
    copies.flatMap(({ folders }) => folders.map(({ group_id }) => group_id));
  const ending = [...new Set(groupsOf(dropped))].filter((id) => !groupsOf(remaining).includes(id));
  return `${plural(dropped.length, 'copy', 'copies')}${ending.length > 0 ? `, including the last with the files of ${ending.join(', ')}` : ''}`;
}
