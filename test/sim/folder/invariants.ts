// Checks a world that has come to rest against the invariants in docs/reference/rules.md.
import { checkPast } from '../../../cluster/state/queries/tree-queries.ts';
import { hasCause } from '../../../codec/causes/causes.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { filesIn } from './bundles.ts';
import type { Computer } from './computer.ts';
import { hashesOnDisks, hashOf, namedAsLost } from './ledger.ts';
import { type Sim, Violation } from './sim.ts';
import { IGNORED_NAME, visibleEntries } from './users.ts';

/** Problems that the workload can rightly cause, and that only a person can solve. */
const EXPECTED: readonly string[] = ['case_twin', 'unicode_twin', 'ignored_in_the_way', 'unshared'];

const WATCH_PROBLEMS: readonly string[] = ['name_taken', 'replaced', 'removed', 'directory_in_group'];

/**
 * A folder as lines that can be compared. A directory that only ignored files keep alive is left out unless the group
 * has it.
 */
export function pictureOf(computer: Computer, groupPaths: ReadonlySet<string> | null): string[] {
  const entries = computer.unplugged ? computer.fs.entries(computer.unplugged) : computer.fs.entries();
  const all = entries
    .filter(([path]) => !path.startsWith('.mt-kept'))
    .map(([path, node]) => [path.normalize(), node] as const);
  const lingers = (path: string): boolean => {
    const below = all.filter(([other]) => other.startsWith(`${path}/`));
    const isKept = ([other, { kind }]: (typeof all)[number]) =>
      other.endsWith(IGNORED_NAME) || (kind === 'directory' && lingers(other));
    return groupPaths !== null && !groupPaths.has(path) && below.length > 0 && below.every(isKept);
  };
  return all
    .filter(([path, { kind }]) => !path.endsWith(IGNORED_NAME) && !(kind === 'directory' && lingers(path)))
    .map(
      ([path, { kind, text, executable }]) =>
        `${path} ${kind} ${kind === 'file' ? hashOf(text).slice(0, 8) : text} ${executable}`,
    )
    .sort();
}

/**
 * @param expected of a user who worked alone: the folder as that user left it.
 * @returns false if a problem waits for a person.
 */
export function checkAtRest(sim: Sim, expected: readonly string[] | null): boolean {
  const visible = new Set(sim.computers.flatMap((computer) => visibleEntries(computer).map(([, { text }]) => text)));
  // The uploader keeps a bundle whose name no folder's disk can tell from another one.
  const isTwin = (path: string) =>
    sim.computers.every(
      ({ record, engine }) => record.mode === 'send' || engine!.view.rows.get(path).problem?.cause === 'case_twin',
    );
  for (const { kind, path, hash } of sim.trackers.tree())
    if (kind === 'bundle' && isTwin(path))
      for (const [, text] of sim.bundles.get(Buffer.from(hash!).toString('hex'))!.entries) visible.add(text ?? '');
  // Such a file is in an archive, as `requireCopies` checks.
  const isListedTwin = (text: string) => filesIn(sim).some(({ path, hash }) => hash === hashOf(text) && isTwin(path));
  const lost = [...sim.ledger.live].filter((text) => !visible.has(text) && !isListedTwin(text));
  if (lost.length > 0) throw new Violation(`invariant 1: no folder shows ${lost}`);

  const tree = sim.trackers.tree();
  const group = groupPicture(sim);
  requireCopies(sim);
  sim.deletions.requireNoReturn();
  if (expected) requireSame('the group and what its only user made', group, expected);
  let isClean = true;
  for (const computer of sim.computers) {
    const problems = requireNothingSilent(sim, computer);
    isClean &&= problems === 0;
    sim.purges.requireGone(computer);
    const readOnly = visibleEntries(computer).find(([, { isReadOnly }]) => isReadOnly);
    if (readOnly) throw new Violation(`${computer.name}'s ${readOnly[0]} stays read-only without a lock`);
    if (problems > 0 || computer.record.mode === 'send') continue;
    const own = pictureOf(computer, new Set(tree.map(({ path }) => path)));
    const known = own.filter(
      (line) => group.includes(line) || !isUnknownDirectory(sim, computer, line.split(' directory ')[0]!),
    );
    requireSame(`${computer.name} and the group`, known, group);
    for (const { path, hash } of tree) {
      const isCounted =
        !hash || sim.trackers.holdersOf(fileNameOfPath(path), Buffer.from(hash).toString('hex')).includes(computer);
      if (!isCounted) throw new Violation(`invariant 6: the trackers do not count ${computer.name}'s copy of ${path}`);
    }
  }
  return isClean;
}

/** The group's tree in the form of `pictureOf`. */
export function groupPicture({ trackers, bundles }: Sim): string[] {
  const lines = trackers.tree().flatMap(({ path, kind, hash, target, executable }) => {
    const hex = hash ? Buffer.from(hash).toString('hex') : '';
    if (kind !== 'bundle') return `${path} ${kind} ${hex.slice(0, 8)}${target} ${executable}`;
    const lineOf = ([inner, text]: readonly [string, string | null]) =>
      `${path}/${inner} ${text === null ? 'directory ' : `file ${hashOf(text).slice(0, 8)}`} false`;
    return [`${path} directory  false`, ...bundles.get(hex)!.entries.map(lineOf)];
  });
  return lines.sort();
}

/** A current version that no user destroyed is on some disk. */
export function requireCopies(sim: Sim): void {
  const { trackers, ledger, lastCopies } = sim;
  lastCopies.requireSnapshots();
  const present = hashesOnDisks(sim);
  for (const { path, kind, hash, id } of trackers.tree()) {
    const hex = kind === 'file' ? Buffer.from(hash!).toString('hex') : null;
    if (hex && !present.has(hex) && !ledger.isExcused(hex, id, path))
      throw new Violation(`invariant 9: no disk has ${path}`);
  }
}

/** @returns how many problems the folder reports. */
function requireNothingSilent(sim: Sim, computer: Computer): number {
  const trees = computer.engine!.view.rows;
  const rows = [...trees.below('')];
  const lost = namedAsLost(computer);
  const problems = rows.filter(({ path, problem }) => problem !== null || lost.includes(path));
  const existing = new Set(sim.computers.flatMap((other) => shareableOn(sim, other)));
  const awaitsPerson = (path: string) =>
    sim.computers.some(
      ({ engine }) => engine!.view.rows.get(path).state === 'waiting' && engine!.status(0).status === 'attention',
    );
  const odd = rows.find(({ path, state, problem, local, remote }) => {
    // Its only holder has renamed it, and may not publish the new name.
    if (problem?.code === 'NO_SEEDERS' && awaitsPerson(path)) return false;
    // A keeper's disk was restored from a backup that is newer than that of the restored trackers.
    if (hasCause(problem, 'edited_at_keeper', 'only_in_store') && isUnknownBackup(sim, computer, path, local!.content))
      return false;
    // A keeper has no default rules, so even a file manager's file is in the way of a bundle there.
    const names = [...(computer.fs.find(path)?.children.keys() ?? [])];
    if (problem?.cause === 'edited_at_keeper' && remote?.kind === 'bundle' && names.join() === IGNORED_NAME)
      return false;
    // The operator decides about the entries of such a directory.
    if (problem?.cause === 'edited_at_keeper' && names.length > 0 && isUnknownDirectory(sim, computer, path))
      return false;
    // One user destroyed the only copy while another renamed the entry.
    if (lost.includes(path)) return sim.scenario.isAlone || existing.has(remote!.content);
    if (
      computer.record.mode === 'send' &&
      (problem ? WATCH_PROBLEMS.includes(problem.cause ?? '') : state === 'unselected')
    )
      return false;
    if (problem) return !EXPECTED.includes(problem.cause ?? '');
    return (
      !['synced', 'ignored', 'lingering'].includes(state) &&
      !(problems.length > 0 && ['waiting', 'moving'].includes(state))
    );
  });
  if (odd)
    throw new Violation(`invariant 5: ${computer.name}'s ${odd.path} stays ${odd.state} ${odd.problem?.message ?? ''}`);
  const isInBundle = (path: string) =>
    rows.some((row) => row.local?.kind === 'bundle' && path.normalize().startsWith(`${row.path}/`));
  const unknown = visibleEntries(computer).find(([path]) => !trees.get(path.normalize()).local && !isInBundle(path));
  if (unknown && problems.length === 0)
    throw new Violation(`invariant 6: ${computer.name} has no row for ${unknown[0]}`);
  return problems.length;
}

/**
 * The contents that a folder shows. A purged one in a conflict copy that stays on its computer must not reach the group
 * (invariant 10).
 */
function shareableOn({ ledger }: Sim, computer: Computer): string[] {
  const isUnshared = (path: string) => computer.engine!.view.rows.get(path.normalize()).problem?.cause === 'unshared';
  return visibleEntries(computer).flatMap(([path, { text }]) =>
    ledger.wasPurged(hashOf(text)) && isUnshared(path) ? [] : hashOf(text),
  );
}

/** A store that has lost its database leaves a directory alone that the restored trackers have never had. */
function isUnknownDirectory({ trackers, ledger }: Sim, { name }: Computer, path: string): boolean {
  return trackers.restoreCount > 0 && ledger.restored.has(`${name} /${path}`);
}

function isUnknownBackup({ trackers, ledger }: Sim, { name }: Computer, path: string, hash: string): boolean {
  if (trackers.restoreCount === 0 || !ledger.restored.has(`${name} ${hash}`)) return false;
  const { world } = trackers;
  const items = [{ path, hash: Buffer.from(hash, 'hex') }];
  return !checkPast(world.state, world.actor(name), { group_id: 'g', items }).past[0];
}

function requireSame(what: string, a: readonly string[], b: readonly string[]): void {
  const only = (these: readonly string[], others: readonly string[]) => these.filter((line) => !others.includes(line));
  if (only(a, b).length + only(b, a).length === 0) return;
  throw new Violation(`invariant 5: ${what} differ: [${only(a, b).join(', ')}] against [${only(b, a).join(', ')}]`);
}
