// The read `locate_holders` (codec/tracker/proof.ts): whom a daemon can ask for fresh proof. It checks who asks and changes nothing.

import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import { CONFIRMERS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { requireSession } from '../access/guards.ts';
import { fromHex, toHex } from '../base/bytes.ts';
import type { Actor } from '../log/types.ts';
import type { File } from '../model/entry.ts';
import type { Daemon } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { otherHolders } from '../tree/holding.ts';
import { membersGroup, type OfGroup, peerInfo } from './queries.ts';

export function locateHolders(
  state: State,
  actor: Actor,
  params: OfGroup & { readonly hashes: readonly Uint8Array[] },
) {
  const group = membersGroup(state, actor, params.group_id);
  const { daemon: caller } = requireSession(state, actor);
  const found = new Map<Daemon, { peer: PeerInfo; items: number[]; file: File }>();
  const hashes = params.hashes.map(toHex);
  const byHash = new Map([...new Set(hashes)].map((hash) => [hash, otherHolders(state, group, caller, hash)]));
  for (const [index, hash] of hashes.entries()) {
    for (const [daemon, file] of byHash.get(hash)!) {
      const peer = found.get(daemon)?.peer ?? peerInfo(file, { daemon, complete: true });
      if (peer === null) continue;
      const holder = found.get(daemon) ?? { peer, items: [], file };
      holder.items.push(index);
      // Every member may locate a current version.
      if (holder.file.retired > 0) holder.file = file;
      found.set(daemon, holder);
    }
  }
  const best = [...found.values()].sort((a, b) => b.items.length - a.items.length).slice(0, CONFIRMERS_MAX);
  return {
    index: state.index,
    copies: hashes.map((hash) => byHash.get(hash)!.size),
    holders: best.map(({ peer, items, file }) => {
      return { peer, items, file_name: file.name, manifest_hash: fromHex(file.content.manifestHash) };
    }),
  };
}
