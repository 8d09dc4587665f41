// The query `locate_holders` (codec/tracker/proof.ts), which finds the holders that can give a daemon fresh proof. It
// is read-only and checks the caller's rights.

import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import { CONFIRMERS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { fromHex, toHex } from '../base/bytes.ts';
import type { Actor } from '../log/types.ts';
import type { File } from '../model/entry.ts';
import type { Daemon } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { editsInPlace, isWatching, mayConfirm, mayConfirmForDownload, snapshotWith } from '../tree/confirmers.ts';
import { otherHolders } from '../tree/holding.ts';
import { countedHolders } from './counted-copies.ts';
import { type GroupParams, peerInfo, requireMemberIn } from './queries.ts';

interface Confirmer {
  readonly peer: PeerInfo;
  readonly items: number[];
  readonly archived_items: number[];
  store?: true;
  file: File;
}

/** Finds the other daemons that can confirm their copies of these contents before the caller evicts its own. */
export function locateHolders(
  state: State,
  actor: Actor,
  params: GroupParams & {
    readonly hashes: readonly Uint8Array[];
    readonly for_download?: boolean | undefined;
    readonly without_store?: boolean | undefined;
  },
) {
  const { daemon: caller, group } = requireMemberIn(state, actor, params.group_id);

  const isEligible = params.for_download ? mayConfirmForDownload : mayConfirm;
  const isEditable = (daemon: Daemon): boolean =>
    editsInPlace(daemon, group) || (params.for_download === true && isWatching(daemon, group));

  const found = new Map<Daemon, Confirmer>();
  const hashes = params.hashes.map(toHex);
  const standingOf = (hash: string) => ({
    holders: otherHolders(state, group, caller, hash),
    snapshot: snapshotWith(state, group, hash)?.name ?? null,
  });
  const byHash = new Map([...new Set(hashes)].map((hash) => [hash, standingOf(hash)]));
  const standings = hashes.map((hash) => byHash.get(hash)!);

  for (const [index, { holders, snapshot }] of standings.entries()) {
    for (const [daemon, file] of holders) {
      if (params.without_store && daemon.user.isStore) continue;
      if (!found.has(daemon) && !isEligible(state, group, daemon)) continue;
      const peer = found.get(daemon)?.peer ?? peerInfo(file, { daemon, complete: true });
      if (peer === null) continue;
      const holder: Confirmer = found.get(daemon) ?? { peer, items: [], archived_items: [], file };
      if (daemon.user.isStore) holder.store = true;
      (snapshot !== null && isEditable(daemon) ? holder.archived_items : holder.items).push(index);
      // Every member may locate a current version.
      if (holder.file.retired > 0) holder.file = file;
      found.set(daemon, holder);
    }
  }

  const best = [...found.values()].sort(
    (a, b) => b.items.length - a.items.length || b.archived_items.length - a.archived_items.length,
  );
  // A full archive asks only the store, which therefore takes the last place if it has no better one.
  const store = best.slice(CONFIRMERS_MAX).find((holder) => holder.store);
  if (store) best[CONFIRMERS_MAX - 1] = store;
  return {
    index: state.index,
    copies: standings.map(({ holders }) => holders.size),
    counted: standings.map(({ holders }) => countedHolders([...holders.keys()], group).length),
    snapshots: standings.map(({ snapshot }) => snapshot),
    holders: best.slice(0, CONFIRMERS_MAX).map(({ file, ...holder }) => {
      return { ...holder, file_name: file.name, manifest_hash: fromHex(file.content.manifestHash) };
    }),
  };
}
