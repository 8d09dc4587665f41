// `npm run bench`, `npm run sim` and `npm run soak`: each runs the subject that is named, or lists its subjects.
//
//   npm run sim -- folders --seed 42
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

type Subject = readonly [file: string, summary: string, ...nodeFlags: string[]];

/** The files are relative to the script's directory, such as test/bench/. */
export const SUBJECTS: Record<string, Record<string, Subject>> = {
  bench: {
    archive: ['log-archive.ts', "the log archive: a save's delay and requests, and a restore"],
    bucket: ['bucket.ts', 'the store in a bucket, beside a directory'],
    budgets: ['budgets.ts', 'the times and memory that tests record'],
    cli: ['cli.ts', 'the start of mt'],
    cluster: ['cluster.ts', 'three trackers, beside etcd'],
    costs: ['folder-costs.ts', "a folder's CPU time and writes, beside an earlier release"],
    desktop: ['desktop.ts', 'an idle laptop and its server, beside Syncthing'],
    drive: ['drive.ts', 'the drive, beside rclone and sshfs'],
    features: ['features.ts', 'each feature through each interface, at two sizes'],
    firm: ['firm.ts', 'a day of a server and two laptops'],
    folders: ['folders.ts', 'a synced folder, beside Syncthing'],
    gateway: ['gateway.ts', 'links, uploads and WebDAV'],
    'home-page': ['home-page.ts', "the page's Home, search and History"],
    homes: ['homes.ts', 'transfers through routers'],
    keeper: ['keeper.ts', 'a keeper of many files'],
    large: ['large-folder.ts', 'a folder of a million files'],
    members: ['members.ts', 'thousands of daemons', '--max-semi-space-size=64'],
    offsite: ['offsite.ts', 'off-site copies, beside bare restic'],
    operator: ['operator.ts', "an operator's queries"],
    rates: ['rate-limits.ts', 'the accuracy of rate limits'],
    read: ['read.ts', 'reading without syncing'],
    sites: ['sites.ts', "the bytes on a team's lines, beside Syncthing and libtorrent"],
    start: ['start-up.ts', 'the start of each service'],
    store: ['store.ts', "the server's idle store"],
    trackers: ['trackers.ts', 'what a large group costs the trackers'],
    transfer: ['transfer.ts', 'one file, beside other products'],
    trees: ['trees.ts', 'the ways to fetch a tree'],
    updates: ['updates.ts', 'the bytes sent for an edit'],
    versions: ['versions.ts', "a file's versions in a bucket, beside restic"],
    wan: ['wan.ts', 'swarms over slow links, beside libtorrent'],
  },
  sim: {
    accounts: ['accounts/main.ts', 'accounts and their access'],
    archive: ['folder/archive-stories.ts', 'a group that is archived and reopened'],
    bucket: ['bucket/main.ts', 'the store in a bucket under faults'],
    cluster: ['cluster/main.ts', 'trackers under faults'],
    firm: ['folder/firm-stories.ts', 'two groups on one computer'],
    folders: ['folder/main.ts', 'synced folders under faults'],
    'guard-mutants': ['guards/main.ts', 'broken guards, which the everyday tests must catch'],
    private: ['folder/private-stories.ts', 'ignored and private files'],
    'private-mutants': ['folder/private-mutants.ts', 'known leaks, which the stories must catch'],
    queue: ['queue/main.ts', 'the order of fetches'],
    line: ['line/main.ts', 'uploads that yield to other traffic'],
    swarm: ['swarm/main.ts', 'the choice of pieces; with --sites, of sources'],
    whole: ['whole/main.ts', 'stories across all features, on real daemons'],
  },
  soak: {
    cluster: ['cluster/main.ts', 'real trackers under faults'],
    folders: ['folder/main.ts', 'real daemons under faults'],
    whole: ['whole/main.ts', 'stories across all features, with new seeds'],
  },
};

if (import.meta.main) {
  const [script, name = '--help', ...options] = process.argv.slice(2);
  process.exitCode = main(script!, name, options);
}

function main(script: string, name: string, options: readonly string[]): number {
  const subjects = SUBJECTS[script]!;
  if (name === '--help') {
    console.log(usageOf(script));
    return 0;
  }
  if (!Object.hasOwn(subjects, name)) {
    console.error(`There is no subject "${name}".\n${usageOf(script)}`);
    return 2;
  }

  // The simulators import the sources, and the others start the built programs.
  const needsBuild = script !== 'sim';
  if (needsBuild && runNode(join(import.meta.dirname, '..', 'esbuild.config.ts')) !== 0) return 1;

  const [file, , ...nodeFlags] = subjects[name]!;
  return runNode(...nodeFlags, join(import.meta.dirname, script, file), ...options);
}

function usageOf(script: string): string {
  const rows = Object.entries(SUBJECTS[script]!).map(
    ([name, [file, summary]]) => `  ${name.padEnd(17)}${file.padEnd(27)}${summary}`,
  );
  const usage = `Usage: npm run ${script} -- SUBJECT [OPTIONS]`;
  return [usage, `Each subject's file in test/${script}/ begins with its options.`, '', ...rows].join('\n');
}

function runNode(...args: string[]): number {
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1;
}
