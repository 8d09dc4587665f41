// How the sharers of a version are hashed and stored. Before rules 3 each sharer of each version has a row, as the releases expect. Since
// rules 3 a version has one row, which names its set, and a snapshot has each set once.
import type { Row } from './content-hash.ts';
import { type Daemon, type File, TABLE } from './records.ts';
import type { SharerSet } from './sharers.ts';
import { TREE_SINCE } from './tree-records.ts';

/** What the rows depend on. */
export type Shared = Pick<File, 'group' | 'name' | 'retired' | 'sharers'>;

/** The rows that count toward the content hash: all of them, or those that depend on one daemon's share. */
export function hashedRows(file: Shared, rules: number, daemon?: Daemon): Row[] {
  if (rules < TREE_SINCE) return shareRows(file, daemon);
  const { group, name, retired, sharers } = file;
  return sharers.size === 0
    ? []
    : [[TABLE.sharers, group.id, name, retired, sharers.hash.a >>> 0, sharers.hash.b >>> 0]];
}

/** @returns a function that gives a snapshot's rows for one version after another. Sets are numbered in the order of their first use. */
export function storedRows(rules: number): (file: Shared) => Row[] {
  if (rules < TREE_SINCE) return (file) => shareRows(file);
  const numbers = new Map<SharerSet, number>();
  return ({ group, name, retired, sharers }) => {
    if (sharers.size === 0) return [];
    const rows: Row[] = [];
    if (!numbers.has(sharers)) {
      for (const { daemon, complete } of sharers.values())
        rows.push([TABLE.sharer, numbers.size, daemon.user.id, daemon.fingerprint, complete]);
      numbers.set(sharers, numbers.size);
    }
    rows.push([TABLE.sharers, group.id, name, retired, numbers.get(sharers)!]);
    return rows;
  };
}

function shareRows({ group, name, retired, sharers }: Shared, only?: Daemon): Row[] {
  const meant = only === undefined ? sharers.values() : [sharers.get(only) ?? []].flat();
  const place = retired > 0 ? [TABLE.versionShare, group.id, name, retired] : [TABLE.share, group.id, name];
  return meant.map(({ daemon, complete }) => [...place, daemon.user.id, daemon.fingerprint, complete]);
}
