// Purging the earlier versions of a file that stays. `Losses` reports any other content that vanishes.
import { isWithin } from '../world/disks.ts';
import { IN_GROUP, type Version } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { BRIEF_MS, type StepKinds, step, withOne } from './step-kind.ts';

export const VERSION_PURGE_STEPS: StepKinds = {
  purge_versions: step({
    feature: 'purge',
    weight: 4,
    keepsFiles: true,
    draw({ world: { group }, random }) {
      const names = [...group.files].flatMap(([name, { version }]) => (version > 1 ? name : []));
      return withOne(random, names, (name) => ({ name, keep: random.pick([0, 0, 1]) }));
    },
    async run(world, _, { name, keep }) {
      const { group, disks, counts, losses } = world;
      await world.observe();
      const before = await versionsByName(world);
      const result = await world.run(world.eve, 'purge_versions', { ...IN_GROUP, path: name, keep, yes: true });
      const after = await versionsByName(world);

      // An interrupted command may have been applied.
      const staying = new Set([...after.values()].flat().flatMap(({ sha1 }) => disks.partsOf(sha1)));
      const ended = [...before].flatMap(([path, versions]) =>
        versions
          .filter(({ version }) => !after.get(path)?.some((left) => left.version === version))
          .map((row) => ({ path, ...row })),
      );
      const purged = ended.filter(({ path }) => isWithin(name, path));
      if (!result && purged.length === 0) return;
      losses.onVersionPurge(name, { purged: purged.map(({ sha1 }) => sha1), staying });
      counts.release((share) => purged.some(({ path, sha1 }) => share.name === path && share.hash === sha1));
      if (!result || !world.wasAtRest) return;

      const versions = before.get(name) ?? [];
      for (const { version } of versions.slice(0, keep + 1)) {
        if (purged.some((row) => row.path === name && row.version === version))
          world.report('lost', `purge_versions has taken version ${version} of ${name}, which was to stay`);
      }
      if (!result.is_complete || result.kept.length > 0) return;

      const keptHashes = new Set(versions.slice(0, keep + 1).map(({ sha1 }) => sha1));
      const doomed = versions.map(({ sha1 }) => sha1).filter((sha1) => !keptHashes.has(sha1));
      if (after.get(name)?.some(({ sha1 }) => doomed.includes(sha1)))
        world.report('leaked', `purge_versions has succeeded, and ${name} still lists an earlier version`);

      // A snapshot or an unlisted version of an item may have the same file.
      const otherItems = [...disks.items.keys()].filter((hash) => !doomed.includes(hash));
      const needed = new Set([...staying, ...otherItems.flatMap((hash) => disks.partsOf(hash))]);
      const isItemInSnapshot = group.snapshots.size > 0 && doomed.some((hash) => disks.items.has(hash));
      const gone = doomed.flatMap((hash) => disks.partsOf(hash)).filter((hash) => !needed.has(hash));
      if (!isItemInSnapshot) await checkDeleted(world, new Set(gone));
    },
  }),
};

/** A wait for everyone includes the gateway, which needs three heartbeats after a purge. */
const GATEWAY_PURGE_MS = 10_000;

async function versionsByName({ group }: World): Promise<Map<string, readonly Version[]>> {
  const versions = new Map<string, readonly Version[]>();
  for (const name of group.names) versions.set(name, await group.versionsOf(name));
  return versions;
}

/** Reports the purged contents in the version archive or the bucket of a computer for which `mt wait` succeeds. */
async function checkDeleted(world: World, purged: ReadonlySet<string>): Promise<void> {
  const members = [...world.computers.values()].filter(({ name }) => world.group.members.has(name));
  const waiter = members.find((member) => member.isOnline && member.name !== 'store' && world.receiverOf(member));
  if (!waiter || purged.size === 0) return;

  for (const member of members.filter(({ isOnline }) => isOnline)) {
    const root = member.name === 'store' ? '' : world.receiverOf(member)?.path;
    if (root === undefined) continue;
    // Nobody can wait for the store alone.
    const whom = member.name === 'store' ? { everyone: true } : { user_id: member === waiter ? null : member.name };
    const timeoutMs = 4 * BRIEF_MS + (member.name === 'store' && world.hasGateway ? GATEWAY_PURGE_MS : 0);
    if (!(await world.run(waiter, 'wait_for_folder', { ...IN_GROUP, ...whom }, timeoutMs))) continue;
    world.scan();
    for (const { who, path, hash, isUnplugged } of world.disks.files.values()) {
      const isArchived = who === member.name && !isUnplugged && isWithin(path, root) && path.includes('.mt-kept');
      const isOnlyInGroup = world.disks.contents.get(hash)?.groups.size === 1;
      if (isArchived && isOnlyInGroup && purged.has(hash))
        world.report('leaked', `the purged ${world.disks.nameOf(hash)} is still at ${who}/${path}`);
    }
  }
}
