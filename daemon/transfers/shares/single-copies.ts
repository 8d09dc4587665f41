// The share registry as the reporter sees it: shares and earlier copies alike, each a content under a name.
import { SHORTFALLS_MAX } from '../../../codec/limits.ts';
import { isSilent } from '../../base/system/network-disks.ts';
import type { NamedContent } from '../../storage/database/copy-report-table.ts';
import type { FolderPort } from './folder-port.ts';
import { damagedAmong } from './records.ts';
import type { Shares } from './registry.ts';
import type { Condition, FolderHolding } from './reports/decide.ts';
import type { SingleCopies } from './reports/ports.ts';

export function singleCopiesOf(shares: Shares): SingleCopies {
  return {
    session: () => shares.session,
    exists: (content) => shares.shareOf(content) !== null || shares.versions.conditionOf(content) !== null,
    isShare: (content) => shares.shareOf(content) !== null,
    isReplacing: (file) => shares.versions.isReplacing(file),
    twinsOf: (content) => twinsOf(shares, content),
    damaged: () => damagedAmong(shares.records()),
    onGroupLeft: (groupId) => shares.dropGroup(groupId),

    isUnannounced(content) {
      const record = shares.shareOf(content);
      return record?.published === true && record.announced !== shares.session?.token;
    },

    factsOf(content, { needsAllPieces }) {
      const own = conditionOf(shares, content, needsAllPieces);
      // Nothing else matters then, and nearly every copy is readable.
      if (own === 'readable') return { own, inFolders: 'unknown', twins: [] };
      const twins = twinsOf(shares, content).flatMap((twin) => conditionOf(shares, twin, needsAllPieces) ?? []);
      return { own, inFolders: holdingOf(shares.folders, content), twins };
    },

    // A heartbeat names a file and no version, and no rule of the log can read it. So it suffices only for the newest
    // version, where that is the one copy under its name. With a folder, other names may count on the copy too.
    fitsHeartbeats(content) {
      const isNewest = shares.shareOf(content) !== null && shares.newerVersion(content) === null;
      const isAlone = shares.contentsOf(content).length === 1 && !shares.folders.hasAny(content.groupId);
      return isNewest && isAlone && shares.files.problemCount <= SHORTFALLS_MAX;
    },

    async recheck(content) {
      const record = shares.shareOf(content);
      if (record) await shares.checkFile(record);
      else await shares.versions.checkOne(content);
    },

    async checkAll(signal) {
      for (const groupId of new Set(shares.versions.groups()))
        for (const copy of shares.versions.of(groupId)) if (!signal.aborted) await shares.versions.checkOne(copy);
      const isOutdated = (record: NamedContent): boolean => shares.newerVersion(record) !== null;
      const { outdated = [], newest = [] } = Object.groupBy(shares.records(), (record) =>
        isOutdated(record) ? 'outdated' : 'newest',
      );
      for (const record of [...outdated, ...newest]) if (!signal.aborted) await shares.checkFile(record);
    },

    onReported({ token }, { recorded, unlisted, released }) {
      shares.markAllAnnounced(
        recorded.flatMap((content) => shares.shareOf(content) ?? []),
        token,
      );
      for (const content of unlisted) if (shares.shareOf(content)) shares.drop(content);
      for (const { groupId, manifestHash } of released) shares.folders.onLost(groupId, manifestHash);
    },
  };
}

/** Returns the state of a share or earlier copy at its last check, or null if the daemon offers neither. */
function conditionOf(shares: Shares, content: NamedContent, needsAllPieces: boolean): Condition | null {
  const record = shares.shareOf(content);
  if (!record?.published) {
    const earlier = shares.reports.isWithdrawn(content) ? null : shares.versions.conditionOf(content);
    if (!record) return earlier;
    // An upload whose file is gone is not sent again, so it must not hold up the report of a lost earlier copy.
    const isLost = shares.files.problemOf(record) && earlier !== 'readable';
    return isLost ? earlier : 'unpublished';
  }
  const isUnreadable = shares.files.problemOf(record) || isSilent(record.path) || (needsAllPieces && record.corrupt);
  return isUnreadable ? 'unreadable' : 'readable';
}

function twinsOf(shares: Shares, { groupId, fileName, manifestHash }: NamedContent): NamedContent[] {
  const names = shares.folders.hasAny(groupId) ? shares.namesOf(groupId, manifestHash) : [];
  return names.filter((name) => name !== fileName).map((name) => ({ groupId, fileName: name, manifestHash }));
}

function holdingOf(folders: FolderPort, { groupId, manifestHash }: NamedContent): FolderHolding {
  if (folders.holds(groupId, manifestHash)) return 'held';
  return folders.isReconciled(groupId) ? 'lacked' : 'unknown';
}
