// Sends a report of single copies. Trackers before log rules 11 get the commands that they know instead.
import { isMtError, nullOn } from '../../../codec/errors.ts';
import type { CopyReport, ReportResult } from '../../../codec/tracker/copy-reports.ts';
import { PROTOCOL_SINCE } from '../../../codec/versions.ts';
import type { CommandSettings, TrackerClient } from './client.ts';

const DROPS_AT_ONCE = 16;

export interface ReportOutcome extends ReportResult {
  /** False with older trackers, which know no away copies. Only heartbeats tell them of those. */
  readonly hasRecordedAway: boolean;
}

/**
 * @param report with each current version before the earlier ones in `hold`. Older trackers assume that it has
 * overwritten one of those.
 * @throws MtError as `TrackerClient.command`.
 */
export async function reportCopies(
  client: TrackerClient,
  report: CopyReport,
  settings: CommandSettings,
): Promise<ReportOutcome> {
  const isKnown = (client.connection?.version ?? PROTOCOL_SINCE.copyReports) >= PROTOCOL_SINCE.copyReports;
  const result = isKnown && (await client.command('report_copies', report, settings).catch(nullOn('PROTOCOL_VERSION')));
  if (result) return { ...result, hasRecordedAway: true };

  const refusals = await recordByName(client, report, settings);
  // Release 0.1.0 lacks the command, and has no earlier versions either.
  const drop = (copy: CopyReport['release'][number]): Promise<unknown> =>
    client.command('drop_copy', { group_id: report.group_id, ...copy }, settings).catch(nullOn('PROTOCOL_VERSION'));
  for (let from = 0; from < report.release.length; from += DROPS_AT_ONCE)
    await Promise.all(report.release.slice(from, from + DROPS_AT_ONCE).map(drop));
  return { ...refusals, hasRecordedAway: false };
}

async function recordByName(
  client: TrackerClient,
  { group_id, hold }: CopyReport,
  settings: CommandSettings,
): Promise<ReportResult> {
  // A batch names no reason for a refusal, and trackers before log rules 8 know no batches.
  const batch =
    hold.length > 1
      ? await client.command('record_shares', { group_id, files: hold }, settings).catch(nullOn('PROTOCOL_VERSION'))
      : null;
  const result: ReportResult = { unknown: [], removed: [], over_limit: [] };
  for (const index of batch?.refused ?? hold.keys()) {
    await client.command('record_share', { group_id, ...hold[index]! }, settings).catch((error: unknown) => {
      if (isMtError(error, 'NO_SUCH_FILE', 'FILE_EXISTS')) result.unknown.push(index);
      else if (isMtError(error, 'FORBIDDEN')) result.over_limit.push(index);
      else if (!isMtError(error, 'ALREADY_SHARED')) throw error;
    });
  }
  return result;
}
