// The share registry as a holder: single shares, finished downloads and earlier copies. It confirms nothing, because
// the user may delete these files without notice to the group.
import type { Holder } from '../../storage/local-content/holder.ts';
import type { Shares } from './registry.ts';

/** Adapts the registry of single shares to the lookup of local content by hash. */
export function shareHolder(shares: Pick<Shares, 'find' | 'namesOf' | 'reportChanged' | 'bundles'>): Holder {
  return {
    *find({ groupId, manifestHash, fileName: preferred }) {
      for (const fileName of new Set([preferred ?? [], shares.namesOf(groupId, manifestHash)].flat())) {
        const share = shares.find({ groupId, fileName }, manifestHash);
        if (!share) continue;
        yield {
          ...share,
          within: null,
          manifest: () => share.manifest,
          report: (state) => shares.reportChanged(share, state, manifestHash),
        };
      }
    },
    bundles: (groupId) => shares.bundles(groupId),
  };
}
