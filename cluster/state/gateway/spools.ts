// Spools: a gateway as the holder of one user's uploads. A spool is a session, so that peers find it as they find any daemon, but nothing
// accepts its id. Its key may only report presence, ask about what it holds, and give that up.
import { MtError } from '../../../codec/errors.ts';
import { SPOOLED_PATHS_MAX } from '../../../codec/gateway-rpc.ts';
import type { Address } from '../../../codec/ids.ts';
import { endSession } from '../accounts.ts';
import { toHex } from '../bytes.ts';
import { isBarred, requireGroup, requireMember } from '../guards.ts';
import { isProven, release, shareWhole, unheldWith } from '../holding.ts';
import { locateHolders } from '../proof-queries.ts';
import { checkPurged } from '../purge.ts';
import { type Group, Session, type User } from '../records.ts';
import type { State } from '../state.ts';
import type { Rules, Transaction } from '../transaction.ts';
import { filesWith } from '../tree.ts';
import { checkContents } from '../tree-queries.ts';
import type { Payloads } from '../types.ts';
import { delegateOf, requireUnusedKey } from './sessions.ts';

/** The spools of one user. Anybody with an upload link can bring a key, so visitors leave room for the user's own uploads. */
const SPOOLS_MAX = { member: 64, visitor: 32 } as const;

interface OfSpool {
  readonly user_id: string;
  readonly group_id: string;
}

export const spoolRules = {
  resume_spools(tx, { address }) {
    for (const spool of tx.state.gateway.spoolsOf(tx.actor.fingerprint!)) setOnline(tx, spool, address);
    return {};
  },

  release_spooled(tx, { evict, proof, ...params }) {
    const { daemon, group } = requireSpool(tx.state, tx.actor.fingerprint!, params);
    const kept = evict.flatMap(({ hash, others, by = [] }, index) => {
      const confirmers = by.map((at) => proof.confirmers[at]);
      if (!isProven(tx.state, group, daemon, toHex(hash), others, { ...proof, confirmers })) return index;
      release(tx, group, daemon, toHex(hash));
      return [];
    });
    for (const hash of params.release) release(tx, group, daemon, toHex(hash));
    for (const hash of params.hold) {
      for (const file of unheldWith(tx.state, group, toHex(hash))) shareWhole(tx, file, daemon);
    }
    return { kept };
  },

  end_spool(tx, { user_id }) {
    const spool = findSpool(tx.state, tx.actor.fingerprint!, user_id);
    if (spool?.daemon.shareCount === 0) endSession(tx, spool, 'logout');
    return {};
  },
} satisfies Partial<Rules>;

/** @throws MtError FORBIDDEN, before any change. */
export function requireRoomForSpool(state: State, user: User, fingerprint: string, by: keyof typeof SPOOLS_MAX): void {
  if (findSpool(state, fingerprint, user.id)) return;
  requireUnusedKey(state, user, fingerprint);
  const spools = [...user.daemons.values()].filter(({ session }) => session?.gateway?.kind === 'spool');
  if (spools.length < SPOOLS_MAX[by]) return;
  const advice = 'See them with mt computers, and retire some with --forget.';
  throw new MtError('FORBIDDEN', `${spools.length} gateways hold uploads of ${user.id} already`, advice);
}

/** An upload counts as a new login of a spool that was retired from the group. */
export function openSpool(
  tx: Transaction,
  group: Group,
  user: User,
  { fingerprint, address }: Payloads['upload']['holder'],
): Session {
  const { state } = tx;
  let spool = findSpool(state, fingerprint, user.id);
  if (spool === undefined || isBarred(group, spool.daemon)) {
    if (spool) endSession(tx, spool, 'renewed');
    const id = tx.index.toString(16).padStart(32, '0');
    spool = new Session(id, state.daemonOf(user, fingerprint), tx.now, address.host, address.port, tx.index);
    Object.assign(spool, { gateway: { kind: 'spool', name: 'Uploads at the gateway', endsAt: 0 }, online: false });
    state.addSession(spool);
  }
  if (!spool.online) setOnline(tx, spool, address);
  return spool;
}

/** @throws MtError NOT_LOGGED_IN, NO_SUCH_GROUP, NOT_MEMBER */
export function requireSpool(state: State, fingerprint: string, { user_id, group_id }: OfSpool) {
  const daemon = findSpool(state, fingerprint, user_id)?.daemon;
  if (!daemon) throw new MtError('NOT_LOGGED_IN', `This gateway holds no uploads of ${user_id}`);
  const group = requireGroup(state, group_id);
  requireMember(group, daemon);
  return { daemon, group };
}

/** The result of `check_spooled`, without the ticket. It names no file but those that the spool holds. */
export function checkSpooled(state: State, fingerprint: string, params: OfSpool & { hashes: readonly Uint8Array[] }) {
  const { daemon, group } = requireSpool(state, fingerprint, params);
  const actor = delegateOf(daemon.user, fingerprint);
  const { retired_at, pinned } = checkContents(state, actor, params);
  const { index, copies, holders } = locateHolders(state, actor, params);
  const { verdicts } = checkPurged(state, actor, {
    ...params,
    items: params.hashes.map((hash) => ({ hash: Uint8Array.from(hash), path: null })),
  });
  const contents = params.hashes.map((hash, at) => {
    const held = [...filesWith(state, group, toHex(hash))].filter((file) => !file.retired && file.sharers.has(daemon));
    const paths = held.slice(0, SPOOLED_PATHS_MAX).map(({ path }) => path);
    return {
      retired_at: retired_at[at] as number | null,
      pinned: pinned[at]!,
      purged: verdicts[at]!.purged,
      copies: copies[at]!,
      paths,
    };
  });
  const computers = holders.filter(({ peer }) => !findSpool(state, peer.fingerprint, peer.user_id));
  return { index, contents, holders: computers.map(({ peer, items }) => ({ peer, items })), epoch: group.epoch };
}

function findSpool(state: State, fingerprint: string, userId: string): Session | undefined {
  const session = state.users.get(userId)?.daemons.get(fingerprint)?.session;
  return session?.gateway?.kind === 'spool' ? session : undefined;
}

function setOnline(tx: Transaction, spool: Session, address: Address): void {
  const { user, fingerprint } = spool.daemon;
  tx.state.setOnline(spool, address.host, address.port, tx.index);
  tx.emit({ type: 'daemon_online', user_id: user.id, fingerprint, address });
}
