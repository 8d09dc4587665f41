// Checks rewinds and snapshots against the trees that the simulator recorded after every commit.
import { listDifferences, resolveMoment } from '../../../cluster/state/queries/timeline-queries.ts';
import { checkContents } from '../../../cluster/state/queries/tree-queries.ts';
import { MtError } from '../../../codec/errors.ts';
import type { Change } from '../../../codec/tracker/tree-rpc.ts';
import { type RewindTrackers, rewind } from '../../../daemon/folder/rewind/rewind.ts';
import { ok } from '../../cluster/state/world.ts';
import type { Node } from './file-system.ts';
import { filesOn, hashOf } from './ledger.ts';
import { type Sim, Violation } from './sim.ts';

const G = { group_id: 'g' };

const hexOf = (hash: Uint8Array | null) => (hash ? Buffer.from(hash).toString('hex') : '');
const lineOf = ({ path, kind, hash, target, executable, mtime_ms }: Change) =>
  `${path} ${kind} ${hexOf(hash).slice(0, 8)}${target} ${executable} ${mtime_ms}`;

/** @returns its name. */
export function takeSnapshot(sim: Sim): string {
  const { world } = sim.trackers;
  const name = `s${world.index}`;
  ok(world.run('owner', 'create_snapshot', { ...G, name }));
  sim.lastCopies.onSnapshot(name);
  return name;
}

/**
 * Whether any disk has the content, in its folder or its archive. A file inside an archived bundle is a copy of that
 * bundle only.
 */
function isOnDisk(sim: Sim, hash: string): boolean {
  const isCopy = ([path, { text }]: [string, Node]) => hashOf(text) === hash && !/^\.mt-kept\/g\/[^/]+\//.test(path);
  return sim.computers.some((computer) => filesOn(computer).some(isCopy));
}

/**
 * At rest, every computer collects its archive with no room at all, a year later. No content of a snapshot may vanish.
 */
export async function checkRetention(sim: Sim): Promise<void> {
  const { world, trees } = sim.trackers;
  const { snapshots } = world.state.groups.get('g')!.tree!;
  const hashes = snapshots.flatMap(({ revision }) => trees.get(revision) ?? []).map(({ hash }) => hexOf(hash));
  const present = hashes.filter((hash) => isOnDisk(sim, hash));
  for (const computer of sim.computers) {
    computer.hasArchiveLimit = true;
    computer.command((engine) => engine.store({ archiveLimitBytes: 0 }));
  }
  sim.nowMs += 365 * 86_400_000;
  await sim.settle();
  const lost = present.find((hash) => !isOnDisk(sim, hash));
  if (lost) throw new Violation(`retention: the last copy of ${lost.slice(0, 8)} is gone, which a snapshot has`);
}

function portOf({ trackers }: Sim): RewindTrackers {
  const { world } = trackers;
  return {
    resolve: async (moment) => resolveMoment(world.state, world.actor('owner'), { ...G, moment }),
    differences: async (scope) => listDifferences(world.state, world.actor('owner'), { ...G, ...scope }),
    prove: async () => ({ refused: [] }),
    revert: async (reverts) => {
      const { reply } = ok(world.run('owner', 'revert', { ...G, reverts }));
      trackers.onChanged();
      return (reply as { result: { refused: [] } }).result;
    },
  };
}

export function rewindTo(sim: Sim, revision: number, port = portOf(sim)): ReturnType<typeof rewind> {
  return rewind(port, { path: null, to: { revision }, by: null, until: null, dry_run: false });
}

/** At rest, rewinds to a recorded revision. The caller and the leader fail between and within batches. */
export async function checkRewind(sim: Sim): Promise<void> {
  const { trackers, prng } = sim;
  const { world } = trackers;
  if (trackers.trees.size === 0) return;
  const [revision, recorded] = prng.pick([...trackers.trees]);
  const present = trackers.tree();
  // The names of one file cannot go back to different times or modes.
  const linked = new Set(
    sim.computers.flatMap((one) =>
      filesOn(one).flatMap(([, node]) => (one.fs.linkCount(node) > 1 ? hashOf(node.text) : [])),
    ),
  );
  const actor = () => world.actor('owner');
  const port: RewindTrackers = {
    ...portOf(sim),
    revert: async (all) => {
      const reverts = prng.chance(0.5) ? all : all.slice(0, prng.int(0, all.length));
      sim.trace(`  rewind to r${revision}: ${JSON.stringify(reverts)}`);
      const { reply } = ok(world.run('owner', 'revert', { ...G, reverts }));
      // The next leader has only the stored form of the state.
      if (prng.chance(0.5)) world.restart();
      trackers.onChanged();
      if (reverts !== all) throw new MtError('OUTCOME_UNKNOWN', 'the rewind was interrupted');
      return (reply as { result: { refused: [] } }).result;
    },
  };
  sim.ledger.live.clear();
  sim.deletions.onRewind();
  const run = (): ReturnType<typeof rewind> =>
    rewindTo(sim, revision, port).catch(async (error: MtError) => {
      if (error.code !== 'OUTCOME_UNKNOWN') throw error;
      prng.pick(sim.computers).diesIn = prng.int(1, 12);
      await sim.run(prng.int(0, 30));
      return run();
    });
  const { unavailable, skipped } = await run();
  await sim.settle();

  const lost = recorded.filter(({ path }) => unavailable.includes(path));
  const answer = checkContents(world.state, actor(), { ...G, hashes: lost.map(({ hash }) => hash!) });
  if (answer.lost.includes(false)) throw new Violation(`rewind: one of ${unavailable} has a copy`);
  // The present file stays in place of a lost one, also under another name, and with it the entries above and below it.
  const kept = [
    ...unavailable,
    ...present.filter(({ id }) => lost.some((one) => one.id === id)).map(({ path }) => path),
  ];
  const isKept = (path: string) =>
    kept.some((other) => `${other}/`.startsWith(`${path}/`) || path.startsWith(`${other}/`));
  // A moved file whose earlier name is taken by such an entry must still have its present name. That may block the next
  // one.
  const blocked = new Set(recorded.filter(({ path, kind }) => kind !== 'directory' && skipped.includes(path)));
  for (;;) {
    const one = [...blocked].find(({ path }) => isKept(path));
    if (!one) break;
    blocked.delete(one);
    const { id, path } = one;
    if (!present.some((entry) => entry.id === id)) continue;
    const now = trackers.tree().find((entry) => entry.id === id);
    if (!now) throw new Violation(`rewind: the skipped ${path} has no name`);
    kept.push(now.path);
  }
  const picture = (tree: readonly Change[]) =>
    String(
      tree
        .filter(({ path }) => !isKept(path))
        .map((entry) => lineOf(linked.has(hexOf(entry.hash)) ? { ...entry, mtime_ms: 0, executable: false } : entry))
        .sort(),
    );
  if (picture(trackers.tree()) === picture(recorded) && skipped.every(isKept)) return;
  throw new Violation(
    `rewind: r${revision} was [${picture(recorded)}], not [${picture(trackers.tree())}]; skipped ${skipped}`,
  );
}
