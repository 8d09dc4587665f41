import { EXIT_OF, isMtError } from '../../codec/errors.ts';
import { withoutSyncedFiles } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { withSocketFallback } from '../client/own-socket.ts';
import { loginAdvice } from '../client/sign-on.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import * as checks from '../doctor/checks.ts';
import { checkFolders } from '../doctor/folders.ts';
import { checkGateway } from '../doctor/gateway.ts';
import { listPorts } from '../doctor/ports.ts';
import { checkServer } from '../doctor/server.ts';
import { checkTransfers } from '../doctor/transfers.ts';
import { stylerFor } from '../render/colors.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { columnsOf } from '../render/screen.ts';
import { wrap } from '../render/text.ts';
import { plural } from '../render/units.ts';
import { querySupervisor } from '../server/socket.ts';

/** The column at which a finding's text begins, after its level and name. */
const TEXT_COLUMN = 23;
const LEVEL_COLUMNS = 9;
/** The checks whose warnings mean that something does not work, such as a missing certificate or backup. */
const OF_SERVER = ['server', 'backup', 'gateway'];

export default class Doctor extends BaseCommand<'doctor'> {
  static override description = `Checks this computer, and says how to fix what is broken.

It checks the daemon, your login, the trackers, the clocks, the port that other members use, the gateway, disk space, open files, keys, hashing, the HEIC decoder, shares and folders. It names the files that only one computer has. It also lists the ports that must be open, and for whom.

Warnings do not change the exit number. If a check finds something broken, the exit number is that of the first such check.`;
  static override examples = ['mt doctor', 'mt doctor --json'];
  static override errors = [
    ...DAEMON_ERRORS,
    'NOT_LOGGED_IN',
    'TRACKER_UNREACHABLE',
    'NO_QUORUM',
    'NO_SEEDERS',
    'FORBIDDEN',
    'PATH_NOT_FOUND',
    'DISK_FULL',
    'DISK_FAILED',
    'PERMISSION',
    'ADDRESS_IN_USE',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    await this.parseLine(Doctor);
    const findings = await this.#examine(this.socket!);
    const broken = findings.find(({ level }) => level === 'broken');
    this.exitNumber = broken?.code ? EXIT_OF[broken.code] : 0;
    this.printResult({ checks: [...findings, ...underFormerNames(findings)] }, () =>
      [...findings.flatMap(lines), '', summary(findings)].join('\n'),
    );
  }

  async #examine(socket: string): Promise<checks.Finding[]> {
    let status: checks.DaemonStatus;
    try {
      status = await this.rpc('status', {});
    } catch (error) {
      const problem = failed('daemon', error);
      return [
        ...(await checks.checkNetwork({ isConnected: false })),
        ...(await server({ hasDaemon: false }, this.signal)),
        problem,
      ];
    }

    const cluster = this.rpc('tracker_status', {});
    const quorum = await attempt('quorum', async () => checks.checkQuorum(await cluster));
    const trackers = await cluster.catch(nullOnFailure);
    const gateway = quorum.level === 'broken' ? null : await this.rpc('gateway_address', {}).catch(nullOnFailure);
    const ofTracker = status.tracker.connected ? await this.#checkWithTracker(status) : [];
    const advice = status.user_id === null ? await loginAdvice(this.rpc) : null;
    const hasTunnel = ofTracker.find(({ check }) => check === 'tunnel')?.ok;
    const listeners = {
      hasTunnel,
      daemon: status.address,
      trackers: trackers?.trackers.map(({ address }) => address) ?? [],
      gatewayUrl: gateway?.url ?? null,
      server: await querySupervisor().catch(nullOnFailure),
    };

    return [
      ...(await checks.checkNetwork({ isConnected: status.tracker.connected })),
      ...(await server({ hasDaemon: true }, this.signal)),
      await attempt('socket', () => checks.checkSocket(withSocketFallback(socket))),
      await attempt('version', () => checks.checkVersion(status)),
      await attempt('login', () => checks.checkLogin(status, advice)),
      await attempt('tracker', () => checks.checkTracker(status)),
      quorum,
      await attempt('updates', () => checks.checkOutbox(status)),
      await attempt('peer port', () => checks.checkPort(status)),
      ...(status.router ? [checks.checkRouter(status.router)] : []),
      ...ofTracker,
      // The daemon may reach it through a proxy, which this check does not use.
      ...(gateway?.url ? [await checkGateway(gateway.url, status.tracker.address)] : []).filter(
        ({ code }) => !hasTunnel || code !== 'TIMEOUT',
      ),
      ...(listeners.trackers.length > 0 ? [listPorts(listeners)] : []),
      await attempt('disk', () => checks.checkDisk(status)),
      ...checks.checkSilentDisks(status),
      await attempt('open files', () => checks.checkOpenFiles(status)),
      await attempt('keys', () => checks.checkKeys(status)),
      ...checks.checkHashing(await this.rpc('check_hashing', {}).catch(nullOnFailure)),
      ...checks.checkDecoder(await this.rpc('check_decoder', {}).catch(nullOnFailure)),
      await attempt('shares', async () =>
        checks.checkShares(withoutSyncedFiles((await this.rpc('show_shares', {})).shares, await this.folders())),
      ),
      ...(await checkFolders(this.rpc).catch((error: unknown) => [failed('folder', error)])),
    ];
  }

  /** Runs the checks that need a tracker. */
  async #checkWithTracker({ user_id }: checks.DaemonStatus): Promise<checks.Finding[]> {
    const findings: checks.Finding[] = [];
    // The tracker knows only the addresses of logged-in daemons.
    if (user_id !== null) {
      const port = this.rpc('check_port', {});
      findings.push(await attempt('from outside', async () => checks.checkInboundReach(await port)));
      findings.push(...(await checkTransfers(this.rpc, await port.catch(nullOnFailure))));
      findings.push(...checks.checkAuthenticator(await this.rpc('second_factor_status', {}).catch(nullOnFailure)));
    }
    return [...findings, await attempt('clock', async () => checks.checkClocks(await this.rpc('check_clocks', {})))];
  }
}

/** Returns the `updates` finding under its former name, `waiting`, since scripts look for either. */
function underFormerNames(findings: readonly checks.Finding[]): checks.Finding[] {
  return findings.filter(({ check }) => check === 'updates').map((finding) => ({ ...finding, check: 'waiting' }));
}

/** Runs a check, and turns its failure into a finding. */
async function attempt(check: string, run: () => checks.Finding | Promise<checks.Finding>): Promise<checks.Finding> {
  try {
    return await run();
  } catch (error) {
    return failed(check, error);
  }
}

/** Converts a check's error to a finding. @throws errors that are not findings: Ctrl-C, and our own bugs. */
function failed(check: string, error: unknown): checks.Finding {
  if (isMtError(error) && error.code !== 'INTERRUPTED')
    return checks.bad(check, error.code, error.message, error.suggestion ?? 'The log of the daemon has the details.');
  const { code, path } = error as NodeJS.ErrnoException;
  if (code === undefined || path === undefined || isMtError(error)) throw error;
  return checks.bad(
    check,
    'PERMISSION',
    `${path}: ${code}`,
    'Check that it exists and that you are allowed to read it.',
  );
}

function server({ hasDaemon }: { hasDaemon: boolean }, signal: AbortSignal): Promise<checks.Finding[]> {
  return checkServer(hasDaemon, signal).catch((error: unknown) => [failed('server', error)]);
}

function lines({ check, level, detail, advice }: checks.Finding): string[] {
  const style = stylerFor(process.stdout);
  const colour = ({ good: 'green', warning: 'yellow', broken: 'red' } as const)[level];
  const width = columnsOf(process.stdout) - TEXT_COLUMN;
  const texts = [detail, ...(advice === null ? [] : [advice])].flatMap((text) => wrap(escapeForTerminal(text), width));
  const label = `${style(colour, level.padEnd(LEVEL_COLUMNS))}${check.padEnd(TEXT_COLUMN - LEVEL_COLUMNS)}`;
  return texts.map((text, at) => `${at === 0 ? label : ' '.repeat(TEXT_COLUMN)}${text}`);
}

function summary(findings: readonly checks.Finding[]): string {
  const count = (wanted: checks.Level) => findings.filter(({ level }) => level === wanted).length;
  const broken = count('broken');
  const warnings = count('warning');
  const also = warnings === 0 ? '' : `, and there ${warnings === 1 ? 'is' : 'are'} ${plural(warnings, 'warning')}`;
  if (broken > 0) return `${plural(broken, 'thing is', 'things are')} broken${also}.`;
  const isBehind = findings.some(({ folder_status = 'up_to_date' }) => folder_status !== 'up_to_date');
  if (isBehind) return `Nothing here is broken, but a folder is not up to date${also}.`;
  if (findings.some(({ check, level }) => level === 'warning' && OF_SERVER.includes(check)))
    return `The server needs attention${also}.`;
  return warnings === 0 ? 'Everything works.' : `Everything works${also}.`;
}
