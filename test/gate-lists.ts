// Which test files the gate treats in a way of their own, and why.

const files = (...names: string[]): ReadonlySet<string> => new Set(names.map((name) => `${name}.test.ts`));

/** End-to-end tests that run every day: one path through a folder, the gateway and a new cluster. All others are long or release tests. */
const DAILY = files('e2e/folders/folder-sync', 'e2e/gateway/gateway-flow', 'e2e/cluster/own-cluster');
/** Files that take about three CPU seconds or more. */
const LONG = files(
  'build',
  'cli/commands',
  'cli/completion',
  'cli/doctor',
  'cli/errors',
  'cli/help',
  'cli/man',
  'cli/passwords',
  'cli/screens',
  'cli/terminal',
  'cluster/admin',
  'cluster/backup-recover',
  'cluster/checkpoint',
  'cluster/cluster',
  'cluster/commits',
  'cluster/conversion',
  'cluster/damage',
  'cluster/disk-faults',
  'cluster/disk-full',
  'cluster/flipped-bits',
  'cluster/formation',
  'cluster/large-news',
  'cluster/members-change',
  'cluster/planned-stop',
  'cluster/power-cut',
  'cluster/program',
  'cluster/released-replay',
  'cluster/server',
  'cluster/snapshot',
  'cluster/state-check',
  'cluster/tree',
  'codec/http/zip',
  'daemon/control/server',
  'daemon/data-plane',
  'daemon/disk/tree/tree',
  'daemon/download/crash',
  'daemon/download/failed-flush',
  'daemon/download/lost-parts',
  'daemon/fetch/batch/batch-guards',
  'daemon/fetch/batch/batches',
  'daemon/fetch/staged/staged',
  'daemon/gateway/acme-renewal',
  'daemon/peer/link/frame-reader',
  'daemon/peer/nat/reversal',
  'daemon/reader/reader',
  'daemon/shares/integrity/in-place-writer',
  'daemon/shares/integrity/share-maintenance',
  'daemon/shares/share',
  'daemon/trackers/client',
  'daemon/trackers/tunnel',
  'folder-sim/bundles',
  'folder-sim/confirmation',
  'folder-sim/directory-moves',
  'folder-sim/disks',
  'folder-sim/entries',
  'folder-sim/everyday',
  'folder-sim/fallbacks',
  'folder-sim/first-scan',
  'folder-sim/full-scan',
  'folder-sim/guard',
  'folder-sim/last-copies',
  'folder-sim/links',
  'folder-sim/mass-deletion',
  'folder-sim/private',
  'folder-sim/recovery',
  'folder-sim/restore',
  'folder-sim/rule-histories',
  'folder-sim/seeds',
  'folder-sim/whole-move',
  'fuzz/fuzz',
  'gate',
  'keep-sim/keepers',
  'raft/chaos',
  'soak/plant',
  'state/attempts',
  'state/browse',
  'state/clients',
  'state/computers',
  'state/crowd',
  'state/history',
  'state/links',
  'state/locks',
  'state/paths',
  'state/properties',
  'state/purge',
  'state/random-trees',
  'state/rewind',
  'state/snapshot',
  'state/tree-properties',
  'state/versions',
  'web/office',
  'web/page',
  'web/viewer-formats',
);
/**
 * CI has no time for these, so they run before a release and after a change to their subject: other ways to install, Windows, routers,
 * scale and the tuning of transfers. A test that guards against a loss or a leak does not belong here.
 */
const RELEASE = files(
  'e2e/programs/desktop-journey',
  'e2e/programs/from-checkout',
  'e2e/programs/git-install',
  'e2e/programs/lintian',
  'e2e/programs/offsite-s3',
  'e2e/programs/packaged-macos',
  'e2e/programs/packaged-windows',
  'e2e/programs/windows-journey',
  'e2e/programs/windows',
  'e2e/programs/windows-icon',
  'e2e/gateway/gateway-homes',
  'e2e/transfers/anywhere-else',
  'e2e/transfers/far',
  'e2e/transfers/homes',
  'e2e/transfers/port-mapping',
  'cluster/many-daemons',
  'daemon/data-plane-crowd',
  'state/scale',
  'e2e/security/limits',
  'e2e/programs/surroundings',
  'e2e/transfers/transfer-presence',
  // cluster/members-change checks the same changes for losses.
  'e2e/cluster/membership',
  'e2e/transfers/transfer-limits',
  'e2e/transfers/transfer-reasons',
  'e2e/transfers/transfer-sharing',
  'swarm-sim/swarm',
);

export function tierOf(file: string): 'daily' | 'long' | 'release' {
  if (RELEASE.has(file)) return 'release';
  return (file.startsWith('e2e/') ? !DAILY.has(file) : LONG.has(file)) ? 'long' : 'daily';
}
/** They check times that SECURITY.md promises, which another file on the same cores would lengthen. */
export const ALONE = files(
  'e2e/gateway/gateway-removal',
  'e2e/cluster/no-quorum',
  'e2e/security/thrown-out',
  // For another reason: they use dist/packages, which other files rebuild.
  'e2e/programs/windows-icon',
  'e2e/programs/desktop-journey',
);
/** Begun first, so that none of them is left alone at the end. */
export const LONGEST = files(
  'e2e/transfers/no-source',
  'e2e/keep-watch/keeper-loss',
  'e2e/cli/web-folder',
  'e2e/programs/packaged',
  'e2e/programs/git-install',
  'e2e/programs/windows',
  'e2e/cluster/leader-loss',
  'e2e/shares/flow',
  'e2e/programs/demo',
  'e2e/cli/exit-table',
  'cluster/conversion',
  'folder-sim/seeds',
);
/** The files outside e2e/ and containers/ that start real programs. Soaks are not listed: they look for rare faults, so they never run again. */
const PROGRAMS = files(
  'cli/commands',
  'cli/completion',
  'cli/doctor',
  'cli/errors',
  'cli/passwords',
  'cli/screens',
  'cli/shell',
  'cli/sync',
  'cli/terminal',
  'cluster/admin',
  'cluster/backup-recover',
  'cluster/checkpoint',
  'cluster/cluster',
  'cluster/conversion',
  'cluster/damage',
  'cluster/disk-faults',
  'cluster/disk-full',
  'cluster/formation',
  'cluster/kept-groups',
  'cluster/large-news',
  'cluster/many-daemons',
  'cluster/members-change',
  'cluster/planned-stop',
  'cluster/program',
  'cluster/server',
  'cluster/snapshot',
  'cluster/state-check',
  'cluster/tree',
  'web/office',
  'web/page',
  'web/server',
);

export const LISTED: ReadonlySet<string> = new Set(
  [DAILY, LONG, RELEASE, ALONE, LONGEST, PROGRAMS].flatMap((list) => [...list]),
);

export function isContainers(file: string): boolean {
  return file.startsWith('containers/');
}

export function runsPrograms(file: string): boolean {
  return file.startsWith('e2e/') || isContainers(file) || PROGRAMS.has(file);
}

/** The tests of the pure folders and the codec, which need no Unix. */
export function isPortable(file: string): boolean {
  return /^(raft|state|pieces|codec)\//.test(file) && !/^codec\/(system\/|service\/|run-program)/.test(file);
}
