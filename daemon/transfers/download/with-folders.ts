// An adapter that presents the files of synced folders to downloads as if they were single shares. Such a file is then
// not fetched twice, can be replaced by a newer version while unedited, and serves as a delta basis.
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { DataPlanePorts, SharePort } from '../../network/flow/ports.ts';

export function withFolders({ shares, folders }: DataPlanePorts): SharePort {
  return {
    find: (file, hash) => {
      const single = shares.find(file, hash);
      if (single) return single;
      return folders.copiesOf(file, 'intact').find((copy) => !hash || sameBytes(copy.manifestHash, hash)) ?? null;
    },
    copyOf: (file) => shares.copyOf(file) ?? folders.copiesOf(file, 'all')[0] ?? null,
    copiesAt: (file, path) => [
      ...shares.copiesAt(file, path),
      ...folders.copiesOf(file, 'all').filter((copy) => copy.path === path),
    ],
    newerVersion: (file) => shares.newerVersion(file),
    reportChanged: (file, state, hash) => shares.reportChanged(file, state, hash),
    addDownloaded: (share, standing, isAwaited) => shares.addDownloaded(share, standing, isAwaited),
    isSharedAgain: (content) => shares.isSharedAgain(content),
    reportCancelled: (file, hash) => shares.reportCancelled(file, hash),
  };
}
