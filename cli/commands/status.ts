import { existsSync } from 'node:fs';
import { isMtError } from '../../codec/errors.ts';
import { ownServerDir } from '../../codec/system/base/default-paths.ts';
import type { OwnSuspendedLink } from '../../codec/tracker/link-api.ts';
import type { DriveStatus } from '../answers/computer-answers.ts';
import type { ControlResult } from '../client/control-client.ts';
import { largeDeletions, listFolders, ownSuspendedLinks } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { signOnNotice } from '../client/sign-on.ts';
import { VERSION } from '../client/version.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import { asShown, driveStatusOf } from '../drive/login/records.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { folderFacts } from '../render/folders.ts';
import { deletionLines } from '../render/large-deletions.ts';
import { suspensionSentence } from '../render/links.ts';
import { signOnRequest } from '../render/sign-on.ts';
import { keyValueTable } from '../render/table.ts';
import {
  describeOnlyHere,
  describePendingRequests,
  describePendingUpdates,
  describePortMapping,
  formatDuration,
  formatRate,
} from '../render/units.ts';
import type { ServerWarning } from '../server/status.ts';

type DaemonStatus = ControlResult<'status'>;

/** The timeout after which the daemon returns the gateway's last known URL. */
const GATEWAY_MS_MAX = 1_000;

export default class Status extends BaseCommand<'status'> {
  static override description = `Shows the state of this computer and its folders.

It also works when no tracker answers. On a server, it shows the server's warnings too.`;
  static override examples = ['mt status', 'mt status --json'];
  static override errors = DAEMON_ERRORS;

  override async run(): Promise<void> {
    await this.parseLine(Status);
    // In parallel, since each may wait for an unresponsive tracker.
    const [status, folders, gateway, deletions, links, signOn, serverWarnings] = await Promise.all([
      this.rpc('status', {}),
      listFolders(this.rpc),
      this.rpc('gateway_address', { timeout_ms: GATEWAY_MS_MAX }).catch(nullOnFailure),
      largeDeletions(this.rpc),
      ownSuspendedLinks(this.rpc),
      signOnNotice(this.rpc),
      this.#serverWarnings(),
    ]);
    if (status.version !== VERSION) {
      this.warning(
        `mt has version ${VERSION}, but the daemon has ${status.version}. Restart it: mt daemon stop, then start.`,
      );
    }
    const drive = driveStatusOf(this.socket!);
    this.printResult(
      {
        ...status,
        ...(gateway && { gateway_url: gateway.url }),
        folders,
        drive,
        ...(deletions.length > 0 && { large_deletions: deletions }),
        ...(links && links.length > 0 && { suspended_links: links }),
        ...(signOn?.need && { sign_on: signOn }),
        ...(serverWarnings && { server_warnings: serverWarnings }),
      },
      () =>
        keyValueTable([
          ...rows(status, gateway?.url ?? null),
          ...driveRows(drive),
          ...folderFacts(folders.map((folder) => asShown(folder, this.socket!))),
          ...(links ?? []).map(linkRow),
          ...serverRows(serverWarnings),
        ]),
    );
    for (const line of deletions.flatMap(deletionLines)) this.note(line);
    const request = signOn && signOnRequest(signOn);
    if (request) this.note(request);
  }

  /** Returns the warnings of the server that runs on this computer; null if none runs. */
  async #serverWarnings(): Promise<readonly ServerWarning[] | null> {
    // Most computers have never been a server, and need not load its code.
    if (!existsSync(ownServerDir(process.env))) return null;
    const { fullStatus } = await import('../common/server-status.ts');
    try {
      const status = await fullStatus({ signal: this.signal, connect: () => this.client(), checksPackages: false });
      return status?.warnings ?? null;
    } catch (error) {
      if (!isMtError(error)) throw error;
      return [{ code: 'HEALTH_UNKNOWN', message: error.message }];
    }
  }
}

function serverRows(warnings: readonly ServerWarning[] | null): [string, string][] {
  if (warnings === null) return [];
  if (warnings.length === 0) return [['server', 'running, with no warnings']];
  return [
    ...warnings.map(({ message }): [string, string] => ['server', message]),
    ['', 'For details, run: mt server status'],
  ];
}

function linkRow(link: OwnSuspendedLink): [string, string] {
  const sentence = escapeForTerminal(suspensionSentence(link, link.group_id));
  return ['link', `${sentence} To check and resume it: mt link ${link.group_id} --resume ${link.link_id}`];
}

function driveRows(drive: DriveStatus | null): [string, string][] {
  if (drive === null) return [];
  const state = {
    mounted: 'mounted',
    starting: 'being mounted',
    failed: 'cannot be mounted',
    stopped: 'not mounted. Run: mt mount --all --at-login',
  }[drive.state];
  const lines: [string, string][] = [['drive', `${drive.path}: ${state}`]];
  if (drive.error) lines.push(['problem', `in the drive: ${drive.error.message}`]);
  return lines;
}

function rows(status: DaemonStatus, gatewayUrl: string | null): [string, string][] {
  const { tracker, downloads } = status;
  const lines: [string, string][] = [
    ['user', status.user_id ?? 'nobody is logged in'],
    ['daemon', `version ${status.version}, process ${status.pid}, running for ${formatDuration(status.uptime_ms)}`],
    ['address', [status.address, ...status.other_addresses].join(', ')],
    ['fingerprint', status.fingerprint],
    ['socket', status.socket],
    ['data', status.data_dir],
    [
      'tracker',
      tracker.connected
        ? `connected to ${tracker.address}${tracker.tunnelled ? ', through the tunnel' : ''}`
        : 'not connected',
    ],
    ['leader', tracker.leader === null ? 'not known' : `tracker ${tracker.leader}`],
  ];
  if (gatewayUrl !== null) lines.push(['gateway', gatewayUrl]);
  if (status.router) lines.splice(3, 0, ['router', describePortMapping(status.router)]);

  if (status.listening === null)
    lines.push(['problem', `this computer does not have the address ${status.address} now. See: mt doctor`]);
  if (status.clone_error) lines.push(['problem', `${status.clone_error.message}. See: mt doctor`]);
  if (tracker.error) {
    const { code, message, suggestion } = tracker.error;
    // Only an upgrade ends this problem, so it comes with its remedy.
    lines.push(['problem', code === 'PROTOCOL_VERSION' ? `${message}. ${suggestion}` : `${message}. See: mt doctor`]);
  }
  for (const path of status.silent_disks ?? [])
    lines.push(['problem', `the disk at ${path} does not answer, so its folders and downloads wait. See: mt doctor`]);
  if (tracker.outbox > 0) lines.push(['updates', describePendingUpdates(tracker.outbox)]);
  if (status.requests > 0) lines.push(['requests', describePendingRequests(status.requests)]);

  // A folder's files are not shares to its user.
  const { shares, outdated, unavailable } = status.singles;
  if (shares > 0 || status.shares === 0) {
    lines.push(['shares', `${shares}${outdated ? `, ${outdated} of them with a newer version in the group` : ''}`]);
  }
  if (unavailable) {
    const files =
      unavailable === 1 ? '1 shared file has changed or is' : `${unavailable} shared files have changed or are`;
    lines.push(['problem', `${files} missing, and cannot be fetched from you. See: mt show_shares`]);
  }
  const alone = describeOnlyHere(status);
  if (alone !== null) lines.push(['copies', alone]);

  lines.push(
    [
      'downloads',
      `${downloads.downloading} downloading, ${downloads.complete} complete, ${downloads.failed} failed, ${downloads.paused} paused`,
    ],
    ['rates', `${formatRate(status.upload_rate)} up, ${formatRate(status.download_rate)} down`],
  );
  if (status.yield_rate !== undefined) {
    const rate = formatRate(status.yield_rate);
    lines.push(['uploads', `yield to other traffic, at ${rate} over the internet. See: mt limits --help`]);
  }
  return lines;
}
