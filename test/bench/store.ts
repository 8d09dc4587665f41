// npm run bench -- store [--groups 50] [--files 100000] [--fetch] [--seconds 60]: what the server's store costs while
// nothing changes. A real tracker, a member who shares tiny files in team groups, and the store. That adopts copies of
// the files, as after a restore, or with --fetch fetches them. It is measured once it has them all, and again after a
// restart. The member is off meanwhile. --archived 500 adds that many archived groups of one file each.
// --versions N: each file is first replaced this many times.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { withCluster } from '../../cluster/admin/connect.ts';
import { tagStoredDirectory } from '../../codec/system/files/top-folder.ts';
import { createStoredGroup, startStore } from '../harness/store.ts';
import { until } from '../harness/until.ts';
import { type Daemon, World } from '../harness/world.ts';
import { memoryOf, processorMsOf } from './process-costs.ts';

const { values } = parseArgs({
  options: {
    groups: { type: 'string', default: '50' },
    files: { type: 'string', default: '100000' },
    fetch: { type: 'boolean', default: false },
    archived: { type: 'string', default: '0' },
    versions: { type: 'string', default: '0' },
    seconds: { type: 'string', default: '60' },
  },
});
const GROUPS = Array.from({ length: Number(values.groups) }, (_, index) => `group-${index}`);
const ARCHIVED = Array.from({ length: Number(values.archived) }, (_, index) => `archived-${index}`);
const FILES_PER_GROUP = Math.ceil(Number(values.files) / GROUPS.length);
const FILES_PER_DIRECTORY = 100;
/** The store first rests this long, until its last plans are over, and is then measured for as long. */
const IDLE_MS = Number(values.seconds) * 1_000;
/** For 50 groups and 100,000 files. */
const PROMISES = { memoryMib: 250, idleMsPerMinute: 500 };
/** 20 files a second at least. */
const PREPARE = { timeoutMs: 60_000 + Number(values.files) * 50 + ARCHIVED.length * 1_000, everyMs: 2_000 };

function writeAll(ann: Daemon, group: string, version: number): void {
  for (let index = 0; index < FILES_PER_GROUP; index++) {
    const directory = ann.path(group, `${Math.floor(index / FILES_PER_DIRECTORY)}`);
    if (index % FILES_PER_DIRECTORY === 0) mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `letter-${index}.txt`), `${group} ${index} ${version}`);
  }
}

async function share(world: World, ann: Daemon, group: string): Promise<void> {
  await createStoredGroup(world, ann, group);
  writeAll(ann, group, 0);
  await ann.ok('sync', group, ann.path(group));
}

/** The files are single shares, because a person's daemon syncs fewer folders than the store. */
async function addArchived(world: World, ann: Daemon): Promise<void> {
  await withCluster(
    { 'tracker-info': world.trackerInfo, 'cluster-key': join(world.dir, 'state', 'mini-torrent', 'cluster.key') },
    process.env,
    async (cluster) => {
      for (const group_id of ARCHIVED) {
        await ann.ok('create_group', group_id, '--team');
        await cluster.call('admit_group', { group_id }, { timeoutMs: PREPARE.timeoutMs });
        await ann.ok('upload_file', ann.file(`${group_id}.bin`, 100).path, group_id);
        await ann.ok('archive_group', group_id, '--yes');
      }
    },
  );
}

function untilComplete(store: Daemon): Promise<unknown> {
  const isComplete = async (): Promise<boolean> => {
    const { kept } = await store.ok<{ kept: { group_id: string; files: number; state: string }[] }>('show_kept');
    return (
      kept.filter(
        ({ group_id, files, state }) =>
          files === (ARCHIVED.includes(group_id) ? 1 : FILES_PER_GROUP) && state === 'complete',
      ).length ===
      GROUPS.length + ARCHIVED.length
    );
  };
  return until('the store has every file', isComplete, PREPARE);
}

function print(what: string, value: number, unit: string, most: number | null = null): void {
  const isMissed = most !== null && value >= most;
  if (isMissed) process.exitCode = 1;
  const promise = most === null ? '' : `  (promised: under ${most} ${unit}${isMissed ? ', MISSED' : ''})`;
  console.log(`  ${what.padEnd(34)} ${value.toFixed(0).padStart(7)} ${unit}${promise}`);
}

async function measure({ program: { pid } }: Daemon): Promise<void> {
  await sleep(IDLE_MS);
  const usedMs = processorMsOf(pid);
  await sleep(IDLE_MS);
  print('CPU of an idle minute', ((processorMsOf(pid) - usedMs) * 60_000) / IDLE_MS, 'ms', PROMISES.idleMsPerMinute);
  const { now, most } = memoryOf(pid);
  print('memory then', now, 'MiB', PROMISES.memoryMib);
  print('memory at most', most, 'MiB');
}

const world = new World({ trackerCount: 1 });
try {
  await world.startTracker(1);
  await world.allowManyGroups();
  const [ann, store] = await Promise.all([world.person('ann'), startStore(world, 'store')]);
  await addArchived(world, ann);
  for (const group of GROUPS) await share(world, ann, group);
  for (const group of GROUPS) await ann.ok('wait', group, '--timeout', `${Math.ceil(PREPARE.timeoutMs / 1_000)}`);
  for (const group_id of values.fetch ? [] : GROUPS) {
    const directory = store.path('top', group_id);
    cpSync(ann.path(group_id), directory, { recursive: true, filter: (path) => !path.endsWith('.mt-kept') });
    tagStoredDirectory(directory, { group_id, created_at: null });
  }
  console.log(
    `A store of ${GROUPS.length} groups and ${GROUPS.length * FILES_PER_GROUP} files, and ${ARCHIVED.length} archived groups:`,
  );
  let beganMs = performance.now();
  await store.ok('top_folder', store.path('top'));
  await untilComplete(store);
  print(values.fetch ? 'fetching the files' : 'adopting the files', performance.now() - beganMs, 'ms');
  for (let version = 1; version <= Number(values.versions); version++) {
    for (const group of GROUPS) {
      if (version === 1) await ann.ok('sync', group, '--guard', 'off');
      writeAll(ann, group, version);
      await ann.ok('wait', group, '--everyone', '--timeout', `${Math.ceil(PREPARE.timeoutMs / 1_000)}`);
    }
  }
  await ann.program.stop();
  await measure(store);

  console.log('After a restart:');
  await store.program.stop();
  beganMs = performance.now();
  await untilComplete(await store.start());
  print('until it has compared all files', performance.now() - beganMs, 'ms');
  await measure(store);
} finally {
  await world.close();
}
