// Messages about purges, for `mt purge` and the page. It is pure.
import type { ItemVersion } from '../../codec/control/purge-api.ts';
import type { EarlierVersion } from '../../codec/tracker/version-purge-rpc.ts';

/** Names an item's version, and what keeps a purge from taking it. The result contains untrusted paths. */
export function describeItemVersion({ path, version, obstacle, needed_by }: ItemVersion): string {
  const reasons = {
    unreadable: 'which cannot be read now',
    snapshot: `which is in the snapshot ${needed_by}`,
    only_copy: `which has the only copy of ${needed_by} as it was then`,
  };
  return `version ${version} of ${path}${obstacle === null ? '' : `, ${reasons[obstacle]}`}`;
}

/** Names an earlier version of a file. */
export function earlierVersionName({ version, of_deleted_file }: EarlierVersion): string {
  return `version ${version}${of_deleted_file ? ' of a deleted file of this name' : ''}`;
}

/** Says why an earlier version stays although its purge was requested; null if it goes, or was to be kept. */
export function whyVersionStays({ stays_for, snapshot }: EarlierVersion): string | null {
  if (stays_for === 'snapshot') return `the snapshot ${snapshot} has its content`;
  return stays_for === 'same_content' ? 'it equals a version that you keep' : null;
}

/** Says that a store that was turned off still has a group, and how purges reach that copy. */
export function retiredCopySentence(groupId: string): string {
  return `The server's store is off, and has left a copy of ${groupId}. A purge reaches it only once the server is started with that --store again; each start names it. To delete the whole copy then: mt store ${groupId} off --delete`;
}
