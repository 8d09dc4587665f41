// Replaces the periodic round of a quiet folder by three stats. That round has only to find what no event reports: an
// unmounted or replaced root, a restored marker, or another database's record of private paths.

import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../../codec/or-null.ts';
import { networkDisksOf } from '../../base/system/network-disks.ts';
import type { Engine } from '../engine/engine.ts';
import { markerPath } from '../rules/ignore.ts';
import { privateRecordPath } from '../rules/private-record.ts';
import type { FolderRecord } from '../rules/settings.ts';

export class QuietRoot {
  readonly #engine: Pick<Engine, 'isQuiet' | 'record' | 'onRootUnchanged'>;
  #stamp: string | null = null;
  /** Whether a round has begun and succeeded since the stamp was taken. Only that shows the stamp to be a good one. */
  #isVerified = false;

  constructor(engine: Pick<Engine, 'isQuiet' | 'record' | 'onRootUnchanged'>) {
    this.#engine = engine;
  }

  onRound(): void {
    this.#isVerified = true;
  }

  /** Looks at the root, and postpones the periodic round if that would find nothing. @returns whether it has. */
  confirm(): boolean {
    if (!this.#engine.isQuiet) return false;
    const stamp = stampOf(this.#engine.record);
    if (stamp === null || stamp !== this.#stamp) this.#isVerified = false;
    this.#stamp = stamp;
    if (this.#isVerified) this.#engine.onRootUnchanged();
    return this.#isVerified;
  }
}

/** Describes the root, the marker and the record of private paths. @returns null if only a round can check them. */
function stampOf({ path: root, groupId, id }: FolderRecord): string | null {
  // A stat on a network mount may never return.
  if (networkDisksOf(root).length > 0) return null;
  const describe = (path: string): string => {
    const stats = lstatSync(join(root, path), { throwIfNoEntry: false });
    return stats ? `${stats.dev} ${stats.ino} ${stats.ctimeMs}` : 'missing';
  };
  return orNull(() => ['', markerPath(groupId, id), privateRecordPath(groupId)].map(describe).join());
}
