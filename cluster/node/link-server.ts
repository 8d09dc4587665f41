// Serves the calls of other trackers (codec/cluster/tracker-link.ts). They hold the cluster key, so this tracker believes them. But it refuses
// trackers of other clusters and those that are not members yet.

import type { LinkApi, TrackerAt } from '../../codec/cluster/tracker-link.ts';
import { MtError } from '../../codec/errors.ts';
import { RULES_VERSION } from '../../codec/tracker/logged-commands.ts';
import type { TrackerHello } from '../../codec/tracker/tracker-rpc.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import type { History } from '../store/history.ts';
import type { ManifestTable } from '../store/manifest-table.ts';
import type { Member } from './member.ts';
import { ownRow, type StatusRow, waitingRow } from './membership/cluster-status.ts';
import type { Formation } from './membership/formation.ts';
import type { ReceivedSnapshot } from './replication/driver.ts';

export interface LinkServerContext {
  readonly own: () => TrackerHello;
  readonly formation: () => Formation | null;
  readonly member: () => Member | null;
  readonly manifests: ManifestTable;
  readonly history: History;
  readonly join: (clusterId: string) => void;
  /** Sets the trackers to connect to until the log has the membership. */
  readonly meet: (members: readonly TrackerAt[]) => void;
  readonly onRemoved: () => void;
  /** Anything unusual about this tracker, or null. */
  readonly note: () => string | null;
}

export function makeLinkHandlers(from: TrackerHello, context: LinkServerContext): Handlers<LinkApi> {
  const requireForming = (): Formation => {
    const formation = context.formation();
    if (formation) return formation;
    throw new MtError('FORBIDDEN', `Tracker ${context.own().number} belongs to a cluster already`);
  };
  const requireMember = (): Member => {
    const member = context.member();
    if (member && from.cluster_id === context.own().cluster_id) return member;
    throw new MtError('FORBIDDEN', `Tracker ${context.own().number} is not in your cluster`);
  };
  const offer = (received: ReceivedSnapshot, term: number): void => {
    const ends = { from: from.incarnation, to: context.own().incarnation };
    requireMember().engine.driver.offerSnapshot(received, {
      type: 'install_snapshot',
      ...ends,
      term,
      snapshot: received.snapshot.meta,
    });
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
      if (context.own().cluster_id !== cluster_id) {
        requireForming();
        context.join(cluster_id);
      }
      context.meet(members);
      return {};
    },
    removed: ({ cluster_id }) => {
      if (from.cluster_id === cluster_id) context.onRemoved();
      return {};
    },
    administer: ({ action }) => requireMember().administrator.actAsLeader(action),
    rules: () => ({ version: RULES_VERSION }),
    status: () => statusRow(context, requireMember),
    clock: () => ({ now: Date.now() }),
    ...presenceHandlers(from, requireMember),
    checkpoint_begin: (header) =>
      requireMember()
        .receiver.beginCheckpoint(header)
        .then(() => ({})),
    checkpoint_chunk: ({ index, offset, data }) =>
      requireMember()
        .receiver.checkpointChunk(index, offset, data)
        .then(() => ({})),
    checkpoint_end: async ({ index, term }) => {
      const received = await requireMember().receiver.endCheckpoint(index);
      if (received) offer(received, term);
      return { is_verified: received !== null };
    },
    snapshot_begin: (header) => {
      requireMember().receiver.beginReleased(header);
      return {};
    },
    snapshot_chunk: ({ index, position, data }) =>
      requireMember()
        .receiver.releasedChunk(index, position, data)
        .then(() => ({})),
    snapshot_end: async ({ index, term }) => {
      offer(await requireMember().receiver.endReleased(index, from.incarnation), term);
      return {};
    },
    get_manifest: ({ hash }) => {
      requireMember();
      return { manifest: context.manifests.get(hash) };
    },
    state_hash_at: ({ index }) => ({ hash: requireMember().stateCheck.hashAt(index) }),
    majority_hash: ({ index, hash }) => {
      requireMember().stateCheck.onMajority(index, hash);
      return {};
    },
    get_history: ({ from, to }) => {
      requireMember();
      return { rows: context.history.read({ from, to }) };
    },
  };
}

/** The handlers for other trackers' reports about daemons. */
function presenceHandlers(
  from: TrackerHello,
  requireMember: () => Member,
): Pick<Handlers<LinkApi>, 'report_leases' | 'report_reach' | 'pass_call'> {
  return {
    report_leases: ({ sessions, downloads, shortfalls, pace = 1 }) => {
      requireMember().leases.reported(sessions, { progress: downloads, shortfalls, pace }, performance.now());
      return {};
    },
    pass_call: ({ to, call }) => ({ heard: requireMember().calls.deliver(to, call, from.number) }),
    report_reach: ({ reaches }) => {
      requireMember().reaches.reported(reaches, performance.now());
      return {};
    },
  };
}

function statusRow(context: LinkServerContext, requireMember: () => Member): StatusRow {
  const { number } = context.own();
  const formation = context.formation();
  if (!formation) return ownRow(number, requireMember().engine, context.note());
  return waitingRow(number, context.note() ?? formation.waitingFor);
}
