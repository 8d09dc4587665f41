// Which test files the gate treats in a way of their own, and why.
import { sep } from 'node:path';

const files = (...names: string[]): ReadonlySet<string> =>
  new Set(names.map((name) => `${name.replaceAll('/', sep)}.test.ts`));

/** End-to-end tests that run every day: what protects people's data, then what they do most. All others are long ones: CI runs them too. */
export const DAILY = files(
  'e2e/flow',
  'e2e/folder-bases',
  'e2e/folder-guard',
  'e2e/folder-last-copies',
  'e2e/folder-page',
  'e2e/folder-proof',
  'e2e/folder-sync',
  'e2e/membership',
  'e2e/own-cluster',
  'e2e/transfer-resume',
);
/** Long proofs of what changes seldom. */
export const LONG = files(
  'cluster/admin',
  'cluster/backup-recover',
  'cluster/checkpoint',
  'cluster/cluster',
  'cluster/conversion',
  'cluster/damage',
  'cluster/disk-faults',
  'cluster/disk-full',
  'cluster/flipped-bits',
  'cluster/formation',
  'cluster/members-change',
  'cluster/planned-stop',
  'cluster/power-cut',
  'cluster/program',
  'cluster/released-replay',
  'cluster/server',
  'cluster/snapshot',
  'cluster/state-check',
  'daemon/data-plane',
  'daemon/data-plane-crowd',
  'daemon/download/lost-parts',
  'daemon/reader/reader',
  'folder-sim/deferred-move',
  'folder-sim/full-scan',
  'fuzz/fuzz',
  'gate',
  'keep-sim/keepers',
  'soak/plant',
  'state/clients',
  'state/scale',
  'swarm-sim/swarm',
  'web/page',
);

export function isLong(file: string): boolean {
  return file.startsWith(`e2e${sep}`) ? !DAILY.has(file) : LONG.has(file);
}
/** What they promise are times of real programs, some within a tenth: a neighbour on the same cores would be measured with them. */
export const ALONE = files(
  'cluster/planned-stop',
  'e2e/gateway-promises',
  'e2e/limits',
  'e2e/no-quorum',
  'e2e/thrown-out',
  'e2e/transfer-limits',
  'e2e/transfer-presence',
  'e2e/transfer-sharing',
);
/** Begun first, so that none of them is left alone at the end. */
export const LONGEST = files('e2e/leader-loss', 'e2e/flow', 'e2e/demo', 'e2e/exit-table');
/** Costs nothing but time, for it waits out a default that cannot be made shorter: runs beside all others from the start. */
export const WAITS = files('e2e/no-source', 'e2e/keeper-loss');
