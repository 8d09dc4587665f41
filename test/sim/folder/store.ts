// The server's store in the simulator: scenarios in which it comes late or loses a disk, and the oracles on what it has
// and reports.
import { listContents } from '../../../cluster/state/queries/copy-queries.ts';
import { listMembers } from '../../../cluster/state/queries/queries.ts';
import { VERSION_RETENTION_MS } from '../../../codec/limits.ts';
import { hexOf } from '../../../daemon/base/system/hex.ts';
import { Prng } from '../cluster/prng.ts';
import type { Computer } from './computer.ts';
import { hashOf } from './ledger.ts';
import { hasAccess } from './people.ts';
import type { Action, ActionKind, Scenario } from './scenario.ts';
import { type Sim, Violation } from './sim.ts';
import { IGNORED_NAME, visibleEntries } from './users.ts';

export const LATE_STORE_FROM_SEED = 24_000_000;
const STORE_INDEX = 2;
const WHOLE_GROUP = { group_id: 'g', after: null, limit: 10_000 };

const WORK: readonly ActionKind[] = ['create', 'create', 'mkdir', 'edit', 'edit', 'rename', 'remove', 'rest', 'rest'];
/** What happens to the store before and after the members have made some history. */
const STORIES: readonly Record<'before' | 'after', readonly ActionKind[]>[] = [
  { before: ['retire'], after: ['logIn'] },
  { before: [], after: ['wipe', 'start', 'rest', 'acceptDisk'] },
  { before: [], after: ['unplug'] },
  { before: ['create', 'create', 'rest', 'backUpTrackers'], after: ['recoverTrackers', 'loseSystemDisk'] },
];

/** @param base gives the disks, and a few last actions for the members. */
export function lateStoreScenarioOf(seed: number, base: Scenario): Scenario {
  const prng = new Prng(~seed >>> 0);
  const { before, after } = STORIES[seed % STORIES.length]!;
  const actionOf = (kind: ActionKind, computer: number): Action => ({ kind, computer, seed: prng.uint32(), steps: 0 });
  const ofStore = (kind: ActionKind): Action => actionOf(kind, STORE_INDEX);
  const actions = [
    ...before.map(ofStore),
    ...Array.from({ length: 16 }, () => actionOf(prng.pick(WORK), prng.int(0, 1))),
    ofStore('rest'),
    // Both members archive this one.
    ofStore('removeInGroup'),
    ofStore('rest'),
    ...(prng.chance(0.6) ? [ofStore('ignoreInGroup')] : []),
    ...after.map(ofStore),
    ...base.actions.slice(0, prng.int(0, 8)).map((action) => ({ ...action, computer: action.computer % 2 })),
  ];
  return { ...base, theme: 'late store', isAlone: false, hasRules: true, third: 'receive', hasStore: true, actions };
}

export const STORE_FAULTS = {
  /** As `mt top_folder` after a new disk was mounted. */
  acceptDisk: (_: Sim, store: Computer): boolean => store.isMissing && store.configure({}, true),
  /** The store's database is lost with the system's disk, and its directory survives. */
  loseSystemDisk: (sim: Sim, store: Computer): boolean => {
    if (!hasAccess(sim, store)) return false;
    store.reinstall();
    for (const [path, { kind, text }] of visibleEntries(store))
      sim.ledger.restored.add(`${store.name} ${kind === 'directory' ? `/${path.normalize()}` : hashOf(text)}`);
    return true;
  },
};

/** Checks a world at rest in which every computer is connected. */
export function checkStore(sim: Sim): void {
  const store = sim.computers[STORE_INDEX];
  if (!store?.isStore || !hasAccess(sim, store)) return;
  const { world, revision } = sim.trackers;
  const about = listMembers(world.state, world.actor('owner'), WHOLE_GROUP);
  const isReportedStored = about.stored === 'on' && about.store_problem === undefined;
  const isUpToDate = store.engine!.status(revision).status === 'up_to_date';
  if (!isReportedStored && !isUpToDate) return;
  const lacking = lackingVersion(sim, store);
  if (lacking) throw new Violation(`stored: the group is reported as stored, and the store cannot serve ${lacking}`);
  if (!isReportedStored) throw new Violation('stored: the store has everything, and members are told of a problem');
  const unlisted = visibleEntries(store).find(
    ([path, { kind }]) => kind === 'file' && !path.endsWith(IGNORED_NAME) && !isListed(sim, path.normalize()),
  );
  if (unlisted) throw new Violation(`unnamed: the store has ${unlisted[0]}, which the group lacks, and says nothing`);
}

function isListed({ trackers }: Sim, path: string): boolean {
  return trackers.tree().some((one) => one.path === path || (one.kind === 'bundle' && path.startsWith(`${one.path}/`)));
}

/** Names a current version that the store cannot serve, or an earlier one that it could have fetched. */
function lackingVersion(sim: Sim, store: Computer): string | undefined {
  const { world } = sim.trackers;
  const hasRoom = store.fs.capacity === Number.POSITIVE_INFINITY;
  const found = listContents(world.state, world.actor('owner'), WHOLE_GROUP).contents.find((version) => {
    const hash = hexOf(version.manifest_hash);
    const sources = sim.trackers.holdersOf(version.file_name, hash).filter((one) => serves(sim, one, hash));
    const isExpired = sim.nowMs - (version.retired_at ?? sim.nowMs) > VERSION_RETENTION_MS;
    return !sources.includes(store) && (version.listed || (hasRoom && !isExpired && sources.length > 0));
  });
  return found && `${found.listed ? 'the current' : 'an earlier'} version of ${found.file_name}`;
}

function serves({ bundles }: Sim, { engine, record, isMissing }: Computer, hash: string): boolean {
  if (isMissing || record.isPaused) return false;
  const { holdings } = engine!.view;
  if (bundles.has(hash)) return holdings.counts(hash);
  const bytes = holdings.read(hash);
  return Boolean(bytes) && hashOf(Buffer.from(bytes!).toString()) === hash;
}
