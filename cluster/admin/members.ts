// mt-trackerd members: lists, adds and removes the trackers of a cluster. It works from any computer that has the
// cluster key.

import { parseAddress } from '../../codec/auth/tracker-info.ts';
import type { AdminAction } from '../../codec/cluster/admin-api.ts';
import type { NumberedTracker } from '../../codec/cluster/tracker-channel.ts';
import { MtError } from '../../codec/errors.ts';
import { formatAddress, printable } from '../../codec/ids.ts';
import { warnOnStderr } from '../../codec/text/warning.ts';
import type { TrackerStatus } from '../../codec/tracker/tracker-rpc.ts';
import { parseOptions, parseTrackerNumber, usage } from '../process/arguments.ts';
import { extendTrackerInfo } from '../process/tracker-info-file.ts';
import { ADMIN_CALL, CLUSTER_OPTIONS, CLUSTER_USAGE, callCluster, withCluster } from './connect.ts';
import { formatColumns } from './format-columns.ts';
import { printResult, type Subcommand } from './subcommand.ts';

export const members: Subcommand = {
  usage: CLUSTER_USAGE,
  summary: 'show the trackers of the cluster, add a new one, remove one for good',
  verbs: {
    list: { usage: '', summary: 'Lists the trackers of the cluster.' },
    add: { usage: 'IP:PORT', summary: 'Adds a tracker, and prints its number.' },
    remove: { usage: 'NUMBER', summary: 'Removes a tracker for good. Its number is never reused.' },
  },
  async run(argv, env) {
    const { values, positionals } = parseOptions(argv, CLUSTER_OPTIONS);
    const [verb, what, ...more] = positionals;
    if (more.length > 0) throw usage('Too many arguments');
    if (verb === 'list' && what === undefined) {
      const status = await callCluster(values, env, 'members', {});
      return printResult(values, status, formatStatus(status));
    }
    const action = parseAction(verb, what);
    const { number } = await withCluster(values, env, async (cluster, infoPath) => {
      const result = await cluster.call('administer', { action }, ADMIN_CALL);
      if (action.type === 'add_member')
        appendTo(infoPath, await cluster.call('members', {}, ADMIN_CALL), { ...result, ...action.address });
      return result;
    });
    printResult(values, { number }, done(action, number));
  },
};

/** Appends the new tracker to the tracker file. It is passed explicitly, since a follower may not list it yet. */
function appendTo(infoPath: string, { trackers }: TrackerStatus, added: NumberedTracker): void {
  const earlier = trackers.flatMap(({ number, address }) => {
    const parsed = parseAddress(address);
    return parsed && number < added.number ? { number, ...parsed } : [];
  });
  const outcome = extendTrackerInfo(infoPath, [...earlier, added]);
  if (typeof outcome === 'string') warnOnStderr(outcome);
}

function parseAction(verb: string | undefined, what: string | undefined): AdminAction {
  if (verb === 'add' && what !== undefined) {
    const address = parseAddress(what);
    if (!address)
      throw new MtError('INVALID_ARGUMENT', `"${printable(what)}" is not an address: write ip:port or [v6]:port`);
    return { type: 'add_member', address };
  }
  if (verb === 'remove' && what !== undefined) return { type: 'remove_member', number: parseTrackerNumber(what) };
  throw usage('Say what to do: members list, members add IP:PORT, or members remove NUMBER');
}

function done(action: AdminAction, number: number): string {
  if (action.type !== 'add_member') return `Tracker ${number} was removed. Its number is never given again.`;
  const shown = formatAddress(action.address);
  return (
    `Tracker ${number} is expected at ${shown}. Start it there, with the tracker file and the cluster key:\n` +
    `  mt trackerd <tracker_info_file> ${number} --listen ${shown} --cluster-key <key_file>`
  );
}

function formatStatus({ trackers, leader }: TrackerStatus): string {
  const rows = trackers.map(
    ({ number, address, role, applied_index, lag, note }) =>
      [`${number}`, address, role, `${applied_index ?? '-'}`, `${lag ?? '-'}`, note ?? ''] as const,
  );
  const lines = [formatColumns(['tracker', 'address', 'role', 'applied', 'lag', ''], rows)];
  if (leader === null) lines.push('There is no leader: fewer than half of the trackers reach each other.');
  return lines.join('\n');
}
