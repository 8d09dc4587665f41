// The calls of a rewind and of a restore, bound to one group. No content comes back without fresh proof: a listed
// holder may be offline and have deleted it, and the file would then be replaced by one that nobody can fetch.
import { fileNameOfPath, pathOfFileName } from '../../../codec/group-path.ts';
import type { RestoreTarget } from '../../../codec/tracker/rewind-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { CopyFinder, type ProofContext } from '../../transfers/proof/find-copies.ts';
import { type RestoreTrackers, refusalOf } from './restore.ts';
import type { RewindTrackers } from './rewind.ts';

/** Returns the calls for one request, during which a content's proof stays valid. */
export function trackersOfGroup(context: ProofContext, group_id: string, wait: CallSettings) {
  const { client } = context;
  const finder = new CopyFinder(context, group_id, wait.signal);
  const proven = new Set<string>();

  const findUnproven = async (targets: RestoreTarget[]) => {
    const listed = await client.read('list_restored_contents', { group_id, targets }, wait);
    const hashes = listed.hashes.map((hash) => hash && hexOf(hash));
    const asked = new Set(hashes.flatMap((hash) => (hash === null || proven.has(hash) ? [] : hash)));
    const missing = await finder.missing(asked);
    for (const hash of asked) if (!missing.has(hash)) proven.add(hash);
    return hashes.flatMap((hash, index) => (hash && missing.has(hash) ? { index, reason: 'unconfirmed' } : []));
  };

  const restoreFile = async (file_name: string, version: number | null) => {
    const [unproven] = await findUnproven([{ file_name, version }]);
    if (unproven) throw refusalOf(unproven.reason, pathOfFileName(file_name));
    return await client.command('restore_file', { group_id, file_name, version }, wait);
  };

  const trackers: RewindTrackers & RestoreTrackers = {
    resolve: (moment) => client.read('resolve_moment', { group_id, moment }, wait),
    differences: (scope) => client.read('list_differences', { group_id, ...scope }, wait),
    deleted: (path, from, options) => client.read('list_deleted', { group_id, path, from, ...options }, wait),
    prove: async (reverts) => ({ refused: await findUnproven(reverts) }),
    async revert(all) {
      const unproven = await findUnproven(all);
      const left = new Set(unproven.map(({ index }) => index));
      const sent = [...all.keys()].filter((index) => !left.has(index));
      if (sent.length === 0) return { refused: unproven };
      const { refused } = await client.command('revert', { group_id, reverts: sent.map((index) => all[index]!) }, wait);
      return { refused: [...refused.map(({ index, reason }) => ({ index: sent[index]!, reason })), ...unproven] };
    },
    restoreVersion: (path, version) => restoreFile(fileNameOfPath(path), version),
  };
  return { ...trackers, restoreFile };
}
