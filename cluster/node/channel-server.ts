// Serves the calls of other trackers (codec/cluster/tracker-channel.ts). They hold the cluster key, so they are
// trusted, but trackers of other clusters and those that are not members yet are refused.

import type { IntroducedApi, NumberedTracker } from '../../codec/cluster/tracker-channel.ts';
import { MtError } from '../../codec/errors.ts';
import type { TrackerHello } from '../../codec/tracker/tracker-rpc.ts';
import { RULES_VERSION } from '../../codec/versions.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import type { TrackerDatabase } from '../persistence/tracker-database.ts';
import type { RaftSnapshotReceiver } from './maintenance/raft-snapshot-receiver.ts';
import type { Member } from './member.ts';
import { administerAsLeader } from './membership/administrator.ts';
import { ownRow, type StatusRow, waitingRow } from './membership/cluster-status.ts';
import type { Formation } from './membership/formation.ts';
import type { Driver } from './replication/driver.ts';
import type { Standby } from './standby.ts';

/** The parts of a tracker that its handlers for other trackers' RPCs use. */
export interface ChannelServerContext {
  readonly own: () => TrackerHello;
  readonly formation: () => Formation | null;
  readonly member: () => Member | null;
  readonly standby: () => Standby | null;
  /** Returns the tracker's database, which is only certain to exist once the tracker belongs to a cluster. */
  readonly database: () => TrackerDatabase;
  readonly join: (clusterId: string) => void;
  /** Sets the trackers to connect to until the log has the membership. */
  readonly setMembers: (members: readonly NumberedTracker[]) => void;
  readonly onRemoved: () => void;
  /** Returns a status note on anything unusual about this tracker, or null. */
  readonly note: () => string | null;
}

/** Returns the handlers for the RPCs of the tracker that sent the hello `from`. */
export function makeChannelHandlers(from: TrackerHello, context: ChannelServerContext): Handlers<IntroducedApi> {
  const requireForming = (): Formation => {
    const formation = context.formation();
    if (formation) return formation;
    throw new MtError('FORBIDDEN', `Tracker ${context.own().number} belongs to a cluster already`);
  };
  const requireLog = (): { driver: Driver; receiver: RaftSnapshotReceiver } => {
    const member = context.member();
    const keeper = member ? { driver: member.engine.driver, receiver: member.receiver } : context.standby();
    if (keeper && from.cluster_id === context.own().cluster_id) return keeper;
    throw new MtError('FORBIDDEN', `Tracker ${context.own().number} is not in your cluster`);
  };
  const requireMember = (): Member => {
    requireLog();
    const member = context.member();
    if (member) return member;
    throw new MtError('OVERLOADED', `Tracker ${context.own().number} is repairing its state`);
  };
  const requireDatabase = (): TrackerDatabase => {
    requireLog();
    return context.database();
  };

  return {
    confirm_founding: ({ founders }) => {
      requireForming().confirm(founders);
      return {};
    },
    founded: ({ cluster_id, founders }) => {
      // Idempotent.
      if (context.own().cluster_id !== cluster_id) requireForming().founded(cluster_id, founders);
      return {};
    },
    join: ({ cluster_id, members }) => {
      if (context.own().cluster_id === null) context.join(cluster_id);
      else if (context.own().cluster_id !== cluster_id) requireForming();
      context.setMembers(members);
      return {};
    },
    removed: ({ cluster_id }) => {
      if (from.cluster_id === cluster_id) context.onRemoved();
      return {};
    },
    administer: ({ action }) => administerAsLeader(requireMember().engine, action),
    sso_check: ({ user_id }) => requireMember().context.signOn.checkNow(user_id),
    sso_use_token: (token) => requireMember().context.signOn.useToken(token, 'inquiry'),
    sso_health: () => requireMember().context.signOn.health,
    rules: () => ({ version: RULES_VERSION }),
    status: () => statusRow(context, requireMember),
    clock: () => ({ now: Date.now() }),
    report_leases: (report) => {
      requireMember().context.leases.recordReport(report, performance.now());
      return {};
    },
    pass_call: ({ to, call }) => ({ heard: requireMember().context.calls.deliver(to, call, from.number) }),
    note_fetch: (call) => requireMember().context.fetchHints.noteAsLeader(call),
    report_gateways: ({ gateways }) => {
      requireMember().context.gatewayPurges.recordReport(gateways, performance.now());
      return {};
    },
    report_reach: ({ reaches }) => {
      requireMember().context.reaches.recordReport(reaches, performance.now());
      return {};
    },
    checkpoint_begin: (header) =>
      requireLog()
        .receiver.beginCheckpoint(header)
        .then(() => ({})),
    checkpoint_chunk: ({ index, offset, data }) =>
      requireLog()
        .receiver.checkpointChunk(index, offset, data)
        .then(() => ({})),
    checkpoint_end: async ({ index, term }) => {
      const received = await requireLog().receiver.endCheckpoint(index);
      if (received === null) return { is_verified: false };
      const envelope = { from: from.incarnation, to: context.own().incarnation, term };
      const snapshot = received.snapshot.meta;
      requireLog().driver.offerSnapshot(received, { type: 'install_snapshot', ...envelope, snapshot });
      return { is_verified: true };
    },
    last_change: () => ({ index: requireDatabase().lastChangeIndex }),
    lend_state: () => requireMember().lender.lend(from.incarnation),
    read_state: ({ index, offset }) => ({ data: requireMember().lender.read(from.incarnation, index, offset) }),
    state_hash_at: ({ index }) => ({ hash: requireMember().stateCheck.hashAt(index) }),
    majority_hash: ({ index, hash }) => {
      requireMember().stateCheck.onMajority(index, hash);
      return {};
    },
    get_history: ({ from, to }) => ({ rows: requireDatabase().history.read({ from, to }) }),
    get_attachments: ({ indexes }) => ({ attachments: requireDatabase().history.attachments(indexes) }),
  };
}

function statusRow(context: ChannelServerContext, requireMember: () => Member): StatusRow {
  const { number, cluster_id } = context.own();
  if (cluster_id === null) return waitingRow(number, context.note() ?? context.formation()?.waitingFor ?? '');
  return context.standby()?.statusRow() ?? ownRow(number, requireMember().engine, context.note());
}
