// Chooses the sources that one fetcher of a content should prefer (daemon/sources/README.md). It has no clock and no
// randomness.
//
//   holder ──▶ store ──▶ first fetcher of a site ──▶ second ──▶ third, fourth ──▶ …
//                   └──▶ first fetcher of another site
//
// Invariant: a fetcher's parent is a holder or an earlier fetcher, so nobody waits in a circle.

import type { Lan } from '../../../codec/tracker/reach.ts';

/** From this many neighbours on, a file has enough pieces for the piece policy to spare the holder by itself. */
const LARGE_SWARM_NEIGHBOURS = 16;
/** The fewest holders at the site that are named, so that a slow one can be replaced. */
const NEAR_HOLDERS_MIN = 3;
/** The most holders at other sites that are named for a small content. */
const FAR_HOLDERS_MAX = 6;

/** A daemon that has or fetches a content. */
export interface Participant {
  readonly fingerprint: string;
  /** Equal for daemons that seem to share a local network. */
  readonly site: string;
  /** The network that it has reported, by which sites.ts corrects `site` before a plan is made. */
  readonly lan?: Lan | undefined;
  readonly isStore: boolean;
  /** It cannot reach the others at its site. */
  readonly isIsolated: boolean;
}

/** The daemons that may be named for one content. */
export interface Participants<P extends Participant> {
  readonly holders: readonly P[];
  /** The daemons with a note, oldest first. Some may have become holders. */
  readonly fetchers: readonly P[];
  /** Daemons that serve a part of the content without a note. */
  readonly others: readonly P[];
}

export interface SourcePlan<P> {
  /** The fetcher may use every holder. Otherwise the first of `peers` is its parent. */
  readonly usesAnyHolder: boolean;
  /** About how many fetchers are between the parent and a holder. */
  readonly depth: number;
  readonly peers: readonly P[];
}

export function isNear(daemon: Participant, other: Participant): boolean {
  return daemon.site === other.site && !daemon.isIsolated && !other.isIsolated;
}

/**
 * Returns the preferred sources of `own`, which must be among the fetchers and not among the holders.
 * @param neighbours the number of sources that the fetch can use at once.
 */
export function planSources<P extends Participant>(own: P, all: Participants<P>, neighbours: number): SourcePlan<P> {
  const held = new Set(all.holders.map(({ fingerprint }) => fingerprint));
  // A relay between two isolated desks would cross their line twice.
  const isUsable = (peer: P): boolean => peer === own || peer.site !== own.site || isNear(own, peer);
  const running = all.fetchers.filter((peer) => !held.has(peer.fingerprint) && isUsable(peer));
  const usable = { holders: all.holders, fetchers: running, others: all.others.filter(isUsable) };

  const isAtSite = (peer: P): boolean => peer === own || isNear(own, peer);
  // The author of a new file has more files to send, so those who have just fetched it take over. One may be slow.
  const noted = new Set(all.fetchers.map(({ fingerprint }) => fingerprint));
  const nearHolders = usable.holders.filter(isAtSite);
  const newHolders = nearHolders.filter(({ fingerprint }) => noted.has(fingerprint));
  const isRelieved =
    newHolders.length > 1 && nearHolders.length === newHolders.length + 1 && neighbours < LARGE_SWARM_NEIGHBOURS;
  const site = {
    holders: isRelieved ? newHolders : nearHolders,
    fetchers: usable.fetchers.filter(isAtSite),
    others: usable.others.filter(isAtSite),
  };
  if (site.holders.length > 0 || site.fetchers[0] !== own) return planWithinSite(own, site, neighbours);
  return planAcrossSites(own, usable, storeAhead(own, all), neighbours);
}

/** Plans for a fetcher whose site has the content, or is getting it. */
function planWithinSite<P extends Participant>(own: P, site: Participants<P>, neighbours: number): SourcePlan<P> {
  const { holders, fetchers, others } = site;
  const position = fetchers.indexOf(own);
  const mesh = [...fetchers, ...others];

  const directCount = holders.length * fanOutOfHolder(neighbours);
  if (position < directCount) {
    const count = Math.max(NEAR_HOLDERS_MIN, neighbours >> 1, neighbours - mesh.length + 1);
    const peers = withMesh(own, sample(own, holders, count), mesh, neighbours);
    return { usesAnyHolder: false, depth: 0, peers };
  }

  const parent = parentPosition(position, Math.max(1, directCount));
  const peers = withMesh(own, [fetchers[parent]!], mesh, neighbours);
  return { usesAnyHolder: false, depth: depthAt(parent, directCount) + Number(holders.length === 0), peers };
}

/** Plans for the first fetcher of a site that lacks the content. */
function planAcrossSites<P extends Participant>(
  own: P,
  { holders, fetchers, others }: Participants<P>,
  store: P | null,
  neighbours: number,
): SourcePlan<P> {
  const suppliedSites = new Set(holders.map(({ site }) => site));
  const firsts: P[] = [];
  for (const peer of fetchers) {
    if (peer.fingerprint !== store?.fingerprint && (peer.isIsolated || !suppliedSites.has(peer.site)))
      firsts.push(peer);
    if (!peer.isIsolated) suppliedSites.add(peer.site);
  }
  const position = firsts.indexOf(own);
  const mesh = [...firsts, ...others];

  // A store that is alone at its site is probably in a data centre. If it is not, the mesh relieves its line.
  const isStoreAlone =
    store !== null && ![...holders, ...fetchers].some((peer) => !peer.isStore && isNear(store, peer));
  const rootCount = store ? 1 : Math.max(1, new Set(holders.map(({ site }) => site)).size);
  const directCount = (isStoreAlone ? 2 * LARGE_SWARM_NEIGHBOURS : fanOutOfHolder(neighbours)) * rootCount;

  if (position >= directCount) {
    const parent = parentPosition(position, directCount);
    const peers = withMesh(own, [firsts[parent]!], mesh, neighbours);
    return { usesAnyHolder: false, depth: depthAt(parent, directCount) + Number(store !== null), peers };
  }
  if (store) return { usesAnyHolder: false, depth: 0, peers: withMesh(own, [store], mesh, neighbours) };
  const parents = neighbours < LARGE_SWARM_NEIGHBOURS ? oneForEachSite(own, holders) : [];
  const peers = withMesh(own, parents, mesh, parents.length + neighbours - 1);
  return { usesAnyHolder: parents.length === 0, depth: 0, peers };
}

/** Returns a few holders at different sites. A second one behind the same line would add only handshakes to it. */
function oneForEachSite<P extends Participant>(own: P, holders: readonly P[]): P[] {
  const bySite = Map.groupBy(sample(own, holders, holders.length), ({ site }) => site);
  // An isolated desk reaches its own site only through a relay.
  if (bySite.size > 1) bySite.delete(own.site);
  return [...bySite.values()].slice(0, FAR_HOLDERS_MAX).map(([first]) => first!);
}

/** Returns the store if it began to fetch the content before `own`. Such a content is new. */
function storeAhead<P extends Participant>(own: P, { holders, fetchers }: Participants<P>): P | null {
  const store = fetchers.slice(0, fetchers.indexOf(own)).find(({ isStore }) => isStore);
  return holders.find(({ fingerprint }) => fingerprint === store?.fingerprint) ?? store ?? null;
}

/** Returns the number of fetchers that use one holder directly. */
function fanOutOfHolder(neighbours: number): number {
  return neighbours >= LARGE_SWARM_NEIGHBOURS ? neighbours : 1;
}

/**
 * Returns the position of a fetcher's parent. The fetchers form a binary tree, so that chains stay short. The first
 * has only one child, so that a small team's uplinks carry a content once.
 */
function parentPosition(position: number, directCount: number): number {
  return Math.min(position - 1, (position - directCount + 1) >> 1);
}

/** Returns the number of fetchers above a position of the tree. */
function depthAt(position: number, directCount: number): number {
  const rootCount = Math.max(1, directCount);
  return position < rootCount ? 0 : 1 + depthAt(parentPosition(position, rootCount), rootCount);
}

/** Adds peers of the mesh to the parents, up to `count` in all. */
function withMesh<P extends Participant>(own: P, parents: readonly P[], mesh: readonly P[], count: number): P[] {
  if (count <= parents.length) return [...parents];
  const candidates = mesh.filter((peer) => peer !== own && !parents.includes(peer));
  return [...parents, ...sample(own, candidates, count - parents.length)];
}

/** Samples peers by rendezvous hashing, so that a repeated request gets nearly the same ones. */
function sample<P extends Participant>(own: P, peers: readonly P[], count: number): P[] {
  const ownHash = hashOf(own.fingerprint);
  return peers
    .map((peer) => ({ peer, score: mix(ownHash ^ hashOf(peer.fingerprint)) }))
    .sort((a, b) => a.score - b.score)
    .slice(0, count)
    .map(({ peer }) => peer);
}

function hashOf(fingerprint: string): number {
  let hash = 0;
  for (let at = 0; at < fingerprint.length; at++) hash = mix(hash + fingerprint.charCodeAt(at));
  return hash;
}

/** Scrambles 32 bits by Fibonacci hashing. */
function mix(value: number): number {
  const product = Math.imul(value ^ (value >>> 16), 0x9e3779b9);
  return (product ^ (product >>> 15)) >>> 0;
}
