// Bob's folder is hidden, and he works in the drive: on files that his disk has, and on absent ones.
import type { DriveChange } from '../../../codec/control/drive-api.ts';
import { join } from '../../../codec/group-path.ts';
import { DriveRefusal, type Engine } from '../../../daemon/folder/engine/engine.ts';
import type { Computer } from './computer.ts';
import { destroy } from './faults.ts';
import { hashOf } from './ledger.ts';
import type { Sim } from './sim.ts';
import { foldName, User, visibleEntries } from './users.ts';

export const DRIVE_ACTIONS = ['driveWrite', 'driveAppend', 'driveRemove', 'driveRename', 'cleanDisk'] as const;
export type DriveAction = (typeof DRIVE_ACTIONS)[number];

const NAMES = ['a', 'b', 'c', 'd'];
/** A call gives up after a few seconds, which this many steps always cover. */
const WAIT_STEPS_MAX = 5_000;

/** Plays one call of a program, while the rest of the world goes on. */
export async function actInDrive(sim: Sim, computer: Computer, kind: DriveAction): Promise<void> {
  const { engine, fs } = computer;
  if (!engine?.drive.isReady || computer.isFrozen) return;
  const user = new User(sim, computer);
  const shown = shownEntries(computer, engine);
  const pick = (kinds: string) => sim.prng.pick([...shown.keys()].filter((path) => kinds.includes(shown.get(path)!)));
  const anyPath = () => join(sim.prng.pick(['', pick('directory') ?? '']), sim.prng.pick(NAMES));
  const isFree = (path: string) => ![...shown.keys()].some((other) => foldName(other) === foldName(path));
  const path =
    kind === 'driveWrite' && sim.prng.chance(0.4)
      ? anyPath()
      : pick(kind === 'driveRemove' ? 'file directory' : 'file');
  if (path === undefined) return;
  sim.trace(`${computer.name}: ${kind} ${path}`);
  sim.onUserChange(computer);

  if (kind === 'cleanDisk') {
    const node = fs.find(path);
    if (!node) return;
    destroy(sim, computer, [[path, node]]);
    fs.remove(path);
  } else if (kind === 'driveRemove') {
    await call(sim, computer, { op: 'remove', path, is_directory: shown.get(path) === 'directory' }, path);
  } else if (kind === 'driveRename') {
    const to = anyPath();
    if (to === path || (shown.get(to) !== 'file' && !isFree(to))) return;
    // A fetch comes first, so that the rename itself does not wait.
    if (!(await call(sim, computer, { op: 'write', path }, null))) return;
    const node = fs.find(path);
    if (node?.kind !== 'file' || !(await call(sim, computer, { op: 'rename', path, to, may_replace: true }, to)))
      return;
    sim.ledger.onCopyMoved(node.text, path);
    user.entangle(node);
  } else if (shown.get(path) === 'file' || isFree(path)) {
    const op = isFree(path) ? 'create' : kind === 'driveWrite' ? 'truncate' : 'write';
    if (!(await call(sim, computer, { op, path }, op === 'truncate' && !fs.find(path) ? path : null))) return;
    const node = fs.find(path);
    if (node?.kind === 'file') user.write(node, path);
    else if (!node && op !== 'write') user.create(path);
  }
}

/** Returns the kind of each entry that the drive shows. */
function shownEntries(computer: Computer, { drive, view }: Engine): Map<string, string> {
  const inGroup = [...view.rows.below('')].map(({ path }) => [path, drive.find(path)?.kind] as const);
  const onDisk = visibleEntries(computer).map(([path, { kind }]) => [path, kind] as const);
  return new Map([...inGroup, ...onDisk].flatMap(([path, kind]) => (kind ? [[path, kind] as const] : [])));
}

/**
 * @param destroyed the path whose file the user destroys if the call succeeds.
 * @returns whether it has succeeded.
 */
async function call(sim: Sim, computer: Computer, change: DriveChange, destroyed: string | null): Promise<boolean> {
  const { drive, view } = computer.engine!;
  const running = computer.running!;
  const node = destroyed === null ? undefined : computer.fs.find(destroyed);
  const absent = destroyed !== null && !node && drive.find(destroyed) && view.rows.get(destroyed.normalize()).remote;
  let outcome: boolean | null = null;
  const onError = (error: Error & { syscall?: string }) => {
    sim.trace(`  ${change.op}: ${error.message}`);
    if (!running.isDead && !(error instanceof DriveRefusal) && !('code' in error)) sim.fail(`${error.stack}`);
    outcome = false;
  };

  // The daemon unlinks for the user here, and before the call waits for anything.
  computer.isServingDrive = true;
  const moveInGroup = () => Promise.reject(new DriveRefusal('EPERM'));
  const called = drive.change(change, { signal: new AbortController().signal, moveInGroup });
  computer.isServingDrive = false;
  called.then(() => (outcome = true), onError);

  await new Promise(setImmediate);
  for (let steps = 0; outcome === null && !running.isDead; steps++) {
    if (steps === WAIT_STEPS_MAX) return sim.fail(`invariant 5: ${change.op} ${change.path} does not end`) ?? false;
    await sim.run(1);
  }
  if (!outcome || running.isDead) return false;

  const text =
    node?.kind === 'file' ? node.text : [...sim.ledger.live].find((one) => absent && hashOf(one) === absent.content);
  if (text !== undefined) sim.ledger.onUserDestroys(text, destroyed);
  return true;
}
