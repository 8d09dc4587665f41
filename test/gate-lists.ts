// Which test files the gate treats in a way of their own, and why.

const files = (...names: string[]): ReadonlySet<string> => new Set(names.map((name) => `${name}.test.ts`));

/**
 * End-to-end tests that run every day: one path through the classic commands, a folder, the gateway and a server.
 * All others are long or release tests.
 */
const DAILY = files(
  'e2e/shares/classic-commands',
  'e2e/folders/folder-sync',
  'e2e/gateway/gateway-flow',
  'e2e/gateway/gateway-refusals',
  'e2e/programs/new-server',
);
/**
 * Files whose cost outweighs their risk. Cost alone is no reason: each promise of SECURITY.md and each mutant of
 * sim/guards/mutants.ts must keep an everyday test, which docs/security.test.ts and sim/mutants.test.ts check.
 */
const LONG = files(
  'build',
  'cli/commands/commands',
  'cli/commands/sync',
  'cli/doctor/checks',
  'cli/errors',
  'cli/help/command-table',
  'cli/help/help',
  'cli/input/passwords',
  'cli/man/pages',
  'cli/page/page',
  'cli/page/viewer/formats',
  'cli/page/viewer/office',
  'cli/screens',
  'cli/server/files',
  'cli/shell/completion',
  'cli/shell/shell',
  'cli/terminal',
  'cluster/admin/admin',
  'cluster/admin/backup-recover',
  'cluster/admin/sso',
  'cluster/cluster',
  'cluster/node/maintenance/checkpoint',
  'cluster/node/maintenance/damage',
  'cluster/node/maintenance/snapshot',
  'cluster/node/maintenance/state-check',
  'cluster/node/membership/formation',
  'cluster/node/membership/members-change',
  'cluster/node/membership/reverts-and-moves',
  'cluster/node/replication/commits',
  'cluster/node/replication/planned-stop',
  'cluster/node/server/large-events',
  'cluster/node/server/server',
  'cluster/node/server/tree',
  'cluster/node/sign-on/glewlwyd',
  'cluster/node/sign-on/lemonldap',
  'cluster/program',
  'cluster/raft/chaos',
  'cluster/state/access/clients',
  'cluster/state/browse',
  'cluster/state/crowd',
  'cluster/state/long-lived-keepers',
  'cluster/state/paths',
  'cluster/state/properties',
  'cluster/state/queries/activity',
  'cluster/state/queries/guest-view',
  'cluster/state/random-trees',
  'cluster/state/rewind',
  'cluster/state/rules/groups/archiving',
  'daemon/bucket/objects/garage',
  'daemon/bucket/store',
  'daemon/control/purge-item-versions',
  'daemon/control/purge-version-copies',
  'cluster/state/rules/groups/computers',
  'cluster/state/rules/groups/history',
  'cluster/state/rules/groups/purge',
  'cluster/state/snapshot',
  'cluster/state/tree-properties',
  'cluster/state/tree/thinning',
  'cluster/state/tree/versions',
  'cluster/persistence/conversion',
  'cluster/persistence/disk-faults',
  'cluster/persistence/disk-full',
  'cluster/persistence/flipped-bits',
  'cluster/persistence/power-cut',
  'cluster/persistence/released-replay',
  'codec/http/zip',
  'daemon/control/files/entry-edits',
  'daemon/control/server',
  'daemon/control/files/changes-page',
  'daemon/data-plane',
  'daemon/storage/disk/multi-buffer',
  'daemon/storage/disk/tree/tree',
  'daemon/transfers/download/lost-parts',
  'daemon/transfers/download/sha1-states',
  'daemon/transfers/fetch/batch/batches',
  'daemon/transfers/fetch/delta/delta-costs',
  'daemon/transfers/fetch/faulty-sources',
  'daemon/folder/service/archive-limit',
  'daemon/folder/service/superseded-download',
  'daemon/folder/engine/database/tree-caches',
  'daemon/gateway/acme/renewer',
  'daemon/network/peer/connection/frame-reader',
  'daemon/network/peer/nat/reversal',
  'daemon/transfers/fetch/staged/staged',
  'daemon/transfers/reader/group-tree',
  'daemon/transfers/reader/reader',
  'daemon/transfers/shares/integrity/in-place-writer',
  'daemon/transfers/shares/integrity/share-maintenance',
  'gate',
  'sim/accounts/seeds',
  'sim/folder/bulk-costs',
  'sim/folder/bundles',
  'sim/folder/confirmation',
  'sim/folder/directory-moves',
  'sim/folder/disks',
  'sim/folder/entries',
  'sim/folder/everyday',
  'sim/folder/fallbacks',
  'sim/folder/firm',
  'sim/folder/first-scan',
  'sim/folder/full-scan',
  'sim/folder/guard',
  'sim/folder/last-copies',
  'sim/folder/links',
  'sim/folder/mass-deletion',
  'sim/folder/private',
  'sim/folder/recovery',
  'sim/folder/restore',
  'sim/folder/seeds',
  'sim/folder/undo-period',
  'sim/folder/unknown-errors',
  'sim/folder/wait-races',
  'sim/folder/whole-move',
  'sim/folder/irregular-trees',
  'sim/folder/file-costs',
  'sim/folder/work-growth',
  'sim/folder/writers',
  'sim/keeper/keepers',
  'sim/line/seeds',
  'sim/queue/seeds',
  'sim/swarm/sites/sites',
  'sim/whole/seeds',
  'sim/whole/stories',
  'sim/whole/version-purges',
  'soak/cluster/plant',
  // Cheaper files of little risk: latency, budgets of work, status, and tests of our own tools.
  'cli/desktop/overview-watch',
  'cli/desktop/web/archives',
  'cli/packaging/check-node',
  'cluster/node/server/stream-guard',
  'cluster/node/server/watch-file',
  'cluster/state/read-costs',
  'cluster/state/write-costs',
  'codec/bin/run-program',
  'daemon/first-pin',
  'daemon/folder/service/compare',
  'daemon/folder/service/status',
  'daemon/gateway/acme/acme',
  'daemon/session/clone',
  'daemon/transfers/download/queue',
  'daemon/transfers/fetch/delta/delta-transfer',
  'daemon/transfers/shares/integrity/restored-trees',
  'docs/help-questions',
  'docs/json-page',
  'docs/manual',
  'set-ups/guards',
  'sim/cluster/linearizability',
  'sim/cluster/subscribers',
  'sim/folder/lone-edits',
  'sim/folder/transfer-status',
  'sim/folder/work-budgets',
  'soak/cluster/history',
  'soak/folder/checks',
  'subjects',
);
/** The tests of docs/deploy that run containers. */
const DEPLOYMENTS = [
  'deploy/keepers',
  'deploy/kubernetes',
  'deploy/prometheus',
  'deploy/restore',
  'deploy/server-image',
  'deploy/traefik',
];
/**
 * CI has no time for these, so they run before a release and after a change to their subject: other ways to install,
 * Windows, routers, scale and the tuning of transfers. A test that guards against a loss or a leak does not belong
 * here.
 */
const RELEASE = files(
  ...DEPLOYMENTS,
  'deploy/alert-rules',
  // e2e/programs/bucket-garage has the same story.
  'e2e/programs/bucket-servers',
  'e2e/programs/bucket-copies',
  'e2e/programs/desktop-journey',
  'e2e/programs/from-checkout',
  'e2e/programs/git-install',
  'e2e/programs/lintian',
  'e2e/programs/offsite-s3',
  'daemon/bucket/objects/minio-and-seaweedfs',
  'e2e/programs/packaged-arm64',
  'e2e/programs/packaged-macos',
  'e2e/programs/packaged-windows',
  // The same stories run with a directory in the long tier.
  'e2e/programs/store-in-bucket',
  'e2e/programs/store-counting-in-bucket',
  'e2e/programs/operator-reports-in-bucket',
  'e2e/programs/store-losses-in-bucket',
  'e2e/programs/windows-journey',
  'e2e/programs/windows',
  'e2e/programs/windows-icon',
  'e2e/gateway/gateway-homes',
  'e2e/transfers/anywhere-else',
  'e2e/transfers/far',
  'e2e/transfers/homes',
  'e2e/transfers/port-mapping',
  'cluster/node/server/many-daemons',
  'daemon/data-plane-crowd',
  'cluster/state/scale',
  'e2e/security/limits',
  'e2e/programs/surroundings',
  'e2e/transfers/transfer-presence',
  // cluster/members-change checks the same changes for losses.
  'e2e/cluster/membership',
  'e2e/transfers/transfer-limits',
  'e2e/transfers/transfer-reasons',
  'e2e/transfers/transfer-sharing',
  'e2e/transfers/tree-growth',
  'sim/swarm/swarm',
  'set-ups/set-ups',
);
export const SET_UPS = 'set-ups/set-ups.test.ts';

/** Long files that every CI run includes, as it does all of e2e/compatibility/. The others share the remaining time. */
const REQUIRED = files(
  // Data of earlier releases.
  'cli/server/files',
  'cluster/persistence/conversion',
  'cluster/persistence/released-replay',
  // The tracker's storage faults.
  'cluster/node/maintenance/damage',
  'cluster/persistence/disk-faults',
  'cluster/persistence/disk-full',
  'cluster/persistence/flipped-bits',
  'cluster/persistence/power-cut',
  // What a new user meets first.
  'docs/manual',
  'e2e/cluster/own-cluster',
  // The simulators' seeds.
  'sim/accounts/seeds',
  'sim/folder/firm',
  'sim/folder/seeds',
  'sim/keeper/keepers',
  'sim/swarm/sites/sites',
  // The journeys that guard most against a loss or a leak.
  'sim/folder/writers',
  'e2e/folders/folder-guard',
  'e2e/folders/folder-last-copies',
  'e2e/folders/folder-restore',
  'e2e/folders/own-actions',
  'e2e/folders/private-files',
  // Too costly for every day, but they guard against loss.
  'daemon/bucket/store',
  'daemon/control/files/entry-edits',
  'e2e/folders/acls-on-macos',
  'sim/whole/seeds',
  'sim/whole/stories',
);

export function isRequired(file: string): boolean {
  return file.startsWith('e2e/compatibility/') || REQUIRED.has(file);
}

export function tierOf(file: string): 'daily' | 'long' | 'release' {
  if (RELEASE.has(file)) return 'release';
  return (file.startsWith('e2e/') ? !DAILY.has(file) : LONG.has(file)) ? 'long' : 'daily';
}
/** They check times that SECURITY.md promises, which another file on the same cores would lengthen. */
export const ALONE = files(
  'e2e/gateway/gateway-removal',
  'e2e/cluster/no-quorum',
  'e2e/security/thrown-out',
  // A stalled daemon misjudges a round trip, and a page that takes 2 s to respond counts as gone.
  'e2e/transfers/far',
  'e2e/programs/windows-journey',
  // For another reason: they use dist/packages, which other files rebuild.
  'e2e/programs/windows-icon',
  'e2e/programs/desktop-journey',
  // It rebuilds dist/, which invalidates the code caches that another file checks.
  'build',
  // Their networks have fixed addresses, and Chromium aborts its requests when a network appears.
  ...DEPLOYMENTS,
  // Alone it needs half of a file's time limit.
  'e2e/transfers/anywhere-else',
  // It runs whole gates.
  'set-ups/set-ups',
);
/** Begun first, so that none of them is left alone at the end. */
export const LONGEST = files(
  'daemon/network/trackers/client',
  'daemon/transfers/fetch/staged/staged',
  'e2e/transfers/no-source',
  'e2e/keep-watch/keeper-loss',
  'e2e/cli/web-folder',
  'e2e/cli/drive-journey',
  'e2e/transfers/drive-saves',
  'cli/drive/saves',
  'e2e/programs/packaged',
  'e2e/programs/git-install',
  'e2e/programs/windows',
  'e2e/cluster/leader-loss',
  'e2e/shares/flow',
  'e2e/programs/demo',
  'e2e/cli/exit-table',
  'cluster/persistence/conversion',
  'sim/folder/seeds',
  'sim/whole/stories',
  'sim/whole/seeds',
);
/**
 * The files outside e2e/ and containers/ that start real programs. Soaks are not listed: they look for rare faults, so
 * they never run again.
 */
const PROGRAMS = files(
  ...DEPLOYMENTS,
  'cli/commands/commands',
  'cli/commands/sync',
  'cli/desktop/web/server',
  'cli/doctor/checks',
  'cli/errors',
  'cli/input/passwords',
  'cli/page/page',
  'cli/page/viewer/office',
  'cli/screens',
  'cli/server/files',
  'cli/shell/completion',
  'cli/shell/shell',
  'cli/terminal',
  'cluster/admin/admin',
  'cluster/admin/backup-recover',
  'cluster/cluster',
  'cluster/node/maintenance/checkpoint',
  'cluster/node/maintenance/damage',
  'cluster/node/maintenance/snapshot',
  'cluster/node/maintenance/state-check',
  'cluster/node/membership/formation',
  'cluster/node/membership/members-change',
  'cluster/node/replication/planned-stop',
  'cluster/node/server/large-events',
  'cluster/node/server/many-daemons',
  'cluster/node/server/server',
  'cluster/node/server/tree',
  'cluster/program',
  'cluster/persistence/conversion',
  'cluster/persistence/disk-faults',
  'cluster/persistence/disk-full',
  'node-apis',
);

export const LISTED: ReadonlySet<string> = new Set(
  [DAILY, LONG, RELEASE, REQUIRED, ALONE, LONGEST, PROGRAMS].flatMap((list) => [...list]),
);

export function isContainers(file: string): boolean {
  return file.startsWith('containers/');
}

export function runsPrograms(file: string): boolean {
  return file.startsWith('e2e/') || isContainers(file) || PROGRAMS.has(file);
}

/** The tests of the pure folders and the codec, which need no Unix. */
export function isPortable(file: string): boolean {
  return (
    /^(cluster\/(raft|state)|daemon\/(pieces|sources)|codec)\//.test(file) &&
    !/^codec\/(system|service|bin)\//.test(file)
  );
}
