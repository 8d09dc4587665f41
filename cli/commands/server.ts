import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import type { Registration } from '../../codec/cluster/admin-api.ts';
import { termsQuestion } from '../../codec/control/acme.ts';
import { EXIT_OF, isMtError, MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { shellWord } from '../../codec/system/base/shell-word.ts';
import { PackageDirectory, requireIntact } from '../../codec/system/packages/package-directory.ts';
import { ownCluster, shouldMove } from '../client/joining.ts';
import { unanswered } from '../client/unanswered.ts';
import { askYesOrNo } from '../common/at-login.ts';
import { BaseCommand } from '../common/base-command.ts';
import { askLine } from '../input/passwords.ts';
import { facts } from '../render/table.ts';
import { formatTime, plural } from '../render/units.ts';
import {
  AT_BOOT,
  separateEntries,
  serverStartsAtLogin,
  startServerAtLogin,
  stopServerAtLogin,
} from '../server/at-login.ts';
import { backUpServer, type DaemonFacts, restoreServer } from '../server/backup.ts';
import { markBackupDirectory } from '../server/backup-marker.ts';
import { currentStatus, furtherWarnings } from '../server/current-status.ts';
import {
  areStored,
  readDocument,
  type ServerOptions,
  serverDir,
  storedOptions,
  writeDocument,
} from '../server/files.ts';
import { fullFolderWarnings } from '../server/full-folders.ts';
import { launchInBackground, launchInForeground } from '../server/launch.ts';
import { flagsOf } from '../server/messages.ts';
import { WAITING_FOR_NETWORK, waitsForNetwork } from '../server/network.ts';
import { mergeOptions, SERVER_OPTIONS, typedOptions } from '../server/options.ts';
import { packageWarnings } from '../server/packages.ts';
import { isFounding, requestRegistration, setRegistration } from '../server/registration.ts';
import { renewCertificate } from '../server/renew.ts';
import { alreadyRunning, askSupervisor } from '../server/socket.ts';
import { PROGRAM_NAMES, type ProgramStatus, type ServerStatus, sentenceOf } from '../server/status.ts';
import { stopUnit } from '../server/systemd.ts';

interface StartFlags {
  readonly foreground: boolean;
  readonly 'at-login'?: boolean | undefined;
  readonly registration?: Registration | undefined;
  readonly unset?: string[] | undefined;
}

/** `typedOptions` reads them by the table, so they need no types. */
const OPTION_FLAGS: Record<never, never> = Object.fromEntries(
  Object.entries(SERVER_OPTIONS).map(([name, option]) => {
    if (option.kind === 'switch') return [name, Flags.boolean({ description: option.description })];
    const common = { description: option.description, helpValue: option.value };
    const isList = name === 'trust-proxy';
    return [name, isList ? Flags.string({ ...common, multiple: true, multipleNonGreedy: true }) : Flags.string(common)];
  }),
);

export default class Server extends BaseCommand {
  static override description = `Runs the computer that stays on: the tracker, your daemon and the gateway.

start returns when all three are ready, and a program that ends is restarted. The first start founds a cluster; mt join follows. Options are stored, so start alone repeats them. backup writes one secret file, from which restore replaces a lost server on another computer. mark accepts a new disk for the automatic backups. renew orders a new certificate now.`;
  static override examples = [
    { description: 'For the local network:', command: 'mt server start' },
    {
      description: "With a certificate from Let's Encrypt, and backups:",
      command: 'mt server start --domain files.example.org --registration invited --backup /mnt/backup',
    },
    'mt server status',
    { description: 'On a new computer:', command: 'mt server restore lab.backup' },
  ];
  static override args = {
    action: Args.string({
      required: true,
      ignoreStdin: true,
      options: ['start', 'status', 'stop', 'backup', 'restore', 'mark', 'renew'],
      description: 'start, status, stop, backup, restore, mark or renew',
    }),
    file: Args.string({ ignoreStdin: true, description: 'For backup and restore: the backup' }),
  };
  static override flags = {
    foreground: Flags.boolean({ description: 'Stay, and log to stderr, as a container or a service needs' }),
    'at-login': Flags.boolean({
      description: 'For start: start it whenever you log in, too. For stop: no longer do that',
      allowNo: true,
    }),
    registration: Flags.option({
      description: 'Who may create an account: anybody, or only the invited. The cluster remembers it',
      options: ['open', 'invited'] as const,
    })(),
    ...OPTION_FLAGS,
    unset: Flags.string({
      description: 'Forget this stored option',
      helpValue: 'OPTION',
      multiple: true,
      multipleNonGreedy: true,
    }),
  };
  static override errors = [
    ...([
      'INVALID_ARGUMENT',
      'DAEMON_UNREACHABLE',
      'UNTRUSTED_CLUSTER',
      'PATH_NOT_FOUND',
      'TIMEOUT',
      'INTEGRITY',
    ] as const),
    ...([
      'ADDRESS_IN_USE',
      'DATA_DIR_LOCKED',
      'DISK_FULL',
      'PERMISSION',
      'NEEDS_ATTENTION',
      'DESTINATION_EXISTS',
    ] as const),
  ] as const;
  static override subject = 'STATE' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Server);
    const { action, file } = args;
    const given: Record<string, unknown> = { ...flags };
    const typed = typedOptions(given);
    const takesFile = action === 'backup' || action === 'restore';
    if (takesFile !== (file !== undefined)) {
      const message = takesFile ? 'Name the backup file' : `mt server ${action} takes no file`;
      throw new MtError('USAGE', message, `For example: mt server ${takesFile ? action : 'backup'} lab.backup`);
    }
    if (action === 'start') return this.#start(typed, flags);
    const ofStart = [
      ...Object.keys(SERVER_OPTIONS),
      'foreground',
      'unset',
      'registration',
      ...(action === 'stop' ? [] : ['at-login']),
    ];
    const stray = ofStart.find((name) => given[name]);
    if (stray)
      throw new MtError('USAGE', `--${stray} is not an option of mt server ${action}`, 'Give it to: mt server start');
    if (action === 'status') return this.#status();
    if (action === 'mark') return this.#mark();
    if (action === 'renew') return this.#renew();
    if (action === 'stop') return this.#stop(flags['at-login'] !== undefined);
    return action === 'backup' ? this.#backup(file!) : this.#restore(file!);
  }

  async #start(
    typed: ServerOptions,
    { foreground, registration, unset = [], 'at-login': atLogin }: StartFlags,
  ): Promise<void> {
    const stored = storedOptions();
    const merged = mergeOptions(stored ?? {}, typed, unset);
    const running = await currentStatus();
    if (running) {
      if ((atLogin === undefined && (!registration || foreground)) || !areStored(merged)) throw alreadyRunning(running);
      const lines = [`The server is already running (process ${running.pid}).`];
      if (registration) lines.push(await setRegistration(registration, this.signal));
      if (atLogin !== undefined) lines.push(this.#setAtLogin(atLogin));
      return this.done((await currentStatus()) ?? running, lines.join('\n'));
    }
    // A container or a service repeats its options at every boot.
    if (typeof typed.packages === 'string' && !(foreground && typed.packages === stored?.packages))
      await requireIntact(new PackageDirectory(typed.packages));
    const options = await this.#withAgreement(merged);
    const isFirst = readDocument('last-start') === null;
    // A container or a script repeats its options at every boot, also when the disk is not mounted.
    if (typeof typed.backup === 'string' && (typed.backup !== stored?.backup || isFirst))
      markBackupDirectory(typed.backup, await this.#folderRoots());
    if (stored === null && separateEntries().includes('gateway'))
      this.warning(
        'The options of mt gateway --at-login are not taken over. If it had any, give them to mt server start.',
      );
    await this.#chooseRegistration(registration);
    if (foreground) {
      if (atLogin !== undefined) this.note(this.#setAtLogin(atLogin));
      this.exitNumber = await launchInForeground(options, this.globals.json);
      return;
    }
    if (waitsForNetwork(options)) this.note(WAITING_FOR_NETWORK);
    const { status, text } = await launchInBackground(options, this.signal);
    const isBroken = ({ name, state }: ProgramStatus): boolean =>
      state === 'failed' || (name === 'tracker' && state !== 'running');
    if (status.programs.some(isBroken)) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    const warnings = [...status.warnings, ...(await packageWarnings())];
    this.done({ ...status, warnings }, text);
    for (const { message } of warnings) this.warning(message);
    await this.#warnOfDaemon();
    // The server runs, so nothing here makes the command fail.
    await this.#chooseAtLogin(atLogin, isFirst).catch((error: unknown) => {
      if (!isMtError(error)) throw error;
      this.warning(`It will not start at login. ${sentenceOf(error)}`);
    });
  }

  async #withAgreement(options: ServerOptions): Promise<ServerOptions> {
    if (options.domain === undefined || options['agree-tos']) return options;
    const question = termsQuestion((options['acme-directory'] as string | undefined) ?? null);
    if (!this.canAsk || this.globals.json)
      throw new MtError('USAGE', `--domain needs an answer: ${question}`, 'If you do, add: --agree-tos');
    if (/^y(es)?$/i.test(await askLine(`${question} (y/n)`, undefined, this.signal)))
      return { ...options, 'agree-tos': true };
    throw new MtError('INTERRUPTED', 'The server was not started', 'Without --domain, it signs its own certificate.');
  }

  /** A container may have a terminal that nobody watches, so its first process asks nothing. */
  async #chooseRegistration(typed: Registration | undefined): Promise<void> {
    let chosen = typed;
    if (!chosen && isFounding() && this.canAsk && process.stdout.isTTY && !this.globals.json && process.pid !== 1)
      chosen = (await askYesOrNo('Should new accounts need an invitation? [Y/n]', this.signal)) ? 'invited' : 'open';
    if (chosen && !requestRegistration(chosen)) this.warning('The disk is full, so --registration was not applied.');
  }

  async #chooseAtLogin(wanted: boolean | undefined, isFirst: boolean): Promise<void> {
    const { json, quiet } = this.globals;
    if (wanted !== undefined) return this.note(this.#setAtLogin(wanted));
    if (serverStartsAtLogin()) return;
    const mayAsk = isFirst && this.canAsk && process.stdout.isTTY && !json && !quiet;
    if (mayAsk) this.note(`\nThe server can start whenever you log in. ${AT_BOOT}`);
    const isWanted = mayAsk && (await askYesOrNo('Start it whenever you log in? [Y/n]', this.signal));
    this.note(
      isWanted ? this.#setAtLogin(true) : 'To start it again after a reboot by itself: mt server start --at-login',
    );
  }

  #setAtLogin(isWanted: boolean): string {
    if (!isWanted) return stopServerAtLogin();
    const { text, warning } = startServerAtLogin();
    if (warning) this.warning(warning);
    return text;
  }

  async #warnOfDaemon(): Promise<void> {
    const [daemon, cluster] = await Promise.all([this.ask('status', {}).catch(unanswered), ownCluster(process.env)]);
    if (!daemon || !cluster || !shouldMove({ ...daemon, can_move: !daemon.can_move }, cluster)) return;
    this.warning(
      "Your daemon belongs to other trackers than this server's, so mt's commands do not reach this server. Run the server as another user, or invite from another computer.",
    );
  }

  async #status(): Promise<void> {
    const status = await currentStatus();
    if (status === null) {
      const failure = readDocument('failure');
      const why = failure ? `. Its last start failed: ${sentenceOf(failure)}` : '';
      throw new MtError('DAEMON_UNREACHABLE', `No server is running${why}`, 'Start it with: mt server start');
    }
    const hasFailed = status.programs.some(({ state }) => state === 'failed');
    if (hasFailed) this.exitNumber = EXIT_OF.NEEDS_ATTENTION;
    const shown = {
      ...status,
      warnings: [
        ...status.warnings,
        ...(await packageWarnings()),
        ...(await fullFolderWarnings(status, () => this.client(), this.signal)),
      ],
    };
    this.answer(
      shown,
      () => `${statusText(shown)}${hasFailed ? '\nOnce it is repaired: mt server stop, then mt server start' : ''}`,
    );
  }

  async #stop(isForGood: boolean): Promise<void> {
    const atLogin = isForGood ? `\n${stopServerAtLogin()}` : '';
    const before = await askSupervisor('stop');
    stopUnit();
    const stopped = { state: 'stopped', pid: null, message: null, version: null } as const;
    const programs = PROGRAM_NAMES.map((name, at) => ({
      name,
      restarts: before?.programs[at]?.restarts ?? 0,
      ...stopped,
    }));
    const last_backup_at = readDocument('last-backup')?.at ?? null;
    this.done(
      { url: before?.url ?? null, pid: null, programs, warnings: [], last_backup_at, stopped: before?.pid ?? null },
      `${before ? `Stopped the server (process ${before.pid}).` : 'No server is running.'}${atLogin}`,
    );
  }

  async #backup(typed: string): Promise<void> {
    const made = await backUpServer(this.absolutePath(typed), await this.#daemon(), this.signal);
    const lines = [
      `Wrote and verified ${made.file}. It has the accounts, groups and names of files, and no file's content.`,
      'It contains the cluster key. Keep it secret, and on another computer.',
      `To replace a lost server: mt server restore ${shellWord(typed)}`,
    ];
    this.done(made, lines.join('\n'));
  }

  async #restore(typed: string): Promise<void> {
    const { json, text } = await restoreServer(this.absolutePath(typed), await this.#daemon());
    this.answerWhole(json, text);
  }

  async #mark(): Promise<void> {
    const directory = storedOptions()?.backup;
    if (typeof directory !== 'string')
      throw new MtError(
        'INVALID_ARGUMENT',
        'The server has no backup directory',
        'Give it one: mt server start --backup DIR',
      );
    markBackupDirectory(directory, await this.#folderRoots());
    writeDocument('backup-due', {});
    this.done({ backup_dir: directory }, `Marked ${directory}. Backups go to the disk that is there now.`);
  }

  async #renew(): Promise<void> {
    const renewed = await renewCertificate(this.signal);
    this.done(renewed, `${renewed.domain} has a new certificate, valid until ${formatTime(renewed.valid_until)}.`);
  }

  async #folderRoots(): Promise<string[]> {
    return (await this.#daemon())?.folders.map(({ path }) => path) ?? [];
  }

  /** @returns null if none answers. */
  async #daemon(): Promise<DaemonFacts | null> {
    const status = await this.ask('status', {}).catch(unanswered);
    return status && { ...status, folders: (await this.folders().catch(unanswered)) ?? [] };
  }
}

function statusText(status: ServerStatus): string {
  const { url, pid, programs, last_backup_at, backup_dir } = status;
  const line = ({ state, pid, restarts, message, version }: ProgramStatus): string =>
    [state, version && `version ${version}`, pid && `process ${pid}`, restarts && plural(restarts, 'restart')]
      .filter(Boolean)
      .join(', ') + (message ? `. ${message}` : '');
  const last = last_backup_at === null ? 'none yet' : formatTime(last_backup_at);
  const schedule = backup_dir === null ? 'not automatic without --backup DIR' : `daily into ${backup_dir}`;
  const options = flagsOf(orNull(storedOptions) ?? {}).map(({ text }) => text);
  return facts([
    ['server', `${url ?? 'starting'}, process ${pid}`],
    ...programs.map((program) => [program.name, line(program)] as const),
    ['backup', `${last}; ${schedule}`],
    ['options', options.join(' ') || 'none'],
    ['at login', serverStartsAtLogin() ? 'starts' : 'does not start (mt server start --at-login)'],
    ['logs', `${serverDir()}, or stderr with --foreground`],
    ...furtherWarnings(status).map(({ message }) => ['warning', message] as const),
  ]);
}
