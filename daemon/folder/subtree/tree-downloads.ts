// The running downloads of trees. It gives each directory to one run at a time, and is the holder of the contents that
// those runs offer. It confirms no copy, because an offer ends with its run.

import { hexOf } from '../../base/system/hex.ts';
import type { ContentKey, CopyPurpose, Holder, LocalCopy } from '../../storage/local-content/holder.ts';
import type { HashedCopy } from './scan-tree.ts';

/** A run's contents by hash. Those in `own` are in the user's directory, and no peer gets them. */
export type Offers = Readonly<Record<CopyPurpose, Map<string, HashedCopy>>>;

interface Run {
  readonly groupId: string;
  readonly userId: string | null;
  readonly offers: Offers;
  readonly ended: Promise<void>;
}

export class TreeDownloads implements Holder {
  readonly #userId: () => string | null;
  /** By directory. */
  readonly #runs = new Map<string, Run>();

  /** @param userId returns who is logged in. */
  constructor(userId: () => string | null) {
    this.#userId = userId;
  }

  /** Runs `work` after the earlier runs in this directory have ended. */
  async run<T>(groupId: string, directory: string, work: (offers: Offers) => Promise<T>): Promise<T> {
    while (this.#runs.has(directory)) await this.#runs.get(directory)!.ended;
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const offers: Offers = { own: new Map(), peer: new Map() };
    this.#runs.set(directory, { groupId, userId: this.#userId(), offers, ended });
    try {
      return await work(offers);
    } finally {
      this.#runs.delete(directory);
      resolve();
    }
  }

  *find(content: ContentKey, purpose: CopyPurpose): Generator<LocalCopy> {
    for (const { groupId, userId, offers } of this.#runs.values()) {
      if (groupId !== content.groupId || userId !== this.#userId()) continue;
      const hash = hexOf(content.manifestHash);
      const place = offers[purpose].get(hash);
      if (!place) continue;
      yield { ...place, within: null, manifest: () => place.manifest, report: () => offers[purpose].delete(hash) };
    }
  }
}
